import { queryOptions, useQuery } from "@tanstack/react-query";
import { api, bodyOf } from "@/api/client";
import { toSentences } from "@/api/errors";
import { readersQuery, webhooksQuery } from "@/features/webhooks/queries";
import { anySignal } from "@/lib/signals";
import { type ClusterStatus, updateStatus } from "./status";
import { findWarnings, type Warning } from "./warnings";

/** The polling interval for data that only feeds warnings. */
export const SLOW_REFRESH_MS = 10_000;
/** Limits how long the last verdict of a hung node stays on the page. */
const STATUS_TIMEOUT_MS = 6000;

/** The history is part of the cached data, so it survives navigation and ends with the session. */
export const statusQuery = queryOptions({
  queryKey: ["cluster-status"],
  structuralSharing: false,
  queryFn: async ({ client, queryKey, signal: cancelled }): Promise<ClusterStatus> => {
    const signal = anySignal(cancelled, AbortSignal.timeout(STATUS_TIMEOUT_MS));
    const [cluster, metrics] = await Promise.all([
      bodyOf(api.GET("/v1/cluster", { signal })),
      bodyOf(api.GET("/v1/cluster/figures", { signal })).then(
        (figures) => ({ figures }),
        (metricsError: Error) => ({ metricsError }),
      ),
    ]);
    return updateStatus(client.getQueryData<ClusterStatus>(queryKey), { at: Date.now(), cluster, ...metrics });
  },
});

export function useWarnings(status: ClusterStatus | undefined): Warning[] {
  const webhooks = useQuery({ ...webhooksQuery, refetchInterval: SLOW_REFRESH_MS });
  const readers = useQuery({ ...readersQuery, refetchInterval: SLOW_REFRESH_MS });
  const warnings = status ? findWarnings(status, webhooks.data, readers.data) : [];
  const error = webhooks.error ?? readers.error;
  if (error) warnings.push({ title: "Webhooks and readers could not be checked", advice: toSentences(error.message) });
  return warnings;
}
