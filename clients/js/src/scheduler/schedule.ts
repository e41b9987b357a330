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
 * docs/spec/screen.md states the guarantees S2 to S5 and S7, which these rules keep.
 */
import type { Facts, ViewId } from "./facts.ts";
import { unlockTime } from "./lock.ts";
import { type Memory, observe, READ_MS, type View, type ViewMemory } from "./memory.ts";
import type { Action, Plan } from "./plan.ts";
import { compareRanks, isOrdinary, type RankedView, rankViews, takeTurns } from "./rank.ts";
import { belongs, covers, isGoodMoment, isReady } from "./readiness.ts";
import { findRoom, isBeingAnswered, type Room } from "./room.ts";

/** A view in progress keeps its group's turn for this long without its page or target, which may still be loading. */
const DEFER_AFTER_MS = 2000;

/** A message that settles when shown counts as seen after this time on a visible screen. */
const SEEN_MS = 1000;

/** A user who has typed nothing in a view for this long has paused. */
const TYPING_PAUSE_MS = 2000;

/** An urgent view waits for such a pause for this long at most. */
const PAUSE_WAIT_MAX_MS = 5000;

/** One call of the scheduler: the plan so far, and the screen as it will be once that is applied. */
interface Pass<Item extends View = View> {
  readonly facts: Facts;
  open: Item[];
  waiting: Item[];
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

function remember(pass: Pass, view: View, changes: ViewMemory): void {
  pass.memory.set(view.id, { ...pass.memory.get(view.id), ...changes });
}

function hide(pass: Pass, view: View): void {
  pass.actions.push({ type: "hide", id: view.id });
  pass.open = pass.open.filter((other) => other !== view);
  pass.waiting.push(view);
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
  return isDone && (!belongs(view, pass.facts) || !!pass.facts.restore);
}

/** Whether an open view must leave the screen for now. */
function mustHide(view: View, facts: Facts): boolean {
  if (!belongs(view, facts)) return true;
  const isLoading = view.presence === "covered" && !view.wasSeen;
  if (isLoading) return !isGoodMoment(view, facts, []);
  if (view.isBegun || view.isFinished) return false;
  // The later page may have removed the view.
  if (facts.restore === "later_page") return true;
  // An urgent view has probably expired meanwhile, and must not take an answer.
  return view.isUrgent && (facts.freshness === "slept" || !!facts.restore);
}

/** Closes or hides the views that may not stay. */
function clearScreen(pass: Pass): void {
  for (const view of [...pass.open, ...pass.waiting]) {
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
    remember(pass, view, { isAcked: true });
  }
}

function updateLock(pass: Pass, view: View): void {
  if (view.visibleSince === undefined) return;
  if (view.unlockedAt !== undefined) {
    if (view.strayTextAt < view.unlockedAt) return;
    pass.actions.push({ type: "lock", id: view.id });
    remember(pass, view, { unlockedAt: undefined });
  }
  const lockedSince = Math.max(view.visibleSince, view.strayTextAt);
  if (!isUp(pass, unlockTime(lockedSince, pass.facts) - pass.facts.now)) return;
  pass.actions.push({ type: "unlock", id: view.id });
  remember(pass, view, { unlockedAt: pass.facts.now });
}

/** Locks and unlocks the urgent views, and moves the keyboard to a view that the user has requested. */
function directInput(pass: Pass): void {
  for (const view of pass.open) {
    if (view.isUrgent) updateLock(pass, view);
    if (view.wantsFocus && view.wasSeen) pass.actions.push({ type: "focus", id: view.id });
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

const needsCap = (view: View): boolean => view.usesCap && !hasCounted(view);

/** Whether an urgent view outside the center still waits before it hides the survey in which the user is typing. */
function awaitsPause(pass: Pass, view: View, { hidden }: Room): boolean {
  const survey = hidden.find(isBeingAnswered);
  if (!survey || !view.isUrgent || view.slot === "center") return false;
  if (hasLasted(pass, survey.typedAt, TYPING_PAUSE_MS)) return false;
  const awaitsPauseSince = view.awaitsPauseSince ?? pass.facts.now;
  remember(pass, view, { awaitsPauseSince });
  return !hasLasted(pass, awaitsPauseSince, PAUSE_WAIT_MAX_MS);
}

/** Returns the room for a view, if this is a good moment to open it. */
function findRoomNow(pass: Pass<RankedView>, view: RankedView): Room | undefined {
  const room = findRoom(view, pass.open, pass.facts);
  return isGoodMoment(view, pass.facts, pass.open) ? room : undefined;
}

function open(pass: Pass<RankedView>, view: RankedView, { hidden, closed, beside }: Room): void {
  const hides = hidden.map(({ id }) => id);
  const closes = closed.map(({ id }) => id);
  pass.actions.push({ type: "open", id: view.id, hides, closes, beside: beside?.id });
  // The user may type on without looking. A locked view swallows those keys.
  if (view.isUrgent && hidden.some(isBeingAnswered)) pass.actions.push({ type: "focus", id: view.id });
  pass.open = [...pass.open.filter(({ id }) => !hides.includes(id) && !closes.includes(id)), view];
  pass.waiting = pass.waiting.filter((other) => other !== view);
}

/** Returns the room for a view, if it is ready and can open now. */
function findRoomIfReady(pass: Pass<RankedView>, view: RankedView): Room | undefined {
  return isReady(view, pass.facts) && !view.awaitsGrant ? findRoomNow(pass, view) : undefined;
}

/** Whether the view would take the screen or the cap from a higher one that only the token check keeps closed. */
function yieldsToHeld(pass: Pass<RankedView>, view: RankedView): boolean {
  if (!isOrdinary(view)) return false;
  return pass.waiting.some((held) => {
    if (!held.awaitsToken || compareRanks(held, view) <= 0) return false;
    const competes = covers(held, view, pass.facts) || covers(view, held, pass.facts) || (needsCap(held) && needsCap(view));
    return competes && !!findRoomIfReady(pass, { ...held, awaitsToken: false });
  });
}

/** Opens the highest view that can open. Returns false if there is none. */
function openNext(pass: Pass<RankedView>): boolean {
  for (const view of pass.waiting) {
    const room = findRoomIfReady(pass, view);
    if (!room || yieldsToHeld(pass, view)) continue;
    // No lower view interrupts the user meanwhile.
    if (awaitsPause(pass, view, room)) return false;
    open(pass, view, room);
    return true;
  }
  return false;
}

/** A new view that cannot open must not hold the global cap. */
function freeCap(pass: Pass<RankedView>): void {
  const { facts } = pass;
  for (const view of pass.waiting) {
    if (!needsCap(view) || !isReady(view, facts) || findRoomNow(pass, view)) continue;
    // On a page, a dialog or typing ends soon, so the view keeps the cap meanwhile.
    const mayWaitLong = !findRoom(view, pass.open, facts) || !facts.isVisible || facts.layout === "single";
    if (mayWaitLong) pass.actions.push({ type: "defer", id: view.id });
  }
}

/** Ranks the views that remain of `views`, which are in offer order. */
function withRanks(pass: Pass, views: readonly View[]): Pass<RankedView> {
  const remaining = views.filter((view) => pass.open.includes(view) || pass.waiting.includes(view));
  const ranked = rankViews(remaining, pass.facts);
  const isOpen = (view: View): boolean => pass.open.some(({ id }) => id === view.id);
  return { ...pass, open: ranked.filter(isOpen), waiting: ranked.filter((view) => !isOpen(view)) };
}

/** Returns what to do with the screen. `before` is the memory of the previous plan. */
export function schedule(facts: Facts, before: Memory): Plan {
  const memory = new Map(facts.views.map((view) => [view.id, observe(view, before.get(view.id) ?? {}, facts)]));
  takeTurns(facts, memory);
  const views = facts.views.map((view) => ({ ...view, ...memory.get(view.id) }));
  const pass: Pass = {
    facts,
    open: views.filter(({ presence }) => presence !== "closed"),
    waiting: views.filter(({ presence }) => presence === "closed"),
    actions: [],
    memory,
    askAgainInMs: Infinity,
  };
  clearScreen(pass);
  closeThanks(pass);
  ackSeen(pass);
  directInput(pass);
  deferUnready(pass);

  const ranked = withRanks(pass, views);
  // A view that opens can hide one for which a higher view was waiting, so each search starts at the top.
  while (openNext(ranked));
  freeCap(ranked);
  return { actions: ranked.actions, memory, askAgainInMs: ranked.askAgainInMs };
}
