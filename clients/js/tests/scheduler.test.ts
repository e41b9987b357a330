/**
 * The scheduler's rules for a page with several slots. tests/conformance/screen-scenarios.json has those for a phone.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { ViewFacts } from "../src/scheduler/facts.ts";
import { Page, URGENT } from "./lib/page.ts";

const PROMPT = { ...URGENT, settlesWhenShown: false };

test("each slot has one view, and nothing opens beside a centered one", () => {
  const page = new Page().add("news", "banner").add("nps", "survey").add("tip", "toast").add("offer", "modal").add("start", "checklist");
  assert.deepEqual(page.screen, ["news", "nps", "offer"]);
  assert.deepEqual(page.remove("nps").screen, ["news", "offer"]);
  assert.deepEqual(page.remove("offer").screen, ["news", "tip", "start"]);
});

test("a view that awaits its grant leaves its slot to the next", () => {
  assert.deepEqual(new Page().add("one", "survey", { awaitsGrant: true }).add("two", "survey").screen, ["two"]);
});

const HELD = { awaitsToken: true, priority: 90 };

test("a view that awaits the token keeps its turn ahead of lower views that compete with it", () => {
  const page = new Page().add("held", "survey", HELD).add("low", "survey", { priority: 10 });
  assert.deepEqual(page.screen, []);
  assert.deepEqual(page.change("held", { awaitsToken: false }).screen, ["held"]);
  assert.deepEqual(new Page().add("held", "survey", HELD).add("low", "survey").remove("held").screen, ["low"]);
  assert.deepEqual(new Page().add("held", "survey", HELD).add("low", "modal").screen, []);
  assert.deepEqual(new Page().add("held", "modal", HELD).add("low", "banner").screen, []);
  assert.deepEqual(new Page().add("held", "survey", { ...HELD, usesCap: true }).add("low", "banner", { usesCap: true }).screen, []);
});

test("a view that awaits the token delays no view that is its equal, ranks higher or does not compete", () => {
  for (const facts of [{ priority: 90 }, URGENT, { requestOrder: 0 }, { isTest: true }]) {
    assert.deepEqual(new Page().add("held", "survey", HELD).add("other", "survey", facts).screen, ["other"]);
  }
  assert.deepEqual(new Page().add("held", "survey", { ...HELD, usesCap: true }).add("low", "banner").screen, ["low"]);
  assert.deepEqual(new Page().add("held", "survey", HELD).add("low", "banner", { usesCap: true }).screen, ["low"]);
});

test("a view that awaits more than the token delays nothing", () => {
  for (const facts of [{ hasPlace: false }, { delayLeftMs: 5000 }, { isAllowed: false }, { isBlocked: true }, { awaitsGrant: true }]) {
    assert.deepEqual(new Page().add("held", "survey", { ...HELD, ...facts }).add("low", "survey").screen, ["low"]);
  }
  assert.deepEqual(new Page().add("open", "survey").add("held", "survey", HELD).add("low", "modal").screen, ["open", "low"]);
});

test("a new view without its page is deferred immediately, and one in progress after two seconds", () => {
  assert.deepEqual(new Page().add("nps", "survey", { hasPlace: false }).log, ["defer nps"]);
  const page = new Page().add("nps", "survey").change("nps", { hasPlace: false }).wait(1999);
  assert.deepEqual(page.log, ["ack nps"]);
  assert.deepEqual(page.wait(1).log, ["ack nps", "defer nps"]);
});

test("a new view frees the cap while it waits for its slot, but not for a dialog", () => {
  assert.deepEqual(new Page().add("tip", "toast", { usesCap: true, isBlocked: true }).log, []);
  assert.deepEqual(new Page().add("one", "toast").add("two", "toast", { usesCap: true }).log, ["defer two"]);
});

test("a thank-you message makes room after five seconds", () => {
  const page = new Page().add("nps", "survey").add("tip", "toast").change("nps", { isFinished: true });
  assert.deepEqual(page.wait(4999).screen, ["nps"]);
  assert.deepEqual(page.wait(1).screen, ["tip"]);
});

test("S2: a message is acked after one continuous second, or before an action", () => {
  for (const interrupt of [
    (page: Page) => page.set({ isVisible: false }).wait(5000).set({ isVisible: true }),
    (page: Page) => page.change("tip", { presence: "covered" }).wait(5000).change("tip", { presence: "visible" }),
    (page: Page) => page.set({ freshness: "slept", sleepCount: 1 }).wait(999).set({ sleepCount: 2 }),
    (page: Page) => page.change("tip", { hasPlace: false }).change("tip", { hasPlace: true }),
  ]) {
    const page = interrupt(new Page().add("tip", "toast").wait(999)).wait(999);
    assert.deepEqual(page.log, []);
    assert.deepEqual(page.wait(9000).log, ["ack tip"]);
  }
  assert.deepEqual(new Page().add("tip", "toast").change("tip", { wasActedOn: true }).log, ["ack tip"]);
  assert.deepEqual(new Page().add("pay", "modal", { settlesWhenShown: false }).log, ["ack pay"]);
  assert.deepEqual(new Page().add("nps", "survey", { settlesWhenShown: true }).wait(5000).log, []);
});

test("S3: after a sleep, only a view that the user has begun opens before the confirmation", () => {
  const page = new Page().add("seen", "survey", { slot: "top" }).add("begun", "survey", { isBegun: true });
  page.add("new", "toast", { slot: "bottom", hasPlace: false });
  for (const name of ["seen", "begun"]) page.change(name, { hasPlace: false });
  page.set({ freshness: "slept" });
  for (const name of ["seen", "begun", "new"]) page.change(name, { hasPlace: true });
  assert.deepEqual(page.screen, ["begun"]);
  assert.deepEqual(page.set({ freshness: "confirmed" }).screen, ["seen", "begun", "new"]);
});

test("S3: an open urgent view waits after a sleep, but not after an app switch", () => {
  const page = new Page().add("news", "banner").add("pay", "modal", URGENT);
  assert.deepEqual(page.set({ freshness: "returned" }).screen, ["news", "pay"]);
  assert.deepEqual(page.set({ freshness: "slept" }).screen, ["news"]);
  assert.deepEqual(page.set({ freshness: "confirmed" }).screen, ["news", "pay"]);
});

test("S3: a restored page keeps only what no later page can have changed", () => {
  const screenAfter = (restore: "direct" | "later_page"): string[] => {
    const page = new Page().add("terms", "banner", { settlesWhenShown: false }).add("begun", "survey", { isBegun: true });
    page.add("read", "toast", { slot: "bottom", isSettled: true }).add("pay", "modal", PROMPT);
    return page.set({ restore }).screen;
  };
  assert.deepEqual([screenAfter("direct"), screenAfter("later_page")], [["terms", "begun"], ["begun"]]);
});

test("S3: a sign-out removes notices", () => {
  assert.deepEqual(new Page().add("code", "toast", { source: "notice" }).set({ isSignedOut: true }).screen, []);
});

test("S4: an urgent view opens over any other view and while the user types, and the other view returns", () => {
  for (const other of [{}, { requestOrder: 1 }, { isTest: true }, { priority: 100 }]) {
    for (const kind of ["tour", "modal", "survey"] as const) {
      for (const urgentKind of ["toast", "modal"] as const) {
        const page = new Page().add("other", kind, other).set({ isTyping: true }).add("urgent", urgentKind, URGENT).wait(60_000);
        assert.deepEqual(page.screen, kind === "survey" && urgentKind === "modal" ? ["other", "urgent"] : ["urgent"]);
        assert.deepEqual(page.remove("urgent").screen, ["other"]);
      }
    }
  }
});

test("S4: an urgent view still needs its page, its delay, the app's permission and its grant", () => {
  for (const obstacle of [{ hasPlace: false }, { delayLeftMs: 1000 }, { isAllowed: false }, { awaitsGrant: true }]) {
    assert.deepEqual(new Page().add("tour", "tour").add("pay", "modal", { ...URGENT, ...obstacle }).screen, ["tour"]);
  }
});

test("S4: an urgent view waits for another until that has settled and was read", () => {
  const prompts = new Page().add("one", "modal", { ...URGENT, settlesWhenShown: false }).add("two", "modal", URGENT);
  assert.deepEqual(prompts.wait(60_000).screen, ["one"]);
  const codes = new Page().add("one", "toast", URGENT).add("two", "toast", URGENT);
  assert.deepEqual(codes.wait(4999).screen, ["one"]);
  assert.deepEqual(codes.wait(60_000).screen, ["two"]);
});

test("S4: a request displaces an urgent view that the user has seen", () => {
  const page = new Page().add("pay", "toast", { ...URGENT, settlesWhenShown: false }).wait(100).add("help", "survey", { requestOrder: 1 });
  assert.deepEqual(page.wait(10_000).screen, ["help"]);
  assert.deepEqual(page.remove("help").screen, ["pay"]);
});

test("S4: a repeated request displaces an urgent view again", () => {
  const page = new Page().add("help", "survey", { requestOrder: 0 }).add("pay", "toast", PROMPT);
  assert.deepEqual(page.change("help", { requestOrder: 1 }).screen, ["pay"]);
  assert.deepEqual(page.change("help", { repeatedRequests: 1 }).screen, ["help"]);
});

test("S4: an urgent message opens beside the survey that has the focus", () => {
  for (const slot of ["corner", "center", "top"] as const) {
    for (const kind of ["toast", "banner"] as const) {
      const page = new Page().add("nps", "survey", { slot, hasFocus: true, typedAt: 0 }).add("pay", kind, PROMPT);
      assert.deepEqual(page.screen, ["nps", "pay"]);
      assert.ok(!page.log.includes("focus pay"));
    }
  }
});

test("S4: without room, an urgent view waits for a pause, for five seconds at most, and takes the focus", () => {
  for (const [kind, facts] of [["toast", { isCramped: true }], ["survey", {}]] as const) {
    const openedAt = (typesUntil: number): number => {
      const page = new Page().add("nps", "survey", { hasFocus: true, typedAt: 0 }).add("pay", kind, { ...PROMPT, ...facts });
      while (!page.screen.includes("pay")) {
        if (page.facts.now <= typesUntil) page.change("nps", { typedAt: page.facts.now });
        page.wait(500);
      }
      assert.deepEqual([page.screen, page.log.includes("focus pay")], [["pay"], true]);
      return page.facts.now;
    };
    assert.deepEqual([openedAt(0), openedAt(1000), openedAt(60_000)], [2000, 3000, 5000]);
  }
});

test("S4: text outside an urgent view locks it again", () => {
  const page = new Page().add("pay", "modal", PROMPT).wait(6000).set({ lastKeyAt: 6000 });
  assert.deepEqual(page.log, ["ack pay", "unlock pay"]);
  assert.deepEqual(page.change("pay", { strayTextAt: 6000 }).wait(999).log.slice(2), ["lock pay"]);
  assert.deepEqual(page.wait(1).log.slice(2), ["lock pay", "unlock pay"]);
});

test("S4: keys keep an urgent view locked, and taps do for five seconds", () => {
  const unlockedAt = (input: "lastKeyAt" | "lastTapAt" | "none"): number => {
    const page = new Page().add("pay", "modal", URGENT);
    while (!page.log.includes("unlock pay")) {
      if (input !== "none" && page.facts.now <= 20_000) page.set({ [input]: page.facts.now });
      page.wait(500);
    }
    return page.facts.now;
  };
  assert.deepEqual([unlockedAt("none"), unlockedAt("lastTapAt"), unlockedAt("lastKeyAt")], [1000, 5000, 21_000]);
});

test("S4: a settled toast makes room after five seconds, unless the user is at it", () => {
  const screenAfter = (ms: number, toast: Partial<ViewFacts>, priority = 1) =>
    new Page().add("tip", "toast", toast).add("nps", "survey", { priority }).wait(ms).screen;
  assert.deepEqual([screenAfter(4999, {}), screenAfter(5000, {}), screenAfter(60_000, {}, 0)], [["tip"], ["nps"], ["tip"]]);
  for (const toast of [{ hasFocus: true }, { hasPointer: true }, { settlesWhenShown: false }]) {
    assert.deepEqual(screenAfter(60_000, toast), ["tip"]);
  }
  assert.deepEqual(new Page().add("tip", "toast").add("nps", "survey", { priority: 1 }).wait(5000).remove("nps").screen, ["tip"]);
});

test("S5: a ttl removes every view that the user has not begun", () => {
  const page = new Page().add("code", "banner", { ttlLeftMs: 5000 }).add("nps", "survey", { ttlLeftMs: 5000, isBegun: true });
  assert.deepEqual(page.set({ isConnected: false }).wait(4999).screen, ["code", "nps"]);
  assert.deepEqual(page.wait(1).screen, ["nps"]);
});

test("S5: the end of its lifetime stops a new view, but not one on screen", () => {
  const page = new Page().add("one", "survey", { opensWithinMs: 5000 }).add("two", "survey", { opensWithinMs: 5000 });
  assert.deepEqual(page.wait(6000).screen, ["one"]);
  assert.deepEqual(page.remove("one").screen, []);
});

test("S7: a prompt, a request and a second urgent toast settle, the latest first", () => {
  const page = new Page().add("pay", "toast", PROMPT).wait(1000).add("help", "survey", { requestOrder: 1 }).add("code", "toast", URGENT);
  assert.deepEqual(page.wait(60_000).screen, ["code"]);
  assert.deepEqual(page.remove("code").screen, ["help"]);
  assert.deepEqual(page.remove("help").screen, ["pay"]);
});

test("S7: a request does not let a queued urgent view jump the queue", () => {
  const page = new Page().add("one", "toast", PROMPT).add("two", "toast", PROMPT).add("help", "survey", { requestOrder: 2 });
  assert.deepEqual(page.wait(60_000).screen, ["help"]);
  assert.deepEqual(page.remove("help").screen, ["one"]);
  assert.deepEqual(page.remove("one").screen, ["two"]);
});

test("S7: an urgent view that waits for its page neither blocks nor displaces a later one", () => {
  const page = new Page().add("one", "toast", { ...PROMPT, hasPlace: false }).add("two", "toast", PROMPT);
  assert.deepEqual(page.change("one", { hasPlace: true }).screen, ["two"]);
});

test("S7: the toast about a failed request displaces a requested view, but no later prompt", () => {
  const result = { source: "request_result", requestOrder: -1 } as const;
  const requested = () => new Page().add("help", "survey", { requestOrder: 0 });
  assert.deepEqual(requested().add("sorry", "toast", result).screen, ["sorry"]);
  assert.deepEqual(requested().add("pay", "toast", PROMPT).add("sorry", "toast", result).screen, ["pay"]);
});
