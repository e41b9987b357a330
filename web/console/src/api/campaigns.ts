// Campaign requests that several features share. The key of every request starts with "campaigns".

import { queryOptions, skipToken } from "@tanstack/react-query";
import { parseExactJson } from "@/lib/json";
import { api, bodyOf, etagOf } from "./client";
import { queryClient } from "./queryClient";
import type { Campaign, Definition, paths, Revision, Schemas } from "./types";

export interface StoredDefinition {
  definition: Definition;
  etag: string;
}

const listQuery = (query: { archived?: boolean }) =>
  queryOptions({
    queryKey: ["campaigns", query],
    queryFn: ({ signal }) => bodyOf(api.GET("/v1/campaigns", { params: { query }, signal })),
  });

/** The campaigns that are not archived. The other two lists grow with the history, so they are never polled. */
export const campaignsQuery = listQuery({ archived: false });
export const archivedCampaignsQuery = listQuery({ archived: true });
export const allCampaignsQuery = listQuery({});

/** The warnings that `putCampaign` got when it created the campaign. They outlast the page that sent the request. */
export const creationWarningsQuery = (id: string) =>
  queryOptions<string[]>({ queryKey: ["creation-warnings", id], queryFn: skipToken });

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

export async function fetchDefinition(id: string): Promise<StoredDefinition> {
  const result = await api.GET("/v1/campaigns/{id}/definition", { params: { path: { id } }, parseAs: "text" });
  return { definition: parseExactJson(result.data ?? "") as Definition, etag: etagOf(result.response) };
}

/** `next` is the cursor of the following page, if there is one. */
export type ResponsePage = { lines: Schemas["ResponseLine"][]; next: string | null };
type ResponseQuery = paths["/v1/campaigns/{id}/responses"]["get"]["parameters"]["query"];

export async function fetchResponses(id: string, query: ResponseQuery, signal: AbortSignal): Promise<ResponsePage> {
  const params = { path: { id }, query };
  const { data = "", response } = await api.GET("/v1/campaigns/{id}/responses", { params, parseAs: "text", signal });
  const lines = data.split("\n").filter(Boolean);
  return { lines: lines.map((line) => JSON.parse(line)), next: response.headers.get("engage-cursor") };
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
  if (!dryRun && etag === null) queryClient.setQueryData(creationWarningsQuery(id).queryKey, data?.warnings ?? []);
  return { campaign: data as Campaign, etag: etagOf(response) };
}
