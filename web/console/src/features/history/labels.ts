import { humanize } from "@/lib/format";

const LABELS = new Map(
  Object.entries({
    id: "ID",
    questions: "Question",
    choices: "Choice",
    buttons: "Button",
    stops: "Stop",
    next: "Branching",
    href: "Link",
    does: "Action",
    where: "Pages",
    slot: "Position",
    lang: "Default language",
    low: "Low label",
    high: "High label",
    thanks: "Thank-you message",
    target: "Element",
    match: "Rules",
    percent: "Rollout",
  }),
);

/** Returns the label of an API field. For a list, it is the label of one item. */
export const fieldLabel = (name: string): string => LABELS.get(name) ?? humanize(name);

export const joinLabels = (...labels: string[]): string => labels.filter(Boolean).join(" › ");

/** Turns `engagement.payload.questions[1].title` into `Question 2 › Title`. */
export function pathLabel(path: string): string {
  const names = path
    .replace(/^engagement\.(payload\.)?/, "")
    .replace(/[[.](\d+)\]?(?=\.|$)/g, (_, index: string) => ` ${Number(index) + 1}`)
    .split(".");
  return joinLabels(...names.map((name) => name.replace(/^\w+/, fieldLabel)));
}
