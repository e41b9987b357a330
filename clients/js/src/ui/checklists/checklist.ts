/**
 * A checklist: items that are ticked over many visits and on several devices.
 *
 * Ticks come from clicks, tracked events, attributes, completed campaigns, this device's storage and the server. They
 * only ever grow, so the view keeps their union, and sends it as the data of an ack for step 0. For example, the server
 * has `{"invite": true}` and the page tracks the event of `import`, so the view sends both. The last tick completes the
 * delivery. `checklist-drawing.ts` draws it.
 */
import type { Checklist, ChecklistItem } from "../content/payload.ts";
import { onPages, type Stage, type View } from "../frame/view.ts";
import { createMenuWatch } from "../host-page/menus.ts";
import { openPage } from "../tours/tour-pages.ts";
import { type Drawing, drawChecklist, type Failure } from "./checklist-drawing.ts";
import { createMemory } from "./checklist-memory.ts";
import { makeWay } from "./make-way.ts";

/** How long a finished checklist without `thanks` stays on screen. */
const FINISHED_MS = 2000;

/** Up to this width, an expanded checklist covers much of the page. Matches the styles. */
const PHONE_MAX_PX = 640;

interface State {
  phase: "open" | "done" | "dismissed";
  readonly ticks: Set<string>;
  isCollapsed: boolean;
  /** An ack reports the checklist as shown, so ticks wait on the device until it has been. */
  wasShown: boolean;
  failure: Failure | undefined;
}

const isManual = ({ request, event, done }: ChecklistItem): boolean =>
  request === undefined && event === undefined && done === undefined;

const payloadOf = ({ subject }: Stage): Checklist => subject.payload as Checklist;

const asData = (ticks: ReadonlySet<string>): Record<string, true> => Object.fromEntries([...ticks].map((id) => [id, true]));

/** Returns the ticks that the server has, or that an ack is about to give it. */
function findSentTicks({ subject }: Stage): string[] {
  const entries = Object.entries(subject.data ?? {});
  return entries.filter(([, tick]) => tick === true).map(([id]) => id);
}

/** Adds the ticks that the server has, and those of the items whose attribute, event or campaign is done. */
function collectTicks(stage: Stage, ticks: Set<string>): void {
  const { activity } = stage;
  for (const id of findSentTicks(stage)) ticks.add(id);
  for (const { id, request, event, done } of payloadOf(stage).items) {
    const isTracked = activity?.events.has(event as string);
    const isCompleted = activity?.completed.has(request as string);
    if (`${done}` === "true" || isTracked || isCompleted) ticks.add(id);
  }
}

/** The server ticks items with `request` itself, also before the checklist is shown. Other ticks come from an ack. */
function wasAcked(stage: Stage): boolean {
  const sent = findSentTicks(stage);
  return payloadOf(stage).items.some(({ id, request }) => request === undefined && sent.includes(id));
}

/** A direct publish may have options under which an ack for step 0 would settle it, or be ignored. */
const canSendTicks = ({ subject }: Stage): boolean => subject.settleOn === "completed" && subject.nextStep === 1;

export function createChecklist(stage: Stage): View {
  const { subject, panel, activity, isPreview, over: remove, look: placeAgain } = stage;
  const memory = activity && createMemory(subject.id as string, `${subject.window} ${activity.owner()}`);
  const remembered = memory?.read();
  const menus = createMenuWatch();
  const state: State = {
    phase: "open",
    ticks: new Set(remembered?.ticks),
    isCollapsed: remembered?.isCollapsed ?? false,
    wasShown: isPreview || wasAcked(stage),
    failure: undefined,
  };

  // A preview has no page to track events, so any click ticks.
  const isTickedByClick = (item: ChecklistItem): boolean => isManual(item) || isPreview;

  function remember(): void {
    const { phase, isCollapsed, ticks } = state;
    memory?.write(phase === "open" ? { isCollapsed, ticks: [...ticks] } : undefined);
  }

  function draw(isNew = false): void {
    const checklist = payloadOf(stage);
    const actions = { activate, toggle: () => setCollapsed(!state.isCollapsed), dismiss, close: remove };
    const isDone = state.phase === "done";
    const drawing: Drawing = { ...state, ...actions, checklist, speech: stage.speech(checklist), isDone, isTickedByClick };
    drawChecklist(panel.element, drawing, isNew);
  }

  function showProgress(): void {
    remember();
    draw();
    if (panel.isOpen && !state.isCollapsed) stage.announce();
  }

  /** Adds the ticks from every source, and sends their union if the server lacks any. */
  function updateTicks(newTick?: string): void {
    if (state.phase !== "open") return;
    const { ticks } = state;
    const countBefore = ticks.size;
    collectTicks(stage, ticks);
    if (newTick !== undefined) ticks.add(newTick);
    if (payloadOf(stage).items.every(({ id }) => ticks.has(id))) {
      complete();
      return;
    }
    const hasUnsentTicks = ticks.size > findSentTicks(stage).length;
    if (hasUnsentTicks && state.wasShown && canSendTicks(stage)) void subject.step(0, asData(ticks));
    if (ticks.size > countBefore) showProgress();
  }

  function complete(): void {
    state.phase = "done";
    void subject.complete(asData(state.ticks));
    if (!panel.isOpen) {
      remember();
      remove();
      return;
    }
    state.isCollapsed = false;
    if (!payloadOf(stage).thanks && !isPreview) setTimeout(remove, FINISHED_MS);
    showProgress();
  }

  function dismiss(): void {
    state.phase = "dismissed";
    remember();
    void subject.dismiss(state.ticks.size > 0 ? asData(state.ticks) : undefined);
    remove();
  }

  function setCollapsed(isCollapsed: boolean): void {
    state.isCollapsed = isCollapsed;
    remember();
    draw(true);
    placeAgain();
  }

  function uncoverPage(): void {
    const isPhone = matchMedia(`(max-width: ${PHONE_MAX_PX}px)`).matches;
    if (isPhone && state.phase !== "done") setCollapsed(true);
  }

  function activate(item: ChecklistItem): void {
    if (isTickedByClick(item)) updateTicks(item.id);
    if (isPreview) return;
    if (item.request !== undefined) requestCampaign(item, item.request);
    else if (item.href) uncoverPage();
  }

  function requestCampaign({ id, href }: ChecklistItem, campaign: string): void {
    let hasLeft = false;
    stage.request?.(campaign, (result) => {
      const hasFailed = result === "error" || result === "unavailable";
      if (hasFailed) state.failure = { id, word: "unavailable" };
      // A new tick is a visible result, so only an item that had its tick needs a message.
      else if (result === "completed" && state.ticks.has(id)) state.failure = { id, word: "completed" };
      else state.failure = undefined;
      if (result === "completed") updateTicks(id);
      draw();
      if (hasFailed || hasLeft || !href) return;
      // Leaving the page earlier could lose the request.
      hasLeft = true;
      uncoverPage();
      openPage({ title: "", href }, location.pathname);
    });
  }

  if (isPreview) collectTicks(stage, state.ticks);

  return {
    draw,
    /** Returns the element that contains the checklist on a page, if it belongs there. */
    spot: onPages(subject),
    /** Called regularly while the checklist is on screen. */
    stand: () => makeWay(panel.element, subject.urgent ? [] : menus.findOpen(panel.element)),
    /** Called when the user has requested the checklist, perhaps from a menu that stays open. */
    lead() {
      menus.reset();
      if (state.isCollapsed) setCollapsed(false);
    },
    refresh(wasSeen) {
      if (wasSeen) state.wasShown = true;
      updateTicks();
    },
    /** Escape never dismisses a checklist. */
    close() {
      if (state.phase === "done") remove();
      else if (!state.isCollapsed) setCollapsed(true);
    },
    get isDone() {
      return state.phase === "done";
    },
  };
}
