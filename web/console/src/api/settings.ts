// The team's settings: the theme of new campaigns, the global cap, and the retention of responses.

import { api, etagOf } from "./client";
import type { Schemas } from "./types";

export type Settings = Schemas["Settings"];

export async function fetchSettings(): Promise<{ settings: Settings; etag: string }> {
  const { data, response } = await api.GET("/v1/settings");
  return { settings: data as Settings, etag: etagOf(response) };
}
