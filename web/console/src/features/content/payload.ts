// The payloads of the built-in views, as web/engagement.schema.json describes them.

import type { Campaign, Definition } from "@/api/types";
import { isObject } from "@/lib/json";
import { chooseOrFallBack, originalLanguage } from "../../../../../clients/js/src/ui/content/language";
import { SHAPES } from "./shapes";

export { originalLanguage };

/** A string, or one string per language. */
export type Texts = string | Record<string, string>;
export type Slot = "top" | "bottom" | "corner" | "center";
export type Score = "nps" | "csat" | "ces";

export interface Theme {
  accent?: string;
  background?: string;
  text?: string;
  radius?: number | string;
  font?: string;
  logo?: string;
}

export interface Image {
  /** Missing only while the image is being edited. */
  url?: string;
  alt?: Texts;
}

interface View {
  theme?: Theme;
  format?: "markdown";
  title?: Texts;
  lang?: string;
  where?: string;
  except?: string[];
  /** In seconds. */
  delay?: number;
  closable?: boolean;
}

export interface MessageButton {
  id?: string;
  text: Texts;
  href?: string;
  request?: string;
  does?: "complete" | "dismiss";
}

export interface Message extends View {
  kind: "banner" | "toast" | "modal";
  text?: Texts;
  slot?: Slot;
  image?: Image;
  push?: boolean;
  buttons?: MessageButton[];
}

export interface Branch {
  is?: string[];
  min?: number;
  max?: number;
  skipped?: true;
  /** The ID of a later question, or `end`. */
  to: string;
}

export type Advance = "button" | "click";

interface QuestionBase {
  id: string;
  title: Texts;
  text?: Texts;
  image?: Image;
  optional?: boolean;
  next?: Branch[];
  same_page?: boolean;
}

export interface RatingQuestion extends QuestionBase {
  type: "rating";
  look?: "numbers" | "stars" | "faces";
  score?: Score;
  from?: number;
  to?: number;
  low?: Texts;
  high?: Texts;
  advance?: Advance;
}

export interface ChoiceQuestion extends QuestionBase {
  type: "one" | "some";
  /** Only a multiple choice can have `exclusive` choices. */
  choices: { id: string; text: Texts; exclusive?: boolean }[];
  other?: boolean;
  shuffle?: boolean;
  /** Only for a single choice. */
  advance?: Advance;
  min?: number;
  max?: number;
}

export interface TextQuestion extends QuestionBase {
  type: "text";
  max?: number;
  input?: "text" | "email" | "number" | "url" | "tel";
}

export interface InfoQuestion extends QuestionBase {
  type: "info";
  href?: string;
  button?: Texts;
}

export type Question = RatingQuestion | ChoiceQuestion | TextQuestion | InfoQuestion;

export interface Survey extends View {
  kind: "survey";
  text?: Texts;
  slot?: Slot;
  questions: Question[];
  record_page?: boolean;
  thanks?: Texts;
}

export type IfMissing = "wait" | "show";

export interface Stop {
  title: Texts;
  text?: Texts;
  image?: Image;
  target?: string;
  label?: Texts;
  require_label?: boolean;
  side?: "top" | "bottom" | "left" | "right";
  where?: string;
  href?: string;
  optional?: boolean;
  if_missing?: IfMissing;
  advance?: Advance;
  /** Empty only while it is being edited. */
  event?: string;
}

export interface Tour extends View {
  kind: "tour";
  stops: Stop[];
  if_missing?: IfMissing;
  record_stops?: boolean;
}

export interface ChecklistItem {
  id: string;
  text: Texts;
  href?: string;
  request?: string;
  event?: string;
  /** A placeholder. */
  done?: string;
}

export const CHECKLIST = "engage.checklist";

export interface Checklist extends View {
  kind: typeof CHECKLIST;
  text?: Texts;
  side?: "left" | "right";
  items: ChecklistItem[];
  thanks?: Texts;
}

export type Payload = Message | Survey | Tour | Checklist;

const KIND_LABELS: Record<Payload["kind"], string> = {
  survey: "Survey",
  tour: "Tour",
  [CHECKLIST]: "Checklist",
  banner: "Banner",
  toast: "Toast",
  modal: "Modal",
};
export const SLOT_LABELS = { top: "Top", bottom: "Bottom", corner: "Corner", center: "Center, blocking the page" };
const SCALES: Record<Score, [number, number]> = { nps: [0, 10], csat: [1, 5], ces: [1, 7] };

export const isKind = (kind: unknown): kind is Payload["kind"] =>
  typeof kind === "string" && Object.hasOwn(KIND_LABELS, kind);

export const isMessageKind = (kind: unknown): boolean => kind === "banner" || kind === "toast" || kind === "modal";

export const isMessage = (view: Payload): view is Message => isMessageKind(view.kind);

export const kindLabel = (kind: unknown): string => (isKind(kind) ? KIND_LABELS[kind] : "Custom");

/** Returns the payload of a built-in view, or null for a payload that is malformed or that the app renders. */
export function asBuiltIn(payload: unknown): Payload | null {
  return isObject(payload) && isKind(payload.kind) && SHAPES[payload.kind](payload)
    ? (payload as unknown as Payload)
    : null;
}

/** Returns the questions of a survey or the stops of a tour. */
export function stepsOf(payload: Payload | null): (Question | Stop)[] {
  if (payload?.kind === "survey") return payload.questions;
  return payload?.kind === "tour" ? payload.stops : [];
}

/** Returns the event of each checklist item or tour stop, which the page must track. */
export function pageEventsOf(payload: Payload | null): (string | undefined)[] {
  const parts = payload?.kind === CHECKLIST ? payload.items : payload?.kind === "tour" ? payload.stops : [];
  return parts.map(({ event }) => event);
}

/** Returns whether the main content or a variant is a tour that stores a response for each user. */
export function recordsStops({ engagement, variants }: Campaign | Definition): boolean {
  const views = [engagement, ...(variants ?? [])].map((content) => asBuiltIn(content?.payload));
  return views.some((view) => view?.kind === "tour" && view.record_stops);
}

export const defaultSlot = (kind: Payload["kind"]): Slot =>
  kind === "banner" ? "top" : kind === "modal" || kind === "tour" ? "center" : "corner";

/** A checklist has a position of its own. */
export function slotOf(view: Payload): Slot | "checklist" {
  if (view.kind === CHECKLIST) return "checklist";
  return (view.kind !== "tour" && view.slot) || defaultSlot(view.kind);
}

/** Returns the text that a view in `lang` shows. Pass the payload's `originalLanguage` for the original text. */
export function textOf(texts: Texts | undefined, lang: string | undefined): string {
  if (typeof texts !== "object") return texts ?? "";
  return texts[chooseOrFallBack(Object.keys(texts), lang ? [lang] : []) ?? ""] ?? "";
}

/** Returns the lowest and the highest rating. */
export function scaleOf({ score, from = 1, to = 5 }: RatingQuestion): [number, number] {
  return score ? SCALES[score] : [from, to];
}

/** Turns a language tag into a name, such as `German`. */
export function languageName(tag: string): string {
  try {
    return new Intl.DisplayNames("en", { type: "language" }).of(tag) ?? tag;
  } catch {
    // A client can send any text as its language.
    return tag;
  }
}
