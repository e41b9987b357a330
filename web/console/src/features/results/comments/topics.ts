// Loads and saves the team's topics.

import { queryOptions } from "@tanstack/react-query";
import { api, etagOf } from "@/api/client";
import { queryClient, REFRESH_MS } from "@/api/queryClient";
import type { Schemas } from "@/api/types";
import { TOPIC } from "../filters/filter";

export type Topic = Schemas["Topic"];
export type StoredTopics = { topics: Topic[]; etag: string };

const QUERY_KEY = ["topics"];

/** Also discards the results that were counted with other topics. */
function receive({ data, response }: { data?: Schemas["Topics"]; response: Response }): StoredTopics {
  const etag = etagOf(response);
  const previous = queryClient.getQueryData<StoredTopics>(QUERY_KEY);
  if (previous && previous.etag !== etag)
    void queryClient.resetQueries({ queryKey: ["results"], predicate: ({ queryHash }) => queryHash.includes(TOPIC) });
  return { topics: data?.topics ?? [], etag };
}

export const topicsQuery = queryOptions({
  queryKey: QUERY_KEY,
  queryFn: ({ signal }) => api.GET("/v1/topics", { signal }).then(receive),
  refetchInterval: REFRESH_MS,
});

/** Fails with 412 if the stored topics no longer have `etag`. */
export async function saveTopics({ topics, etag }: StoredTopics): Promise<void> {
  const result = await api.PUT("/v1/topics", { headers: { "if-match": etag }, body: { topics } });
  // A reload that is in flight would bring back the old topics.
  await queryClient.cancelQueries({ queryKey: QUERY_KEY });
  queryClient.setQueryData(QUERY_KEY, receive(result));
}
