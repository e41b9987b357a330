import { type UseMutationResult, useMutation } from "@tanstack/react-query";
import { useEffect, useRef, useState } from "react";
import { refreshCampaigns } from "@/api/campaigns";
import { hasStatus, isTransient } from "@/api/errors";

export const BATCH_SIZE = 10_000;
const ATTEMPTS_MAX = 5;

export interface Failure {
  user: string;
  reason: string;
}

export interface Progress {
  changed: number;
  unchanged: number;
  failed: Failure[];
  warnings: string[];
}

/** Sends one batch. Sending a user twice must be harmless. */
type Send = (users: string[]) => Promise<{
  results: { status: string; detail?: string | null; retry_after?: number | null }[];
  warnings?: string[] | null;
}>;

interface Upload {
  upload: UseMutationResult<void, Error, void>;
  /** Undefined until the upload starts. */
  progress?: Progress;
  stop: (message: string) => void;
}

/** Sends users to a campaign in batches, until it is stopped or unmounted. */
export function useUpload(users: string[], send: Send): Upload {
  const [progress, setProgress] = useState<Progress>();
  const abort = useRef<AbortController>(null);
  useEffect(() => () => abort.current?.abort(), []);
  const upload = useMutation({
    mutationFn: async () => {
      abort.current = new AbortController();
      for await (const next of sendAll(users, send, abort.current.signal)) setProgress(next);
    },
    onSettled: () => void refreshCampaigns(),
  });
  return { upload, progress, stop: (message) => abort.current?.abort(new Error(message)) };
}

/** Yields the totals at the start and after each request. */
async function* sendAll(users: string[], send: Send, signal: AbortSignal): AsyncGenerator<Progress> {
  const progress: Progress = { changed: 0, unchanged: 0, failed: [], warnings: [] };
  yield { ...progress };
  for (let start = 0; start < users.length; start += BATCH_SIZE) {
    let pending = users.slice(start, start + BATCH_SIZE);
    for (let attempt = 1; pending.length > 0; attempt += 1) {
      if (attempt > 1) await new Promise((resolve) => setTimeout(resolve, 250 * 2 ** attempt));
      signal.throwIfAborted();
      const canRetry = attempt < ATTEMPTS_MAX;
      try {
        pending = await sendBatch(pending, send, progress, canRetry);
      } catch (error) {
        if (!canRetry || !(isTransient(error) || hasStatus(error, 429))) throw error;
      }
      yield { ...progress };
    }
  }
}

/** Adds the results to `progress`, and returns the users to retry. */
async function sendBatch(users: string[], send: Send, progress: Progress, canRetry: boolean): Promise<string[]> {
  const { results, warnings } = await send(users);
  progress.warnings.push(...(warnings ?? []));
  const retries: string[] = [];
  for (const [index, user] of users.entries()) {
    const result = results[index];
    if (result?.status === "duplicate" || result?.status === "unchanged") progress.unchanged += 1;
    else if (result && result.status !== "error") progress.changed += 1;
    else if (canRetry && result?.retry_after != null) retries.push(user);
    else progress.failed.push({ user, reason: result?.detail ?? "the node returned no result" });
  }
  return retries;
}
