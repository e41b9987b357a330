import type { ReactNode } from "react";
import { languageName } from "@/features/content/payload";
import { isObject } from "@/lib/json";
import type { EarlierAnswer } from "./questions/answers";
import { extraFields, formatAnswer, formatValue, LANGUAGE, PAGE, questionsOf, stopTitlesOf } from "./questions/model";
import { describeStops, STOPS } from "./tour/stops";

interface AnswerListProps {
  data: unknown;
  payload?: unknown;
  /** The answers in `data` that belong to earlier payloads. */
  earlier?: EarlierAnswer[];
}

/** Shows the `data` of a response with the titles of the payload, or as plain keys and values without a payload. */
export function AnswerList({ data, payload, earlier = [] }: AnswerListProps): ReactNode {
  if (!isObject(data)) return <span className="user-text">{formatValue(data)}</span>;
  const answered = questionsOf(payload).filter(({ id }) => typeof id === "string" && Object.hasOwn(data, id));
  const language = formatValue(data[LANGUAGE]);
  const page = formatValue(data[PAGE]);
  const stops = describeStops(data[STOPS], stopTitlesOf(payload));
  const extra = extraFields([...answered, ...earlier.map(({ question }) => question)], data)
    .filter(([name]) => name !== STOPS || stops.length === 0)
    .filter(([name]) => !earlier.some(({ key }) => key === name));
  const entries = [
    ...earlier.map((answer) => [
      answer.key,
      `${answer.question.title} (revision ${answer.revision})`,
      formatAnswer(answer.question, answer.data) || "Skipped",
    ]),
    ...answered.map((question) => [question.id, question.title, formatAnswer(question, data) || "Skipped"]),
    ...stops.map(([label, text]) => [`${STOPS} ${label}`, label, text]),
    ...extra.map(([name, value]) => [name, name, formatValue(value) || "–"]),
    ...(language ? [[LANGUAGE, "Language", languageName(language)]] : []),
    ...(page ? [[PAGE, "Page", page]] : []),
  ];
  return entries.map(([key, label, text]) => (
    <div key={key} className="user-text">
      <bdi className="muted">{label?.replace(/[^?:.!]$/, "$&:")}</bdi> <bdi>{text}</bdi>
    </div>
  ));
}
