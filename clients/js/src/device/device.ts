/**
 * This device, as the server knows it: one line, one outbox, whatever is on the screens of its tabs. Where tabs act as one device, one of them runs it; each tab talks to it
 * by `FromTab` and hears `ToTab`.
 */
import { createAttention } from "./attention.ts";
import { sendByBeacon } from "./beacon.ts";
import { inTime } from "../platform/deadline.ts";
import { createDeferrals } from "./deferrals.ts";
import type { Device, DeviceEvents } from "./device-types.ts";
import type { Found } from "../platform/environment.ts";
import { createGraceTimer } from "./grace.ts";
import { createEventQueue, type EventQueue } from "./event-queue.ts";
import { buildHello } from "../protocol/hello.ts";
import { ALL, type QueuedEvent } from "../protocol/hub.ts";
import { createLine, type Line } from "../connection/line.ts";
import { type Answer, createOutbox, type Entry, fitting, messageOf, type Word } from "../protocol/outbox.ts";
import { createResponseDeadline } from "./overdue.ts";
import { BURST, PACE_MS, PER_MS, RESERVED, RETRY_MS } from "../protocol/pacing.ts";
import { createRequestQueue } from "./request-queue.ts";
import { createScreen, type Screen } from "./screen.ts";
import { createServerClock } from "./server-clock.ts";
import { createSession } from "./session.ts";
import { createTokenChoice } from "./token-choice.ts";
import { CLOSE_MS, openStore } from "../storage/storage.ts";
import type { Options, State } from "../types.ts";
import { type ClientMessage, type Key, keyOf, type ServerMessage, sizeOf } from "../protocol/wire.ts";
import { redacted, windowOf } from "../protocol/words.ts";

export function createDevice(options: Options, environment: Found, host: DeviceEvents): Device {
  const { isCached, tell, resign } = host;
  const { now, random, setTimeout, clearTimeout } = environment;
  let outbox = createOutbox();
  const newScreen = (): Screen =>
    createScreen(outbox, (tab, message) => {
      if (message.type === "offer") tokens.noteOffer(tab);
      tell(tab, message);
    });
  let screen = newScreen();
  let state: State | undefined;
  const attention = createAttention(environment);
  const grace = createGraceTimer(environment, () => rest());
  const serverClock = createServerClock(environment);
  /** The node has rejected a message that has no response. It may have been the token or the visibility, so both are sent again. */
  let mustRepeatToken = false;
  /** By the server's clock. */
  let welcomedAt = 0;
  let helloRefs: number[] = [];
  const deferrals = createDeferrals(environment, () => void pump());
  let canRequest: boolean | undefined;
  let pumpTimer: unknown;
  let budget = BURST;
  let budgetAt = now();

  const failed = (code: string, thrown: unknown, retry = true): void => tell(ALL, { type: "error", code, message: `${thrown}`, retry });
  const store = openStore(environment, options.storage, (thrown) => failed("storage", thrown), isCached);
  const newQueue = (): EventQueue => createEventQueue(environment, store, (result) => tell(ALL, result), () => void pump());
  let events = newQueue();
  const requests = createRequestQueue(environment, (result) => tell(ALL, result));
  const session = createSession(options, random, store, host, (words, stored, eventKeys) => {
    events.restore(eventKeys, stored);
    // The same step said in this page is newer.
    for (const word of [...(words as Word[]), ...outbox.words()]) outbox.add(word);
    save();
  });
  const tokens = createTokenChoice(environment, {
    ...host,
    session,
    currentLine: () => line,
    currentScreen: () => screen,
    currentOutbox: () => outbox,
    onProgress() {
      status();
      void pump();
    },
  });
  const dueEntries = (): Entry[] => outbox.unsent(line.count()).filter((entry) => !tokens.holdsAnswers(entry));
  const unconfirmed = (): number => outbox.size() + events.size() + requests.size();
  const deadline = createResponseDeadline(environment, () => session.outboxKeys && state?.name !== "closed" && unconfirmed(), () => {
    tokens.releaseAnswers();
    flush(outbox.words(), tokens.isSwitching() ? [] : events.unanswered());
    // The ping detects a dead connection. On a live one, the resend gets a response.
    if (line.phase() === "open") line.resume();
    for (const entry of outbox.unsent(0)) entry.sent = 0;
    events.resend();
    requests.resend();
    save(); // The last write may have failed.
    void pump();
  });

  const status = (tab = ALL): void => {
    if (!state) return;
    const doubts = [...screen.tabs.values()].flatMap(({ doubt }) => doubt ?? []);
    const connection = { state, isResting: !line.isSure() || tokens.isSwitching(), claims: tokens.claims(), doubts, serverAheadMs: serverClock.aheadMs() };
    tell(tab, { type: "status", status: { ...connection, user: session.userId, device: session.deviceId, pending: outbox.size(), canDefer: true, ...attention.status() } });
  };

  const save = (): void => {
    status();
    session.saveOutbox(outbox.words);
  };

  /** A tab that joins may have resumed as the leader, and overwritten the lists before it learned otherwise. */
  const repairStore = (): void => {
    if (outbox.size()) session.saveOutbox(outbox.words);
    if (events.size()) events.save();
  };

  const pumpIn = (ms = RETRY_MS * (1 + random())): void => {
    clearTimeout(pumpTimer as never);
    pumpTimer = setTimeout(() => {
      outbox.again();
      requests.resend();
      void pump();
    }, ms);
  };

  /** What is to be said now, as fast as it may leave. */
  const due = (): ClientMessage[] => {
    budget = Math.min(BURST, budget + Math.max(now() - budgetAt, 0) * PER_MS);
    budgetAt = now();
    const messages: ClientMessage[] = [];
    if (mustRepeatToken) messages.push({ type: "token", token: session.bearer });
    mustRepeatToken = false;
    const isSwitching = tokens.isSwitching();
    // A device that becomes visible gets offers, and those must be for its new tags.
    if (!isSwitching || !screen.isVisible()) messages.push(...attention.takeMessages(screen.visibility()));
    const entries = dueEntries();
    const leaving = fitting(entries.slice(0, Math.max(0, budget - messages.length)), 0, messageOf);
    for (const entry of leaving) {
      entry.sent = line.count();
      messages.push({ ...messageOf(entry), ref: entry.ref });
    }
    if (entries.length > leaving.length) pumpIn(PACE_MS);
    // A request follows its delivery's acks, so that spacing starts before the server offers the next delivery of the group.
    const canDefer = (request: Key): boolean => !entries.length && messages.length + 1 <= budget && !outbox.ack(request);
    deferrals.sendDue(screen.requests(), (request) => canDefer(request) && !!messages.push({ ...request }));
    // The result of a request for a campaign depends on whether its last delivery has settled.
    if (!outbox.size() && !isSwitching) messages.push(...requests.nextBatch(canRequest));
    if (!isSwitching) messages.push(...events.nextBatch(line.count(), budget - messages.length - RESERVED, sizeOf(JSON.stringify(messages))));
    budget -= messages.length;
    return messages;
  };

  /** Sends what waits. A stream rests only when all has its answer, also that nobody looks: others shall have what was shown here. */
  const pump = async (hasNew?: boolean): Promise<void> => {
    deadline.update(hasNew);
    tokens.advance();
    if (line.phase() === "open") await line.send(due());
    rest();
  };

  const say = (from: string, n: number, word: Word): void => {
    tokens.noteAnswer(from, word);
    outbox.add(word, (answer) => tell(from, { type: "answer", n, answer }));
    session.markUnsaved(from, n);
    save();
    // The page goes, perhaps, or is hidden and may be killed: this is the last that is heard of it.
    if (line.phase() === "paused" || screen.tabs.get(from)?.visible === false) flush(outbox.words().filter((one) => keyOf(one) === keyOf(word)), []);
    void pump(true);
  };

  const answered = (answer: Answer, ref: number | undefined): void => {
    const entry = outbox.find(ref);
    if (answer.type === "confirm") {
      const data = entry?.step === answer.step && answer.stored !== false ? entry.data : undefined;
      const message = { ...answer, data, isOverruled: !!entry && answer.stored === false && !answer.settled };
      screen.confirmed(message, entry);
      tell(ALL, message);
      // An ack ends a deferral at the server.
      deferrals.repeat(answer);
    } else if (answer.retry) {
      pumpIn();
    } else if (!entry?.waiting.length) {
      // Nobody else hears of it.
      failed(answer.code, answer.message, false);
    }
    outbox.answer(answer, ref);
    deadline.restart();
    save();
    screen.place();
    if (requests.size() || tokens.isSwitching()) void pump();
  };

  const forget = (): void => {
    outbox = createOutbox();
    screen = newScreen();
    tokens.reset();
    events.cancel();
    events = newQueue();
    requests.clear();
  };

  const hello = (token: string): ClientMessage => {
    outbox.again();
    deferrals.reset();
    requests.resend();
    mustRepeatToken = false;
    attention.record(host.presence());
    const visibility = tokens.isSwitching() ? "hidden" : screen.visibility();
    const [message, refs] = buildHello(options, { token, device: session.deviceId, ...attention.greet(visibility), open: screen.open() }, dueEntries());
    helloRefs = refs;
    return message;
  };

  const heard = (message: ServerMessage): void => {
    if (message.type === "requested") screen.place(message.result === "offered" && message.id);
    if (/^(tracked|requested|error)$/.test(message.type) && (events.respond(message as never) || requests.respond(message as never))) {
      deadline.restart();
      return void pump();
    }
    switch (message.type) {
      case "offer":
        // The offer may wait for hours before a tab shows it.
        if (message.ends_in_ms !== undefined) message.endsAt = now() + message.ends_in_ms;
        // An offer is never older than its connection, even if its node's clock is behind.
        screen.hold({ ...message, at: Math.max(message.at, welcomedAt) });
        deferrals.repeat(message);
        return screen.place();
      case "grant":
        deferrals.granted(message);
        return tell(ALL, message);
      case "confirm":
        return answered(message, message.ref);
      case "error":
        if (message.ref !== undefined) return answered(message, message.ref);
        if (message.retry) {
          mustRepeatToken = true;
          attention.repeat();
          pumpIn();
        }
        return failed(message.code, message.message, message.retry);
      case "withdraw":
        if (screen.release(message)) tell(ALL, message);
        return rest();
      case "progress":
      case "update":
        return void (screen.change(message) && tell(ALL, message));
      case "notice":
        return void (screen.isNewNotice(message, now()) && tell(screen.active() ?? ALL, message));
      case "report_use":
        attention.requestUse();
        return status();
      case "pong":
        // The clock may have been set instead. An older pong may have waited in the socket.
        if (line.pong(message.ref)) serverClock.set(message.server_time);
        return status();
      case "window":
        return tell(ALL, { type: "window", event: windowOf(message.window) });
    }
  };

  const flush = (words = outbox.words(), tracked: readonly QueuedEvent[] = events.unanswered()): void => {
    if (session.bearer && session.deviceId) sendByBeacon(environment, line.url(), identity(), words, tracked);
  };

  const identity = (): object => ({ token: session.bearer, device: session.deviceId });

  /** A browser has six connections to a host of HTTP/1.1, for all its tabs. A stream takes one for itself: not while nobody looks, and nothing is to be said. */
  const rest = (): void => {
    if (state?.name !== "open" || state.transport !== "stream") return;
    const rests = line.phase() === "paused";
    grace.update(screen.visibility() === "hidden");
    const isNeeded = screen.isVisible() || unconfirmed() > 0 || (!rests && grace.isRunning() && screen.open().length > 0);
    if (rests !== isNeeded) return;
    if (rests) return line.restart();
    line.rest();
    status();
  };

  const line: Line = createLine(options, environment, store, {
    state(next) {
      state = next;
      // It counts for the person, whatever their id is now.
      if (next.name === "closed" && next.code === "merged") flush();
      // These depend on the token, and another tab may have a better one.
      if (next.name === "closed" && ["unauthorized", "token_expired", "other_user", "forbidden"].includes(next.code)) resign();
      status();
      void pump();
    },
    identify: async (token) => (session.accept(token) ? session.load() : line.finish("other_user", "")),
    fetchOwn: host.fetchOwn,
    propose(token, why) {
      // A check follows the end of a tab, which may only be loading its next page. Its claims stay meanwhile.
      if (why !== "check" || line.phase() === "token" || tokens.hasCurrentClaims(token)) tokens.propose(token, why === "refused");
    },
    rejected: tokens.noteRejection,
    hello,
    welcome({ acks, dismissals, features, server_time }) {
      welcomedAt = server_time;
      serverClock.set(server_time);
      canRequest = features.includes("request");
      [...acks, ...dismissals].forEach((answer, index) => answered(answer, helloRefs[index]));
    },
    message: heard,
    lateNotice: host.forward,
    traffic: (direction, message) => tell(ALL, { type: "message", event: { direction, at: now(), message: redacted(message) } }),
    failed: (thrown) => failed("no_token", thrown),
    identity,
  });

  return {
    line,
    accept: session.accept,
    user: () => session.userId,
    receive(from, message) {
      if (message.type === "say") say(from, message.n, message.word);
      else if (message.type === "reconnect") line.restart();
      else if (message.type === "seen") {
        // Worth nothing late: without a connection it is not said.
        if (line.phase() === "open") line.send([message]);
      } else {
        if (message.type === "here") {
          const { visible, usedAt, open, waiting, words, isBeat, isReleased, doubt, claims } = message;
          session.deviceId ||= message.device;
          if (!screen.tabs.has(from)) repairStore();
          const activeBefore = screen.active();
          const before = screen.tabs.get(from);
          const hasNewDoubt = doubt !== undefined && doubt !== before?.doubt;
          screen.tabs.set(from, { visible, usedAt, isReleased, doubt, claims });
          if (hasNewDoubt) line.doubt();
          attention.record(message);
          // A restored page may show a delivery that has ended since. Only a hello can find that out.
          if (open.filter((offer) => screen.adopt(offer, from)).length && /^open/.test(line.phase())) line.restart();
          screen.setTabState(from, waiting, message.requests);
          for (const [n, word] of words) say(from, n, word);
          tokens.observe(from, message, before?.claims);
          events.enqueue(message.events ?? []);
          requests.enqueue(message.requested ?? []);
          if (message.notice) heard(message.notice);
          // Somebody is there: a good time to see whether the connection is alive.
          if (!isBeat && !(hasNewDoubt && line.phase() === "open")) line.resume();
          // The other tabs must learn that they were not used last.
          status(message.isUse || screen.active() !== activeBefore ? ALL : from);
        } else if (screen.tabs.delete(from)) {
          // The person may have signed out there.
          line.renew();
          // The next tab must learn of a switch before it gets the offers.
          if (tokens.isSwitching()) status();
        }
        screen.place();
        void pump();
      }
    },
    submit(event) {
      events.enqueue([event]);
      if (line.phase() === "paused") flush([], [event]);
      void pump(true);
    },
    flush(tab) {
      session.deviceId ||= tab?.device ?? "";
      flush(tab?.words.map(([, word]) => word), tab?.events);
    },
    release(tab) {
      const isOtherVisible = [...screen.tabs].some(([other, { visible }]) => visible && other !== tab);
      if (line.phase() === "open" && !isOtherVisible) void line.send(attention.takeMessages("released"));
    },
    forget,
    stepDown(isReplaced) {
      line.handOver(isReplaced);
      line.pause();
      forget();
      session.unload();
      if (isReplaced || isCached()) store.suspend();
    },
    wake() {
      const isSignedIn = session.bearer && line.phase() !== "closed";
      session.unload();
      line.restart();
      if (isSignedIn) void session.load();
    },
    async close() {
      clearTimeout(pumpTimer as never);
      deferrals.reset();
      tokens.reset();
      grace.update(false);
      line.finish("closed", "");
      await inTime(environment, CLOSE_MS, store.flushed()).catch(() => {});
    },
  };
}
