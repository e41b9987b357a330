import { languageName } from "@/features/content/payload";
import { splitLabel } from "../metrics";
import { LANGUAGE, OTHER, PAGE, type ResultQuestion } from "../questions/model";
import { TEXT_CONDITIONS } from "../questions/text";
import { viewOf } from "../questions/viewOf";
import { STOPS } from "../tour/stops";
import { type Condition, type Filter, namesIn, TOPIC } from "./filter";

/** A question, an attribute, the language, the page, the status or the topic, with the conditions of its filters. */
export interface Subject {
  name: string;
  label: string;
  conditions: Condition[];
  /** The summary's `by` parameter that lists the values in use. */
  by?: string;
}

const ATTRIBUTE_CONDITIONS: Condition[] = [
  { label: "Is", operator: "is" },
  { label: "Is not", operator: "not" },
  { label: "Contains", operator: "contains" },
  { label: "Does not contain", operator: "lacks" },
  { label: "At least", operator: "min" },
  { label: "At most", operator: "max" },
  { label: "Is set", operator: "set", value: "" },
  { label: "Is not set", operator: "unset", value: "" },
];

export const LANGUAGE_SUBJECT: Subject = {
  name: `answer.${LANGUAGE}`,
  label: "Language",
  conditions: [{ label: "Not set", operator: "unset", value: "" }],
  by: LANGUAGE,
};

export const PAGE_SUBJECT: Subject = {
  name: `answer.${PAGE}`,
  label: "Page",
  conditions: ATTRIBUTE_CONDITIONS.filter(({ operator }) => operator !== "min" && operator !== "max"),
};

const STATUS_SUBJECT: Subject = {
  name: "$state",
  label: "Status",
  conditions: [
    { label: "Finished", operator: "is", value: "completed" },
    { label: "Not finished", operator: "not", value: "completed" },
  ],
};

const ANSWERED_CONDITIONS: Condition[] = [
  { label: "Is answered", operator: "set", value: "" },
  { label: "Is not answered", operator: "unset", value: "" },
];

const topicSubject = (topics: string[]): Subject => ({
  name: TOPIC,
  label: "Topic",
  conditions: [
    ...topics.map((value): Condition => ({ label: value, operator: "is", value })),
    { label: "Any topic", operator: "set", value: "" },
    { label: "No topic", operator: "unset", value: "" },
  ],
});

const attributeSubject = (name: string): Subject => ({
  name,
  label: splitLabel(name),
  conditions: ATTRIBUTE_CONDITIONS,
  by: name,
});

function questionSubjects(question: ResultQuestion): Subject[] {
  // The other types have their own labels for these conditions, such as "Has a comment".
  const answered = ["rating", "one", "some"].includes(question.type) ? ANSWERED_CONDITIONS : [];
  const conditions = [...viewOf(question).conditions, ...answered];
  const answer = { name: `answer.${question.key}`, label: question.title, conditions };
  const writeIn = { name: `${answer.name}.${OTHER}`, label: `${question.title} (Other)`, conditions: TEXT_CONDITIONS };
  const hasWriteIn =
    "choices" in question && question.key === question.id && question.choices.some(({ key }) => key === OTHER);
  return hasWriteIn ? [answer, writeIn] : [answer];
}

export function subjectsOf(questions: ResultQuestion[], attributes: string[], topics: string[]): Subject[] {
  const isSurvey = questions.some(({ type }) => type !== "buttons" && type !== "item");
  return [
    ...questions.flatMap(questionSubjects),
    ...(topics.length > 0 ? [topicSubject(topics)] : []),
    LANGUAGE_SUBJECT,
    ...(isSurvey ? [PAGE_SUBJECT] : []),
    STATUS_SUBJECT,
    ...attributes.map(attributeSubject),
  ];
}

const STOPS_SUBJECT: Subject = {
  name: `answer.${STOPS}`,
  label: "Stops",
  conditions: [
    { label: "Missed a target", operator: "is", value: "missing" },
    { label: "Missed no target", operator: "not", value: "missing" },
    { label: "Skipped a stop", operator: "is", value: "skipped" },
    { label: "Skipped no stop", operator: "not", value: "skipped" },
  ],
};

export const tourSubjects = (attributes: string[]): Subject[] => [
  STOPS_SUBJECT,
  STATUS_SUBJECT,
  ...attributes.map(attributeSubject),
];

/** Returns the subject of a link's filter that the dialog does not offer. */
function unlistedSubject(name: string): Subject {
  if (name === TOPIC) return topicSubject([]);
  return namesIn(name).length > 1
    ? { name, label: "Any text answer", conditions: TEXT_CONDITIONS }
    : attributeSubject(name);
}

/** Returns the subject and the condition of a filter as text, such as `plan` and `is pro`. */
export function describeFilter([name, operator, value]: Filter, subjects: Subject[]): [string, string] {
  const { label, conditions, by } = subjects.find((subject) => subject.name === name) ?? unlistedSubject(name);
  const fixed = conditions.find((condition) => condition.operator === operator && condition.value === value);
  const verb = ATTRIBUTE_CONDITIONS.find((condition) => condition.operator === operator)?.label ?? operator;
  return [label, fixed?.label ?? `${verb.toLowerCase()} ${by === LANGUAGE ? languageName(value) : value}`];
}
