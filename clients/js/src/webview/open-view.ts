/**
 * Shows one banner, toast, modal or survey, and reports the user's actions and the view's size to the host.
 */
import { heading, listen } from "../ui/frame/dom.ts";
import { changedAnswers, copyOf } from "../ui/drafts/answers.ts";
import type { DraftStore, Draft as SurveyDraft } from "../ui/drafts/draft.ts";
import { createMessage } from "../ui/frame/message.ts";
import { createPanel } from "../ui/frame/panel.ts";
import { type Payload, slotOf } from "../ui/content/payload.ts";
import { createSpeech, type Speech } from "../ui/content/speech.ts";
import { createSurvey } from "../ui/surveys/survey.ts";
import { startTimer } from "../ui/frame/timer.ts";
import { isStrayText } from "../ui/frame/typing.ts";
import type { Subject } from "../ui/frame/view.ts";
import type { UpdateMessage } from "../protocol/wire.ts";
import type { Draft, Offer, Progress, RenderablePayload, RendererMessage, ViewEvent } from "./bridge.ts";
import { naturalHeight } from "./styles.ts";

/** The end is compared with the clock at this interval, because a long timer overflows, and stops during sleep. */
const CHECK_END_EVERY_MS = 500;

export interface OpenView {
  /** Returns the offer with all later updates and steps. */
  offer(): Offer;
  draft(): Draft;
  /** Whether the user has typed, selected or answered anything. */
  isStarted(): boolean;
  /** Whether the user has finished. A thank-you message may still be on screen. */
  isFinished(): boolean;
  update(message: UpdateMessage): void;
  progress(message: Progress): void;
  /** The host has stored the completion, or the server has confirmed it. */
  saved(): void;
  setLocked(isLocked: boolean): void;
  /** Reports a key or a tap that was probably not meant for an urgent view, so that the host can wait for a pause. */
  noteInput(event: KeyboardEvent | PointerEvent): void;
  redraw(): void;
  /** Sends `size` if it has changed. */
  measure(): void;
  /** Acts like the close button, if the view has one. */
  dismiss(): void;
  remove(sendsClosed: boolean): void;
}

/** Opens a view. The offer's payload must be renderable. */
export function openView(
  initial: Offer,
  language: () => string | undefined,
  post: (message: RendererMessage) => void,
  onRemoved: () => void,
): OpenView {
  const saved = initial.draft;
  // The host may not have applied the draft's latest steps to its offer. But an answer that differs is another
  // device's.
  const hasOtherAnswers = Object.keys(changedAnswers(copyOf(saved?.data), copyOf(initial.data))).length > 0;
  const isAhead = saved && !hasOtherAnswers && Math.min(saved.step, initial.steps) > initial.step;
  let offer: Offer = isAhead ? { ...initial, step: saved.step, data: saved.data } : initial;
  let unacked: SurveyDraft | undefined = saved;
  const payload = (): RenderablePayload => offer.payload as RenderablePayload;
  const slot = slotOf(payload());
  const isSurvey = payload().kind === "survey";
  const lifetime = new AbortController();
  const { signal } = lifetime;
  let lastSize = "";
  let isShown = false;
  let isStarted = offer.step > 1 || !!offer.data;
  let isSaved = !offer.reports_saved;
  let onSaved: (() => void) | undefined;

  // The server withdraws a message that has not settled, and its end may have been postponed.
  const endsAt = Date.now() + (offer.settle_on === "shown" ? (offer.ends_in_ms ?? Infinity) : Infinity);
  const endTimer = endsAt < Infinity ? setInterval(() => Date.now() >= endsAt && remove(true), CHECK_END_EVERY_MS) : undefined;

  const send = (event: ViewEvent): void => post({ ...event, id: offer.id, window: offer.window, revision: offer.revision });
  const draft = (): Draft => ({ input: {}, data: offer.data, ...unacked, step: offer.step });
  const drafts: DraftStore = {
    read: () => unacked,
    write(next) {
      unacked = next;
      if (panel.isOpen && !view.isDone) send({ type: "draft", draft: draft() });
    },
  };

  /** The views ignore the results of their calls, which only the host gets. */
  const action = (event: ViewEvent | undefined): Promise<never> => {
    if (event) send(event);
    return new Promise(() => {});
  };

  const subject: Subject = {
    get payload() {
      return offer.payload;
    },
    get data() {
      return offer.data;
    },
    get nextStep() {
      return offer.step;
    },
    get saved() {
      return isSaved;
    },
    on(_name, listener) {
      onSaved = listener;
    },
    markStarted() {
      isStarted = true;
    },
    // The survey then reports every finished question, even if the engagement has no step for it.
    steps: Infinity,
    settleOn: "completed",
    step(step, data) {
      const canAck = offer.settle_on === "completed";
      // The draft's data must match the host's, because a difference counts as another device's answer.
      offer = { ...offer, step: step + 1, data: canAck ? data : offer.data };
      return action(canAck ? { type: "step", step: Math.min(step, offer.steps - 1), data } : undefined);
    },
    complete: (data) => action({ type: "complete", step: offer.steps, data }),
    dismiss: (data) => action({ type: "dismiss", step: Math.min(offer.step, offer.steps) - 1, data }),
  };

  const remove = (sendsClosed: boolean): void => {
    if (signal.aborted) return;
    lifetime.abort();
    clearInterval(endTimer);
    mutations.disconnect();
    panel.close();
    onRemoved();
    // A click on a link closes the view first, but `closed` must be the last message.
    if (sendsClosed) startTimer(0, () => send({ type: "closed" }));
  };

  const preferred = (): string[] => [language() || navigator.languages].flat();
  const panel = createPanel(slot, createSpeech(payload(), preferred()), false, () => view.close());
  const { element } = panel;
  const speech = (of: Payload): Speech => {
    const found = createSpeech(of, preferred());
    Object.assign(element, { lang: found.lang, dir: found.dir });
    document.documentElement.lang = found.lang;
    panel.setTheme(of.theme);
    return found;
  };
  const openCampaign = (campaign: string): undefined => void send({ type: "request", campaign });
  const stage = { subject, panel, isPreview: false, drafts, speech, openCampaign, over: () => remove(true), look() {}, announce() {} };
  const view = (isSurvey ? createSurvey : createMessage)(stage);

  const measure = (): void => {
    if (signal.aborted) return;
    const size = { type: "size", slot, height: naturalHeight(element, slot), closable: !!element.querySelector(".close") } as const;
    if (JSON.stringify(size) !== lastSize) send(size);
    lastSize = JSON.stringify(size);
    // The keyboard may have shrunk the view.
    element.querySelector(".field:focus")?.scrollIntoView({ block: "nearest" });
  };

  const reportShown = (): void => {
    if (isShown || signal.aborted || document.hidden || !innerHeight) return;
    isShown = true;
    // An ack would settle such a survey before it has any answers.
    const mustNotAck = isSurvey && offer.settle_on === "shown";
    send({ type: "shown", step: mustNotAck ? undefined : 0, title: heading(element)?.textContent ?? "" });
  };

  const refresh = (): void => {
    measure();
    requestAnimationFrame(reportShown);
  };

  const mutations = new MutationObserver(measure);

  listen<MouseEvent>(element, "click", (event) => {
    const url = (event.composedPath()[0] as Element).closest("a")?.getAttribute("href");
    if (!url) return;
    event.preventDefault();
    send({ type: "open_url", url });
  });
  view.draw();
  if (offer.urgent) panel.markUrgent();
  panel.lock.set(!!offer.locked);
  panel.open(document.body);
  mutations.observe(element, { subtree: true, childList: true, attributeFilter: ["hidden"] });
  for (const target of [window, visualViewport]) target?.addEventListener("resize", refresh, { signal });
  document.addEventListener("visibilitychange", refresh, { signal });
  refresh();

  return {
    offer: () => ({ ...offer, ends_in_ms: endsAt - Date.now(), locked: panel.lock.isLocked() }),
    draft,
    isStarted: () => isStarted,
    isFinished: () => !!view.isDone,
    update({ payload, revision }) {
      offer = { ...offer, payload, revision };
      view.draw();
      panel.guard();
    },
    progress({ step, data, overrules }) {
      // The view counts questions, and there may be more of them than steps.
      if (!overrules && step < Math.min(offer.step, offer.steps) - 1) return;
      offer = { ...offer, step: step + 1, data: data ?? offer.data };
      view.progress?.();
    },
    saved() {
      if (isSaved || !view.isDone) return;
      isSaved = true;
      onSaved?.();
    },
    setLocked: panel.lock.set,
    noteInput(event) {
      const isKey = event instanceof KeyboardEvent;
      const isText = isKey && !!offer.urgent && isStrayText(event, element);
      if (isText) send({ type: "input", kind: "key", text: true });
      else if (panel.lock.isLocked()) send({ type: "input", kind: isKey ? "key" : "tap" });
    },
    redraw() {
      view.draw();
      panel.lock.refresh();
    },
    measure,
    dismiss() {
      if (!panel.lock.isLocked()) view.close();
    },
    remove,
  };
}
