/**
 * A screen without a client or a DOM, for the tests of the scheduler.
 */
import assert from "node:assert/strict";
import type { Facts, Kind, Slot, ViewFacts } from "../../src/scheduler/facts.ts";
import { NO_MEMORY } from "../../src/scheduler/memory.ts";
import type { Action } from "../../src/scheduler/plan.ts";
import { schedule } from "../../src/scheduler/schedule.ts";

const SLOTS: Record<Kind, Slot> = { banner: "top", toast: "corner", modal: "center", survey: "corner", tour: "center", checklist: "checklist" };
export const URGENT = { isUrgent: true, priority: 100 };
const CLOSED = { presence: "closed", hasFocus: false, hasPointer: false } as const;

type Changeable<T> = { -readonly [Name in keyof T]: T[Name] };

/** A page that applies every plan. It calls the scheduler only after a change, and when the scheduler has asked for it. */
export class Page {
  readonly facts: Changeable<Omit<Facts, "views">> = {
    ...{ now: 0, layout: "slots", isConnected: true, freshness: "confirmed", sleepCount: 0, isSignedOut: false, isVisible: true },
    ...{ isTyping: false, lastKeyAt: -Infinity, lastTapAt: -Infinity },
  };
  private readonly views = new Map<string, Changeable<ViewFacts>>();
  private readonly names: string[] = [];
  private memory = NO_MEMORY;
  private askAt = Infinity;
  /** The actions other than `open` and `hide`, such as "ack tip". */
  readonly log: string[] = [];

  get screen(): string[] {
    return [...this.views].filter(([, view]) => view.presence === "visible").map(([name]) => name);
  }

  get all(): string[] {
    return [...this.views.keys()];
  }

  add(name: string, kind: Kind, facts: Partial<ViewFacts> = {}): this {
    const settlesWhenShown = kind !== "survey" && kind !== "tour";
    this.views.set(name, {
      ...{ id: this.names.push(name) - 1, source: "delivery", kind, slot: SLOTS[kind], priority: 0, requestOrder: undefined, repeatedRequests: 0 },
      ...{ isUrgent: false, isTest: false, usesCap: false, settlesWhenShown, isSettled: false, isResumed: false, isBegun: false },
      ...{ delayLeftMs: 0, endsInMs: Infinity, ttlLeftMs: Infinity, opensWithinMs: Infinity },
      ...{ presence: "closed", wasSeen: false, isFinished: false, isAllowed: true, hasPlace: true, isBlocked: false },
      ...{ awaitsGrant: false, awaitsToken: false, isExpected: false, hasFocus: false, hasPointer: false, wasActedOn: false },
      ...{ wantsFocus: false, isCramped: false, typedAt: -Infinity, strayTextAt: -Infinity },
      ...facts,
    });
    return this.run();
  }

  change(name: string, facts: Partial<ViewFacts>): this {
    Object.assign(this.views.get(name) as object, facts);
    return this.run();
  }

  set(facts: Partial<Facts>): this {
    Object.assign(this.facts, facts);
    return this.run();
  }

  remove(name: string): this {
    this.views.delete(name);
    return this.run();
  }

  wait(ms: number): this {
    const end = this.facts.now + ms;
    while (this.facts.now < end) {
      const stepMs = Math.min(this.askAt, end) - this.facts.now;
      this.facts.now += stepMs;
      for (const view of this.views.values()) {
        view.ttlLeftMs -= stepMs;
        view.opensWithinMs -= stepMs;
      }
      if (this.facts.now === this.askAt) this.run();
    }
    return this;
  }

  private changesScreen({ type, id }: Action): boolean {
    return type === "open" || type === "hide" || (type === "close" && this.screen.includes(this.names[id] as string));
  }

  /** Checks S7 after every plan. */
  private run(followsPlan = false): this {
    const plan = schedule({ ...this.facts, views: [...this.views.values()] }, this.memory);
    if (followsPlan) assert.deepEqual(plan.actions.filter((action) => this.changesScreen(action)), [], "the screen has not settled");
    this.memory = plan.memory;
    this.askAt = this.facts.now + plan.askAgainInMs;
    const update = (id: number, facts: Partial<ViewFacts>) => Object.assign(this.views.get(this.names[id] as string) as object, facts);
    for (const action of plan.actions) {
      const name = this.names[action.id] as string;
      if (action.type === "open") {
        for (const id of action.hides) update(id, CLOSED);
        for (const id of action.closes) this.views.delete(this.names[id] as string);
        update(action.id, { presence: "visible", wasSeen: true });
      } else if (action.type === "hide") update(action.id, CLOSED);
      else if (action.type !== "defer" || !followsPlan) this.log.push(`${action.type} ${name}`);
      if (action.type === "close") this.views.delete(name);
    }
    return followsPlan ? this : this.run(true);
  }
}
