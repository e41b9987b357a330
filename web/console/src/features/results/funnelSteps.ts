import type { Campaign } from "@/api/types";
import { CHECKLIST } from "@/features/content/payload";
import { formatNumber } from "@/lib/format";
import type { Bar } from "./Bars";
import type { Summary } from "./queries";
import type { History } from "./questions/history";
import { own, type ResultQuestion, stopTitlesOf } from "./questions/model";
import { countsOf, sum } from "./questions/view";

/** How many users answered or skipped a question (`asked`), closed the survey at it, or still have it open. */
type Step = { title: string; isAdded: boolean; asked: number; left: number; open: number };

/** Returns whether a survey has more questions than steps. The steps in its totals then match no question. */
const hasOutgrownSteps = ({ kind, totals }: Campaign, questions: ResultQuestion[]): boolean =>
  kind === "survey" && questions.filter(({ isRemoved }) => !isRemoved).length > totals.steps.length;

/** Returns the IDs of the questions that a survey has gained since its launch. */
export function addedIds(campaign: Campaign, questions: ResultQuestion[], history: History): string[] {
  const launched = history.findLast(({ isDraft }) => !isDraft)?.questions;
  if (!launched || !hasOutgrownSteps(campaign, questions)) return [];
  return questions.map(({ id }) => id).filter((id) => !launched.some((question) => question.id === id));
}

function stepsOf(questions: ResultQuestion[], { groups: [group], progress }: Summary, added: string[]): Step[] {
  const current = questions.filter(({ isRemoved }) => !isRemoved);
  const original = current.filter(({ id }) => !added.includes(id));
  // A removed question counts for the row with its ID, or else for the row that took its position.
  const rowOf = (question: ResultQuestion): ResultQuestion | undefined =>
    current.find(({ id }) => id === question.id) ?? original[Math.min(question.position, original.length - 1)];
  return current.map((row) => {
    const here = questions.filter((question) => rowOf(question) === row);
    const total = (name: "skipped" | "left" | "open"): number =>
      sum(here.map(({ key }) => own(progress, key)?.[name] ?? 0));
    const answers = here.map((question) => countsOf(group, question)).map(({ count, invalid }) => count + invalid);
    const asked = sum(answers) + total("skipped");
    return { title: row.title, isAdded: added.includes(row.id), asked, left: total("left"), open: total("open") };
  });
}

/** Counts the responses that got past a question, whether they answered it, skipped it or branched around it. */
function countPast(steps: Step[], index: number, responses: number): number {
  // Users who stopped at the first question of their revision sent no data, so they are not among the responses.
  const first = Math.max(
    0,
    steps.findIndex(({ isAdded }) => !isAdded),
  );
  const started = first === 0 ? responses : (steps[first]?.asked ?? 0);
  const stopped = sum(steps.slice(first + 1, index + 1).map(({ left, open }) => left + open));
  return Math.min(responses, Math.max(started - stopped, ...steps.slice(index).map(({ asked }) => asked)));
}

function describeCounts(counts: Record<string, number>): string[] {
  return Object.entries(counts).flatMap(([text, count]) => (count > 0 ? `${formatNumber(count)} ${text}` : []));
}

function questionBars(steps: Step[], responses: number): Bar[] {
  return steps.map(({ title, isAdded, asked, left, open }, index) => {
    const label = `${index + 1}. ${title}`;
    const stops = describeCounts({ "left here": left, "still open": open });
    if (isAdded) {
      const base = asked + left + open;
      return {
        label,
        count: asked,
        base,
        note: [`Added later · ${formatNumber(asked)} of ${formatNumber(base)} asked`, ...stops].join(" · "),
      };
    }
    const count = countPast(steps, index, responses);
    return { label, count, note: [...describeCounts({ "not asked": count - asked }), ...stops].join(" · ") };
  });
}

const responsesIn = ({ groups }: Summary): number => groups[0]?.responses ?? 0;

/** Returns the funnel of the responses in a survey's summary. It omits the users who stopped before any answer. */
export function responseFunnel(questions: ResultQuestion[], summary: Summary, added: string[]): Bar[] {
  const steps = stepsOf(questions, summary, added).map((step, index) =>
    index === 0 ? { ...step, left: 0, open: 0 } : step,
  );
  const responses = responsesIn(summary);
  return [
    { label: "Responded", count: responses },
    ...questionBars(steps, responses),
    { label: "Completed", count: countPast(steps, steps.length - 1, responses), tone: "good" },
  ];
}

/** Returns the ticks of each item of a checklist. Users can tick them in any order, so a later bar may be longer. */
function itemBars(items: ResultQuestion[], { groups: [group] }: Summary): Bar[] {
  return items.map((item) => ({
    label: item.isRemoved ? item.title : `${item.position + 1}. ${item.title}`,
    count: countsOf(group, item).count,
    filter: [`answer.${item.key}`, "set", ""],
  }));
}

/** Returns the funnel of the responses in a checklist's summary. */
export const tickFunnel = (items: ResultQuestion[], summary: Summary): Bar[] => [
  { label: "Ticked an item", count: responsesIn(summary) },
  ...itemBars(items, summary),
];

/** Returns the funnel of all deliveries. In the totals, a step that a branch skips counts as finished. */
export function deliveryFunnel(
  campaign: Campaign,
  questions: ResultQuestion[],
  added: string[],
  summary?: Summary,
): Bar[] {
  const { kind, totals, engagement } = campaign;
  const titles = [...questions.map(({ title }) => title), ...stopTitlesOf(engagement?.payload)];
  const details = summary ? questionBars(stepsOf(questions, summary, added), responsesIn(summary)) : [];
  // A node of the previous release omits this field.
  const { missing = [] } = totals;
  const steps = totals.steps.map((count, index) => ({
    label: titles[index] ? `${index + 1}. ${titles[index]}` : `Step ${index + 1}`,
    count,
    note: missing[index] ? `${formatNumber(missing[index])} never found the target` : details[index]?.note,
  }));
  // Removed responses are missing from the summary, but the totals still prove how far some of them got.
  const summaryBars = details.map((bar, index) => {
    const proven = index === 0 ? (totals.steps[0] ?? 0) : totals.completed;
    return bar.base === undefined ? { ...bar, count: Math.max(bar.count, proven) } : bar;
  });
  const stepBars = steps.length > 1 || missing[0] ? steps : [];
  return [
    { label: "Reached", count: totals.offered },
    { label: "Shown", count: totals.shown },
    ...(kind === CHECKLIST && summary ? itemBars(questions, summary) : []),
    ...(hasOutgrownSteps(campaign, questions) ? summaryBars : stepBars),
    { label: "Completed", count: totals.completed, tone: "good" },
  ];
}
