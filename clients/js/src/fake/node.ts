/**
 * What the fake server does with what it hears: hellos, acks, tokens. How it hears it, and what a test may do with it, stands elsewhere.
 */
import { claimsOf } from "../protocol/token.ts";
import type { ClientMessage, ConfirmMessage, DeferMessage, ErrorMessage, Key, Revised, ServerMessage } from "../protocol/wire.ts";
import type { AnswerFields } from "./answers.ts";
import { EventLog, type TrackFields } from "./events.ts";
import { type Attached, FakeLedger } from "./ledger.ts";
import type { Requestable } from "./records.ts";
import { applyRequest } from "./requests.ts";

/** Most messages remembered. */
const RECEIVED_MAX = 10_000;

/** One end of a connection, as the server sees it. */
export interface Peer {
  /** Gives a frame to the client. */
  deliver(messages: readonly ServerMessage[]): void;
  /** Ends it. Without a code the client is not told how. */
  end(code?: number, reason?: string): void;
}

/** A connection that has said hello. */
export interface Live extends Attached {
  readonly user: string;
  readonly peer: Peer;
}

/** Options for a `FakeServer`. */
export interface FakeOptions {
  /** The heartbeat interval announced in `welcome`. Defaults to 25 s. */
  heartbeatMs?: number;
  /** The clock used to check token expiry, in ms since the epoch. */
  now?: () => number;
  /** Set to false to simulate a server that predates requests. */
  requests?: boolean;
}

export class FakeNode {
  readonly received: ClientMessage[] = [];
  readonly events = new EventLog();
  readonly live = new Map<Peer, Live>();
  readonly campaigns = new Map<string, Requestable>();
  readonly revoked = new Set<string>();
  readonly toRefuse: { code: string; retry: boolean }[] = [];
  toLose = 0;
  isSilent = false;
  private readonly users = new Map<string, FakeLedger>();
  private time = 1;
  private count = 0;

  constructor(private readonly options: FakeOptions) {}

  ledger(user: string): FakeLedger {
    const ledger = this.users.get(user) ?? new FakeLedger(`w-${user}`, () => this.tick());
    this.users.set(user, ledger);
    return ledger;
  }

  now(): number {
    return this.options.now?.() ?? Date.now();
  }

  /** Whose token it is, or what is wrong with it. */
  private userOf(token: string): string | { readonly code: string } {
    const { sub, exp } = claimsOf(token);
    if (sub === undefined || this.revoked.has(token)) return { code: "unauthorized" };
    return exp !== undefined && exp * 1000 <= this.now() ? { code: "token_expired" } : sub;
  }

  refuse(peer: Peer, code: string, reason = code): void {
    peer.deliver([{ type: "error", code, message: code, retry: false }]);
    this.gone(peer, false);
    peer.end(code === "forbidden" ? 4403 : 4401, reason);
  }

  /** Nothing is known of this user any more. */
  forget(user: string): void {
    for (const [peer, live] of [...this.live]) if (live.user === user) this.refuse(peer, "forbidden", "the user was forgotten");
    this.users.delete(user);
    this.events.erase(user);
  }

  tick(): number {
    return ++this.time;
  }

  gone(peer: Peer, isClosed: boolean): void {
    const live = this.live.get(peer);
    this.live.delete(peer);
    if (live) this.ledger(live.user).detach(live, isClosed);
  }

  private note(message: ClientMessage): void {
    this.received.push(message);
    if (this.received.length > RECEIVED_MAX) this.received.shift();
  }

  frame(peer: Peer, text: string): boolean {
    const frame = JSON.parse(text) as ClientMessage | ClientMessage[];
    const answers: ServerMessage[] = [];
    for (const message of Array.isArray(frame) ? frame : [frame]) {
      this.note(message);
      if (message.type === "hello") this.hello(peer, message);
      const live = this.live.get(peer);
      if (live && message.type !== "hello") answers.push(...this.message(live.user, live.device, message, live));
    }
    if (answers.length) peer.deliver(answers);
    return true;
  }

  private hello(peer: Peer, hello: ClientMessage): void {
    const device = String(hello.device);
    const user = this.userOf(String(hello.token));
    if (typeof user === "object") return this.refuse(peer, user.code);
    const ledger = this.ledger(user);
    const recordAll = (list: unknown, isDismissal: boolean) =>
      ((list ?? []) as Said[]).map((said) => this.record(ledger, device, said, isDismissal) ?? lostOf(said));
    const acks = recordAll(hello.acks, false);
    const dismissals = recordAll(hello.dismissals, true);
    const live: Live = {
      user,
      device,
      peer,
      token: String(hello.token),
      visible: hello.visible !== false,
      order: this.tick(),
      maxInFlight: Number(hello.max_in_flight ?? 16),
      canDefer: hello.defer === true,
      send: (message) => this.live.has(peer) && peer.deliver([message]),
      replace: () => {
        this.gone(peer, false);
        peer.deliver([{ type: "bye", code: "replaced", reason: "replaced", reconnect: false, after_ms: 0 }]);
        peer.end(4409, "replaced");
      },
    };
    this.live.set(peer, live);
    peer.deliver([
      {
        type: "welcome",
        user,
        device,
        connection: `c${++this.count}`,
        node: "fake",
        window: { id: ledger.window, opened_at: 0, closes_at: 86_400_000 },
        server_time: this.now(),
        heartbeat_ms: this.options.heartbeatMs ?? 25_000,
        max_in_flight: live.maxInFlight,
        acks,
        dismissals,
        features: this.options.requests === false ? ["dismissals"] : ["dismissals", "request"],
      },
    ]);
    ledger.attach(live, (hello.open ?? []) as Revised[]);
  }

  private message(user: string, device: string, message: ClientMessage, live?: Live): ServerMessage[] {
    const ledger = this.ledger(user);
    if (message.type === "ack" || message.type === "dismiss") {
      const answer = this.record(ledger, device, message as unknown as Said, message.type === "dismiss");
      return answer ? [answer] : [];
    }
    if (message.type === "track") return this.track(user, message);
    if (message.type === "request") return this.request(message, live);
    if (message.type === "ping") return this.isSilent ? [] : [{ type: "pong", ref: message.ref as number | undefined, server_time: this.now() }];
    if (message.type === "defer" && live) ledger.defer(live, message as unknown as DeferMessage);
    if (message.type === "token" && live) {
      const renewed = this.userOf(String(message.token));
      if (renewed !== user) this.refuse(live.peer, typeof renewed === "object" ? renewed.code : "forbidden");
      live.token = String(message.token);
      ledger.fill();
    }
    if (message.type === "visible" && live) {
      if (message.visible && !live.visible) live.order = this.tick();
      live.visible = message.visible === true;
      ledger.fill();
    }
    return [];
  }

  private request(message: ClientMessage, live: Live | undefined): ServerMessage[] {
    const { id, ref } = message as ClientMessage & { id: string; ref?: number };
    const refusal = this.toRefuse.shift();
    if (refusal || !live) return [{ type: "error", code: "unavailable", message: "the request was rejected", retry: true, ...refusal, ref }];
    const ledger = this.ledger(live.user);
    const result = applyRequest(ledger, live, this.campaigns.get(id));
    if (result === "offered") live.order = this.tick();
    ledger.fill();
    if (this.toLose === 0) return [{ type: "requested", id, result, ref }];
    this.toLose--;
    return [];
  }

  private track(user: string, message: ClientMessage): ServerMessage[] {
    const ref = message.ref as number | undefined;
    const refusal = this.toRefuse.shift();
    if (refusal) return [{ type: "error", ...refusal, message: refusal.code, ref }];
    this.events.record(user, message as TrackFields, this.now());
    if (this.toLose === 0) return [{ type: "tracked", ref }];
    this.toLose--;
    return [];
  }

  /** None: it is recorded, and the answer is lost. */
  private record(ledger: FakeLedger, device: string, { id, window, ref, ...fields }: Said, isDismissal: boolean): ConfirmMessage | ErrorMessage | undefined {
    const refusal = this.toRefuse.shift();
    if (refusal) return { type: "error", ...refusal, message: refusal.code, ref };
    const answer = ledger.ack(device, { id, window }, fields, isDismissal);
    if (this.toLose > 0) return this.toLose--, undefined;
    return { ...answer, ref };
  }

  post(body: string): ServerMessage[] | undefined {
    const { token, device, messages } = JSON.parse(body) as { token: string; device: string; messages: ClientMessage[] };
    const user = this.userOf(token);
    if (typeof user === "object") return undefined;
    const live = [...this.live.values()].find((one) => one.user === user && one.device === device);
    return messages.flatMap((message) => {
      this.note(message);
      return this.message(user, device, message, live);
    });
  }
}

type Said = Key & AnswerFields & { readonly ref?: number };

/** In a welcome each ack has its answer; one that is lost comes as an error that says nothing. */
const lostOf = ({ ref }: Said): ErrorMessage => ({ type: "error", code: "unavailable", message: "lost", retry: true, ref });
