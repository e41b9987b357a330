/**
 * A page's views without a DOM. The real scheduler decides, and this file takes the place of `ui/show.ts` and
 * `ui/page-screen.ts`, which measure and draw.
 */
import type { ViewClient, ViewDelivery } from "../../../src/deliveries/for-views.ts";
import type { Facts, Presence, ViewFacts } from "../../../src/scheduler/facts.ts";
import type { Action } from "../../../src/scheduler/plan.ts";
import { countDelay } from "../../../src/ui/queue/delay.ts";
import { describeClient, describeDelivery } from "../../../src/ui/queue/describe.ts";
import { asDelivery } from "../../../src/ui/queue/notice.ts";
import { createRunner, type Runner } from "../../../src/ui/queue/runner.ts";
import type { Content } from "./server.ts";

const LOOK_EVERY_MS = 250;
const TYPING_MS = 2000;

export interface View {
  readonly number: number;
  readonly delivery: ViewDelivery;
  isOpen?: boolean;
  isLocked?: boolean;
  wasSeen?: boolean;
  wasActedOn?: boolean;
}

/** The user's actions on a view. */
export type Response = "dismiss" | "type" | "continue";

export class Views {
  /** The app's state. */
  hasDialog = false;
  lastKeyAt = -Infinity;
  lastTapAt = -Infinity;
  private readonly all = new Map<number, View>();
  private readonly runner: Runner;
  private count = 0;
  private restoring: Facts["restore"];

  constructor(
    private readonly engage: ViewClient,
    private readonly layout: Facts["layout"],
    private readonly path: () => string,
  ) {
    this.runner = createRunner({
      measure: () => this.measure(),
      resume: (number) => !!this.all.get(number)?.delivery.resume(),
      apply: (action) => this.apply(action),
    });
    engage.on("offer", (delivery) => this.add(delivery));
    engage.on("notice", (notice) => this.add(asDelivery(notice, () => {})));
    let lastFreshness: unknown;
    engage.on("change", () => {
      const freshness = engage.freshness?.();
      if (freshness === lastFreshness) return;
      lastFreshness = freshness;
      this.look();
    });
    const poll = (): void => {
      setTimeout(poll, LOOK_EVERY_MS);
      this.look();
    };
    poll();
  }

  open(): View[] {
    return [...this.all.values()].filter(({ isOpen }) => isOpen);
  }

  /** The open views that the app's dialog does not cover. */
  uncovered(): View[] {
    return this.open().filter((view) => !this.isBlocked(view));
  }

  look(): void {
    if (this.all.size) this.runner.run();
  }

  /** The page has come back from the back/forward cache. */
  restore(): void {
    this.restoring = "later_page";
    this.look();
    this.restoring = undefined;
  }

  /** Returns whether the response has ended the view. */
  respond(view: View, response: Response): boolean {
    const { delivery } = view;
    view.wasActedOn = true;
    this.look();
    if (response === "type") {
      delivery.markStarted();
      return false;
    }
    const isLastStep = delivery.nextStep >= delivery.steps;
    if (response === "dismiss") void delivery.dismiss();
    else if (isLastStep) void delivery.complete({ button: 1 });
    else void delivery.step(delivery.nextStep, { page: delivery.nextStep });
    if (response === "continue" && !isLastStep) return false;
    this.remove(view);
    return true;
  }

  private add(delivery: ViewDelivery): void {
    const view: View = { number: ++this.count, delivery };
    this.all.set(view.number, view);
    delivery.signal.addEventListener("abort", () => this.remove(view));
    this.look();
    if (!view.wasSeen) delivery.setVisible(false);
  }

  private remove(view: View): void {
    view.isOpen = false;
    this.all.delete(view.number);
    this.look();
  }

  private isBlocked({ delivery }: View): boolean {
    return this.hasDialog && !delivery.urgent;
  }

  private presenceOf(view: View): Presence {
    if (!view.isOpen) return "closed";
    return this.isBlocked(view) ? "covered" : "visible";
  }

  private measureView(view: View): ViewFacts {
    const { where = this.path() } = view.delivery.payload as Content;
    const hasPlace = where === this.path();
    countDelay(view.delivery, hasPlace, this.engage.isVisible());
    return Object.assign(describeDelivery(this.engage, view.delivery), {
      id: view.number,
      presence: this.presenceOf(view),
      wasSeen: !!view.wasSeen,
      wasActedOn: !!view.wasActedOn,
      hasPlace,
      isBlocked: this.isBlocked(view),
      isAllowed: true,
      isFinished: false,
      awaitsGrant: false,
      isExpected: false,
      wantsFocus: false,
      isCramped: false,
      typedAt: -Infinity,
      strayTextAt: -Infinity,
      hasFocus: false,
      hasPointer: false,
    });
  }

  private measure(): Facts {
    const { layout, lastKeyAt, lastTapAt } = this;
    const client = describeClient(this.engage);
    const now = performance.now();
    const views = [...this.all.values()].map((view) => this.measureView(view));
    return { ...client, now, layout, restore: this.restoring, isTyping: now - lastKeyAt < TYPING_MS, lastKeyAt, lastTapAt, views };
  }

  private apply(action: Action): void {
    const view = this.all.get(action.id);
    if (!view) return;
    switch (action.type) {
      case "open":
        for (const id of action.hides) this.apply({ type: "hide", id });
        for (const id of action.closes) this.apply({ type: "close", id });
        view.isOpen = true;
        view.wasSeen = true;
        view.isLocked = !!view.delivery.urgent;
        view.delivery.setVisible(true);
        break;
      case "hide":
        view.isOpen = false;
        break;
      case "close":
        this.remove(view);
        view.delivery.close();
        break;
      case "ack":
        void view.delivery.shown();
        break;
      case "unlock":
        view.isLocked = false;
        break;
      case "defer":
        view.delivery.defer();
        break;
    }
  }
}
