// The team's settings: the theme of new campaigns, the global cap, and the retention of responses.

import { api, etagOf } from "./client";
import { hasStatus } from "./errors";
import type { Schemas } from "./types";

export type Settings = Schemas["Settings"];

/** Returns null if the node is too old to have settings. */
export async function fetchSettings(): Promise<{ settings: Settings; etag: string } | null> {
  try {
    const { data, response } = await api.GET("/v1/settings");
    return { settings: data as Settings, etag: etagOf(response) };
  } catch (error) {
    if (hasStatus(error, 404)) return null;
    throw error;
  }
}
