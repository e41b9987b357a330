/**
 * A survey's draft, and how it merges with the answers on the server.
 */
import { type Answer, type Answers, applyAnswers, changedAnswers, copyOf, hasInput, isMasked } from "./answers.ts";

/** The state of an unfinished survey, including the input that is not yet acked. */
export interface Draft {
  /** The delivery's data when the draft was saved. An answer that has changed since came from another device. */
  readonly data?: unknown;
  /** The highest step so far. The server ignores the data of a lower one. */
  readonly highest?: number;
  /** The answers of the finished pages, also on branches that the user has left. Defaults to `data`. */
  readonly given?: Answers;
  /** The input that differs from those answers. */
  readonly input: Answers;
  /** The ID of the current page's first question. */
  readonly page?: string | undefined;
  /** The type and scale that each question had, by ID. */
  readonly shapes?: Readonly<Record<string, string>>;
}

export interface DraftStore {
  read(): Draft | undefined;
  /** Without a draft, removes the stored one. */
  write(draft?: Draft): void;
}

interface MergedDraft {
  /** The answers of the finished pages. */
  readonly given: Answers;
  /** Those answers, with the unsent input applied. */
  readonly known: Answers;
  /** Whether the draft has an answer or input of its own. */
  readonly isStarted: boolean;
  /** The draft's page, unless another device has answered further questions. */
  readonly page: string | undefined;
}

/** Merges a draft with the delivery's data. Answers that have changed since the draft replace those of the draft. */
export function mergeDraft(draft: Draft | undefined, data: unknown): MergedDraft {
  const given = copyOf(draft?.given ?? draft?.data);
  const known = copyOf(given);
  applyAnswers(draft?.input ?? {}, known);
  const isStarted = hasInput(known);
  const before = copyOf(draft?.data);
  const stored = copyOf(data);
  // A link gets its own earlier text back as bullets, which is no change.
  for (const id in before) if (isMasked(stored[id])) stored[id] = before[id] as Answer;
  const newer = changedAnswers(before, stored);
  const isBehind = Object.keys(newer).some((id) => !(id in given));
  applyAnswers(newer, given, known);
  return { given, known, isStarted, page: isBehind ? undefined : draft?.page };
}

/** Returns the input that differs from `given`. An empty control counts only if it clears an answer. */
export const unsentInput = (given: Answers, input: Answers): Answers =>
  Object.fromEntries(Object.entries(changedAnswers(given, input)).filter(([id, answer]) => answer !== null || id in given));
