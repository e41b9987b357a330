import type { Campaign } from "@/api/types";
import { CHECKLIST } from "@/features/content/payload";
import { formatNumber } from "@/lib/format";
import type { Bar } from "./Bars";
import type { Summary } from "./queries";
import { own, type ResultQuestion, stopTitlesOf } from "./questions/model";
import { countsOf, sum } from "./questions/view";

/** How many users answered or skipped a question (`asked`), closed the survey at it, or still have it open. */
type Step = { title: string; asked: number; left: number; open: number };

function stepsOf(questions: ResultQuestion[], { groups: [group], progress }: Summary): Step[] {
  return questions
    .filter(({ isRemoved }) => !isRemoved)
    .map(({ title, position }) => {
      // An edit cannot change the number of steps, so a removed question counts for its position.
      const here = questions.filter((question) => question.position === position);
      const total = (name: "skipped" | "left" | "open"): number =>
        sum(here.map(({ key }) => own(progress, key)?.[name] ?? 0));
      const answers = here.map((question) => countsOf(group, question)).map(({ count, invalid }) => count + invalid);
      return { title, asked: sum(answers) + total("skipped"), left: total("left"), open: total("open") };
    });
}

/** Counts the responses that got past each question, whether they answered it, skipped it or branched around it. */
function questionBars(steps: Step[], responses: number): Bar[] {
  return steps.map(({ title, asked, left, open }, index) => {
    // Users who stopped at the first question sent no data, so they are not among the responses.
    const stopped = sum(steps.slice(1, index + 1).map((step) => step.left + step.open));
    const count = Math.min(responses, Math.max(responses - stopped, ...steps.slice(index).map((step) => step.asked)));
    const notes = Object.entries({ "not asked": count - asked, "left here": left, "still open": open });
    const note = notes.flatMap(([text, number]) => (number > 0 ? `${formatNumber(number)} ${text}` : [])).join(" · ");
    return { label: `${index + 1}. ${title}`, count, note };
  });
}

const responsesIn = ({ groups }: Summary): number => groups[0]?.responses ?? 0;

/** Returns the funnel of the responses in a survey's summary. It omits the users who stopped before any answer. */
export function responseFunnel(questions: ResultQuestion[], summary: Summary): Bar[] {
  const steps = stepsOf(questions, summary).map((step, index) => (index === 0 ? { ...step, left: 0, open: 0 } : step));
  const bars = questionBars(steps, responsesIn(summary));
  return [
    { label: "Responded", count: responsesIn(summary) },
    ...bars,
    { label: "Completed", count: bars.at(-1)?.count ?? 0, tone: "good" },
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
  { kind, totals, engagement }: Campaign,
  questions: ResultQuestion[],
  summary?: Summary,
): Bar[] {
  const titles = [...questions.map(({ title }) => title), ...stopTitlesOf(engagement?.payload)];
  const details = summary ? questionBars(stepsOf(questions, summary), responsesIn(summary)) : [];
  // A node of the previous release omits this field.
  const { missing = [] } = totals;
  const steps = totals.steps.map((count, index) => ({
    label: titles[index] ? `${index + 1}. ${titles[index]}` : `Step ${index + 1}`,
    count,
    note: missing[index] ? `${formatNumber(missing[index])} never found the target` : details[index]?.note,
  }));
  return [
    { label: "Reached", count: totals.offered },
    { label: "Shown", count: totals.shown },
    ...(kind === CHECKLIST && summary ? itemBars(questions, summary) : []),
    ...(steps.length > 1 || missing[0] ? steps : []),
    { label: "Completed", count: totals.completed, tone: "good" },
  ];
}
