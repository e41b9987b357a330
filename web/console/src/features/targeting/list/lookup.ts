// Finds the users behind the entries of a list, which can be user IDs or email addresses.

import { api, bodyOf } from "@/api/client";

const BATCH_SIZE = 10_000;
const SAMPLE_SIZE = 20;

export interface Lookup {
  /** The first entry of each user, by user ID. */
  entries: Map<string, string>;
  userByEntry: Map<string, string>;
  unmatched: { entry: string; reason: string }[];
}

/** Returns the address in an entry such as `Ann Lee <ann@example.com>` or `mailto:ann@example.com`. */
export function addressOf(entry: string): string | undefined {
  const address = (/^[^<>]*<([^<>]+)>$/.exec(entry)?.[1] ?? entry).replace(/^mailto:([^?]*).*/i, "$1").trim();
  return /^[^\s@]+@[^\s@]+$/.test(address) ? address : undefined;
}

/** Returns entries that are spread evenly over the list. */
export function sampleOf(entries: string[]): string[] {
  const length = Math.min(entries.length, SAMPLE_SIZE);
  return Array.from({ length }, (_, index) => entries[Math.floor((index * entries.length) / length)] ?? "");
}

/** Yields the matches of all pages. */
async function* findUsers(
  by: "id" | "email",
  values: string[],
  signal?: AbortSignal,
): AsyncGenerator<{ value: string; user: string }> {
  if (values.length === 0) return;
  let after: string | undefined;
  do {
    const { matches, next } = await bodyOf(api.POST("/v1/audiences/lookup", { body: { by, values, after }, signal }));
    yield* matches;
    after = next ?? undefined;
  } while (after);
}

async function findKnownIds(entries: string[], signal?: AbortSignal): Promise<Set<string>> {
  const known = new Set<string>();
  for await (const { value } of findUsers("id", entries, signal)) known.add(value);
  return known;
}

const addressesOf = (entries: string[]): string[] => entries.flatMap((entry) => addressOf(entry) ?? []);

/** Returns whether the sample has an address of a user with another ID, or else any known ID, or neither. */
export async function checkSample(sample: string[], signal: AbortSignal): Promise<"addresses" | "ids" | "unknown"> {
  const known = await findKnownIds(sample, signal);
  const first = await findUsers("email", addressesOf(sample.filter((entry) => !known.has(entry))), signal).next();
  if (!first.done) return "addresses";
  return known.size > 0 ? "ids" : "unknown";
}

/** Matches each entry to one user: by ID if it is a known one, or else by the `email` attribute. */
export async function lookUp(
  entries: string[],
  signal?: AbortSignal,
  onProgress?: (done: number) => void,
): Promise<Lookup> {
  const lookup: Lookup = { entries: new Map(), userByEntry: new Map(), unmatched: [] };
  for (let start = 0; start < entries.length; start += BATCH_SIZE) {
    onProgress?.(start);
    const batch = entries.slice(start, start + BATCH_SIZE);
    const known = await findKnownIds(batch, signal);
    const owners = new Map<string, Set<string>>();
    for await (const { value, user } of findUsers("email", addressesOf(batch.filter((id) => !known.has(id))), signal)) {
      owners.set(value, (owners.get(value) ?? new Set<string>()).add(user));
    }
    for (const entry of batch) {
      const [user, other] = known.has(entry) ? [entry] : (owners.get(addressOf(entry) ?? "") ?? []);
      if (!user || other) lookup.unmatched.push({ entry, reason: user ? "Several users" : "No user" });
      else lookup.userByEntry.set(entry, user);
    }
  }
  for (const [entry, user] of lookup.userByEntry) if (!lookup.entries.has(user)) lookup.entries.set(user, entry);
  return lookup;
}
