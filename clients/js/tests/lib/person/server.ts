/**
 * A server for one user, in virtual time. Unlike the public fake server, it has grace periods, leases, probes and
 * expiry. It follows docs/reference/client-protocol.md, without groups or the global cap.
 */
import type { ClientMessage, ConfirmMessage, Key, ServerMessage } from "../../../src/protocol/wire.ts";
import type { DeliveryState, WithdrawReason } from "../../../src/types.ts";
import type { Timeline } from "./timeline.ts";

const GRACE_MS = 7000;
const LEASE_MS = 10_000;
const PROBE_MS = 3000;
/** A hello with at most this idle time is a use. */
const RECENT_USE_MS = 10_000;
const URGENT_MAX_MS = 300_000;
const DAY_MS = 86_400_000;
const WINDOW = "w";

export interface Connection {
  send(message: ServerMessage): void;
  close(code: number): void;
  /** Sends a WebSocket ping, which the browser answers without the page. */
  probe(onResponse: () => void): unknown;
}

export interface Content {
  readonly kind: "banner" | "toast" | "modal" | "survey";
  readonly where?: string | undefined;
  /** In seconds. */
  readonly delay?: number | undefined;
}

export interface Engagement {
  readonly id: string;
  readonly payload: Content;
  readonly priority?: number | undefined;
  readonly settleOn: "shown" | "completed";
  readonly windowMs?: number | undefined;
  readonly ttlMs?: number | undefined;
}

export interface Published extends Engagement {
  readonly publishedAt: number;
  readonly steps: number;
  state: DeliveryState;
  step: number;
  data: unknown;
  offers: number;
  holder?: string | undefined;
  lastHolder?: string | undefined;
  settledBy?: string | undefined;
  isUnattended?: boolean;
  /** Its window has ended, and it lasts only while its holder stays visible. */
  isLate?: boolean;
  isAcked?: boolean;
}

interface Device {
  readonly id: string;
  connection?: Connection | undefined;
  isVisible: boolean;
  usedAt: number;
  graceEndsAt: number;
  leaseEndsAt: number;
  hasMissedProbe?: boolean;
  isAskedForUse?: boolean;
}

interface Answer extends Key {
  readonly step?: number;
  readonly data?: unknown;
  readonly ref?: number;
}

export const isOpen = ({ state }: Published): boolean => ["queued", "offered", "shown", "in_progress"].includes(state);

export const lifetimeMs = ({ windowMs = DAY_MS, ttlMs = DAY_MS }: Engagement): number => Math.min(windowMs, ttlMs);

export const isUrgent = (engagement: Engagement): boolean => engagement.priority === 100 && lifetimeMs(engagement) <= URGENT_MAX_MS;

function reasonOf(delivery: Published): WithdrawReason {
  if (isOpen(delivery)) return "moved";
  return delivery.state === "expired" || delivery.state === "withdrawn" ? delivery.state : "done_elsewhere";
}

export class Server {
  readonly deliveries = new Map<string, Published>();
  /** Called before `lastHolder` changes. */
  onOffer: (delivery: Published, device: string) => void = () => {};
  answersPings = true;
  private readonly devices = new Map<string, Device>();

  constructor(private readonly time: Timeline) {}

  publish(engagement: Engagement): void {
    const steps = engagement.payload.kind === "survey" ? 3 : 1;
    const delivery: Published = { ...engagement, publishedAt: this.time.now, steps, state: "queued", step: 0, data: null, offers: 0 };
    this.deliveries.set(delivery.id, delivery);
    if (delivery.ttlMs) this.time.after(delivery.ttlMs, () => this.end(delivery.id, "expired"));
    if (delivery.windowMs) this.time.after(delivery.windowMs, () => this.endWindow(delivery));
    this.assign();
  }

  notice(id: string, payload: Content): void {
    for (const { connection } of this.devices.values()) connection?.send({ type: "notice", id, payload, at: this.time.now });
  }

  end(id: string, state: "expired" | "withdrawn"): void {
    const delivery = this.deliveries.get(id);
    if (delivery && isOpen(delivery)) this.settle(delivery, state);
  }

  /** Closes all connections, as a deploy does. */
  drain(): void {
    for (const device of this.devices.values()) if (device.isVisible) this.startGrace(device);
    for (const device of this.devices.values()) {
      device.connection?.send({ type: "bye", code: "draining", reason: "draining", reconnect: true, after_ms: 500 });
      device.connection?.close(1012);
      device.connection = undefined;
      device.isVisible = false;
    }
    this.assign();
  }

  receive(connection: Connection, messages: readonly ClientMessage[]): void {
    let user: Device | undefined;
    for (const message of messages) {
      const device = this.deviceOf(connection);
      if (message.type === "hello") this.attach(connection, message);
      else if (device) this.handle(device, message);
      if (message.type === "used") user = device;
    }
    this.assign(user);
  }

  /** Receives a beacon. */
  post(body: string): void {
    const { device, messages } = JSON.parse(body) as { device: string; messages: (Answer & ClientMessage)[] };
    for (const message of messages) this.record(device, message, message.type === "dismiss");
  }

  detach(connection: Connection, how: "closed" | "lost"): void {
    const device = this.deviceOf(connection);
    if (!device) return;
    if (how === "lost") this.startLease(device);
    else if (device.isVisible) this.startGrace(device);
    device.connection = undefined;
    device.isVisible = false;
    this.assign();
  }

  private deviceOf(connection: Connection): Device | undefined {
    return [...this.devices.values()].find((device) => device.connection === connection);
  }

  private others(device: Device): Device[] {
    return [...this.devices.values()].filter((other) => other !== device);
  }

  private isUsedLast(device: Device): boolean {
    return this.others(device).every((other) => other.usedAt < device.usedAt);
  }

  private attach(connection: Connection, hello: ClientMessage): void {
    const { now } = this.time;
    const id = String(hello.device);
    const idleMs = Number(hello.idle_ms);
    const usedAt = Math.max(this.devices.get(id)?.usedAt ?? 0, now - idleMs);
    const device: Device = { id, connection, isVisible: hello.visible !== false, usedAt, graceEndsAt: 0, leaseEndsAt: 0 };
    if (!device.isVisible) device.graceEndsAt = this.devices.get(id)?.graceEndsAt ?? 0;
    this.devices.get(id)?.connection?.close(4409);
    this.devices.set(id, device);
    connection.send({
      type: "welcome",
      user: "ann",
      device: id,
      connection: `${now}`,
      node: "simulated",
      window: { id: WINDOW, opened_at: 0, closes_at: now + DAY_MS },
      server_time: now,
      heartbeat_ms: 25_000,
      max_in_flight: 256,
      acks: (hello.acks as Answer[]).map((ack) => this.record(id, ack, false)),
      dismissals: ((hello.dismissals ?? []) as Answer[]).map((dismissal) => this.record(id, dismissal, true)),
      features: ["dismissals"],
    });
    this.reopen(device, hello.open as Key[]);
    this.probeOthers(device);
    this.assign(idleMs <= RECENT_USE_MS && this.isUsedLast(device) ? device : undefined);
    connection.send({ type: "caught_up" });
  }

  /** Compares the deliveries that a hello lists with those that the device may keep. */
  private reopen(device: Device, listed: readonly Key[]): void {
    for (const delivery of this.deliveries.values()) {
      const isListed = listed.some(({ id }) => id === delivery.id);
      if (!isListed) {
        if (delivery.holder === device.id) delivery.holder = undefined;
      } else if (isOpen(delivery) && (delivery.holder ?? device.id) === device.id) {
        delivery.holder = device.id;
        delivery.lastHolder = device.id;
        if (delivery.step) device.connection?.send({ type: "progress", id: delivery.id, window: WINDOW, step: delivery.step, data: delivery.data });
      } else {
        device.connection?.send({ type: "withdraw", id: delivery.id, window: WINDOW, reason: reasonOf(delivery) });
      }
    }
  }

  private handle(device: Device, message: ClientMessage): void {
    const ref = message.ref as number | undefined;
    if (message.type === "ack" || message.type === "dismiss") {
      device.connection?.send(this.record(device.id, message as ClientMessage & Answer, message.type === "dismiss"));
    } else if (message.type === "ping" && this.answersPings) {
      device.connection?.send({ type: "pong", ref, server_time: this.time.now });
    } else if (message.type === "used") {
      device.usedAt = this.time.now;
      device.isAskedForUse = false;
    } else if (message.type === "visible") {
      if (message.release) device.graceEndsAt = 0;
      else if (message.visible) this.probeOthers(device);
      else if (device.isVisible) this.startGrace(device);
      device.isVisible = !!message.visible;
    }
  }

  private record(device: string, { id, step = 0, data, ref }: Answer, isDismissal: boolean): ConfirmMessage {
    const delivery = this.deliveries.get(id);
    if (!delivery) throw new Error(`${device} has answered ${id}, which was never published`);
    delivery.isAcked = true;
    if (isOpen(delivery)) {
      if (step >= delivery.step) delivery.data = data ?? delivery.data;
      delivery.step = Math.max(delivery.step, step);
      delivery.state = delivery.step ? "in_progress" : "shown";
      if (isDismissal) this.settle(delivery, "dismissed", device);
      else if (step === delivery.steps || delivery.settleOn === "shown") this.settle(delivery, "completed", device);
    }
    const { steps, state } = delivery;
    const yours = delivery.settledBy === device;
    return { type: "confirm", id, window: WINDOW, step: delivery.step, steps, state, yours, settled: !isOpen(delivery), at: this.time.now, ref };
  }

  private endWindow(delivery: Published): void {
    delivery.isLate = true;
    if (!delivery.isAcked) this.end(delivery.id, "expired");
    this.assign();
  }

  private settle(delivery: Published, state: DeliveryState, by?: string): void {
    delivery.state = state;
    delivery.settledBy = by;
    if (delivery.holder === by) delivery.holder = undefined;
    this.withdraw(delivery);
  }

  private withdraw(delivery: Published): void {
    const holder = this.devices.get(delivery.holder ?? "");
    holder?.connection?.send({ type: "withdraw", id: delivery.id, window: WINDOW, reason: reasonOf(delivery) });
    delivery.holder = undefined;
  }

  private startGrace(device: Device): void {
    if (device.hasMissedProbe || !this.isUsedLast(device) || !this.others(device).some(({ connection }) => connection)) return;
    device.graceEndsAt = this.time.now + GRACE_MS;
    this.time.after(GRACE_MS, () => this.assign());
  }

  private startLease(device: Device): void {
    if (device.hasMissedProbe) return;
    device.leaseEndsAt = this.time.now + LEASE_MS;
    this.time.after(LEASE_MS, () => this.assign());
  }

  private probeOthers(device: Device): void {
    const holders = new Set([...this.deliveries.values()].map(({ holder }) => holder));
    for (const other of this.others(device)) if (holders.has(other.id)) this.probe(other);
  }

  private probe(device: Device): void {
    const { connection } = device;
    if (!connection) return;
    let hasResponded = false;
    connection.probe(() => {
      hasResponded = true;
      if (device.connection !== connection) return;
      device.hasMissedProbe = false;
      device.leaseEndsAt = 0;
      this.assign();
    });
    this.time.after(PROBE_MS, () => {
      if (hasResponded || device.connection !== connection) return;
      this.startLease(device);
      device.hasMissedProbe = true;
    });
  }

  /** Moves and offers deliveries. `user` is the device whose use is the cause. */
  private assign(user?: Device): void {
    const { now } = this.time;
    const devices = [...this.devices.values()].sort((one, other) => other.usedAt - one.usedAt);
    for (const device of devices) if (device !== devices[0]) device.graceEndsAt = 0;
    const isAvailable = (device: Device): boolean => device.isVisible && !device.hasMissedProbe;
    const next = devices.find((device) => isAvailable(device) || device.graceEndsAt > now);
    const target = next && isAvailable(next) ? next : undefined;

    for (const delivery of [...this.deliveries.values()].filter(isOpen)) {
      const holder = this.devices.get(delivery.holder ?? "");
      if (user && user === holder) delivery.isUnattended = false;
      if (holder && isAvailable(holder)) {
        if (delivery.isUnattended && user && user === target) this.withdraw(delivery);
      } else if (holder && Math.max(holder.graceEndsAt, holder.leaseEndsAt) <= now) {
        if (target || !holder.connection || delivery.isLate) this.withdraw(delivery);
      }
      if (delivery.holder) continue;
      if (delivery.isLate) this.settle(delivery, "expired");
      else if (target) this.offer(delivery, target, user);
    }
    this.askForUse();
    // The order of a device that returns must then come from its hello.
    for (const { id, connection, graceEndsAt, leaseEndsAt } of devices) {
      if (!connection && Math.max(graceEndsAt, leaseEndsAt) <= now) this.devices.delete(id);
    }
  }

  private offer(delivery: Published, device: Device, user: Device | undefined): void {
    const { id, payload, steps, data, priority = 0, ttlMs } = delivery;
    const ageMs = this.time.now - delivery.publishedAt;
    this.onOffer(delivery, device.id);
    if (delivery.lastHolder && delivery.lastHolder !== device.id) delivery.isUnattended = true;
    if (user === device) delivery.isUnattended = false;
    delivery.holder = device.id;
    delivery.lastHolder = device.id;
    device.connection?.send({
      ...{ type: "offer", id, window: WINDOW, scope: "user", payload, steps, data, priority },
      offer: ++delivery.offers,
      step: delivery.step + 1,
      settle_on: delivery.settleOn,
      at: this.time.now,
      expires_in_ms: lifetimeMs(delivery) - ageMs,
      fixed_lifetime: true,
      ttl_ms: ttlMs && ttlMs - ageMs,
      urgent: isUrgent(delivery) || undefined,
    });
    if (this.others(device).some(({ isVisible }) => isVisible)) this.probe(device);
  }

  private askForUse(): void {
    const hasUnattended = [...this.deliveries.values()].some(({ holder, isUnattended }) => holder && isUnattended);
    for (const device of this.devices.values()) {
      if (!device.connection || device.isAskedForUse || (this.isUsedLast(device) && !hasUnattended)) continue;
      device.isAskedForUse = true;
      device.connection.send({ type: "report_use" });
    }
  }
}
