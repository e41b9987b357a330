// Campaign requests that several features share. Every query key starts with "campaigns".

import { queryOptions } from "@tanstack/react-query";
import { parseExactJson } from "@/lib/json";
import { api, bodyOf } from "./client";
import { queryClient } from "./queryClient";
import type { Campaign, Definition, Revision } from "./types";

export interface StoredDefinition {
  definition: Definition;
  etag: string;
}

export const campaignsQuery = queryOptions({
  queryKey: ["campaigns"],
  queryFn: ({ signal }) => bodyOf(api.GET("/v1/campaigns", { signal })),
});

export const campaignQuery = (id: string) =>
  queryOptions({
    queryKey: ["campaigns", id],
    queryFn: ({ signal }) => bodyOf(api.GET("/v1/campaigns/{id}", { params: { path: { id } }, signal })),
  });

export const revisionsQuery = (id: string) =>
  queryOptions({
    queryKey: ["campaigns", id, "revisions"],
    // Sharing would copy an exact number into a plain object.
    structuralSharing: false,
    queryFn: async ({ signal }): Promise<Revision[]> => {
      const call = api.GET("/v1/campaigns/{id}/revisions", { params: { path: { id } }, parseAs: "text", signal });
      return (parseExactJson(await bodyOf(call)) as { revisions: Revision[] }).revisions;
    },
  });

/** A proxy that compresses a response marks its ETag as weak. */
const etagOf = (response: Response): string => response.headers.get("etag")?.replace(/^W\//, "") ?? "";

export async function fetchDefinition(id: string): Promise<StoredDefinition> {
  const result = await api.GET("/v1/campaigns/{id}/definition", { params: { path: { id } }, parseAs: "text" });
  return { definition: parseExactJson(result.data ?? "") as Definition, etag: etagOf(result.response) };
}

export const refreshCampaigns = (): Promise<void> => queryClient.invalidateQueries({ queryKey: ["campaigns"] });

/** Edits the campaign that has `etag`, or creates one if `etag` is null. Fails with 412 instead of overwriting. */
export async function putCampaign(
  id: string,
  definition: Definition,
  { etag, dryRun = false }: { etag: string | null; dryRun?: boolean },
): Promise<{ campaign: Campaign; etag: string }> {
  const { data, response } = await api.PUT("/v1/campaigns/{id}", {
    params: { path: { id }, query: dryRun ? { dry_run: true } : {} },
    headers: etag === null ? { "if-none-match": "*" } : { "if-match": etag },
    body: definition,
  });
  if (!dryRun) void refreshCampaigns();
  return { campaign: data as Campaign, etag: etagOf(response) };
}
