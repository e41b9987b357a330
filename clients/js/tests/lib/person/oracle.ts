/**
 * Checks the guarantees S1 to S5 of docs/spec/screen.md. It knows what was published, which device the server chose,
 * what the user did and what was on the screens. It does not read the scheduler's facts or plans.
 */
import { LATENCY_MAX_MS } from "./network.ts";
import { type Content, isOpen, isUrgent, lifetimeMs, type Published, type Server } from "./server.ts";
import type { Timeline } from "./timeline.ts";
import type { View } from "./views.ts";
import { NEVER, SETTLE_MS, type Witness } from "./witness.ts";

const SECOND_MS = 1000;
const APP_SWITCH_MS = 5000;
const READ_MS = 5000;
const TAPS_MAX_MS = 5000;
const NOTICE_MS = 60_000;
/** After this time, a fault has no more effect: the probe, the lease and the grace period are over. */
const RECOVERY_MS = 15_000;
/** A page notices a sleep at its next timer. */
const NOTICE_SLEEP_MS = 1100;

export type Guarantee = "S1" | "S2" | "S3" | "S4" | "S5";

/** The server's latest offer of a delivery. */
interface Placement {
  readonly at: number;
  /** When it came from the other device. */
  readonly movedAt: number;
  /** Why it must not appear on the device that has got it. */
  readonly objection: string | undefined;
}

export class Oracle {
  readonly notices = new Map<string, { readonly payload: Content; readonly sentAt: number }>();
  /** The surveys with input, and the views in which the user has given it. */
  readonly begun = new Set<string | View>();
  private readonly placements = new Map<string, Placement>();
  private readonly checkedAcks = new Set<Published>();
  private readonly appeared = new Set<string>();
  private readonly locked = new Map<View, number>();
  /** The settled toasts that have made room, and the page and path on which they must return. */
  private readonly displaced = new Map<View, { readonly page: unknown; readonly path: string }>();

  constructor(
    private readonly time: Timeline,
    private readonly server: Server,
    private readonly witnesses: readonly [Witness, Witness],
    /** Counts a situation that the test must reach. */
    private readonly count: (situation: string) => void,
  ) {
    server.onOffer = (delivery, device) => this.recordOffer(delivery, device);
  }

  /** Call this after each event. */
  check(): void {
    for (const witness of this.witnesses) {
      const { opened, closed } = witness.observe();
      for (const view of closed) this.checkClosing(witness, view, opened);
      for (const view of opened) this.checkOpening(witness, view);
      for (const [view, since] of witness.onScreen) this.checkShowing(witness, view, since);
    }
    for (const delivery of this.server.deliveries.values()) {
      this.checkAck(delivery);
      const holder = this.witnesses.find(({ device }) => device.name === delivery.holder);
      if (!holder) continue;
      holder.heldAt.set(delivery.id, this.time.now);
      this.checkFollowsUser(delivery, holder);
      this.checkNotWaiting(delivery, holder);
    }
    for (const witness of this.witnesses) this.checkToastsReturn(witness);
  }

  /** The user's press has reached a view's controls. */
  checkResponse(witness: Witness, { delivery: { id } }: View): void {
    const delivery = this.server.deliveries.get(id);
    if (!delivery || !isUrgent(delivery)) return;
    this.count("urgent view answered");
    if (witness.device.network.confirmedAt < witness.wokeAt) this.fail("S3", witness, `${id} took an answer after a sleep, without a confirmation`);
  }

  /** Call this shortly after a sign-out. */
  checkSignedOut(witness: Witness): void {
    const [view] = witness.device.page?.views.open() ?? [];
    if (view) this.fail("S3", witness, `${view.delivery.id} has outlived the sign-out`);
  }

  /** Call this once the user has closed every view on a working device. */
  checkNothingLost(): void {
    for (const delivery of this.server.deliveries.values()) {
      if (isOpen(delivery) && !delivery.windowMs && !delivery.ttlMs) this.fail("S2", undefined, `${delivery.id} never came back`);
    }
  }

  private fail(guarantee: Guarantee, witness: Witness | undefined, problem: string): never {
    throw new Error(`${guarantee}: ${problem}${witness ? ` (${witness.device.name})` : ""}`);
  }

  private otherThan(witness: Witness): Witness {
    return this.witnesses[this.witnesses[0] === witness ? 1 : 0];
  }

  /** Whether the user has used this device last, and no fault can have hidden that from the server. */
  private isUsedLast(witness: Witness): boolean {
    const { usedAt, troubledAt, clockAdvancedAt } = witness;
    return usedAt > this.otherThan(witness).useKnownAt && usedAt > Math.max(troubledAt, clockAdvancedAt) + SETTLE_MS;
  }

  /** Whether `witness` has the turn for new offers and keeps its deliveries (rules 1 and 2). */
  private hasTurn(witness: Witness): boolean {
    const { presentAt, useKnownAt, device } = witness;
    if (!this.isUsedLast(witness) || useKnownAt > presentAt || device.page?.isReleased) return false;
    if (witness.presentForMs() >= SETTLE_MS) return true;
    return this.time.now - presentAt <= APP_SWITCH_MS && this.otherThan(witness).connectedSince < presentAt;
  }

  /** Whether a visible holder keeps a delivery although the user has gone to the other device (rule 4). */
  private keeps(holder: Witness, { movedAt }: Placement): boolean {
    const isAttended = movedAt === NEVER || (holder.usedAt > movedAt + SETTLE_MS && holder.usedAt > holder.connectedSince);
    return isAttended && holder.presentForMs() >= SETTLE_MS && holder.troubledAt < Math.min(this.time.now - RECOVERY_MS, movedAt || Infinity);
  }

  private recordOffer({ id, lastHolder }: Published, name: string): void {
    const other = this.witnesses.find(({ device }) => device.name !== name) as Witness;
    const before = this.placements.get(id);
    const hasMoved = lastHolder === other.device.name;
    let objection: string | undefined;
    if (this.hasTurn(other)) objection = "the user has used the other device last";
    else if (hasMoved && before && this.keeps(other, before)) objection = "its holder was visible";
    const movedAt = hasMoved ? this.time.now : (before?.movedAt ?? NEVER);
    this.placements.set(id, { at: this.time.now, movedAt, objection });

    const witness = this.otherThan(other);
    witness.heldAt.set(id, this.time.now);
    if (hasMoved) this.count(before?.movedAt && other.presentForMs() > 0 ? "unattended delivery moved on" : "delivery moved");
    else if (this.hasTurn(witness) && other.presentForMs() > 0) this.count("offer with two visible devices");
    if (this.appeared.has(id) && !this.server.deliveries.get(id)?.isAcked) this.count("glimpsed message offered again");
    if (lastHolder === name && other.presentForMs() > 0) this.count("delivery kept through a page load");
  }

  /** S1: a delivery moves immediately after a release, or when the user leaves its hidden or unattended holder. */
  private checkFollowsUser({ id, isLate }: Published, holder: Witness): void {
    const { now } = this.time;
    const other = this.otherThan(holder);
    if (isLate || other.presentForMs() < SECOND_MS || now - holder.troubledAt < RECOVERY_MS + APP_SWITCH_MS) return;
    const { at = now, movedAt = NEVER } = this.placements.get(id) ?? {};
    const hasReleased = holder.device.page?.isReleased && holder.wasConnectedWhenHidden;
    if (hasReleased && now - holder.hiddenSince > SECOND_MS) this.fail("S1", holder, `${id} stays after a release`);
    if (!this.isUsedLast(other) || now - other.useKnownAt < SECOND_MS || other.usedAt < Math.max(at, other.connectedSince) + SETTLE_MS) return;
    if (holder.hiddenSince < other.usedAt) this.fail("S1", holder, `${id} stays hidden while the user uses the other device`);
    if (holder.usedAt < movedAt - RECOVERY_MS) this.fail("S1", holder, `${id} stays unattended while the user uses the other device`);
  }

  /** S2: the server gets no ack for a message that the user has not seen. */
  private checkAck(delivery: Published): void {
    const { id, isAcked, settleOn } = delivery;
    if (!isAcked || settleOn !== "shown" || this.checkedAcks.has(delivery)) return;
    this.checkedAcks.add(delivery);
    this.count("message acked");
    const wasSeen = ({ longestShowingMs, answered }: Witness): boolean => (longestShowingMs.get(id) ?? 0) >= SECOND_MS || answered.has(id);
    if (!this.witnesses.some(wasSeen)) this.fail("S2", undefined, `${id} was acked, but was never on a screen for a second`);
  }

  private checkOpening(witness: Witness, view: View): void {
    const { now } = this.time;
    const { id } = view.delivery;
    const { name, network } = witness.device;
    const delivery = this.server.deliveries.get(id);
    const isFirst = !this.appeared.has(id);
    const isReturn = this.displaced.delete(view);
    this.appeared.add(id);
    if (isReturn) this.count("displaced toast returned");
    if (witness.answered.has(id) && delivery) this.fail("S3", witness, `${id} opened again after the user had answered it`);
    if (!this.begun.has(id) && network.confirmedAt < witness.resumedAt) this.fail("S3", witness, `${id} opened without a confirmation`);
    if (now - witness.wokeAt < APP_SWITCH_MS) this.count("view opened after a sleep");

    if (!delivery) {
      const { payload, sentAt = NEVER } = this.notices.get(id) ?? {};
      const ageMs = now - sentAt - (payload?.delay ?? 0) * SECOND_MS;
      if (!isReturn && ageMs > NOTICE_MS + SETTLE_MS) this.fail("S3", witness, `the notice ${id} opened after ${ageMs} ms`);
      this.count("notice opened");
      return;
    }
    const isDue = (witness.heldAt.get(id) ?? NEVER) >= witness.resumedAt || delivery.settledBy === name;
    if (!isDue && !isReturn && !this.begun.has(id)) this.fail("S3", witness, `${id} opened, but had ended or moved while the page was away`);
    const { objection } = this.placements.get(id) ?? {};
    if (objection && delivery.holder === name) this.fail("S1", witness, `${id} opened here, although ${objection}`);
    if (isFirst && now > delivery.publishedAt + lifetimeMs(delivery) + SETTLE_MS) this.fail("S5", witness, `${id} first appeared after its lifetime`);
    if (!isUrgent(delivery)) return;
    this.locked.set(view, now);
    if (now - witness.lastKeyAt < SECOND_MS) this.count("urgent view opened during typing");
    if (witness.device.page?.views.hasDialog) this.count("urgent view opened over a dialog");
  }

  private checkClosing(witness: Witness, view: View, opened: readonly View[]): void {
    const { now } = this.time;
    const { id, priority } = view.delivery;
    const { name, page, network } = witness.device;
    const delivery = this.server.deliveries.get(id);
    this.locked.delete(view);
    if (!page || witness.answered.has(id)) return;
    const { where = page.path, kind } = view.delivery.payload as Content;
    if (page.engage.state.name === "closed") {
      if (!delivery) this.count("notice removed by a sign-out");
      return;
    }
    const wasSeen = (witness.longestShowingMs.get(id) ?? 0) >= SECOND_MS;
    const isOldNotice = now - (this.notices.get(id)?.sentAt ?? now) > NOTICE_MS - SETTLE_MS || (!delivery && witness.clockAdvancedAt !== NEVER);
    if (where !== page.path || (isOldNotice && !wasSeen)) return;
    const isOwn = !delivery || delivery.holder === name || delivery.settledBy === name;
    const ttlEndsAt = delivery?.ttlMs ? delivery.publishedAt + delivery.ttlMs : Infinity;
    if (now >= ttlEndsAt - SETTLE_MS) {
      if (witness.connectedSince > now) this.count("ttl ended offline");
      if (delivery?.state === "completed") this.count("ttl ended a settled view");
      const wasOffline = now - witness.offlineSince > SETTLE_MS;
      if (this.begun.has(view) && wasOffline && !opened.length) this.fail("S5", witness, `the begun survey ${id} ended offline`);
      return;
    }
    if (!isOwn || view.delivery.signal.reason === "moved" || (ttlEndsAt < Infinity && witness.clockAdvancedAt !== NEVER)) return;

    if (opened.some((other) => other.delivery.urgent)) this.count("urgent view displaced another");
    else if (view.delivery.urgent && network.confirmedAt < witness.resumedAt) this.count("urgent view hidden after a sleep");
    else if (view.delivery.urgent && witness.clockChangedAt > network.confirmedAt - SETTLE_MS) return;
    else if (!opened.length) this.fail("S5", witness, `${id} left the screen without a reason`);
    else if (kind === "toast") {
      const wasRead = (witness.longestShowingMs.get(id) ?? 0) >= READ_MS;
      if (!wasRead || opened.every((other) => other.delivery.priority <= priority)) this.fail("S4", witness, `the toast ${id} was hidden too easily`);
      this.count("read toast made room");
    }
    if (wasSeen && delivery?.settleOn !== "completed") this.displaced.set(view, { page, path: page.path });
  }

  private checkShowing(witness: Witness, view: View, since: number): void {
    const { now } = this.time;
    const { id } = view.delivery;
    const { network } = witness.device;
    const delivery = this.server.deliveries.get(id);
    if (!delivery) return;
    const seenMs = Math.min(now - since, witness.presentForMs(), now - witness.clockChangedAt - NOTICE_SLEEP_MS);
    if (delivery.settleOn === "shown" && !delivery.isAcked && seenMs > SECOND_MS + 2 * SETTLE_MS) {
      this.fail("S2", witness, `${id} was seen, but not acked`);
    }
    if (isUrgent(delivery)) this.checkLock(witness, view, since);
    if (now - witness.wokeAt <= NOTICE_SLEEP_MS) return;
    if (isUrgent(delivery) && network.confirmedAt < witness.wokeAt) this.fail("S3", witness, `${id} stays open after a sleep, without a confirmation`);

    const ageMs = now - delivery.publishedAt;
    if (ageMs > (delivery.windowMs ?? Infinity)) this.count("view outlasted its window");
    if (ageMs <= (delivery.ttlMs ?? Infinity) + SETTLE_MS) return;
    if (this.begun.has(id) && witness.presentForMs() < SECOND_MS) this.count("begun survey outlasted its ttl offline");
    else this.fail("S5", witness, `${id} is on the screen ${ageMs - (delivery.ttlMs ?? 0)} ms after its ttl`);
  }

  /** S4: the controls are disabled until a second has passed without a key or tap, and no longer. */
  private checkLock(witness: Witness, view: View, since: number): void {
    const { now } = this.time;
    const openedAt = this.locked.get(view);
    if (openedAt === undefined) return;
    const unlockTime = (start: number): number =>
      Math.max(start + SECOND_MS, witness.lastKeyAt + SECOND_MS, Math.min(witness.lastTapAt + SECOND_MS, start + TAPS_MAX_MS));
    if (view.isLocked) {
      if (now > unlockTime(since) + LATENCY_MAX_MS) this.fail("S4", witness, `${view.delivery.id} stays locked`);
      return;
    }
    if (now < unlockTime(openedAt)) this.fail("S4", witness, `${view.delivery.id} was unlocked ${unlockTime(openedAt) - now} ms early`);
    if (now - since > SECOND_MS + SETTLE_MS) this.count("input prolonged a lock");
    this.locked.delete(view);
  }

  /** Whether nothing but other views can keep a view from opening, and that has been so for a while. */
  private isCalm(witness: Witness): boolean {
    const { now } = this.time;
    return witness.presentForMs() > SECOND_MS + SETTLE_MS && now - witness.clockChangedAt > 2 * SECOND_MS;
  }

  /** S4: an urgent view waits only for another urgent view. Other views open, or return, once the screen is free. */
  private checkNotWaiting(delivery: Published, holder: Witness): void {
    const { now } = this.time;
    const { id, payload, priority = 0 } = delivery;
    const { page } = holder.device;
    const offeredAt = this.placements.get(id)?.at ?? now;
    if (!page || !this.isCalm(holder) || now - offeredAt < SETTLE_MS || holder.answered.has(id)) return;
    if (payload.delay || (payload.where ?? page.path) !== page.path || now - holder.lastTapAt < SETTLE_MS) return;
    if (now > delivery.publishedAt + lifetimeMs(delivery) - SETTLE_MS) return;
    const showing = [...holder.onScreen];
    if (isUrgent(delivery)) {
      if (!showing.some(([view]) => view.delivery.urgent)) this.fail("S4", holder, `the urgent ${id} is kept waiting`);
      return;
    }
    if (page.views.hasDialog || now - holder.lastKeyAt < 3 * SECOND_MS) return;
    const mustMakeRoom = ([{ delivery: other }, since]: [View, number]): boolean =>
      (other.payload as Content).kind === "toast" && other.priority < priority && now - since > READ_MS + SETTLE_MS;
    if (showing.every(mustMakeRoom)) this.fail("S4", holder, `${id} does not open although the screen is free`);
  }

  /** S4: a settled message that has made room returns afterwards. */
  private checkToastsReturn(witness: Witness): void {
    const { page } = witness.device;
    for (const [view, place] of this.displaced) {
      const { id } = view.delivery;
      const delivery = this.server.deliveries.get(id);
      if (!page || place.page !== page) continue;
      const isGone = delivery && (delivery.ttlMs || delivery.settledBy !== witness.device.name);
      if (isGone || page.path !== place.path || page.engage.state.name === "closed") continue;
      const isFree = !witness.onScreen.size && !page.views.hasDialog && this.time.now - Math.max(witness.lastKeyAt, witness.lastTapAt) > 3 * SECOND_MS;
      if (isFree && this.isCalm(witness) && !(view.delivery.payload as Content).where) this.fail("S4", witness, `${id} did not return`);
    }
  }

  /** A settled message does not follow the user to another page. */
  forgetPage(witness: Witness): void {
    for (const [view, { page }] of this.displaced) if (page === witness.device.page) this.displaced.delete(view);
  }
}
