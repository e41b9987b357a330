import { api, bodyOf } from "@/api/client";
import type { paths, Schemas } from "@/api/types";

export type Outcome = Schemas["OutcomeLine"];
export type FeedQuery = NonNullable<paths["/v1/outcomes"]["get"]["parameters"]["query"]>;

export async function readFeed(query: FeedQuery, signal: AbortSignal): Promise<Schemas["OutcomePage"]> {
  const headers = { accept: "application/json" };
  return (await bodyOf(api.GET("/v1/outcomes", { params: { query }, headers, signal }))) as Schemas["OutcomePage"];
}

export async function requestCsv(query: FeedQuery, signal: AbortSignal): Promise<Response> {
  const headers = { accept: "text/csv" };
  return (await api.GET("/v1/outcomes", { params: { query }, headers, parseAs: "stream", signal })).response;
}

/** Returns the cursor after the newest outcome. A CSV export reports it in a header, so the body is not read. */
export async function fetchEndCursor(signal: AbortSignal): Promise<string> {
  const response = await requestCsv({}, signal);
  await response.body?.cancel();
  const cursor = response.headers.get("engage-cursor");
  if (!cursor) throw new Error("the response has no Engage-Cursor header");
  return cursor;
}
