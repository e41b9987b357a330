import { languageName } from "@/features/content/payload";
import { humanize } from "@/lib/format";

/** The payload fields that can have translations. */
export const TEXT_FIELDS = new Set(["title", "text", "thanks", "low", "high", "button", "alt", "label"]);

const LABELS = new Map(
  Object.entries({
    id: "ID",
    questions: "Question",
    choices: "Choice",
    buttons: "Button",
    variants: "Variant",
    stops: "Stop",
    items: "Item",
    request: "Opens",
    done: "Ticked if true",
    next: "Branching",
    url: "URL",
    alt: "Description",
    radius: "Corner radius",
    href: "Link",
    does: "Action",
    where: "Pages",
    except: "Excluded page",
    record_page: "Records the page",
    record_stops: "Records each user's stops",
    if_missing: "If the target is missing",
    same_page: "On the previous question's page",
    slot: "Position",
    lang: "Original language",
    score: "Scale",
    look: "Style",
    starts_at: "Start",
    ends_at: "End",
    low: "Low label",
    high: "High label",
    thanks: "Thank-you message",
    target: "Element",
    label: "Target label",
    require_label: "Requires the target label",
    match: "Rules",
    percent: "Percentage",
    personalize: "Personalisation",
    closable: "Close button",
    settle_on: "Counts as done",
    push: "Pushes the page down",
    on_request: "Requests",
    automatic: "Opens automatically",
    visitors: "Signed-out visitors",
    ignore_cap: "Ignore the global cap",
  }),
);

/** Returns the label of an API field. For a list, it is the label of one item. */
export const fieldLabel = (name: string): string => LABELS.get(name) ?? humanize(name);

export const joinLabels = (...labels: string[]): string => labels.filter(Boolean).join(" › ");

/** Turns `engagement.payload.questions[1].title` into `Question 2 › Title`. */
export function pathLabel(path: string): string {
  const names = path
    .replace(/^engagement\.(payload\.)?/, "")
    .replace(/(?<=^variants\[\d+\])\.payload|(?<=\.)\$(?=campaign)/, "")
    .replace(/[[.](\d+)\]?(?=\.|$)/g, (_, index: string) => ` ${Number(index) + 1}`)
    .split(".");
  const language = TEXT_FIELDS.has(names.at(-2) ?? "") ? languageName(names.pop() ?? "") : "";
  return joinLabels(...names.map((name) => name.replace(/^\w+/, fieldLabel)), language);
}

export function valueLabel(field: string, value: string): string {
  if (field === "lang") return languageName(value);
  if (field === "type" && value === "one") return "single choice";
  if (field === "type" && value === "some") return "multiple choice";
  if (field === "if_missing" && value === "show") return "keep the tour visible";
  if (field === "if_missing" && value === "wait") return "hide the tour and wait";
  return field === "score" ? value.toUpperCase() : value;
}

/** Replaces the API paths in a message from the node with labels, and other backticks with quotation marks. */
export function withLabels(message: string): string {
  return message.replace(/`([^`]+)`/g, (_, code: string) =>
    /^(engagement\.|variants\[|starts_at$|ends_at$)/.test(code) ? pathLabel(code) : `“${code}”`,
  );
}
