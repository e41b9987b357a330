/**
 * Draws a checklist from its state: as a card with its items, or collapsed to a launcher.
 */
import type { Checklist, ChecklistItem } from "../content/payload.ts";
import type { Speech } from "../content/speech.ts";
import { icon, link, make, redraw } from "../frame/dom.ts";
import { button, content, cross, headline, logo, paragraph } from "../frame/view.ts";

const TICK = "M6 12.5l4 4 8-9";
const CHEVRON = "M6 9l6 6 6-6";

/** An item whose campaign did not open, and the built-in text that gives the reason. */
export interface Failure {
  readonly id: string;
  readonly word: "completed" | "unavailable";
}

export interface Drawing {
  readonly checklist: Checklist;
  readonly speech: Speech;
  readonly ticks: ReadonlySet<string>;
  readonly isCollapsed: boolean;
  readonly isDone: boolean;
  readonly failure: Failure | undefined;
  isTickedByClick(item: ChecklistItem): boolean;
  activate(item: ChecklistItem): void;
  toggle(): void;
  dismiss(): void;
  close(): void;
}

/** `isNew` is true when the checklist has just been collapsed or expanded. */
export function drawChecklist(element: HTMLElement, drawing: Drawing, isNew: boolean): void {
  element.dataset.side = drawing.checklist.side ?? "";
  element.classList.toggle("collapsed", drawing.isCollapsed);
  if (drawing.isCollapsed) {
    redraw(element, isNew, makeLauncher(drawing));
    return;
  }
  const body = makeBody(drawing);
  const scrollTop = element.querySelector(".body")?.scrollTop ?? 0;
  redraw(element, isNew, make("div", { class: "line" }, body, makeFoot(drawing), makeCorner(drawing)));
  body.scrollTop = scrollTop;
}

const countTicked = ({ checklist, ticks }: Drawing): number => checklist.items.filter(({ id }) => ticks.has(id)).length;

const makeFraction = (drawing: Drawing): HTMLElement =>
  make("bdi", { class: "count", dir: "ltr" }, `${countTicked(drawing)} / ${drawing.checklist.items.length}`);

function makeToggle(
  { isCollapsed, toggle }: Drawing,
  attributes: Record<string, string | number>,
  ...content: (Node | string | false)[]
): HTMLElement {
  const state = { type: "button", name: "toggle", "aria-expanded": `${!isCollapsed}`, click: toggle };
  return make("button", { ...state, ...attributes }, ...content);
}

function makeLauncher(drawing: Drawing): HTMLElement {
  const title = content(drawing.speech, drawing.checklist.title);
  const attributes = { id: "title", class: "button launcher", part: "launcher", tabindex: 0 };
  return makeToggle(drawing, attributes, icon(TICK), !!title && make("span", {}, title), " ", makeFraction(drawing));
}

function makeBody(drawing: Drawing): HTMLElement {
  const { checklist, speech, isDone } = drawing;
  const title = speech.text(checklist.title);
  const heading = headline(speech, checklist.title);
  const filled = make("i", {});
  filled.style.width = `${(100 * countTicked(drawing)) / checklist.items.length}%`;
  const meter = make("p", { class: "meter" }, make("span", { class: "bar", part: "progress" }, filled));
  // The heading names the view, so it must not be empty.
  (title ? meter : heading).append(makeFraction(drawing));
  const text = isDone && checklist.thanks ? checklist.thanks : checklist.text;
  const items = make("ul", { class: "items", role: "list" }, ...checklist.items.map((item) => makeRow(drawing, item)));
  return make("div", { class: "body" }, logo(checklist), heading, paragraph(speech, text), meter, items);
}

function makeFoot({ checklist, speech, isDone, dismiss }: Drawing): HTMLElement {
  const canDismiss = !isDone && checklist.closable !== false;
  return make("div", { class: "foot end" }, canDismiss && button(speech.word("dismiss"), "bare", "dismiss", dismiss));
}

function makeCorner(drawing: Drawing): HTMLElement {
  const { speech, isDone, close } = drawing;
  if (isDone) return cross(speech, close);
  return makeToggle(drawing, { class: "close", part: "close", "aria-label": speech.word("collapse") }, icon(CHEVRON));
}

function makeRow(drawing: Drawing, item: ChecklistItem): HTMLElement {
  const { speech, failure } = drawing;
  const reason = failure?.id === item.id && make("p", { class: "fault", role: "alert" }, speech.word(failure.word));
  return make("li", {}, makeItem(drawing, item), reason);
}

/** Returns a link, a button, or plain text if a click would do nothing. */
function makeItem({ speech, ticks, isTickedByClick, activate }: Drawing, item: ChecklistItem): HTMLElement {
  const isTicked = ticks.has(item.id);
  const mark = isTicked
    ? make("span", { class: "mark", role: "img", "aria-label": speech.word("done") }, icon(TICK))
    : make("span", { class: "mark" });
  const label = document.createDocumentFragment();
  label.append(mark, make("span", {}, content(speech, item.text)));
  const className = isTicked ? "item ticked" : "item";
  const style = { class: className, part: className };
  const control = { ...style, name: `item-${item.id}`, click: () => activate(item) };

  const opensCampaign = item.request !== undefined;
  const anchor = opensCampaign ? undefined : link(item.href, control, label);
  if (anchor) return anchor;
  if (opensCampaign || isTickedByClick(item)) return make("button", { type: "button", ...control }, label);
  return make("div", style, label);
}
