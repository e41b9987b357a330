/** One page's client. It talks to the device, which runs in this tab or in the leader tab. */
import { createServerClock } from "../device/server-clock.ts";
import { createEmitter } from "../platform/emitter.ts";
import { findEnvironment } from "../platform/environment.ts";
import { failure } from "../platform/error.ts";
import type { Presence, QueuedEvent, Status, ToTab, Word } from "../protocol/hub.ts";
import { type ConfirmedMessage, keyOf, type NoticeMessage, type OfferMessage } from "../protocol/wire.ts";
import { confirmedOf } from "../protocol/words.ts";
import { createTabs, type Tabs } from "../tabs/tabs.ts";
import type { Confirmed, Connect, Delivery, Events, WithdrawReason } from "../types.ts";
import { deadlinesOf } from "./deadlines.ts";
import { createRequests } from "./defer-requests.ts";
import { createDelivery, type Shown } from "./delivery.ts";
import type { OwnerOptions } from "./for-owners.ts";
import { type Deadlines, NOTICE_WAIT_MS, type ViewClient, type ViewDelivery, type ViewNotice } from "./for-views.ts";
import { createOfferHandlers } from "./offers.ts";
import { createPage } from "./page.ts";
import { type Pending, rejectPending, reportSaved, settlePending } from "./pending.ts";
import { whenReady } from "./ready.ts";
import { detectInvalidToken, detectRejectedToken } from "./rejected-token.ts";
import { createRequester } from "./requester.ts";
import { recordProgress } from "./tab-progress.ts";
import { createTracker } from "./tracker.ts";
import type { ViewListener } from "./view-gate.ts";
import { createAllows, isAllowed } from "./when.ts";

/** How long a view may be away, and come back, before others are let in. */
const UNHEARD_MS = 1_000;

/** A long timer overflows, and stops during sleep. */
const END_CHECK_MAX_MS = 60_000;

/** Starts a client. It connects by itself, and again after every loss, until it is closed. */
export const connect: Connect = (options) => {
  const environment = findEnvironment(options.environment);
  const { setTimeout, clearTimeout, now, random } = environment;
  const { answerGate, awaitsCheck, yieldsToHeld } = options as OwnerOptions;
  const { on, has, emit } = createEmitter<Events>();
  /** On the screen, by key. */
  const screen = new Map<string, Shown>();
  /** Offered, and waiting for room, or for somebody who listens. */
  const queue = new Map<string, OfferMessage>();
  /** What was released waits for more than room: for a look. */
  const released = new Set<string>();
  /** For each view with `follows_tags`, this tab's claims when it was first shown. */
  const shownUnder = new WeakMap<Shown, string | undefined>();
  const pending: Pending = new Map();
  let said = 0;
  /** The number of messages that `answerGate` holds. They count as pending, although the device has not got them. */
  let heldCount = 0;
  let isSeen: boolean | undefined;
  /** The device has no connection that is known to be alive, though it counts as open. */
  let isResting: boolean | undefined;
  /** The device is about to send this tab's token, so the server may yet withdraw a delivery that waits. */
  let isSwitching = false;
  let deviceClaims: string | undefined;
  const serverClock = createServerClock(environment);
  const page = createPage(environment, options.visible ?? "page", {
    onReport: (fields) => tabs?.post({ ...presence(), ...fields }),
    onVisibility: (hasReturned) => looked(hasReturned),
    onSleep() {
      removeEnded();
      tabs?.post(presence());
      emit("change");
    },
    onLeave() {
      if (engage.user) usage.save();
      tabs?.leave();
    },
    onRestore(isAnswered) {
      for (const [key, shown] of screen) {
        const offer = shown.offer();
        if (offer && isAnswered(offer)) withdraw(key, "moved");
      }
      removeEnded();
      tabs?.back();
      engage.look();
    },
  });
  const { usage } = page;
  /** None before somebody listens: what is made while something is rendered may never be used. */
  let tabs: Tabs | undefined;
  let endTimer: unknown;
  let isClosed = false;

  const refresh = (): void => {
    engage.deliveries = [...screen.values()].map((shown) => shown.delivery);
    watchClock();
    watchEnds();
    emit("change");
  };

  /** Who doesn't listen shows nothing: others shall. */
  const isVisible = (): boolean => (has("offer") || has("notice")) && page.isVisible();

  const watchEnds = (): void => {
    clearTimeout(endTimer as never);
    const leftMs = Math.min(...[...screen.values()].map((shown) => shown.endsInMs()));
    if (leftMs < Infinity) endTimer = setTimeout(removeEnded, Math.min(leftMs, END_CHECK_MAX_MS));
  };

  const removeEnded = (): void => {
    for (const [key, shown] of [...screen]) {
      if (shown.endsInMs() > 0) continue;
      const offer = shown.offer();
      withdraw(key, "expired");
      // If the clock was only set forward, the next pong reveals that, and the delivery returns.
      if (offer) queue.set(key, offer);
    }
    watchEnds();
  };

  const watchClock = (): void => page.watchClock(isVisible() && (engage.state.name === "open" || screen.size > 0));

  /** How this page is; `whole`: to one that knows nothing of it. */
  const presence = (whole?: boolean): Presence => {
    const open = [...[...screen.values()].map((shown) => shown.offer()), ...queue.values()].filter((offer) => !!offer);
    const words = [...pending].map(([n, [word]]) => [n, word] as const);
    const waiting = [...queue.keys(), ...[...screen.keys()].filter((key) => screen.get(key)?.delivery.isWaiting?.() || usage.isUnattended(key))];
    const unanswered = whole && { open, words, events: tracker.unanswered(), requested: requester.unanswered() };
    isSeen = isVisible() && !isClosed;
    return { type: "here", visible: isSeen, ...page.presence(), open: [], words: [], waiting, requests: [...requests.values()], claims: tabs?.token.claims(), device: engage.device, ...unanswered };
  };

  /** Tells the device what is on the screen. Later: it may be in the midst of handing out something. */
  const stands = (): void => void Promise.resolve().then(() => isClosed || tabs?.post({ ...presence(), isBeat: true }));

  const { requests, setDeferred, resume, granted } = createRequests(random, stands);
  const submit = (queued: QueuedEvent): void => {
    (tabs ?? listened())?.submit(queued);
    emit("track", queued.event);
  };
  const tracker = createTracker(environment, () => engage.state, submit, (error) => emit("error", error));
  const { allows, recheckHeld } = createAllows(() => engage, options);
  const checkRejection = detectRejectedToken((error) => {
    if (has("error")) emit("error", error);
    else console.error(`engage: ${error.message}`);
  });
  const checkTokenFormat = detectInvalidToken((message) => has("error") || console.error(`engage: ${message}`));

  const requester = createRequester(environment, (request) => {
    // The tab that was used last gets the offer.
    usage.act();
    const held: ViewDelivery | undefined = engage.deliveries.find(({ id }) => id === request.id);
    if (held) held.repeatedRequests = (held.repeatedRequests ?? 0) + 1;
    if (engage.state.name === "closed") abandon(engage.state.code);
    else listened()?.post({ ...presence(), isUse: true, requested: [request] });
  });

  /** The page's visibility has changed, or the app has begun or stopped to listen. */
  const looked = (hasReturned: boolean): void => {
    // Until the device says how it is: after a long sleep nobody knows what another one has shown.
    isResting = true;
    tabs?.flush(); // A hidden page can be frozen or killed without another event.
    removeEnded();
    watchClock();
    tabs?.updateVisibility();
    tabs?.post({ ...presence(), isUse: hasReturned });
    engage.look();
  };

  const listened = (): Tabs | undefined => {
    if (isClosed) return undefined;
    if (!tabs) {
      page.start();
      tabs = createTabs(options, environment, { ...page, isClosed: () => engage.state.name === "closed", told, presence });
    } else if (isSeen !== isVisible()) looked(false);
    show();
    return tabs;
  };

  const leave = (key: string): void => {
    screen.delete(key);
    usage.forget(key);
    refresh();
    show();
  };

  /** Nothing is shown by a client that is closed. What was said is kept for the next time, but nobody here will hear of it. */
  const abandon = (code: string): void => {
    queue.clear();
    for (const key of screen.keys()) withdraw(key, "closed");
    rejectPending(pending, code);
    tracker.abandon(code);
    requester.abandon(code);
  };

  const countHeld = (change: number): void => {
    heldCount += change;
    engage.pending += change;
  };

  const say = (word: Word, isFinal: boolean, onSaved: () => void): Promise<Confirmed> =>
    new Promise((resolve, reject) => {
      const send = (): void => {
        countHeld(-1);
        pending.set(++said, [word, resolve, reject, onSaved]);
        if (engage.state.name === "closed") abandon(engage.state.code);
        else tabs?.post({ type: "say", n: said, word });
        refresh();
      };
      countHeld(1);
      if (answerGate) answerGate.pass(word, isFinal, send);
      else send();
    });

  /** An offer that nothing draws would hold the cap until it expires. */
  const isAccepted = (delivery: Delivery): boolean => has("offer", ({ accepts }: ViewListener) => accepts?.(delivery) ?? true);

  /** Otherwise the scheduler holds the view for the token, because only it knows the view's slot and page. */
  const reachesApp = (delivery: Delivery): boolean => has("offer", ({ schedules }: ViewListener) => !schedules?.(delivery.payload));

  const hasOtherClaims = (): boolean => !!deviceClaims && deviceClaims !== (tabs?.token.claims() ?? deviceClaims);

  const onStateChange = (): void => {
    emit("change");
    show();
  };

  /** A follower tab has its new claims before the device reports the switch. */
  const awaitsToken = (delivery: ViewDelivery, recheck = onStateChange): boolean =>
    !!delivery.followsTags?.() && (awaitsCheck?.(recheck) || hasOtherClaims());

  const countFreePlaces = (): number => (options.show ?? Infinity) - screen.size;

  /** The most important of what waits and belongs here now. */
  const next = (): Shown | undefined => {
    const held: Delivery[] = [];
    for (const [key, message] of [...queue].sort(([, one], [, other]) => +!!other.requested - +!!one.requested || other.priority - one.priority)) {
      const deadlines = (): Deadlines => deadlinesOf(message, serverClock.now());
      const shown: Shown = createDelivery(message, {
        say(word, onSaved) {
          recordProgress(environment, message, word);
          if (message.follows_tags && !shownUnder.has(shown)) shownUnder.set(shown, tabs?.token.claims());
          return say(word, (word.step ?? message.steps) === message.steps, onSaved);
        },
        now,
        stands,
        deadlines,
        acted: page.noteAck,
        defer: (missing) => void (screen.get(key) === shown && setDeferred(shown.offer() || message, true, missing)),
        resume: (missing) => screen.get(key) === shown && resume(shown.offer() || message, missing),
        left(isForNow) {
          const offer = isForNow && shown.offer();
          // What was released, and is dismissed all the same, does not come back.
          if (released.has(key)) queue.delete(key);
          if (screen.get(key) !== shown) return;
          // On a busy page, a view can notice the end of its `ttl` before the timer does.
          if (shown.endsInMs() <= 0) return removeEnded();
          if (offer) {
            queue.set(key, offer);
            released.add(key);
            setDeferred(offer, true);
            stands();
          } else requests.delete(key);
          leave(key);
        },
      });
      const { delivery } = shown;
      const isDue = delivery.resumed || deadlines().opensWithinMs > 0;
      const belongs = isDue && !released.has(key) && isAccepted(delivery) && isAllowed(engage, options, delivery);
      if (!belongs) setDeferred(message, true);
      else if (reachesApp(delivery) && awaitsToken(delivery)) held.push(delivery);
      else if (!yieldsToHeld?.(delivery, held, countFreePlaces()) && resume(message)) {
        queue.delete(key);
        screen.set(key, shown);
        return shown;
      }
    }
    return undefined;
  };

  const canShow = (): boolean => has("offer") && isVisible() && countFreePlaces() > 0;

  /** Set between a delivery's `change` and its `offer`. A listener's `look` must not show the next one first. */
  let isAnnouncing = false;

  /** Shows waiting offers, but only once the connection has caught up: another device may have shown them. */
  const show = (): void => {
    if (isAnnouncing) return;
    while (engage.state.name === "open" && !isResting && queue.size && canShow() && page.freshness() === "confirmed") {
      const shown = next();
      if (!shown) return;
      isAnnouncing = true;
      refresh();
      isAnnouncing = false;
      emit("offer", shown.delivery);
      stands();
    }
    // An offer that waits in a hidden or full page must not block its group.
    if (!canShow()) for (const offer of queue.values()) if (offer.resume === "after_grant") setDeferred(offer, true);
  };

  const withdraw = (key: string, reason: WithdrawReason, mayFinish?: boolean): void => {
    const shown = screen.get(key);
    queue.delete(key);
    requests.delete(key);
    usage.forget(key);
    if (!shown || (mayFinish && shown.outlastsQuota())) return;
    screen.delete(key);
    shown.withdrawn(reason);
    if (reason === "expired") emit("expire", shown.delivery);
    emit("withdraw", { delivery: shown.delivery, reason });
    leave(key);
  };

  const { offered, change } = createOfferHandlers(screen, queue, released, setDeferred, show, refresh, emit);

  const confirmed = (message: ConfirmedMessage): void => {
    const key = keyOf(message);
    const confirmed = confirmedOf(message);
    const shown = screen.get(key);
    const leaves = shown?.confirmed(message);
    emit("confirm", confirmed);
    // The merged answers may have arrived before this confirm.
    const merged = message.isOverruled && shown?.ignoredProgress();
    if (merged) change(merged);
    if (confirmed.settled) {
      queue.delete(key);
      requests.delete(key);
    }
    // `yours` refers to the device, so it is also true if another tab has finished the delivery.
    const hasEndedElsewhere = confirmed.settled && (!confirmed.yours || (leaves && !shown?.isDone()));
    if (hasEndedElsewhere) withdraw(key, confirmed.state === "expired" || confirmed.state === "withdrawn" ? confirmed.state : "done_elsewhere");
    else if (leaves) leave(key);
    refresh();
  };

  /** The server cannot withdraw a view that has settled. */
  const removeOutdated = (): void => {
    const claims = tabs?.token.claims();
    for (const [key, shown] of [...screen]) {
      if (claims && !shown.offer() && (shownUnder.get(shown) ?? claims) !== claims) withdraw(key, "moved");
    }
  };

  const status = (next: Status): void => {
    removeOutdated();
    isResting = !page.update(next) || next.isResting;
    deviceClaims = next.claims;
    isSwitching = next.isResting && hasOtherClaims();
    if (next.serverAheadMs !== undefined) serverClock.set(now() + next.serverAheadMs);
    setState(next);
  };

  const setState = ({ state, user, device, pending }: Pick<Status, "state" | "user" | "device" | "pending">): void => {
    const before = JSON.stringify(engage.state);
    Object.assign(engage, { state, user, device, pending: pending + heldCount });
    if (state.name === "closed") abandon(state.code);
    if (before !== JSON.stringify(state)) emit("state", state);
    checkRejection(state);
    checkTokenFormat(state);
    watchClock();
    onStateChange();
  };

  const noticed = ({ id, payload, at }: NoticeMessage): void => {
    // A notice is never older than its connection.
    const sentAt = Math.max(at, engage.state.name === "open" ? engage.state.serverTime : 0);
    const arrivedAt = now();
    const ageMs = (): number => (serverClock.now() ?? sentAt + now() - arrivedAt) - sentAt;
    const notice: ViewNotice = { id, payload, at, ageMs, seen: () => tabs?.post({ type: "seen", id }) };
    if (ageMs() < NOTICE_WAIT_MS) emit("notice", notice);
  };

  const told = (message: ToTab): void => {
    if (isClosed) return;
    switch (message.type) {
      case "offer":
        usage.offered(message);
        return offered(message);
      case "withdraw":
        return withdraw(keyOf(message), message.reason, message.may_finish);
      case "progress":
      case "update":
        return change(message);
      case "confirm":
        return confirmed(message);
      case "grant":
        if (!granted(message)) return;
        screen.get(keyOf(message))?.granted();
        return show();
      case "answer":
        return settlePending(pending, message.n, message.answer, (error) => emit("error", error));
      case "saved":
        return reportSaved(pending, message.n);
      case "tracked":
        return tracker.settle(message);
      case "requested":
        return requester.settle(message);
      case "notice":
        return noticed(message);
      case "window":
      case "message":
        return emit(message.type, message.event);
      case "status":
        return status(message.status);
      case "error":
        return emit("error", failure(message.code, message.message, message.retry));
    }
  };

  const engage: { -readonly [Name in keyof ViewClient]: ViewClient[Name] } = {
    state: { name: "connecting", url: [options.url].flat()[0] as string, transport: "websocket" },
    user: undefined,
    device: "",
    pending: 0,
    deliveries: [],
    ready: () => whenReady(engage),
    track: tracker.track,
    request: requester.request,
    refreshToken: () => tabs?.token.invalidate(),
    expectToken: () => tabs?.token.expectToken(),
    on(name, listener) {
      const undo = on(name, listener);
      // Not before the caller has its undo, and all others listen who begin now.
      void Promise.resolve().then(listened);
      return () => {
        undo();
        setTimeout(listened, UNHEARD_MS);
      };
    },
    allows,
    awaitsToken,
    noteInput: page.noteInput,
    freshness() {
      const current = page.freshness();
      return current === "confirmed" && isSwitching ? "returned" : current;
    },
    sleepCount: page.sleepCount,
    look() {
      released.clear();
      show();
      emit("look");
      // A `change` listener may call `look`, so an unconditional event would loop.
      if (recheckHeld()) emit("change");
    },
    setVisible: page.setVisible,
    isVisible,
    disconnect: () => tabs?.disconnect(),
    reconnect: () => void (isClosed || tabs?.post({ type: "reconnect" })),
    async close() {
      answerGate?.flush();
      isClosed = true;
      page.stop();
      const saved = tabs?.close();
      setState({ ...engage, state: { name: "closed", code: "closed", reason: "closed" } });
      await saved;
    },
  };
  return engage;
};
