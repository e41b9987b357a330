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
  /** In ms since the epoch (local clock). */
  readonly at: number;
}

function readEntries(environment: Found): Entry[] {
  const entries = readFromTab(environment, PROGRESS_KEY);
  return Array.isArray(entries) ? entries.filter(Boolean) : [];
}

/** Records an ack or a dismissal of `offer`. */
export function recordProgress(environment: Found, offer: OfferMessage, word: Word): void {
  const step = offer.settle_on === "shown" ? FINISHED : (word.step ?? FINISHED);
  if (step === 0) return;
  const key = keyOf(offer);
  const others = readEntries(environment).filter((entry) => entry.key !== key);
  writeToTab(environment, PROGRESS_KEY, [...others, { key, step, at: environment.now() }].slice(-ENTRIES_MAX));
}

/** Whether another page has finished the step that `offer` would show, after this page left at `leftAt`. */
export function isOutdated(environment: Found, offer: OfferMessage, leftAt: number): boolean {
  return readEntries(environment).some((entry) => entry.key === keyOf(offer) && entry.at > leftAt && entry.step >= offer.step);
}
