/**
 * Decides what is on the screen.
 *
 * The rules depend on time, the connection, the user and the app's page, and a browser is a poor place to test their
 * combinations. So they are a pure function: `schedule` takes facts and its own memory, and returns a plan. The web
 * views and React Native measure the facts, apply the plan, and call it again when a fact changes.
 *
 * For example, a survey waits for `/reports`. Its first plan defers it. When the user arrives there, `hasPlace` becomes
 * true and the plan opens it. Once its `presence` is `visible`, the next plan acks it.
 *
 * docs/spec/screen.md states the guarantees S2 to S5, which these rules keep.
 */
import type { Facts, ViewId } from "./facts.ts";
import { unlockTime } from "./lock.ts";
import { type Memory, observe, READ_MS, type View, type ViewMemory } from "./memory.ts";
import type { Action, Plan } from "./plan.ts";
import { belongs, isGoodMoment, isReady } from "./readiness.ts";
import { findRoom, inTurn, type Turns } from "./turns.ts";

/** A view in progress keeps its group's turn for this long without its page or target, which may still be loading. */
const DEFER_AFTER_MS = 2000;

/** A message that settles when shown counts as seen after this time on a visible screen. */
const SEEN_MS = 1000;

/** One call of the scheduler: the plan so far, and the screen as it will be once that is applied. */
interface Pass extends Turns {
  open: View[];
  waiting: View[];
  readonly actions: Action[];
  readonly memory: Map<ViewId, ViewMemory>;
  askAgainInMs: number;
}

function askAgainIn(pass: Pass, leftMs: number): void {
  if (leftMs > 0) pass.askAgainInMs = Math.min(pass.askAgainInMs, leftMs);
}

/** Returns whether a time is up. Otherwise, makes sure that the scheduler is called when it is. */
function isUp(pass: Pass, leftMs: number): boolean {
  askAgainIn(pass, leftMs);
  return leftMs <= 0;
}

function hasLasted(pass: Pass, since: number | undefined, durationMs: number): boolean {
  return since !== undefined && isUp(pass, since + durationMs - pass.facts.now);
}

function hide(pass: Pass, view: View): void {
  pass.actions.push({ type: "hide", id: view.id });
  pass.open = pass.open.filter((other) => other !== view);
  pass.waiting = pass.order.filter((other) => other === view || pass.waiting.includes(other));
}

function close(pass: Pass, view: View): void {
  pass.actions.push({ type: "close", id: view.id });
  pass.open = pass.open.filter((other) => other !== view);
  pass.waiting = pass.waiting.filter((other) => other !== view);
}

/** Whether the view has yet to appear. A notice that has left the screen before its ack counts as new. */
function isNew(view: View): boolean {
  if (view.source === "notice") return !view.isAcked && view.presence !== "visible";
  return !view.wasSeen && !view.isBegun;
}

/** Whether the view can never be shown again. */
function isOver(pass: Pass, view: View): boolean {
  if (view.source === "notice" && pass.facts.isSignedOut) return true;
  // The server withdraws what the user has begun. Until then, they may finish it offline.
  if (!view.isBegun && !view.isFinished && isUp(pass, view.ttlLeftMs)) return true;
  // The clock may only have been set forward. The confirmation reveals that, and no new view opens before it.
  // A notice is best effort, so it is not worth that wait.
  const awaitsServerTime = view.source === "delivery" && pass.facts.freshness === "slept";
  if (isNew(view) && !awaitsServerTime && isUp(pass, view.opensWithinMs)) return true;
  // A settled message does not follow the user, but a tour continues on other pages.
  const isSettled = view.source === "notice" ? !!view.isAcked : view.isSettled;
  const isDone = view.isFinished || (isSettled && view.kind !== "tour");
  return isDone && !belongs(view, pass.facts);
}

/** Whether an open view must leave the screen for now. */
function mustHide(view: View, facts: Facts): boolean {
  if (!belongs(view, facts)) return true;
  const isLoading = view.presence === "covered" && !view.wasSeen;
  if (isLoading) return !isGoodMoment(view, facts, []);
  // An urgent view has probably expired during the sleep, and must not take an answer.
  return view.isUrgent && facts.freshness === "slept" && !view.isBegun && !view.isFinished;
}

/** Closes or hides the views that may not stay. */
function clearScreen(pass: Pass): void {
  for (const view of pass.order) {
    askAgainIn(pass, view.endsInMs);
    if (isOver(pass, view)) close(pass, view);
    else if (view.presence !== "closed" && mustHide(view, pass.facts)) hide(pass, view);
    else if (view.visibleSince !== undefined) askAgainIn(pass, view.visibleSince + READ_MS - pass.facts.now);
  }
}

/** Closes the thank-you messages that have been read, if another view needs their slot. */
function closeThanks(pass: Pass): void {
  if (pass.facts.layout === "single") return;
  for (const view of [...pass.open, ...pass.waiting]) {
    const isSlotNeeded = pass.waiting.some((other) => other.slot === view.slot && isReady(other, pass.facts));
    if (isSlotNeeded && hasLasted(pass, view.finishedAt, READ_MS)) close(pass, view);
  }
}

function isAckDue(pass: Pass, view: View): boolean {
  if (!view.settlesWhenShown || view.kind === "tour") return view.presence === "visible";
  // The ack would settle such a view before it has any answers. It settles when it is answered or closed.
  if (view.kind === "survey" || view.kind === "checklist") return false;
  // The ack uses the message up, and the page may be about to unload.
  return view.wasActedOn || hasLasted(pass, view.visibleSince, SEEN_MS);
}

function ackSeen(pass: Pass): void {
  for (const view of pass.open) {
    if (view.isAcked || !isAckDue(pass, view)) continue;
    pass.actions.push({ type: "ack", id: view.id });
    pass.memory.set(view.id, { ...pass.memory.get(view.id), isAcked: true });
  }
}

function unlockAfterPause(pass: Pass): void {
  for (const view of pass.open) {
    if (!view.isUrgent || view.isUnlocked || view.visibleSince === undefined) continue;
    if (!isUp(pass, unlockTime(view.visibleSince, pass.facts) - pass.facts.now)) continue;
    pass.actions.push({ type: "unlock", id: view.id });
    pass.memory.set(view.id, { ...pass.memory.get(view.id), isUnlocked: true });
  }
}

/** Frees the groups of the views that wait for their page, their target, their delay or the app. */
function deferUnready(pass: Pass): void {
  for (const view of pass.waiting) {
    if (isReady(view, pass.facts)) continue;
    if (pass.facts.isVisible) askAgainIn(pass, view.delayLeftMs);
    const keepsTurn = (view.wasSeen || view.isResumed) && pass.facts.layout === "slots";
    if (keepsTurn && !hasLasted(pass, view.notReadySince, DEFER_AFTER_MS)) continue;
    pass.actions.push({ type: "defer", id: view.id });
  }
}

/** Whether the global cap has counted the view, or counts it when the user answers. */
const hasCounted = (view: View): boolean => !!view.isAcked || (view.wasSeen && view.kind === "survey");

/** Opens the views that are ready, in turn. A new view that cannot open must not hold the global cap. */
function openReady(pass: Pass): void {
  const { facts } = pass;
  for (const view of pass.waiting.filter((one) => isReady(one, facts))) {
    const room = findRoom(view, pass.open, pass);
    if (room && isGoodMoment(view, facts, pass.open)) {
      if (view.awaitsGrant) continue;
      const hides = room.hidden.map(({ id }) => id);
      const closes = room.closed.map(({ id }) => id);
      pass.actions.push({ type: "open", id: view.id, hides, closes });
      pass.open = [...pass.open.filter(({ id }) => !hides.includes(id) && !closes.includes(id)), view];
    } else if (view.usesCap && !hasCounted(view)) {
      // On a page, a dialog or typing ends soon, so the view keeps the cap meanwhile.
      const mayWaitLong = !room || !facts.isVisible || facts.layout === "single";
      if (mayWaitLong) pass.actions.push({ type: "defer", id: view.id });
    }
  }
}

/** Returns what to do with the screen. `before` is the memory of the previous plan. */
export function schedule(facts: Facts, before: Memory): Plan {
  const memory = new Map(facts.views.map((view) => [view.id, observe(view, before.get(view.id) ?? {}, facts)]));
  const order = inTurn(facts.views.map((view) => ({ ...view, ...memory.get(view.id) })));
  const pass: Pass = {
    facts,
    order,
    open: order.filter(({ presence }) => presence !== "closed"),
    waiting: order.filter(({ presence }) => presence === "closed"),
    actions: [],
    memory,
    askAgainInMs: Infinity,
  };
  clearScreen(pass);
  closeThanks(pass);
  ackSeen(pass);
  unlockAfterPause(pass);
  deferUnready(pass);
  openReady(pass);
  return { actions: pass.actions, memory, askAgainInMs: pass.askAgainInMs };
}
