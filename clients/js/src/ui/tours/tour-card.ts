/**
 * Builds the content of a tour's card.
 */
import { make } from "../frame/dom.ts";
import type { Stop, Tour } from "../content/payload.ts";
import type { Speech } from "../content/speech.ts";
import type { Rescue } from "./tour-rescue.ts";
import { button, cross, headline, logo, overline, paragraph, picture } from "../frame/view.ts";

export interface CardState {
  /** The position of the stop to draw. */
  readonly index: number;
  readonly rescue: Rescue | undefined;
  readonly hasBack: boolean;
  readonly isPreview: boolean;
}

export type CardActions = Readonly<Record<"next" | "skip" | "back" | "close", () => void>>;

/** Returns how the user can leave a card: by a click on its target, by one of its buttons, or by either. */
export function waysOn({ advance, target, event }: Stop, { rescue, isPreview }: Pick<CardState, "rescue" | "isPreview">): { isByClick: boolean; way?: "next" | "skip" } {
  const isByClick = advance === "click" && !!target && rescue !== "detach";
  if (event && !rescue) return { isByClick, way: "skip" };
  return isByClick && !rescue && !isPreview ? { isByClick } : { isByClick, way: "next" };
}

export function cardContent(speech: Speech, tour: Tour, state: CardState, actions: CardActions): HTMLElement[] {
  const { index, hasBack } = state;
  const { length } = tour.stops;
  const stop = tour.stops[index] as Stop;
  const { isByClick, way } = waysOn(stop, state);
  const hint = isByClick && speech.hint("click");
  const body = make(
    "div",
    { class: "body" },
    logo(tour),
    overline(speech, tour.title),
    headline(speech, stop.title),
    paragraph(speech, stop.text),
    picture(speech, stop.image),
    !!hint && make("p", { class: "hint", part: "hint" }, hint),
  );
  const back = hasBack && index > 0 && button(speech.word("back"), "bare", "back", actions.back);
  const count = length > 1 && make("span", { class: "count", part: "count" }, `${index + 1} / ${length}`);
  // A user who has just pressed Next must not find Back in its place.
  const lastAtStart = (!way && back) || count;
  if (lastAtStart) lastAtStart.classList.add("first");
  const foot = make(
    "div",
    { class: "foot end" },
    count,
    back,
    way === "skip" && button(speech.word("skip"), "quiet", "skip", actions.skip),
    way === "next" && button(speech.word(index === length - 1 ? "done" : "next"), "", "next", actions.next),
  );
  return tour.closable === false ? [body, foot] : [body, foot, cross(speech, actions.close)];
}
