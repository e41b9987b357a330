/**
 * Tells a page from the back/forward cache whether another page of the tab has connected meanwhile. That page may have
 * removed a view that this one still shows.
 */
import { findEnvironment } from "../../platform/environment.ts";
import { readFromTab, writeToTab } from "../../platform/tab-storage.ts";
import type { Engage } from "../../types.ts";

const PAGE_KEY = "engage:page";

export interface LaterPages {
  hasConnected(): boolean;
  stop(): void;
}

export function watchLaterPages(engage: Engage): LaterPages {
  const environment = findEnvironment(undefined);
  const pageId = Math.random();
  const record = (): void => {
    if (engage.state.name === "open") writeToTab(environment, PAGE_KEY, pageId);
  };
  record();
  return { hasConnected: () => readFromTab(environment, PAGE_KEY) !== pageId, stop: engage.on("state", record) };
}
