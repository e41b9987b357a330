// Sends a list to the node, which reads it as the command line does.

import { api, bodyOf } from "@/api/client";
import { hasStatus } from "@/api/errors";
import type { Schemas } from "@/api/types";

export type UserList = Schemas["UserList"];
export type Question = Schemas["ListQuestion"];
export type Topic = Question["topic"];
export type Purpose = "ids" | "merge" | "finished";

export interface Answer {
  question: Question;
  values: string[];
}

/** In the order in which the node reads a list. An answer can depend on the earlier ones. */
const TOPICS: Topic[] = ["encoding", "column", "unclear_rows", "where", "date_column", "date_order"];
const RETRIES_MAX = 5;

/** The options of a query about a list. Its result never changes, and is too large to compare or to keep. */
export const LIST_QUERY = {
  staleTime: "static",
  gcTime: 0,
  structuralSharing: false,
  // A node reads only a few lists concurrently.
  retry: (count: number, error: Error): boolean => hasStatus(error, 429) && count < RETRIES_MAX,
} as const;

const keys = new WeakMap<object, number>();
let lastKey = 0;

/** Returns a number that stands for a large value in a query's key. */
export function keyOf(value: object): number {
  if (!keys.has(value)) keys.set(value, ++lastKey);
  return keys.get(value) ?? 0;
}

/** Returns the header of a status column, or its number if the header is ambiguous. A choice is `column=value`. */
export const columnKeyOf = ({ topic, choices }: Question): string =>
  topic === "where" ? (choices[0]?.value.split("=")[0] ?? "") : "";

export const nameOf = (question: Question): string =>
  `${question.topic} ${question.column ?? ""} ${columnKeyOf(question)}`;
export const orderOf = ({ topic }: Question): number => TOPICS.indexOf(topic);

/** Returns the answers with a new one. Changing an answer removes the later ones. */
export function withAnswer(answers: Answer[], next: Answer): Answer[] {
  const isSame = ({ question }: Answer): boolean => nameOf(question) === nameOf(next.question);
  const isChange = next.question.answer != null || answers.some(isSame);
  const kept = answers.filter(({ question }) => !isChange || orderOf(question) <= orderOf(next.question));
  return kept.some(isSame) ? kept.map((answer) => (isSame(answer) ? next : answer)) : [...kept, next];
}

export function toParameters(answers: Answer[]): Partial<Record<Topic, string>> {
  const parameters: Partial<Record<Topic, string>> = {};
  for (const topic of TOPICS) {
    const values = answers.flatMap((answer) => (answer.question.topic === topic ? answer.values : []));
    if (values.length > 0) parameters[topic] = values.join("\n");
  }
  return parameters;
}

export async function readList(
  file: Blob,
  purpose: Purpose,
  answers: Answer[],
  signal: AbortSignal,
): Promise<Schemas["ListReading"]> {
  // Without this, the browser reports a file that was saved again as a failed request.
  const bytes = await file.arrayBuffer().catch((cause: unknown) => {
    throw new Error("the file has changed or cannot be read; hint: choose it again", { cause });
  });
  return bodyOf(
    api.POST("/v1/lists/read", {
      params: { query: { purpose, ...toParameters(answers) } },
      headers: { "content-type": "text/csv" },
      // The node decodes the bytes, which the API's types cannot express.
      body: "",
      bodySerializer: () => bytes,
      signal,
    }),
  );
}
