/**
 * What the fake server knows of one user: deliveries, devices, who holds what. It decides as CONTRACT §3, §4 and §5 say, as far as a client can tell; it has no replicas and no
 * clock but a counter: a test says when the time of something is over.
 */
import type { DeliveryState } from "../types.ts";
import { claimsOf } from "../protocol/token.ts";
import { type ConfirmMessage, type DeferMessage, type ErrorMessage, isSettled, type Key, keyOf, type Revised, type ServerMessage } from "../protocol/wire.ts";
import { type AnswerFields, storeAnswer } from "./answers.ts";
import { lifeOf } from "./life.ts";
import { grantOf, offerOf, progressOf, updateOf, withdrawOf } from "./messages.ts";
import type { Attached, Engagement, Stored } from "./records.ts";

export type { Attached, Engagement, Stored };

/** What is for each device, also for those that come later. */
interface Spread {
  engagement: Engagement;
  revision: number;
  readonly window: string;
}

/** A begun delivery resumes whatever the device's tags are. */
function suits({ engagement, step, data }: Stored, { token }: Attached): boolean {
  const { tags = {} } = claimsOf(token);
  const matches = Object.entries(engagement.match ?? {}).every(([key, value]) => [tags[key]].flat().includes(value));
  return matches || step > 0 || data !== null;
}

export class FakeLedger {
  readonly deliveries: Stored[] = [];
  readonly attached = new Map<string, Attached>();
  private spreads: Spread[] = [];
  /** Publishing one of these ids is a duplicate. */
  private readonly taken = new Map<string, Engagement>();
  /** How often each id was published anew: no window serves an id twice. */
  private readonly rounds = new Map<string, number>();

  constructor(
    readonly window: string,
    /** Ledger time. */
    private readonly tick: () => number,
  ) {}

  publish(engagement: Engagement): "queued" | "duplicate" {
    const { id } = engagement;
    lifeOf(engagement);
    if (this.taken.has(id)) return "duplicate";
    const window = this.nextWindow(id);
    this.taken.set(id, engagement);
    if (engagement.scope === "device") {
      const spread = { engagement, revision: 0, window };
      this.spreads.push(spread);
      for (const device of this.attached.keys()) this.add(spread, device);
    } else this.add({ engagement, revision: 0, window });
    this.fill();
    return "queued";
  }

  nextWindow(id: string): string {
    const round = (this.rounds.get(id) ?? 0) + 1;
    this.rounds.set(id, round);
    return round === 1 ? this.window : `${this.window}-${round}`;
  }

  /** Another payload for all that is open, where it is, and for the devices that it still comes to. */
  update(id: string, payload: unknown): void {
    const open = this.deliveries.filter((one) => one.id === id && !isSettled(one.state));
    for (const one of [...open, ...this.spreads.filter(({ engagement }) => engagement.id === id)]) {
      one.engagement = { ...one.engagement, payload };
      one.revision++;
    }
    for (const one of open) this.others(one, undefined, updateOf(one));
  }

  attach(device: Attached, open: readonly Revised[]): void {
    this.attached.get(device.device)?.replace();
    this.attached.set(device.device, device);
    for (const spread of this.spreads) if (!this.find({ id: spread.engagement.id, window: spread.window }, device.device)) this.add(spread, device.device);
    for (const one of this.deliveries) if (!open.some((key) => keyOf(key) === keyOf(one))) one.holders.delete(device.device);
    for (const key of open) this.reopen(device, key);
    this.fill();
    device.send({ type: "caught_up" });
  }

  /** `closed`: what it held is free at once; a connection that was lost keeps it. */
  detach(device: Attached, closed: boolean): void {
    if (this.attached.get(device.device) !== device) return;
    this.attached.delete(device.device);
    if (closed) this.release(device.device);
  }

  /** Its lease has run out. */
  release(device: string): void {
    const still = this.attached.get(device);
    for (const one of this.deliveries) {
      if (one.late && still?.visible) continue;
      if (one.holders.delete(device) && one.late) still?.send(withdrawOf(one, "expired"));
    }
    this.fill();
  }

  /** Records an ack or a dismissal. */
  ack(device: string, key: Key, fields: AnswerFields, isDismissal: boolean): ConfirmMessage | ErrorMessage {
    const { step = 0, data } = fields;
    const one = this.find(key, device);
    const refuse = (code: string): ErrorMessage => ({ type: "error", code, message: code.replace("_", " "), retry: false, ...key });
    if (!one) return refuse("unknown_delivery");
    if (!(step >= 0 && step <= one.steps)) return refuse("step_out_of_range");
    const stored = storeAnswer(one, device, fields, isDismissal);
    if (!isSettled(one.state)) {
      one.seen = true;
      one.deferrals.delete(device);
      if (isDismissal) this.dismiss(one, device);
      else this.advance(one, device, step, stored);
    }
    const { id, window, steps, state } = one;
    const confirm: ConfirmMessage = { type: "confirm", id, window, step: one.step, steps, state, yours: one.settledBy === device, settled: isSettled(state), at: this.tick() };
    this.fill();
    return { ...confirm, ...(data !== undefined && { stored }) };
  }

  /** Applies a holder's request to defer or resume a delivery. */
  defer(device: Attached, message: DeferMessage): void {
    const one = this.find(message, device.device);
    if (!one?.holders.has(device.device)) return;
    // A repeated request to resume keeps its turn, because the first grant may be in flight.
    const hasTurn = !one.deferrals.has(device.device) && !this.isGroupOnScreen(one);
    if (message.deferred || !hasTurn) one.deferrals.set(device.device, message);
    if (message.deferred || hasTurn) device.send(grantOf(message));
    this.fill();
  }

  /** The publisher, or its `ttl`, takes it back. */
  end(id: string, state: "withdrawn" | "expired"): void {
    this.spreads = this.spreads.filter(({ engagement }) => engagement.id !== id);
    for (const one of this.deliveries) if (one.id === id && !isSettled(one.state)) this.settle(one, state, undefined, state);
    this.fill();
  }

  /**
   * The time that began at the publish is over. What was shown and is on a visible screen goes on there, until the next call at most; everything else expires. The id is free if
   * nobody saw it, or if it had ended before.
   */
  pass(id: string): void {
    const all = this.deliveries.filter((one) => one.id === id);
    const isFree = all.every((one) => isSettled(one.state) || !one.seen);
    this.spreads = this.spreads.filter(({ engagement }) => engagement.id !== id);
    for (const one of all) {
      const isInSight = [...one.holders].some((device) => this.attached.get(device)?.visible);
      if (isSettled(one.state)) continue;
      if (one.seen && isInSight && !one.late && one.engagement.ttl === undefined) one.late = true;
      else this.settle(one, "expired", undefined, "expired");
    }
    if (isFree && this.taken.get(id)?.window !== "forever") this.taken.delete(id);
    this.fill();
  }

  /** It may be shown again: what is open is withdrawn, what is settled is forgotten, and the next publish is new. */
  reset(id: string): void {
    this.end(id, "withdrawn");
    this.deliveries.splice(0, Infinity, ...this.deliveries.filter((one) => one.id !== id));
    this.taken.delete(id);
  }

  /** Snoozed deliveries may be offered again. */
  wake(): void {
    for (const one of this.deliveries) one.snoozed = false;
    this.fill();
  }

  /** Offers what can be offered, moves what should move. */
  fill(): void {
    for (const one of this.deliveries) if (one.late && !one.holders.size && !isSettled(one.state)) this.settle(one, "expired", undefined, "expired");
    const byPriority = [...this.deliveries].sort((one, other) => (other.engagement.priority ?? 0) - (one.engagement.priority ?? 0));
    for (const one of byPriority) {
      this.withdrawFromUnsuited(one);
      this.grant(one);
      if (!isSettled(one.state) && !one.snoozed && !one.late) for (const device of this.targets(one)) this.offer(one, device);
    }
  }

  private withdrawFromUnsuited(one: Stored): void {
    for (const device of this.attached.values()) {
      if (!suits(one, device) && one.holders.delete(device.device)) device.send(withdrawOf(one, "moved"));
    }
  }

  private isGroupOnScreen({ id, engagement: { group } }: Stored): boolean {
    const others = this.deliveries.filter((other) => group !== undefined && other.engagement.group === group && other.id !== id);
    return others.some(({ holders, deferrals }) => [...holders].some((device) => !deferrals.has(device)));
  }

  private grant(one: Stored): void {
    for (const [device, request] of one.deferrals) {
      const holder = one.holders.has(device) && this.attached.get(device);
      if (!holder || request.deferred || this.isGroupOnScreen(one)) continue;
      one.deferrals.delete(device);
      holder.send(grantOf(request));
    }
  }

  add({ engagement, revision, window }: Spread, device?: string): void {
    const { id, steps = 1, settle_on = steps === 1 ? "shown" : "completed" } = engagement;
    this.deliveries.push({
      id,
      window,
      engagement,
      revision,
      device,
      steps,
      settleOn: settle_on,
      state: "queued",
      step: 0,
      data: null,
      offers: 0,
      snoozed: false,
      seen: false,
      late: false,
      holders: new Set(),
      deferrals: new Map(),
    });
  }

  private find(key: Key, device: string): Stored | undefined {
    return this.deliveries.find((one) => keyOf(one) === keyOf(key) && (one.device ?? device) === device);
  }

  private reopen(device: Attached, key: Revised): void {
    const one = this.find(key, device.device);
    const others = one && [...one.holders].some((holder) => holder !== device.device);
    const isElsewhere = others && one.engagement.targets !== "all";
    const hasTurn = one && (one.holders.has(device.device) || !this.isGroupOnScreen(one));
    if (one && !isSettled(one.state) && !isElsewhere && !one.snoozed && hasTurn) {
      if (!one.holders.has(device.device)) one.deferrals.delete(device.device);
      one.holders.add(device.device);
      if (one.revision > (key.revision ?? 0)) device.send(updateOf(one));
      // Others may have gone on with it.
      if (one.step > 0 && (one.engagement.targets === "all" || one.steppedBy !== device.device)) device.send(progressOf(one));
      return;
    }
    const reason = !one || one.state === "expired" ? "expired" : one.state === "withdrawn" ? "withdrawn" : isSettled(one.state) ? "done_elsewhere" : "moved";
    device.send(withdrawOf(key, reason));
  }

  /** Who should be offered it now. A visible holder keeps it, and so does one that may come back. */
  private targets(one: Stored): Attached[] {
    const all = [...this.attached.values()].filter((device) => suits(one, device));
    if (one.device !== undefined) return all.filter(({ device }) => device === one.device);
    if (one.engagement.targets === "all") return all;
    const active = all.filter(({ visible }) => visible).sort((a, b) => b.order - a.order)[0];
    if (!active) return [];
    for (const device of one.holders) {
      const holder = this.attached.get(device);
      if (!holder || holder.visible) return [];
      holder.send(withdrawOf(one, "moved"));
      one.holders.delete(device);
    }
    return [active];
  }

  private offer(one: Stored, to: Attached): void {
    const held = this.deliveries.filter(({ state, holders }) => !isSettled(state) && holders.has(to.device)).length;
    if (one.holders.has(to.device) || held >= to.maxInFlight + (one.requested ? 1 : 0) || (!one.requested && this.isGroupOnScreen(one))) return;
    one.holders.add(to.device);
    one.deferrals.delete(to.device);
    if (one.state === "queued") one.state = "offered";
    one.offers++;
    const resume = one.engagement.group === undefined ? "immediately" : "after_grant";
    to.send({ ...offerOf(one, this.tick()), ...(to.canDefer && { resume }) });
  }

  private advance(one: Stored, device: string, step: number, isStored: boolean): void {
    if (step < one.step) return;
    const isNews = step > one.step || isStored;
    if (step > one.step) one.steppedBy = device;
    one.step = step;
    one.state = step > 0 || one.state === "in_progress" ? "in_progress" : "shown";
    if (step === one.steps || one.settleOn === "shown") {
      one.step = one.steps;
      return this.settle(one, "completed", device, "done_elsewhere");
    }
    if (isNews) this.others(one, device, progressOf(one));
  }

  private dismiss(one: Stored, device: string): void {
    if (!one.engagement.snooze) return this.settle(one, "dismissed", device, "done_elsewhere");
    one.snoozed = true;
    this.others(one, device, withdrawOf(one, "moved"));
    one.holders.clear();
  }

  private settle(one: Stored, state: DeliveryState, by: string | undefined, reason: "withdrawn" | "expired" | "done_elsewhere"): void {
    one.state = state;
    one.settledBy = by;
    this.others(one, by, withdrawOf(one, reason));
    one.holders.clear();
  }

  private others(one: Stored, but: string | undefined, message: ServerMessage): void {
    for (const device of one.holders) if (device !== but) this.attached.get(device)?.send(message);
  }
}
