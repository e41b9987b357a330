/**
 * A server in memory, for the tests of apps: connects, offers, confirms, forgets confirms, cuts lines. It speaks the client protocol over the `WebSocket` and `fetch` that it
 * gives, and needs no network and no time.
 */
import type { Environment } from "../types.ts";
import type { TrackedEvent } from "./events.ts";
import type { Engagement, Stored } from "./ledger.ts";
import { FakeNode, type FakeOptions } from "./node.ts";
import type { Requestable } from "./records.ts";
import { socketClass, streamFetch } from "./transports.ts";

export type { TrackedEvent } from "./events.ts";
export type { Engagement, Stored } from "./ledger.ts";
export type { FakeOptions } from "./node.ts";
export type { Requestable } from "./records.ts";

/** An open connection to the fake server. */
export interface Connection {
  readonly user: string;
  readonly device: string;
  readonly visible: boolean;
}

/** An in-memory server for tests. Create one per test. */
export class FakeServer {
  /** Pass this as `url` to `connect`. */
  readonly url = "http://engage.fake";
  /** Pass this as `environment` to `connect`. It routes the client's traffic to this server. */
  readonly environment: Pick<Environment, "WebSocket" | "fetch" | "sendBeacon">;
  private readonly node: FakeNode;
  private isUp = true;
  private hasSockets = true;

  constructor(options: FakeOptions = {}) {
    const node = new FakeNode(options);
    this.node = node;
    this.environment = {
      WebSocket: socketClass({
        open: (peer) => (this.isUp && this.hasSockets ? true : (peer.end(), false)),
        frame: (peer, text) => node.frame(peer, text),
        closed: (peer) => node.gone(peer, true),
      }),
      fetch: streamFetch({
        hello: (peer, hello) => (this.isUp ? node.frame(peer, hello) : false),
        post: (body) => (this.isUp ? node.post(body) : undefined),
        closed: (peer) => node.gone(peer, false),
      }),
      sendBeacon: (_url, body) => this.isUp && !!node.post(body),
    };
  }

  /** The last 10,000 messages from clients, oldest first. */
  get received(): readonly Readonly<Record<string, unknown>>[] {
    return this.node.received;
  }

  /** Sets whether the server responds to pings. */
  answerPings(answers: boolean): void {
    this.node.isSilent = !answers;
  }

  /** Returns an unsigned user token that only the fake server accepts. */
  token(user: string, claims: { exp?: number; device?: string; [claim: string]: unknown } = {}): string {
    const text = encodeURIComponent(JSON.stringify({ sub: user, ...claims }));
    const bytes = text.replace(/%(..)/g, (_, hex: string) => String.fromCharCode(parseInt(hex, 16)));
    return `e30.${btoa(bytes).replace(/\+/g, "-").replace(/\//g, "_").replace(/=/g, "")}.fake`;
  }

  /** Revokes a token and closes the connections that use it. */
  revoke(token: string): void {
    this.node.revoked.add(token);
    for (const [peer, live] of [...this.node.live]) if (live.token === token) this.node.refuse(peer, "unauthorized");
  }

  /** Publishes to a user, like `POST /v1/users/{user}/engagements`. */
  publish(user: string, engagement: Engagement): "queued" | "duplicate" {
    return this.node.ledger(user).publish(engagement);
  }

  /** Adds a campaign that every user can open with `request`. Any other ID is `unavailable`. */
  addCampaign(campaign: Requestable): void {
    this.node.campaigns.set(campaign.id, campaign);
  }

  /** Sends a notice (`mode: "fire_and_forget"`). Returns the number of devices that it was sent to. */
  notice(user: string, id: string, payload: unknown = null): number {
    const all = this.node.ledger(user).attached;
    for (const device of all.values()) device.send({ type: "notice", id, payload, at: this.node.now() });
    return all.size;
  }

  /** Edits the payload, like a publish with a higher `revision`. Open deliveries keep their step and data. */
  update(user: string, id: string, payload: unknown): void {
    this.node.ledger(user).update(id, payload);
  }

  /** Withdraws an engagement. */
  withdraw(user: string, id: string): void {
    this.node.ledger(user).end(id, "withdrawn");
  }

  /** Simulates the end of the `ttl`. The engagement expires immediately, even if it is on screen. */
  expire(user: string, id: string): void {
    this.node.ledger(user).end(id, "expired");
  }

  /**
   * Simulates the end of the engagement's window. A delivery that was shown and is on a visible screen stays open until
   * it settles, its device disconnects, or the test calls {@link FakeServer.endLease} or this method again. All other
   * deliveries expire. The ID can be published again if the engagement was unseen or already settled. With `window:
   * "forever"`, that requires {@link FakeServer.reset}.
   */
  endTime(user: string, id: string): void {
    this.node.ledger(user).pass(id);
  }

  /** Withdraws an engagement and allows its ID to be published again, like `POST …/engagements/{id}/reset`. */
  reset(user: string, id: string): void {
    this.node.ledger(user).reset(id);
  }

  /** Erases a user and closes their connections, like `DELETE /v1/users/{user}`. Clients reconnect as a new user. */
  forget(user: string): void {
    this.node.forget(user);
  }

  /** Ends the snooze of all of the user's snoozed deliveries. */
  wake(user: string): void {
    this.node.ledger(user).wake();
  }

  /** Records the next `count` acks, events or requests but drops the responses. The client resends them after 4 s. */
  loseNextConfirm(count = 1): void {
    this.node.toLose += count;
  }

  /** Rejects the next ack, event or request with `code`. If `retry` is true, the client retries. */
  refuseNext(code: string, retry = false): void {
    this.node.toRefuse.push({ code, retry });
  }

  /** Cancels any remaining `loseNextConfirm` and `refuseNext`. */
  endLosses(): void {
    this.node.toLose = 0;
    this.node.toRefuse.length = 0;
  }

  /** Abruptly drops the connections of one device, or of all devices. The devices keep their leases. */
  cut(device?: string): void {
    for (const [peer, live] of [...this.node.live]) {
      if (device !== undefined && live.device !== device) continue;
      this.node.gone(peer, false);
      peer.end();
    }
  }

  /** Sends `bye` to all clients, asking them to reconnect after `afterMs`, and closes their connections. */
  bye(code: string, closeCode: number, afterMs = 0): void {
    for (const [peer] of [...this.node.live]) {
      peer.deliver([{ type: "bye", code, reason: code, reconnect: true, after_ms: afterMs }]);
      this.node.gone(peer, false);
      peer.end(closeCode, code);
    }
  }

  /** Drops all connections and rejects new ones until {@link FakeServer.start}. */
  stop(): void {
    this.isUp = false;
    this.cut();
  }

  /** Accepts connections again. */
  start(): void {
    this.isUp = true;
  }

  /** Simulates a network that blocks WebSockets. */
  blockWebSockets(isBlocked = true): void {
    this.hasSockets = !isBlocked;
  }

  /** Ends a disconnected device's leases, or a hidden device's leases on deliveries whose window has ended. */
  endLease(user: string, device: string): void {
    this.node.ledger(user).release(device);
  }

  /** Returns a user's deliveries, oldest first. */
  deliveries(user: string): readonly Readonly<Stored>[] {
    return this.node.ledger(user).deliveries;
  }

  /** Returns an engagement's delivery. If there are several, returns the first delivery of the latest publish. */
  delivery(user: string, id: string): Readonly<Stored> | undefined {
    const all = this.node.ledger(user).deliveries.filter((one) => one.id === id);
    return all.find(({ window }) => window === all[all.length - 1]?.window);
  }

  /** Returns the events that a user's clients have tracked, oldest first. A resent event appears once. */
  events(user: string): readonly TrackedEvent[] {
    return this.node.events.of(user);
  }

  /** The open connections. */
  get connections(): readonly Connection[] {
    return [...this.node.live.values()].map(({ user, device, visible }) => ({ user, device, visible }));
  }
}
