// Requests for results. Each one may scan all responses of the campaign, so they are repeated sparingly.

import { keepPreviousData, type UseQueryResult, useQuery } from "@tanstack/react-query";
import { fetchResponses, type ResponsePage, revisionsQuery } from "@/api/campaigns";
import { api, bodyOf } from "@/api/client";
import { hasStatus } from "@/api/errors";
import type { Campaign, Revision, Schemas } from "@/api/types";
import type { Interval } from "./filters/dates";
import { type Selection, TOPIC, type WeightedSelection } from "./filters/filter";
import type { History } from "./questions/history";
import { questionsOf } from "./questions/model";

/** `totals` are the campaign's totals when the summary was requested. */
export type Summary = Schemas["SummaryAnswer"] & Pick<Campaign, "totals">;
export type ResponseLine = Schemas["ResponseLine"];
type Scan<T> = { value: T; version: string; durationMs: number };

export const PAGE_SIZE = 50;
/** A reload waits at least this long, and `PAUSE_FACTOR` times as long as the previous request took. */
const PAUSE_MIN_MS = 1000;
const PAUSE_FACTOR = 10;
const RETRY_MS = 10_000;
/** An answer can change without changing the campaign's totals, so results also expire. */
const MAX_AGE_MS = 60_000;

/** Loads a result, and reloads it after the campaign has changed. A null `key` disables the request. */
function useScan<T>(
  campaign: Campaign,
  key: unknown[] | null,
  load: (signal: AbortSignal) => Promise<T>,
  { keepsPrevious = false } = {},
): UseQueryResult<T> {
  const version = JSON.stringify([campaign.revision, campaign.responses, campaign.totals]);
  function pauseMs({ state: { data, error } }: { state: { data?: Scan<T>; error: Error | null } }): number {
    if (error) return hasStatus(error, 400) ? MAX_AGE_MS : RETRY_MS;
    return Math.max(data?.version === version ? MAX_AGE_MS : PAUSE_MIN_MS, PAUSE_FACTOR * (data?.durationMs ?? 0));
  }
  return useQuery<Scan<T>, Error, T>({
    queryKey: ["results", campaign.id, campaign.created_at, key],
    enabled: key !== null,
    queryFn: async ({ signal }) => {
      const start = performance.now();
      return { value: await load(signal), version, durationMs: performance.now() - start };
    },
    select: ({ value }) => value,
    staleTime: pauseMs,
    refetchInterval: pauseMs,
    // Structural sharing would lose a key named `__proto__`.
    structuralSharing: false,
    placeholderData: keepsPrevious ? keepPreviousData : undefined,
  });
}

export function useSummary(
  campaign: Campaign,
  query: (WeightedSelection & { interval?: Interval; by?: string; top?: number; sort?: "score" }) | null,
): UseQueryResult<Summary> {
  async function load(signal: AbortSignal): Promise<Summary> {
    const params = { path: { id: campaign.id }, query: query ?? {} };
    return { ...(await bodyOf(api.GET("/v1/campaigns/{id}/summary", { params, signal }))), totals: campaign.totals };
  }
  return useScan(campaign, query && ["summary", query], load);
}

/**
 * Returns the campaign with the counts that belong to its unfiltered summary. The campaign reloads more often than the
 * summary, so its own counts would contradict the responses beside them. Do not pass the result to a query.
 */
export function withCountsOf(campaign: Campaign, summary: Summary | undefined): Campaign {
  if (!summary) return campaign;
  const responses = campaign.responses == null ? null : (summary.groups[0]?.responses ?? 0);
  return { ...campaign, totals: summary.totals, responses };
}

/** Returns the time before which retention has deleted responses: 0 if it has not, and undefined while this loads. */
export function useExpiredBefore(campaign: Campaign): number | undefined {
  const { data } = useSummary(campaign, {});
  return data && (data.expired_before ?? 0);
}

export function useResponses(
  campaign: Campaign,
  selection: Selection | null,
  { after, hasTopics }: { after?: string; hasTopics?: boolean } = {},
): UseQueryResult<ResponsePage> {
  const query = { ...selection, limit: PAGE_SIZE, after };
  const load = (signal: AbortSignal): Promise<ResponsePage> =>
    fetchResponses(campaign.id, { ...query, include: hasTopics ? "topics" : undefined }, signal);
  // A change to the topics discards the results that have `TOPIC` in their key.
  const key = selection && ["responses", query, hasTopics && TOPIC];
  return useScan(campaign, key, load, { keepsPrevious: after !== undefined });
}

const variantsOf = (variants: Campaign["variants"] | null): History[number]["variants"] =>
  variants?.filter(({ payload }) => payload).map(({ id, payload }) => ({ id, questions: questionsOf(payload) }));

export const toHistory = (revisions: Revision[]): History =>
  revisions.map(({ revision, definition }) => ({
    revision,
    questions: questionsOf(definition.engagement.payload),
    variants: variantsOf(definition.variants),
  }));

/** Returns the questions of the current revision and, once they are loaded, of the earlier ones. */
export function useHistory({ id, revision, created_at, engagement, variants }: Campaign): {
  history: History;
  error: Error | null;
} {
  const { queryKey, queryFn } = revisionsQuery(id);
  const { data = [], error } = useQuery({
    queryKey: [...queryKey, `${created_at} ${revision}`],
    queryFn,
    enabled: revision > 1,
    staleTime: Number.POSITIVE_INFINITY,
  });
  const stored = toHistory(data);
  const current = { revision, questions: questionsOf(engagement?.payload), variants: variantsOf(variants) };
  return { history: stored.length > 0 ? stored : [current], error };
}

/** Returns a request for the selected responses. Without a selection, it asks for each user's last step. */
export function exportRequest(
  id: string,
  selection: (Selection & { include?: string }) | null,
): (signal: AbortSignal, accept: string) => Promise<Response> {
  return async (signal, accept) => {
    const options = { headers: { accept }, parseAs: "stream", signal } as const;
    const call = selection
      ? api.GET("/v1/campaigns/{id}/responses", { params: { path: { id }, query: selection }, ...options })
      : api.GET("/v1/campaigns/{id}/answers", { params: { path: { id } }, ...options });
    return (await call).response;
  };
}
