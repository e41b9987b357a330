/**
 * S7 on random stories: applying a plan leads to a plan that changes nothing. `Page` checks that after every step.
 * `STORIES=100000 npm test settling` runs more of them.
 */
import assert from "node:assert/strict";
import { mock, test } from "node:test";
import type { Facts, Kind, Slot, ViewFacts } from "../src/scheduler/facts.ts";
import { NO_MEMORY } from "../src/scheduler/memory.ts";
import type { Action } from "../src/scheduler/plan.ts";
import { createRunner } from "../src/ui/queue/runner.ts";
import { dice } from "./lib/clock.ts";
import { Page, URGENT } from "./lib/page.ts";

const STORIES = Number(process.env.STORIES ?? 1000);
const STEPS = 24;

function playStory(seed: number, layout: Facts["layout"]): void {
  const random = dice(seed);
  const pick = <T>(choices: readonly T[]): T => choices[Math.floor(random() * choices.length)] as T;
  const page = new Page().set({ layout });

  const add = (step: number): void => {
    const kind = pick<Kind>(["toast", "toast", "banner", "modal", "survey", "survey", "tour", "checklist"]);
    const role = pick<Partial<ViewFacts>>([URGENT, URGENT, { requestOrder: step }, { isTest: true }, { priority: pick([0, 1, 2]) }, {}]);
    const slot = kind === "tour" || kind === "checklist" ? {} : { slot: pick<Slot>(["corner", "corner", "center", "top"]) };
    if (random() < 0.05) page.add(`view ${step}`, "toast", { source: "request_result", requestOrder: -1 });
    else page.add(`view ${step}`, kind, { ...role, ...slot, settlesWhenShown: random() < 0.5, isCramped: random() < 0.3 });
  };

  const use = (name: string): Page =>
    page.change(name, pick([{ hasFocus: true, typedAt: page.facts.now }, { hasPointer: true }, { isFinished: true }, { isBegun: true }]));

  const change = (name: string, step: number): Page =>
    page.change(name, pick([{ hasPlace: false }, { hasPlace: true }, { isBlocked: random() < 0.5 }, { awaitsGrant: random() < 0.5 }, { repeatedRequests: step }]));

  for (let step = 1; step <= STEPS; step++) {
    const event = pick(["add", "add", "add", "wait", "wait", "use", "change", "remove", "sleep"]);
    if (event === "add" || !page.all.length) add(step);
    else if (event === "wait") page.wait(pick([300, 1100, 5100]));
    else if (event === "use" && page.screen.length) use(pick(page.screen));
    else if (event === "change") change(pick(page.all), step);
    else if (event === "remove") page.remove(pick(page.all));
    else if (event === "sleep") page.set({ freshness: "slept", sleepCount: step }).set({ freshness: "confirmed" });
    if (layout === "single") assert.ok(page.screen.length <= 1);
  }
  const settled = page.wait(60_000).screen;
  assert.deepEqual(page.wait(60_000).set({}).screen, settled);
}

for (const layout of ["slots", "single"] as const) {
  test(`S7: the screen settles after every step of a random story: ${layout}`, () => {
    for (let seed = 1; seed <= STORIES; seed++) {
      try {
        playStory(seed, layout);
      } catch (cause) {
        throw new Error(`the story with seed ${seed} failed`, { cause });
      }
    }
  });
}

/** Runs a faulty scheduler for a minute, while the page asks for a run four times a second. */
function countPlans(actions: readonly Action[], askAgainInMs: number): { plans: number; applied: number } {
  mock.timers.enable({ apis: ["setTimeout", "Date"] });
  mock.method(performance, "now", () => Date.now());
  mock.method(console, "error", () => {});
  const counts = { plans: 0, applied: 0 };
  const screen = { measure: () => ({}) as Facts, resume: () => true, apply: () => void counts.applied++ };
  const runner = createRunner(screen, () => {
    counts.plans++;
    return { actions, memory: NO_MEMORY, askAgainInMs };
  });
  for (let nowMs = 0; nowMs < 60_000; nowMs++) {
    if (nowMs % 250 === 0) runner.run();
    mock.timers.tick(1);
  }
  runner.stop();
  mock.reset();
  return counts;
}

test("the runner rests if the plans keep opening views", () => {
  const { plans, applied } = countPlans([{ type: "open", id: 1, hides: [], closes: [], beside: undefined }], Infinity);
  assert.ok(plans < 1000 && applied <= 13 * 50, `${plans} plans opened ${applied} views`);
});

test("the runner waits even if a plan asks for the next one immediately", () => {
  const { plans } = countPlans([], 0);
  assert.ok(plans <= 60 * 55, `${plans} plans`);
});
