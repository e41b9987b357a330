import type { ReactNode } from "react";
import { languageName } from "@/features/content/payload";
import { isObject } from "@/lib/json";
import { extraFields, formatAnswer, formatValue, LANGUAGE, PAGE, questionsOf, stopTitlesOf } from "./questions/model";
import { describeStops, STOPS } from "./tour/stops";

/** Shows the `data` of a response with the titles of the payload, or as plain keys and values without a payload. */
export function AnswerList({ data, payload }: { data: unknown; payload?: unknown }): ReactNode {
  if (!isObject(data)) return <span className="user-text">{formatValue(data)}</span>;
  const answered = questionsOf(payload).filter(({ id }) => typeof id === "string" && Object.hasOwn(data, id));
  const language = formatValue(data[LANGUAGE]);
  const page = formatValue(data[PAGE]);
  const stops = describeStops(data[STOPS], stopTitlesOf(payload));
  const extra = extraFields(answered, data).filter(([name]) => name !== STOPS || stops.length === 0);
  const entries = [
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
