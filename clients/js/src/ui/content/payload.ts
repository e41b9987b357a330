/**
 * The payloads that the views draw, as `/schemas/engagement.json` describes them, and whether one can be drawn. Whoever publishes may send anything: nothing here is taken for
 * granted that was not looked at.
 */

/** One text, or one for each language. */
export type Texts = string | Readonly<Record<string, string>>;

export type Slot = "top" | "bottom" | "corner" | "center";

export interface Theme {
  readonly accent?: string;
  readonly background?: string;
  readonly text?: string;
  readonly radius?: number | string;
  readonly font?: string;
  readonly logo?: string;
}

export interface Image {
  readonly url: string;
  readonly alt?: Texts;
}

interface Common {
  readonly theme?: Theme;
  readonly format?: "markdown";
  readonly title?: Texts;
  readonly text?: Texts;
  readonly lang?: string;
  readonly slot?: Slot;
  readonly where?: string;
  /** The pages on which the view does not appear. */
  readonly except?: readonly string[];
  /** The seconds on a matching, visible page before the view appears. */
  readonly delay?: number;
  readonly closable?: boolean;
}

export interface Button {
  /** Keeps the button's clicks with it when an edit moves or renames it. */
  readonly id?: string;
  readonly text: Texts;
  readonly href?: string;
  /** The campaign that the button opens. */
  readonly request?: string;
  readonly does?: "complete" | "dismiss";
}

export interface Message extends Common {
  readonly kind: "banner" | "toast" | "modal";
  readonly image?: Image;
  readonly buttons?: readonly Button[];
  /** In the `top` slot, moves the page down instead of covering it. */
  readonly push?: boolean;
}

/** Where to go on after an answer. */
export interface Next {
  readonly is?: readonly string[];
  readonly min?: number;
  readonly max?: number;
  readonly skipped?: true;
  readonly to: string;
}

export interface Choice {
  readonly id: string;
  readonly text: Texts;
  /** In a multiple-choice question, the choice cannot be selected together with another. */
  readonly exclusive?: boolean;
}

export interface Question {
  readonly id: string;
  readonly type: "rating" | "one" | "some" | "text" | "info";
  readonly title: Texts;
  readonly text?: Texts;
  readonly image?: Image;
  readonly optional?: boolean;
  readonly next?: readonly Next[];
  /** Shows the question together with the one before. */
  readonly same_page?: boolean;
  /** With `click`, a click on a rating or a single choice also sends it. */
  readonly advance?: "button" | "click";
  readonly look?: "numbers" | "stars" | "faces";
  readonly score?: "nps" | "csat" | "ces";
  readonly from?: number;
  readonly to?: number;
  readonly low?: Texts;
  readonly high?: Texts;
  readonly choices?: readonly Choice[];
  readonly other?: boolean;
  readonly shuffle?: boolean;
  readonly min?: number;
  readonly max?: number;
  readonly input?: "text" | "email" | "number" | "url" | "tel";
  readonly href?: string;
  readonly button?: Texts;
}

export interface Survey extends Common {
  readonly kind: "survey";
  readonly questions: readonly Question[];
  /** Adds the page's path to the response, as `$page`. */
  readonly record_page?: boolean;
  readonly thanks?: Texts;
}

export type Side = "top" | "bottom" | "left" | "right";

export interface Stop {
  readonly title: Texts;
  readonly text?: Texts;
  readonly image?: Image;
  readonly target?: string;
  /** If several elements match `target`, only the one with this text or accessible name counts. */
  readonly label?: Texts;
  /** `label` must also match if only one element matches `target`. */
  readonly require_label?: boolean;
  /** The side of the target on which the card goes, if it fits. */
  readonly side?: Side;
  readonly where?: string;
  /** The page that Next opens for this stop. */
  readonly href?: string;
  /** The stop is skipped if its target is missing. */
  readonly optional?: boolean;
  /** Overrides the tour's value. */
  readonly if_missing?: "wait" | "show";
  readonly advance?: "button" | "click";
  /** The stop advances when the page tracks this event. */
  readonly event?: string;
}

export interface Tour extends Common {
  readonly kind: "tour";
  readonly stops: readonly Stop[];
  /** With `show`, the default, a started tour stays on screen if a stop cannot appear. */
  readonly if_missing?: "wait" | "show";
  /** Adds `$stops` to the acks. */
  readonly record_stops?: boolean;
}

export interface ChecklistItem {
  readonly id: string;
  readonly text: Texts;
  readonly href?: string;
  /** The campaign that a click opens. Completing it ticks the item. */
  readonly request?: string;
  /** The event that ticks the item. */
  readonly event?: string;
  /** A placeholder's result. `"true"` ticks the item. */
  readonly done?: string;
}

export interface Checklist extends Common {
  readonly kind: "engage.checklist";
  readonly items: readonly ChecklistItem[];
  /** Defaults to the start of the reading direction. */
  readonly side?: "left" | "right";
  readonly thanks?: Texts;
}

export type Payload = Message | Survey | Tour | Checklist;

export const isChecklist = (payload: unknown): payload is Checklist => (payload as Payload | null)?.kind === "engage.checklist";

const SLOTS: readonly Slot[] = ["top", "bottom", "corner", "center"];
/** Where each kind stands unless it says otherwise. */
const USUAL: Readonly<Record<string, Slot>> = { banner: "top", toast: "corner", modal: "center", survey: "corner", tour: "center" };

/** Where it stands. */
export const slotOf = ({ kind, slot }: Payload): Slot => (kind !== "tour" && SLOTS.find((known) => known === slot)) || (USUAL[kind] ?? "center");

/** Returns the slot that a view occupies. A checklist has its own, so that no other view waits for it. */
export const placeOf = (payload: Payload): Slot | "checklist" => (isChecklist(payload) ? "checklist" : slotOf(payload));

/** Whether the view moves the page down instead of covering it. */
export const pushesPage = (payload: Payload): boolean => (payload as Message).push === true && placeOf(payload) === "top";

const textsOf = (value: unknown): unknown[] => (value && typeof value === "object" ? Object.values(value) : [value]).filter((text) => typeof text === "string");

const isText = (value: unknown): boolean => textsOf(value).length > 0;

const isList = (value: unknown, fits: (item: never) => unknown): boolean => Array.isArray(value) && value.length > 0 && value.every((item) => item && fits(item as never));

const isOption = ({ id, text }: ChecklistItem): boolean => typeof id === "string" && isText(text);

const isQuestion = ({ id, type, title, choices }: Question): unknown =>
  typeof id === "string" && isText(title) && (/^(rating|text|info)$/.test(type) || (/^(one|some)$/.test(type) && isList(choices, isOption)));

/** Whether the views can draw it. Fields that they don't know do no harm. */
export function canDraw(payload: unknown): payload is Payload {
  if (isChecklist(payload)) return isList(payload.items, isOption);
  const { kind, title, text, questions, stops } = (payload ?? {}) as Message & Survey & Tour;
  if (!Object.keys(USUAL).includes(kind)) return false;
  if ((kind as string) === "survey") return isList(questions, isQuestion);
  return (kind as string) === "tour" ? isList(stops, (stop: Stop) => isText(stop.title)) : [title, text].flatMap(textsOf).some(Boolean);
}
