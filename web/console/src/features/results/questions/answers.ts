// Reads a response's data against the revisions in which its user answered.
//
// A response has one revision. If an edit has changed the meaning of an answer that the user had already given, the
// node stores that answer as `id@revision`. In `{"q1@1": 5, "why": "…"}`, the 5 is on the scale of revision 1.

import type { Schemas } from "@/api/types";
import { counterpartOf, type History } from "./history";
import { fieldsOf, type ResultQuestion } from "./model";

type Response = Pick<Schemas["ResponseLine"], "data" | "revision" | "variant">;

export interface Answer {
  /** The question as the user saw it. */
  question: ResultQuestion;
  /** The response's data, with this answer under the question's ID. */
  data: Record<string, unknown>;
}

export interface EarlierAnswer extends Answer {
  /** The key in the stored data. */
  key: string;
  revision: number;
}

/** Returns the questions of the revision and variant that the user answered. */
export function askedIn({ revision, variant }: Omit<Response, "data">, history: History): ResultQuestion[] {
  const answered = revision ? history.find((entry) => entry.revision === revision) : history.at(-1);
  return (answered?.variants?.find(({ id }) => id === variant) ?? answered)?.questions ?? [];
}

/** Returns the answers of the form `id@revision`, unless their revision is no longer stored. */
export function earlierAnswersOf(response: Response, history: History): EarlierAnswer[] {
  const data = fieldsOf(response.data);
  return Object.entries(data).flatMap(([key, value]) => {
    const [, id, digits] = /^(.+)@([1-9]\d*)$/.exec(key) ?? [];
    if (id === undefined) return [];
    const revision = Number(digits);
    const question = askedIn({ revision, variant: response.variant }, history).find((asked) => asked.id === id);
    return question ? { key, revision, question, data: { ...data, [id]: value } } : [];
  });
}

/** Returns the response's answer to `counted`, which is one of the campaign's `questions`. */
export function answerTo(
  counted: ResultQuestion,
  response: Response,
  { questions, history }: { questions: ResultQuestion[]; history: History },
): Answer | undefined {
  const data = fieldsOf(response.data);
  const latest = askedIn(response, history).map((question) => ({ question, data }));
  return [...latest, ...earlierAnswersOf(response, history)].find(
    (answer) => Object.hasOwn(answer.data, answer.question.id) && counterpartOf(answer.question, questions) === counted,
  );
}
