import { readFilters } from "@/features/results/filters/filter";
import { questionsOf } from "@/features/results/questions/model";
import { viewOf } from "@/features/results/questions/viewOf";
import type { Webhook } from "./queries";

/** Labels by the JSON text of a `match`. The empty text selects all responses. */
export type AnswerFilters = Map<string, string>;

export const matchText = (webhook?: Webhook): string => (webhook?.match ? JSON.stringify(webhook.match) : "");

/** Lists the filters of the results page that need no typed value, such as detractors or one choice. */
export function answerFiltersOf(payload: unknown): AnswerFilters {
  const filters: AnswerFilters = new Map([["", "All responses"]]);
  for (const question of questionsOf(payload)) {
    for (const { label, operator, value } of viewOf(question).conditions) {
      const params = new URLSearchParams({ filter: JSON.stringify([`answer.${question.id}`, operator, value]) });
      const { match } = readFilters(params, 0).selection;
      if (match) filters.set(match, `${label} – ${question.title}`);
    }
  }
  return filters;
}
