/**
 * Remembers how far the user has come with their latest deliveries in this tab.
 *
 * A page in the back/forward cache keeps its views. If the user answers one on the next page and goes back without a
 * network, neither the server nor the outbox can tell the restored page that its view is out of date.
 */
import type { Found } from "../platform/environment.ts";
import { readFromTab, writeToTab } from "../platform/tab-storage.ts";
import type { Word } from "../protocol/hub.ts";
import { keyOf, type OfferMessage } from "../protocol/wire.ts";

const PROGRESS_KEY = "engage:progress";
const ENTRIES_MAX = 32;

/** The step of a delivery that will not be shown again, or not before a new offer. */
const FINISHED = 1000;

interface Entry {
  readonly key: string;
  readonly step: number;
  /** Counts the tab's entries. A time would fail if the clock were set back. */
  readonly sequence: number;
}

function readEntries(environment: Found): Entry[] {
  const entries = readFromTab(environment, PROGRESS_KEY);
  return Array.isArray(entries) ? entries.filter(Boolean) : [];
}

/** Returns the number of the tab's latest entry. */
export const latestSequence = (environment: Found): number => Number(readEntries(environment).pop()?.sequence) || 0;

/** Records an ack or a dismissal of `offer`. */
export function recordProgress(environment: Found, offer: OfferMessage, word: Word): void {
  const step = offer.settle_on === "shown" ? FINISHED : (word.step ?? FINISHED);
  if (step === 0) return;
  const key = keyOf(offer);
  const others = readEntries(environment).filter((entry) => entry.key !== key);
  writeToTab(environment, PROGRESS_KEY, [...others, { key, step, sequence: latestSequence(environment) + 1 }].slice(-ENTRIES_MAX));
}

/** Whether another page has finished the step that `offer` would show, since `latestSequence` returned `sequence`. */
export function isOutdated(environment: Found, offer: OfferMessage, sequence: number): boolean {
  return readEntries(environment).some((entry) => entry.key === keyOf(offer) && entry.sequence > sequence && entry.step >= offer.step);
}
