// Lists people for a campaign: in parts that the node takes, again where that helps, and with what became of each.

import { Refused, Unreachable } from "./api.js";
import { exact, list, people } from "./format.js";
import { pauseAfter } from "./poller.js";

/** The most that the node takes at once. */
export const PART = 10_000;
/** Each part is sent at most so often. */
const TRIES_MAX = 6;
/** A part may have to be written in every shard. */
const PATIENCE_MS = 30_000;
/** So many of the refused are named for each reason. */
const NAMED_MAX = 5;

/**
 * Sends them all to `path`. `progress` is told how far it is in words; `signal` ends it between two parts. Gives `{listed, duplicate, refused: [{user, detail}]}`. Sending the same people
 * again does no harm, so that a part whose answer was lost is sent anew.
 */
export async function listUsers(api, path, users, { progress, signal }) {
  const found = { listed: 0, duplicate: 0, refused: [] };
  for (let sent = 0; sent < users.length; sent += PART) {
    const far = `${exact(sent)} of ${people(users.length)}`;
    progress(`Added ${far} so far. Closing this dialog stops the upload.`);
    try {
      await sendPart(api, path, users.slice(sent, sent + PART), found, signal);
    } catch (error) {
      throw new Error(`added ${far}, then ${error.message}. Try again with the full list; no user is added twice`, { cause: error });
    }
  }
  return found;
}

async function sendPart(api, path, part, found, signal) {
  let left = part;
  for (let tries = 1; left.length > 0; tries += 1) {
    signal.throwIfAborted();
    if (tries > 1) await new Promise((resolve) => setTimeout(resolve, pauseAfter(tries - 1)));
    try {
      const { results } = await api.call("POST", path, { body: { users: left }, patience: PATIENCE_MS });
      left = noted(left, results, found, tries === TRIES_MAX);
    } catch (error) {
      if (tries === TRIES_MAX || !mayHelp(error)) throw error;
    }
  }
}

/** Whether the same again may be answered otherwise. */
function mayHelp(error) {
  return error instanceof Unreachable || (error instanceof Refused && [429, 502, 503, 504].includes(error.status));
}

/** Notes what became of each, in the order in which they were sent, and gives those that are worth another try. */
function noted(sent, results, found, isLast) {
  const left = [];
  for (const [index, { status, detail, retry_after: retryAfter }] of results.entries()) {
    if (status !== "error") found[status] += 1;
    else if (retryAfter !== undefined && !isLast) left.push(sent[index]);
    else found.refused.push({ user: sent[index], detail: detail.replace(/^`users\[\d+\]` /, "") });
  }
  return left;
}

/** What became of them, in words. Pure. */
export function listedWords({ listed, duplicate, refused }) {
  const users = new Map();
  for (const { user, detail } of refused) {
    if (!users.has(detail)) users.set(detail, []);
    users.get(detail).push(user);
  }
  const reasons = [...users].map(([detail, all]) => `Could not add ${people(all.length)} (${list(all, NAMED_MAX)}): ${detail}.`);
  const before = duplicate > 0 ? [`Skipped ${people(duplicate)} already on the list.`] : [];
  return [`Added ${people(listed)}.`, ...before, ...reasons].join(" ");
}
