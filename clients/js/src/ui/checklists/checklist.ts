/**
 * Checklists: items that are ticked over many visits. The ticks are the data of acks for step 0, and only ever grow.
 */
import { createMemory } from "./checklist-memory.ts";
import { icon, link, make, redraw } from "../frame/dom.ts";
import { makeWay } from "./make-way.ts";
import { createMenuWatch } from "../host-page/menus.ts";
import type { Checklist, ChecklistItem } from "../content/payload.ts";
import type { Speech } from "../content/speech.ts";
import { openPage } from "../tours/tour-pages.ts";
import { button, cross, headline, logo, onPages, paragraph, type Stage, type View } from "../frame/view.ts";

const TICK = "M6 12.5l4 4 8-9";
const CHEVRON = "M6 9l6 6 6-6";

/** How long a finished checklist without `thanks` stays on screen. */
const FINISHED_MS = 2000;

/** Up to this width, an expanded checklist covers much of the page. Matches the styles. */
const PHONE_MAX_PX = 640;

const isManual = ({ request, event, done }: ChecklistItem): boolean => [request, event, done].every((rule) => rule === undefined);

export function createChecklist(stage: Stage): View {
  const { subject, panel, activity, over } = stage;
  const payload = (): Checklist => subject.payload as Checklist;
  const memory = activity && createMemory(subject.id as string, `${subject.window} ${activity.owner()}`);
  const remembered = memory?.read();
  const ticks = new Set(remembered?.[1]);
  let isCollapsed = !!remembered?.[0];
  const storedTicks = (): string[] => Object.entries(subject.data ?? {}).flatMap(([id, tick]) => (tick === true ? id : []));
  // The server ticks items with `request` itself, also before the checklist is shown. Other ticks come from an ack.
  let isSeen = stage.isPreview || payload().items.some(({ id, request }) => request === undefined && storedTicks().includes(id));
  const menus = createMenuWatch();
  let isDone = false;
  let isDismissed = false;
  /** The item whose campaign did not open, and the reason. */
  let failure: { readonly id: string; readonly word: "completed" | "unavailable" } | undefined;

  const remember = (): void => memory?.write(isDone || isDismissed ? undefined : [isCollapsed, [...ticks]]);
  const asData = (): Record<string, true> => Object.fromEntries([...ticks].map((id) => [id, true]));

  // A direct publish may have options under which an ack for step 0 would settle it, or be ignored.
  const canSaveTicks = (): boolean => subject.settleOn === "completed" && subject.nextStep === 1;

  const isMet = ({ request, event, done }: ChecklistItem): boolean =>
    `${done}` === "true" || !!activity?.events.has(event as string) || !!activity?.completed.has(request as string);

  const currentTicks = (): string[] => [...storedTicks(), ...payload().items.filter(isMet).map(({ id }) => id)];

  /** Adds the ticks from every source, and sends their union if the server lacks any. */
  function refresh(clickedId?: string): void {
    if (isDone || isDismissed) return;
    const countBefore = ticks.size;
    for (const id of currentTicks()) ticks.add(id);
    if (clickedId !== undefined) ticks.add(clickedId);
    isDone = payload().items.every(({ id }) => ticks.has(id));
    if (isDone) {
      void subject.complete(asData());
      if (!panel.isOpen) {
        remember();
        over();
        return;
      }
      isCollapsed = false;
      if (!payload().thanks && !stage.isPreview) setTimeout(over, FINISHED_MS);
    } else if (isSeen && canSaveTicks() && ticks.size > storedTicks().length) {
      // An ack reports the checklist as shown, so ticks from before that wait on the device.
      void subject.step(0, asData());
    }
    if (!isDone && ticks.size === countBefore) return;
    remember();
    draw();
    if (panel.isOpen && !isCollapsed) stage.announce();
  }

  function setCollapsed(next: boolean): void {
    isCollapsed = next;
    remember();
    draw(true);
    stage.look();
  }

  function dismiss(): void {
    isDismissed = true;
    remember();
    void subject.dismiss(ticks.size ? asData() : undefined);
    over();
  }

  function uncoverPage(): void {
    if (matchMedia(`(max-width: ${PHONE_MAX_PX}px)`).matches && !isDone) setCollapsed(true);
  }

  function activate(item: ChecklistItem): void {
    // A preview has no page to track events, so any click ticks.
    if (isManual(item) || stage.isPreview) refresh(item.id);
    if (stage.isPreview) return;
    if (item.request !== undefined) requestCampaign(item, item.request);
    else if (item.href) uncoverPage();
  }

  function requestCampaign({ id, href }: ChecklistItem, campaign: string): void {
    let hasLeft = false;
    stage.request?.(campaign, (result) => {
      const hasFailed = result === "error" || result === "unavailable";
      // A new tick is a visible result, and needs no message.
      const isUnchanged = result === "completed" && ticks.has(id);
      failure = hasFailed || isUnchanged ? { id, word: hasFailed ? "unavailable" : "completed" } : undefined;
      if (result === "completed") refresh(id);
      draw();
      if (hasFailed || hasLeft || !href) return;
      // Leaving the page earlier could lose the request.
      hasLeft = true;
      uncoverPage();
      openPage({ title: "", href }, location.pathname);
    });
  }

  function row(speech: Speech, item: ChecklistItem): HTMLElement {
    const isTicked = ticks.has(item.id);
    const content = document.createDocumentFragment();
    const mark = make("span", { class: "mark", role: isTicked && "img", "aria-label": isTicked && speech.word("done") }, isTicked && icon(TICK));
    content.append(mark, make("span", {}, speech.text(item.text)));
    const looks = { class: isTicked ? "item ticked" : "item", part: isTicked ? "item ticked" : "item" };
    const control = { ...looks, name: `item-${item.id}`, click: () => activate(item) };
    const opensCampaign = item.request !== undefined;
    const isButton = opensCampaign || isManual(item) || stage.isPreview;
    const element =
      (!opensCampaign && link(item.href, control, content)) ||
      (isButton ? make("button", { type: "button", ...control }, content) : make("div", looks, content));
    const reason = failure?.id === item.id && make("p", { class: "fault", role: "alert" }, speech.word(failure.word));
    return make("li", {}, element, reason);
  }

  function draw(isNew = false): void {
    const { title, text, thanks, items, closable, side } = payload();
    const { element } = panel;
    const speech = stage.speech(payload());
    const name = speech.text(title);
    const count = items.filter(({ id }) => ticks.has(id)).length;
    const fraction = make("bdi", { class: "count", dir: "ltr" }, `${count} / ${items.length}`);
    const toggle = { type: "button", name: "toggle", "aria-expanded": `${!isCollapsed}`, click: () => setCollapsed(!isCollapsed) };
    element.dataset.side = side ?? "";
    element.classList.toggle("collapsed", isCollapsed);
    if (isCollapsed) {
      const attributes = { ...toggle, id: "title", class: "button launcher", part: "launcher", tabindex: 0 };
      redraw(element, isNew, make("button", attributes, icon(TICK), !!name && make("span", {}, name), " ", fraction));
      return;
    }
    const filled = make("i", {});
    filled.style.width = `${(100 * count) / items.length}%`;
    const heading = headline(speech, name);
    if (!name) heading.append(fraction);
    const body = make(
      "div",
      { class: "body" },
      logo(payload()),
      heading,
      paragraph(speech, (isDone && thanks) || text),
      make("p", { class: "meter" }, make("span", { class: "bar", part: "progress" }, filled), !!name && fraction),
      make("ul", { class: "items", role: "list" }, ...items.map((item) => row(speech, item))),
    );
    const foot = make("div", { class: "foot end" }, !isDone && closable !== false && button(speech.word("dismiss"), "bare", "dismiss", dismiss));
    const corner = isDone ? cross(speech, over) : make("button", { ...toggle, class: "close", part: "close", "aria-label": speech.word("collapse") }, icon(CHEVRON));
    const scrollTop = element.querySelector(".body")?.scrollTop ?? 0;
    redraw(element, isNew, make("div", { class: "line" }, body, foot, corner));
    body.scrollTop = scrollTop;
  }

  if (stage.isPreview) for (const id of currentTicks()) ticks.add(id);

  return {
    draw,
    spot: onPages(subject),
    stand: () => makeWay(panel.element, subject.urgent ? [] : menus.findOpen()),
    lead() {
      // The user may have requested the checklist from a menu that stays open.
      menus.reset();
      if (isCollapsed) setCollapsed(false);
    },
    refresh(wasSeen) {
      isSeen ||= wasSeen;
      refresh();
    },
    // Escape never dismisses a checklist.
    close: () => (isDone ? over() : isCollapsed || setCollapsed(true)),
    get isDone() {
      return isDone;
    },
  };
}
