/**
 * The line to the server: runs the state machine with real timers, wires and tokens. What travels over it means nothing here, but for what opens, keeps and ends a
 * connection.
 */
import type { Found } from "../platform/environment.ts";
import type { Machine, TimerName } from "./host.ts";
import { createMachine, isRefusal } from "./machine.ts";
import type { Kept } from "../storage/storage.ts";
import { openStream } from "./stream.ts";
import { INVALID_TOKEN, isToken } from "../protocol/token.ts";
import type { Options, State, TokenReason, Transport } from "../types.ts";
import { openSocket, type Wire, type WireEvents } from "./websocket.ts";
import type { ClientMessage, NoticeMessage, ServerMessage, WelcomeMessage } from "../protocol/wire.ts";

/** What the line tells its owner, and asks of it. */
export interface LineEvents {
  state(state: State): void;
  fetchOwn(why: TokenReason): Promise<string | null | undefined>;
  /** A token is about to be used: resolves when its user may connect, and what they have to say is at hand. If that took another tab's end, the token may be old: then with true. */
  identify(token: string): Promise<unknown>;
  /** Passes this token or another tab's to `Line.token`, now or later. After a mere `check`, the line needs none. */
  propose(token: string, why: TokenReason | "check"): void;
  /** The server has rejected the latest token. */
  rejected(code: string, reason: string): void;
  hello(token: string): ClientMessage;
  welcome(message: WelcomeMessage): void;
  message(message: ServerMessage): void;
  /** A notice has arrived on a connection that was handed over. The server repeats all other messages. */
  lateNotice(message: NoticeMessage): void;
  traffic(direction: "in" | "out", message: object): void;
  failed(thrown: unknown): void;
  /** What posts go out under. */
  identity(): object;
}

export interface Line extends Machine {
  /** Asks whether the person is still signed in, unless that is asked already. */
  renew(): void;
  /** Counts attempts to connect. */
  count(): number;
  /** Says something on the connection that is open. Over a stream it resolves when that, and all before it, has its answer. */
  send(messages: readonly ClientMessage[]): Promise<void> | void;
  /**
   * With `isReplaced`, gives up the open connection without closing it, because another tab is about to replace it. The
   * device thus stays online, keeps its deliveries and misses no notice. Always closes the one that was given up before.
   */
  handOver(isReplaced?: boolean): void;
  /** Connects, after the caller has returned. */
  start(): Promise<void>;
}

/** How long a network without WebSockets is taken for one. */
const REMEMBER_MS = 3_600_000;
const REMEMBER_KEY = "engage:stream-until";
/** How long a tab that was frozen has to hear that another one took its place. */
const THAW_MS = 500;
/** How long a connection that was handed over waits for its replacement. */
const HANDOVER_MS = 10_000;
/** A timer that is this late says that the machine slept. */
const SLEPT_MS = 2_000;

export function createLine({ transport = "auto", url, token, fallbackAfterMs }: Options, environment: Found, store: Kept, events: LineEvents): Line {
  const { WebSocket, fetch, now, setTimeout, clearTimeout } = environment;
  const found = [WebSocket && "websocket", fetch && typeof ReadableStream === "function" && "stream"];
  const transports = (transport === "auto" ? found.filter((one) => !!one) : [transport]) as Transport[];
  const timers = new Map<TimerName, unknown>();
  let recalled: Promise<void> | undefined;
  let count = 0;
  let wire: Wire | undefined;
  let handedOver: Wire | undefined;
  let handoverTimer: unknown;
  /** What the server said last, if it said why it is going to close. */
  let last: { readonly code: string; readonly reason?: string; readonly message?: string } | undefined;

  const drop = (): void => {
    const dropped = wire;
    wire = undefined;
    dropped?.close();
  };

  const handOver = (isReplaced?: boolean): void => {
    clearTimeout(handoverTimer as never);
    handedOver?.close();
    handedOver = undefined;
    if (!isReplaced || machine.phase() !== "open") return;
    handedOver = wire;
    wire = undefined;
    handoverTimer = setTimeout(() => handOver(), HANDOVER_MS);
  };

  const send = (messages: readonly ClientMessage[]): Promise<void> | void => {
    for (const message of messages) events.traffic("out", message);
    // One that is closing throws; its end is told by an event of its own.
    try {
      return wire?.send(messages);
    } catch {}
  };

  const receive = (message: ServerMessage): void => {
    events.traffic("in", message);
    if (message.type === "welcome") {
      events.welcome(message);
      machine.welcome(message);
    } else if (message.type === "bye") machine.bye(message.after_ms);
    else if (message.type === "caught_up") machine.caughtUp();
    else events.message(message);
    // Right before the end, an error about nothing that was asked says why.
    last = message.type === "bye" || (message.type === "error" && !message.ref) ? message : undefined;
  };

  const open = (address: string, kind: Transport): void => {
    const mine = ++count;
    last = undefined;
    let opened: Wire | undefined;
    const heard: WireEvents = {
      opened: machine.opened,
      heard: machine.heard,
      came(messages) {
        // A message may be the end of the connection, for somebody who listens.
        for (const message of messages) {
          if (wire && mine === count) receive(message);
          else if (opened === handedOver && message.type === "notice") events.lateNotice(message);
        }
      },
      closed(code, reason) {
        if (opened === handedOver) return handOver();
        drop();
        // What forbids or objects says so by itself; of the others the last message knows more.
        if (last && code !== "bad_message" && code !== "forbidden") code = last.code;
        // The close frame only repeats the code. The error explains why the token was rejected.
        if (isRefusal(code)) {
          reason = last?.message ?? reason;
          events.rejected(code, reason);
        }
        const end = (): unknown => mine === count && machine.phase() !== "paused" && machine.closed(code, last?.reason ?? reason);
        if (code === "replaced" && environment.locks) setTimeout(end, THAW_MS);
        else end();
      },
    };
    try {
      wire = opened = kind === "websocket" ? openSocket(environment, address, heard) : openStream(environment, address, heard, events.identity);
    } catch (thrown) {
      // An address that is none, or a policy of the page: told like any other failure, later.
      setTimeout(() => mine === count && machine.closed("lost", `${thrown}`), 0);
    }
  };

  /** Prefers the transport that worked the last time. */
  const recall = async (): Promise<void> => {
    if (!(transports[1] === "stream" && Number((await store.read(REMEMBER_KEY))[0]) > now())) return;
    transports.reverse();
    if (machine.phase() === "token") events.state({ name: "connecting", url: machine.url(), transport: "stream" });
  };

  const ask = async (why: TokenReason | "check"): Promise<void> => {
    try {
      const answer = await events.fetchOwn(why === "check" ? "expiring" : why);
      if (!answer) return machine.noToken("there is no token", true);
      // The store is opened only now, so that a page without a token leaves nothing behind.
      await (recalled ??= recall());
      // Closed, paused or given up meanwhile: nobody waits for it, and it must not take the lead from another tab.
      if (!["token", "opening", "open"].includes(machine.phase())) return;
      // An error page, perhaps: the next answer may be a token again.
      if (!token && !isToken(answer)) throw INVALID_TOKEN;
      machine.hold();
      if (await events.identify(answer)) {
        // The previous leader may have found that WebSockets are blocked.
        recalled = undefined;
        machine.takeOver();
      } else if (!/^(closed|paused)/.test(machine.phase())) {
        // A closed or paused client must not keep the token, which may be another user's.
        events.propose(answer, why);
      }
    } catch (thrown) {
      events.failed(thrown);
      machine.noToken(`${thrown}`, false);
    }
  };

  const machine = createMachine(
    {
      now,
      random: environment.random,
      ask,
      open,
      hello: (token) => send([events.hello(token)]),
      drop,
      send: (message) => send([message]),
      timer(name, ms) {
        clearTimeout(timers.get(name) as never);
        const dueAt = now() + ms;
        timers.set(name, setTimeout(() => machine.fired(name, now() - dueAt > SLEPT_MS), ms));
      },
      stop() {
        for (const timer of timers.values()) clearTimeout(timer as never);
      },
      prefer(kind) {
        transports.reverse();
        store.setItem(REMEMBER_KEY, `${kind === "stream" ? now() + REMEMBER_MS : 0}`);
      },
      state: events.state,
    },
    { urls: [url].flat() as string[], transports, fixedToken: token, fallbackAfterMs },
  );

  return {
    ...machine,
    renew: () => void (machine.phase() === "token" || ask("check")),
    count: () => count,
    handOver,
    send,
    async start() {
      await 0;
      // It may have been closed meanwhile.
      if (machine.phase() === "paused") machine.connect();
    },
  };
}
