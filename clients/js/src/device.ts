/**
 * This device, as the server knows it: one line, one outbox, whatever is on the screens of its tabs. Where tabs act as one device, one of them runs it; each tab talks to it
 * by `FromTab` and hears `ToTab`.
 */
import { createDeferrals } from "./deferrals.ts";
import type { Device, DeviceEvents } from "./device-types.ts";
import type { Found } from "./environment.ts";
import { createEventQueue, type EventQueue, EVENTS_KEY, trackMessageOf } from "./event-queue.ts";
import { ALL } from "./hub.ts";
import { createLine, type Line } from "./line.ts";
import { type Answer, createOutbox, fitting, KEPT, messageOf, type Word, wordOf } from "./outbox.ts";
import { createScreen } from "./screen.ts";
import { createWriter, openStore, readList } from "./storage.ts";
import { claimsOf } from "./token.ts";
import type { Options, State } from "./types.ts";
import { addressOf } from "./websocket.ts";
import { type ClientMessage, CLIENT, type Key, KEYS_MAX, type OfferMessage, type ServerMessage, sizeOf } from "./wire.ts";
import { windowOf } from "./words.ts";

export type { Device };

/** How fast messages may leave: under what a node takes from one connection (50 a second, 256 at once), so that it never refuses one for that. */
const BURST = 200;
const PER_MS = 0.04;
/** The part of the burst that events may not use, so that acks never wait for them. */
const RESERVED = 100;
/** How long to wait for room. */
const PACE_MS = 250;
/** How long to wait after a refusal that is not for good, and up to as much again. */
const RETRY_MS = 2_000;

export function createDevice(options: Options, environment: Found, { ownId, lead, tell, resign }: DeviceEvents): Device {
  const { now, random, setTimeout, clearTimeout, sendBeacon } = environment;
  let outbox = createOutbox();
  let screen = createScreen(outbox);
  let state: State | undefined;
  let user: string | undefined;
  let device = "";
  let bearer = "";
  /** Where the outbox is kept; nowhere while this device may not speak. */
  let room = "";
  /** None: the node can't take now what has no answer of its own. Nobody knows whether that is this or the token: both are said again. */
  let toldVisible: boolean | undefined = true;
  let helloRefs: number[] = [];
  const deferrals = createDeferrals(environment, () => void pump());
  let pumpTimer: unknown;
  let budget = BURST;
  let budgetAt = now();

  const failed = (code: string, thrown: unknown, retry = true): void => tell(ALL, { type: "error", code, message: `${thrown}`, retry });
  const store = openStore(environment, options.storage, (thrown) => failed("storage", thrown));
  const writer = createWriter(store);
  const newQueue = (): EventQueue => createEventQueue(environment, writer, (result) => tell(ALL, result), () => void pump());
  let events = newQueue();

  const status = (tab = ALL): void => {
    if (state) tell(tab, { type: "status", status: { state, user, device, pending: outbox.size(), isResting: !line.isSure(), canDefer: true } });
  };

  const move = ({ id, window }: OfferMessage, from: string): void => tell(from, { type: "withdraw", id, window, reason: "moved" });
  const place = (): void =>
    screen.place((offer, to, from) => {
      if (from) move(offer, from);
      tell(to, offer);
    });

  const save = (): void => {
    status();
    if (room) writer.write(room, outbox.words);
  };

  const pumpIn = (ms = RETRY_MS * (1 + random())): void => {
    clearTimeout(pumpTimer as never);
    pumpTimer = setTimeout(() => {
      outbox.again();
      void pump();
    }, ms);
  };

  /** What is to be said now, as fast as it may leave. */
  const due = (): ClientMessage[] => {
    budget = Math.min(BURST, budget + (now() - budgetAt) * PER_MS);
    budgetAt = now();
    const messages: ClientMessage[] = [];
    if (toldVisible === undefined) messages.push({ type: "token", token: bearer });
    if (screen.isVisible() !== toldVisible) messages.push({ type: "visible", visible: (toldVisible = screen.isVisible()) });
    const entries = outbox.unsent(line.count());
    const leaving = fitting(entries.slice(0, Math.max(0, budget - messages.length)), 0, messageOf);
    for (const entry of leaving) {
      entry.sent = line.count();
      messages.push({ ...messageOf(entry), ref: entry.ref });
    }
    if (entries.length > leaving.length) pumpIn(PACE_MS);
    // A request follows its delivery's acks, so that spacing starts before the server offers the next delivery of the group.
    const canSend = (request: Key): boolean => !entries.length && messages.length + 1 <= budget && !outbox.ack(request);
    deferrals.sendDue(screen.requests(), (request) => canSend(request) && !!messages.push({ ...request }));
    messages.push(...events.nextBatch(line.count(), budget - messages.length - RESERVED, sizeOf(JSON.stringify(messages))));
    budget -= messages.length;
    return messages;
  };

  /** Sends what waits. A stream rests only when all has its answer, also that nobody looks: others shall have what was shown here. */
  const pump = async (): Promise<void> => {
    if (line.phase() === "open") await line.send(due());
    rest();
  };

  const say = (from: string, n: number, word: Word): void => {
    outbox.add(word, (answer) => tell(from, { type: "answer", n, answer }));
    save();
    // The page goes, perhaps, or is hidden and may be killed: this is the last that is heard of it.
    if (line.phase() === "paused") post();
    void pump();
  };

  const answered = (answer: Answer, ref: number | undefined): void => {
    const entry = outbox.find(ref);
    if (answer.type === "confirm") {
      const message = { ...answer, data: entry?.step === answer.step ? entry.data : undefined };
      screen.confirmed(message, !!entry && entry.step === undefined);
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
    save();
    place();
  };

  /** What a token says of its user, before it is used. */
  const identify = async (token: string): Promise<unknown> => {
    const { sub, device: bound } = claimsOf(token);
    const fixed = options.device ?? bound;
    if (user && sub !== user) return line.finish("other_user", "");
    user = sub;
    bearer = token;
    const gather = room ? undefined : await lead("engage:" + [[options.url].flat()[0], sub, fixed].join("\n"));
    if (room) return undefined;
    device = fixed ?? (await ownId(store));
    // Tabs that are devices of their own keep it in one place: what a killed one has not said, the next one says.
    const owner = [sub, fixed ?? device.split(".")[0]].join("\n");
    const [kept, keptEvents] = await Promise.all([readList(store, KEPT + owner), readList(store, EVENTS_KEY + owner)]);
    events.restore(EVENTS_KEY + owner, keptEvents);
    // The same step said in this page is newer.
    for (const word of kept as Word[]) if (!word.step || outbox.ack(word)?.step !== word.step) outbox.add(word);
    room = KEPT + owner;
    save();
    return gather?.();
  };

  const hello = (token: string): ClientMessage => {
    const open = screen.open();
    outbox.again();
    deferrals.reset();
    toldVisible = screen.isVisible();
    const acks = outbox.unsent(line.count()).filter(({ step }) => step !== undefined);
    const first = fitting(acks, 500 + token.length + sizeOf(JSON.stringify(open)), messageOf);
    helloRefs = first.map((entry) => {
      entry.sent = line.count();
      return entry.ref;
    });
    // What does not belong on this page shall not keep others waiting at the server.
    const max_in_flight = options.maxInFlight ?? (options.when && KEYS_MAX);
    return { type: "hello", token, device, visible: toldVisible, max_in_flight, acks: first.map(wordOf), open, defer: true, client: CLIENT };
  };

  const heard = (message: ServerMessage): void => {
    if ((message.type === "tracked" || message.type === "error") && events.respond(message)) return void pump();
    switch (message.type) {
      case "offer": {
        const tab = screen.hold(message);
        if (tab) tell(tab, message);
        deferrals.repeat(message);
        return place();
      }
      case "grant":
        deferrals.granted(message);
        return tell(ALL, message);
      case "confirm":
        return answered(message, message.ref);
      case "error":
        if (message.ref !== undefined) return answered(message, message.ref);
        if (message.retry) toldVisible = void pumpIn();
        return failed(message.code, message.message, message.retry);
      case "withdraw":
        return void (screen.release(message) && tell(ALL, message));
      case "progress":
      case "update":
        if (screen.change(message)) tell(ALL, message);
        return;
      case "notice":
        return tell(screen.active() ?? ALL, message);
      case "pong":
        return status();
      case "window":
        return tell(ALL, { type: "window", event: windowOf(message.window) });
    }
  };

  /** Says what has no confirm without a connection. */
  const post = (tracks = events.forBeacon()): void => {
    const messages = fitting([...outbox.words().map(messageOf), ...tracks], 300 + bearer.length, (message) => message);
    if (messages.length && bearer) sendBeacon?.(addressOf(line.url(), "http", "messages"), JSON.stringify({ ...identity(), messages }));
  };

  const identity = (): object => ({ token: bearer, device });

  /** A browser has six connections to a host of HTTP/1.1, for all its tabs. A stream takes one for itself: not while nobody looks, and nothing is to be said. */
  const rest = (): void => {
    const rests = line.phase() === "paused";
    if (state?.name !== "open" || state.transport !== "stream" || rests !== (screen.isVisible() || outbox.size() + events.size() > 0)) return;
    if (rests) return line.restart();
    line.rest();
    status();
  };

  const line: Line = createLine(options, environment, store, {
    state(next) {
      state = next;
      // It counts for the person, whatever their id is now.
      if (next.name === "closed" && next.code === "merged") post();
      // Unauthorized, token_expired, other_user or forbidden: each goes by the token.
      if (next.name === "closed" && /^[utof]/.test(next.code)) resign();
      status();
      void pump();
    },
    identify,
    hello,
    welcome: ({ acks }) => acks.forEach((answer, index) => answered(answer, helloRefs[index])),
    message: heard,
    traffic(direction, message) {
      tell(ALL, { type: "message", event: { direction, at: now(), message: { ...message, ...("token" in message && { token: "…" }) } } });
    },
    failed: (thrown) => failed("no_token", thrown),
    identity,
  });

  return {
    line,
    receive(from, message) {
      if (message.type === "say") say(from, message.n, message.word);
      else if (message.type === "reconnect") line.restart();
      else if (message.type === "seen") {
        // Worth nothing late: without a connection it is not said.
        if (line.phase() === "open") line.send([message]);
      } else {
        if (message.type === "here") {
          const { visible, usedAt = now(), open, waiting = [], requests = [], words, isBeat } = message;
          device ||= message.device;
          screen.tabs.set(from, { visible, usedAt });
          for (const offer of open) {
            // It went to another tab while this one was away.
            if ((screen.hold(offer, from) ?? from) !== from) move(offer, from);
          }
          screen.setTabState(from, waiting, requests);
          for (const [n, word] of words) say(from, n, word);
          events.enqueue(message.events ?? []);
          // Somebody is there: a good time to see whether the connection is alive.
          if (!isBeat) line.resume();
          status(from);
        } else if (screen.tabs.delete(from)) {
          // The person may have signed out there.
          line.renew();
        }
        place();
        void pump();
      }
    },
    submit(event) {
      events.enqueue([event]);
      if (line.phase() === "paused") post([trackMessageOf(event)]);
      void pump();
    },
    farewell() {
      post();
      line.pause();
    },
    forget() {
      outbox = createOutbox();
      screen = createScreen(outbox);
      events.cancel();
      events = newQueue();
      room = "";
    },
    async close() {
      clearTimeout(pumpTimer as never);
      deferrals.reset();
      line.finish("closed", "");
      await writer.flushed();
    },
  };
}
