/**
 * The life of a connection, as a state machine: what happened comes in as a call, what is to be done goes out to the {@link Host}. It has no timer, socket or storage of
 * its own, and no clock but the host's, so that a test can put it into any situation.
 */
import type { Host, Machine, Phase, Settings } from "./host.ts";
import { claimsOf } from "../protocol/token.ts";
import type { State, TokenReason, Transport } from "../types.ts";
import { windowOf } from "../protocol/words.ts";

const BACKOFF_FIRST_MS = 250;
const BACKOFF_MAX_MS = 30_000;
/** For opening and for the welcome, together. */
const DEADLINE_MS = 10_000;
/** For an app's `getToken`. */
const TOKEN_DEADLINE_MS = 30_000;
/** For a pong. */
const PROBE_MS = 5_000;
/** What was heard so lately says that the connection is alive, and nobody has to wait for a pong. */
const FRESH_MS = 5_000;
/** How long a hello may lie at a node before it is read. */
const UNREAD_MS = 60_000;
/** A connection that lasted less did not stand, and the next wait grows on. */
const STABLE_MS = 5_000;
/** Between two attempts, however often the page says that now would be a good time. */
const SPACING_MS = 1_000;
/** Before its end a token is renewed by a quarter of what is left of it, but no more than this. */
const RENEW_MAX_MS = 60_000;
/** Rounds over all addresses before the other transport gets a turn: few where the first one never worked. */
const PATIENCE = 2;
const PATIENCE_PROVEN = 8;
/** The longest that a timer is set for; some platforms take no more than 24 days. */
const TIMER_MAX_MS = 86_400_000;

export const isFinal = (code: string): boolean => /^(bad_message|forbidden|replaced|merged)$/.test(code);
export const isRefusal = (code: string): boolean => /^(unauthorized|token_expired)$/.test(code);

export function createMachine(host: Host, { urls, transports, fixedToken, fallbackAfterMs }: Settings): Machine {
  let phase: Phase = "paused";
  let accepted: string | undefined;
  /** When the token ends, and when to renew it, by this machine's clock as far as the server's is known. */
  let endsAt = Infinity;
  let renewAt = Infinity;
  let clockAhead = 0;
  let failures = 0;
  /** Attempts in a row without a welcome. */
  let tries = 0;
  let urlBase = 0;
  let isProven = false;
  let current: Transport;
  let why: TokenReason = "start";
  let attemptAt = 0;
  /** When an attempt was given up whose hello a node may still read; 0: never, or that was made up for. */
  let unreadAt = 0;
  let openAt = 0;
  let notBefore = 0;
  let heardAt = 0;
  /** When a ping went out that nothing has followed yet. */
  let probedAt = 0;
  /** The `ref` of the ping whose pong ends the current doubt, or 0 without a doubt. */
  let doubtRef = 0;
  let doubts = 0;
  let beatMs = 0;
  let retryAt = Infinity;
  let wasSleep = false;
  let welcomed: State;
  let waitsFor: [code: string, reason: string] = ["lost", ""];

  const { now, timer } = host;
  const url = (): string => urls[(urlBase + tries) % urls.length] as string;

  const isFixed = (): boolean => !!fixedToken && accepted === fixedToken;

  const transport = (): Transport => {
    const late = Math.floor(tries / urls.length) - (isProven ? PATIENCE_PROVEN : fallbackAfterMs ? 1 : PATIENCE);
    return (late >= 0 && late % 2 === 0 && transports[1]) || (transports[0] as Transport);
  };

  const clear = (): void => {
    probedAt = 0;
    host.stop();
  };

  const end = (next: Phase): void => {
    phase = next;
    clear();
    host.drop();
  };

  const open = (): void => {
    phase = "opening";
    doubtRef = 0;
    timer("deadline", (!isProven && !tries && transports[1] && fallbackAfterMs) || DEADLINE_MS);
    current = transport();
    host.open(url(), current);
  };

  /** Also in the midst of a connection: that is dropped first, since two of one device throw each other out. */
  const connect = (anew?: boolean): void => {
    end("token");
    attemptAt = now();
    if (endsAt <= attemptAt) {
      anew = true;
      why = "expiring";
    }
    if (accepted && !anew) {
      open();
    } else {
      timer("deadline", TOKEN_DEADLINE_MS);
      host.ask(why);
    }
    host.state({ name: "connecting", url: url(), transport: transport() });
  };

  const wait = (ms: number, code: string, reason: string): void => {
    const retryInMs = Math.max(0, Math.round(ms));
    phase = "waiting";
    waitsFor = [code, reason];
    retryAt = now() + retryInMs;
    timer("retry", retryInMs);
    host.state({ name: "waiting", code, reason, retryAt, retryInMs });
  };

  const fail = (code: string, reason: string): void => {
    if (phase === "closed" || phase === "paused") return;
    if (phase === "open" && now() - openAt >= STABLE_MS) failures = 0;
    // A rejected token or a rate limit shows that the transport works, so neither counts towards the fallback.
    if (phase === "opening" && !isRefusal(code) && code !== "rate_limited") {
      tries++;
      // Nobody reads what was said on a connection that was refused or lost.
      if (code === "timeout") unreadAt = now();
    }
    end("waiting");
    const bound = Math.min(BACKOFF_MAX_MS, BACKOFF_FIRST_MS * 2 ** failures++);
    wait(Math.max(host.random() * bound, notBefore - now()), code, reason);
  };

  const finish = (code: string, reason: string): void => {
    if (phase === "closed") return;
    end("closed");
    accepted = undefined;
    host.state({ name: "closed", code, reason });
  };

  /** Never at once: an app that gives the same old token again and again is asked once a second at most. */
  const renewLater = (): void => timer("token", Math.min(Math.max(renewAt - now(), SPACING_MS), TIMER_MAX_MS));

  /** Knows when the token ends by the server's clock; renews it when little of its time is left. */
  const plan = (): void => {
    const { exp } = claimsOf(accepted as string);
    if (!exp || isFixed()) return;
    endsAt = exp * 1000 - clockAhead;
    renewAt = endsAt - Math.min(RENEW_MAX_MS, (endsAt - now()) / 4);
    renewLater();
  };

  const silence = (): void => fail("timeout", "silence");

  /** Is anybody there? On a stream nobody can be asked; there the server's own signs of life must do. */
  const probe = (): void => {
    if (current === "stream") {
      if (now() - heardAt >= beatMs * 2) silence();
      return;
    }
    // Who is asked again before the answer to the first ping gets no more time for it.
    if (!probedAt || (heardAt >= probedAt && !doubtRef)) timer("beat", PROBE_MS);
    probedAt = now();
    host.send({ type: "ping", ...(doubtRef && { ref: doubtRef }) });
  };

  /** A stream cannot be pinged. */
  const resolveDoubt = (): void => {
    if (current === "stream") return connect();
    probedAt = 0;
    probe();
  };

  /** In a throttled tab every timer is late, so two in a row never both count as a sleep. */
  const countsAsSleep = (isLate: boolean): boolean => (wasSleep = isLate && !wasSleep);

  const beat = (isLate: boolean): void => {
    const leftMs = heardAt + beatMs * 2 - now();
    const isAsked = heardAt < probedAt || !!doubtRef;
    const hasSlept = countsAsSleep(isAsked && isLate);
    probedAt = 0;
    if (isAsked && !hasSlept) silence();
    else if (isAsked || leftMs <= 0) probe();
    else timer("beat", leftMs);
  };

  return {
    phase: () => phase,
    isSure: () => phase === "open" && !doubtRef && probedAt <= heardAt + FRESH_MS,
    url,
    connect,
    finish,
    takeOver() {
      unreadAt = now();
      connect(true);
    },
    hold() {
      if (phase === "token") clear();
    },
    token(token) {
      accepted = token;
      endsAt = Infinity;
      if (phase === "token") open();
      else if (phase === "open") {
        host.send({ type: "token", token });
        plan();
      }
    },
    noToken(reason, isOver) {
      if (isOver) finish("unauthorized", reason);
      else if (phase === "token") fail("no_token", reason);
      else if (phase === "open") timer("token", BACKOFF_MAX_MS * (0.5 + host.random()));
    },
    opened() {
      heardAt = now();
      host.hello(accepted as string);
    },
    heard() {
      heardAt = now();
    },
    welcome({ user, device, node, connection, window, server_time: serverTime, heartbeat_ms, link_schemes }) {
      if (phase !== "opening") return;
      if (current !== transports[0]) host.prefer(current);
      phase = "open";
      urlBase += tries;
      tries = notBefore = 0;
      isProven = true;
      openAt = now();
      why = "expiring";
      beatMs = heartbeat_ms;
      clockAhead = serverTime - openAt;
      clear();
      timer("beat", beatMs * 2);
      plan();
      welcomed = { name: "open", user, device, node, connection, url: url(), transport: current, window: windowOf(window), serverTime, ...(link_schemes && { linkSchemes: link_schemes }) };
      // The welcome may have waited in the socket during the sleep.
      if (doubtRef) resolveDoubt();
    },
    caughtUp: () => host.state(welcomed),
    bye(afterMs) {
      urlBase++;
      notBefore = now() + afterMs;
    },
    closed(code, reason) {
      // A node that stood still may read that hello after the newer one: then this client has replaced itself. Once, or two of one device would take turns for ever.
      if (code === "replaced" && now() - unreadAt < UNREAD_MS) {
        unreadAt = 0;
        return fail(code, reason);
      }
      // A person who was forgotten begins anew.
      const isNew = /forgotten/.test(reason);
      if (!isNew && (isFinal(code) || (isRefusal(code) && isFixed()))) return finish(code, reason);
      if (isNew || isRefusal(code)) {
        accepted = undefined;
        why = "refused";
      }
      fail(code, reason);
    },
    resume() {
      if (phase === "waiting") {
        const at = Math.max(notBefore, attemptAt + SPACING_MS);
        if (at < retryAt) wait(at - now(), ...waitsFor);
      } else if (phase === "open") probe();
    },
    doubt() {
      doubtRef = ++doubts;
      if (phase === "open") resolveDoubt();
    },
    pong(ref) {
      if (!doubtRef || ref !== doubtRef) return false;
      doubtRef = 0;
      return true;
    },
    pause() {
      if (phase === "closed") return;
      end("paused");
      // The user or the leading tab may change during the pause, so the next connection starts with a new token.
      accepted = undefined;
      host.state({ name: "waiting", code: "hidden", reason: "hidden", retryAt: undefined, retryInMs: undefined });
    },
    rest: () => end("paused"),
    restart() {
      failures = 0;
      connect(true);
    },
    fired(name, isLate) {
      // All machines of an office wake up at the same time: they shall not all come at once.
      if (name === "retry") countsAsSleep(isLate) ? wait(host.random() * SPACING_MS, ...waitsFor) : connect();
      else if (name === "beat") beat(isLate);
      // What it was at tells what didn't come: a token, or for `opening` the welcome.
      else if (name === "deadline") fail("timeout", phase);
      // Timers may fire a little early: that must not cost the second that the next one would wait.
      else if (now() < renewAt - SPACING_MS) renewLater();
      else host.ask("expiring");
    },
  };
}
