import { skipToken, useQuery } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { api, bodyOf } from "@/api/client";
import { plural } from "@/lib/format";
import { Checkbox, Select } from "@/ui/Field";
import { Notice, Warnings } from "@/ui/Notice";
import { CheckError } from "./CheckError";
import { keyOf, LIST_QUERY } from "./reader";
import { BATCH_SIZE } from "./upload";

/** A user's ID, or an ID with the time at which they finished. */
export type Item = string | { user: string; at: number };

const EARLIER_DATES = { "": "Choose…", skip: "Keep the later dates", replace: "Replace them, as a correction" };

interface Decisions {
  earlierDates: keyof typeof EARLIER_DATES;
  allowsFollowUps: boolean;
}

const UNDECIDED: Decisions = { earlierDates: "", allowsFollowUps: false };

interface Effects {
  /** How many users have a later imported date. */
  backdated: number;
  hasFollowUps: boolean;
  warnings: string[];
}

interface ImportCheck {
  fields: ReactNode;
  /** Whether the import has no effect that still needs a decision. */
  isSettled: boolean;
  keepsLaterDates: boolean;
}

/** Tries an import as a dry run, and asks about the effects that may be unwanted. */
export function useImportCheck(campaignId: string, items?: Item[]): ImportCheck {
  const query = useQuery({
    ...LIST_QUERY,
    queryKey: ["importEffects", campaignId, items && keyOf(items)],
    queryFn: items ? ({ signal }) => findEffects(campaignId, items, signal) : skipToken,
  });
  const { data, isFetching } = query;
  // The decisions apply to one list.
  const [decided, setDecided] = useState<Decisions & { items?: Item[] }>(UNDECIDED);
  const { earlierDates, allowsFollowUps } = decided.items === items ? decided : UNDECIDED;
  const decide = (next: Partial<Decisions>): void => setDecided({ earlierDates, allowsFollowUps, ...next, items });
  const fields = (
    <>
      {isFetching && <Notice>Checking the list against earlier imports…</Notice>}
      <CheckError query={query} />
      {data && data.backdated > 0 && (
        <>
          <Notice tone="warning">
            An earlier import has a later date than this list for {plural(data.backdated, "user")}.
          </Notice>
          <Select
            label="Later dates"
            options={EARLIER_DATES}
            value={earlierDates}
            onChange={(next) => decide({ earlierDates: next })}
          />
        </>
      )}
      <Warnings warnings={data?.warnings} />
      {data?.hasFollowUps && (
        <Checkbox
          label="Let follow-ups select these users"
          hint="They may be asked about something that they finished long ago."
          value={allowsFollowUps}
          onChange={(next) => decide({ allowsFollowUps: next })}
        />
      )}
    </>
  );
  const isSettled =
    data !== undefined && (data.backdated === 0 || earlierDates !== "") && (!data.hasFollowUps || allowsFollowUps);
  return { fields, isSettled, keepsLaterDates: earlierDates !== "replace" };
}

async function findEffects(id: string, items: Item[], signal: AbortSignal): Promise<Effects> {
  const effects: Effects = { backdated: 0, hasFollowUps: false, warnings: [] };
  for (let start = 0; start < items.length; start += BATCH_SIZE) {
    const params = { path: { id }, query: { dry_run: true } };
    const body = { users: items.slice(start, start + BATCH_SIZE) };
    const reply = await bodyOf(api.POST("/v1/campaigns/{id}/finished", { params, body, signal }));
    effects.backdated += reply.backdated ?? 0;
    effects.hasFollowUps ||= Boolean(reply.follow_ups?.length);
    effects.warnings.push(...reply.warnings);
  }
  return effects;
}
