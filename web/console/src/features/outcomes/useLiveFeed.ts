import { focusManager } from "@tanstack/react-query";
import { useEffect, useRef, useState, useSyncExternalStore } from "react";
import { hasStatus } from "@/api/errors";
import { REFRESH_MS } from "@/api/queryClient";
import { fetchEndCursor, type Outcome, readFeed } from "./feed";

const ROWS_MAX = 500;
/** The pause between requests, which limits how often a busy feed renders. */
const BATCH_MS = 250;

interface LiveFeed {
  /** The newest outcomes, newest first. */
  rows: Outcome[];
  /** The number of outcomes received. Undefined until the first response. */
  count?: number;
  error?: Error;
  /** Whether outcomes expired before they were read. */
  hasGap?: boolean;
}

const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** Long-polls the feed from its current end. After a pause, a hidden tab or an error, it resumes where it stopped. */
export function useLiveFeed(isPaused: boolean): LiveFeed {
  const [feed, setFeed] = useState<LiveFeed>({ rows: [] });
  const cursor = useRef<string>(null);
  const isVisible = useSyncExternalStore(focusManager.subscribe, () => focusManager.isFocused());
  useEffect(() => {
    async function follow(signal: AbortSignal): Promise<void> {
      // The first request, and the first after an error, returns immediately to confirm the connection.
      let wait: string | undefined;
      while (!signal.aborted) {
        try {
          const after = cursor.current ?? (await fetchEndCursor(signal));
          const page = await readFeed({ after, wait, limit: 5000 }, signal);
          if (signal.aborted) return;
          cursor.current = page.cursor;
          wait = "20s";
          setFeed(({ rows, count = 0, hasGap }) => ({
            rows: [...page.outcomes.toReversed(), ...rows].slice(0, ROWS_MAX),
            count: count + page.outcomes.length,
            hasGap,
          }));
          if (!page.more) await sleep(BATCH_MS);
        } catch (error) {
          if (signal.aborted) return;
          const hasExpired = hasStatus(error, 410);
          if (hasExpired) cursor.current = null;
          wait = undefined;
          setFeed((previous) => ({ ...previous, error: error as Error, hasGap: previous.hasGap || hasExpired }));
          await sleep(REFRESH_MS);
        }
      }
    }
    const controller = new AbortController();
    if (isVisible && !isPaused) void follow(controller.signal);
    return () => controller.abort();
  }, [isPaused, isVisible]);
  return feed;
}
