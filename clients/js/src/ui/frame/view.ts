/**
 * What all views have in common: what they know of what they show, and their frame of heading, buttons and cross.
 */
import type { Delivery } from "../../types.ts";
import type { Activity } from "../host-page/activity.ts";
import type { Report } from "../queue/attempts.ts";
import { icon, link, make } from "./dom.ts";
import type { DraftStore } from "../drafts/draft.ts";
import { markdown } from "./markdown.ts";
import type { Panel } from "./panel.ts";
import { directionOf } from "../content/language.ts";
import type { Image, Payload, Texts } from "../content/payload.ts";
import { belongs } from "../content/where.ts";
import type { Speech } from "../content/speech.ts";

/** What a view says about what it shows. A delivery is one, and so is what a preview makes. */
export type Subject = Pick<Delivery, "payload" | "data" | "nextStep" | "steps" | "settleOn" | "step" | "complete" | "dismiss"> & {
  readonly id?: string;
  readonly window?: string;
  /** A subject without these counts as always saved. */
  readonly saved?: boolean;
  on?(name: "saved", listener: () => void): unknown;
  markStarted?(): void;
  resume?(reason: { readonly missing: number }): boolean;
  readonly requested?: boolean | undefined;
  readonly urgent?: boolean | undefined;
};

/** What is around a view. */
export interface Stage {
  readonly subject: Subject;
  readonly panel: Panel;
  readonly isPreview: boolean;
  /** Keeps a survey's input that is not yet acked. Absent in a preview. */
  readonly drafts?: DraftStore;
  /** Missing where there is no page to watch, as in a preview. */
  readonly activity?: Activity;
  speech(payload: Payload): Speech;
  /** Returns the app's page, as `$page` records it. Absent in a preview, in a WebView and on the survey page. */
  pageToRecord?(): string;
  /** Requests a campaign. Absent in a preview. */
  request?(id: string, report: Report): void;
  /** Shows a toast unless this view is back on screen soon. */
  expectReturn?(): void;
  /** Requests a campaign, and tells the user if it does not open. Returns nothing if a native app does that. */
  openCampaign?(id: string): Promise<void> | undefined;
  /** Called just before the user's action on a message is applied. */
  beforeAction?(): void;
  /** It is off the screen: nothing more will be drawn. */
  over(): void;
  /** Asks again at once where it belongs. */
  look(): void;
  /** Says what stands in it to who doesn't see it, and leaves the focus where it is. */
  announce(): void;
}

export interface View {
  /** Draws it, also anew when its payload has changed; what was typed stays. */
  draw(): void;
  /** In what it stands now: the page, or a dialog of the app. None while it doesn't belong on the screen. */
  spot(path: string): Element | undefined;
  /** What it stands beside, as it was found last. */
  about?(): Element | undefined;
  /** Returns the current step once its target has been absent for too long. `path` is false while that time does not count. */
  missingStep?(path: string | false): number | undefined;
  /** Whether a tour belongs on this page because a click on its target has opened it. */
  hasFollowedClick?(): boolean;
  /** Called when it first appears. Returns whether it has sent the ack for that itself. */
  acknowledge?(): boolean;
  /** It stands there, and goes where it belongs. */
  stand?(): void;
  /** Opens the page on which the view belongs, because the user has just requested the view on `path`. */
  lead?(path: string): void;
  /** Another device went on with it. */
  progress?(): void;
  /** Called when the delivery or the page's activity may have changed. */
  refresh?(wasSeen: boolean): void;
  /** Reads the draft again, because another page of the tab may have changed it. */
  reload?(): void;
  /** The person wants it gone. Does nothing where it may not be closed. */
  close(): void;
  /** The person is done with it, and reads what is said at the end. */
  readonly isDone?: boolean;
}

const CROSS = "M6 6l12 12M18 6L6 18";

/** Where everything stands that has a slot of its own. */
export const onPages =
  (subject: Subject) =>
  (path: string): Element | undefined =>
    subject.requested || belongs((subject.payload as Payload).where, path) ? document.documentElement : undefined;

export const cross = (speech: Speech, close: () => void): HTMLElement => make("button", { type: "button", class: "close", part: "close", name: "close", "aria-label": speech.word("close"), click: close }, icon(CROSS));

/** Returns a text of the payload. An untranslated one has its own language and direction. Only body text can be formatted. */
export function content(speech: Speech, texts: Texts | undefined, isBody = false): Node | string {
  const text = speech.text(texts);
  const lang = speech.langOf(texts);
  const formatted = isBody && speech.isMarkdown ? markdown(text) : text;
  return text && lang !== speech.lang ? make("bdi", { lang, dir: directionOf(lang) }, formatted) : formatted;
}

/** Marks a built-in label as being in the view's language. A plain string would count as untranslated. */
export const builtIn = ({ lang }: Speech, label: string): Texts => ({ [lang]: label });

/** The heading, which takes the focus when something new is shown. */
export const headline = (speech: Speech, texts: Texts | undefined, isBody = false): HTMLElement => make("h2", { id: "title", part: "title", tabindex: -1 }, content(speech, texts, isBody));

export const paragraph = (speech: Speech, texts: Texts | undefined, attributes = {}, isBody = true): HTMLElement | false =>
  !!speech.text(texts) && make("p", { part: "text", ...attributes }, content(speech, texts, isBody));

/** The title of a survey or tour, above the heading of a step. */
export const overline = (speech: Speech, texts: Texts | undefined): HTMLElement | false => paragraph(speech, texts, { class: "lead" }, false);

/** The wrapper keeps its size while the image is loading or broken. */
const imageBox = (part: string, src: unknown, alt: string): HTMLElement | false =>
  typeof src === "string" && /^https:\/\//i.test(src) && make("div", { class: part, part }, make("img", { referrerpolicy: "no-referrer", alt, src }));

export const logo = ({ theme }: Payload): HTMLElement | false => imageBox("logo", theme?.logo, "");

export const picture = (speech: Speech, image: Image | undefined): HTMLElement | false => imageBox("image", image?.url, speech.text(image?.alt));

/** A button, or a link that looks like one, if `href` is one that is safe to follow. `look`: primary unless it says `quiet` or `bare`. */
export function button(text: Node | string, look: string, name: string, click: ((event: Event) => void) | undefined, href?: string, isApart?: boolean): HTMLElement {
  const attributes = { class: `button ${look}`, part: `button ${look}`, name, click };
  return link(href, attributes, text, isApart) ?? make("button", { type: click ? "button" : "submit", ...attributes }, text);
}
