// The webhooks and the named readers of outcomes, read again every few seconds while their view is open; and a message to try one.

import { Refused } from "./api.js";

/** Nothing was read. `said`: for each list, why it can't be shown; `tests`: by name, what came of the last test. */
export function nothing() {
  return { webhooks: null, readers: null, said: {}, tests: new Map() };
}

/** Reads both lists anew. What is known stays where the node can't be reached. */
export async function read(api, hooks) {
  const [webhooks, readers] = await Promise.all([list(api, "v1/webhooks", "webhooks", hooks), list(api, "v1/outcomes/readers", "readers", hooks)]);
  return { ...hooks, webhooks: webhooks.rows, readers: readers.rows, said: { webhooks: webhooks.said, readers: readers.said } };
}

async function list(api, path, name, known) {
  try {
    return { rows: (await api.get(path))[name], said: "" };
  } catch (error) {
    if (error instanceof Refused && error.status === 401) throw error;
    return { rows: isFinal(error) ? null : known[name], said: whyNot(error, name) };
  }
}

const isFinal = (error) => error instanceof Refused && [403, 404].includes(error.status);

/** Why a list can't be shown. Pure. */
export function whyNot(error, name) {
  const what = { webhooks: "webhooks", readers: "named readers" }[name];
  if (error instanceof Refused && error.status === 404) return `This node runs an older version that does not support ${what}. Upgrade it to use them.`;
  if (error instanceof Refused && error.status === 403) return `Your key can't view ${what}: ${error.message}. Log in with another key.`;
  return `Could not load ${what}: ${error.message}.`;
}

/** The path of a webhook. */
export function pathOf(name, call) {
  return `v1/webhooks/${encodeURIComponent(name)}${call ? `/${call}` : ""}`;
}

/** The node waits for the receiver as long as it does for outcomes, and answers then. */
const PATIENCE_MS = 25_000;

/** Sends a message of type `test`: what came of it, or `refused`: why it was not sent. */
export async function test(api, name) {
  try {
    return await api.call("POST", pathOf(name, "test"), { patience: PATIENCE_MS });
  } catch (error) {
    return { refused: error.message };
  }
}
