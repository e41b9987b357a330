import assert from "node:assert/strict";
import { test } from "node:test";
import { isTranslucent } from "../src/ui/host-page/backdrop.ts";
import { type Area, type Layout, positionCard } from "../src/ui/tours/card-position.ts";
import type { Tour } from "../src/ui/content/payload.ts";
import { waysOn } from "../src/ui/tours/tour-card.ts";
import { type Marks, readMarks, type StopEvent, withEvent } from "../src/ui/tours/tour-record.ts";
import { allowsRescue, chooseRescue, isRescuePage } from "../src/ui/tours/tour-rescue.ts";

const area = (left: number, top: number, width: number, height: number): Area => ({ left, top, right: left + width, bottom: top + height });

test("a stop's if_missing wins, once a stop is finished", () => {
  for (const [ofTour, ofStop, finished, expected] of [
    [undefined, undefined, 1, true],
    ["wait", undefined, 1, false],
    [undefined, "wait", 1, false],
    ["show", undefined, 1, true],
    ["show", undefined, 0, false],
    ["show", "wait", 1, false],
    ["wait", "show", 1, true],
  ] as const) {
    const tour = { kind: "tour", if_missing: ofTour, stops: [{ title: "A" }, { title: "B", if_missing: ofStop }] } as Tour;
    assert.equal(allowsRescue(tour, 1, finished), expected, `${ofTour} ${ofStop} ${finished}`);
  }
});

test("a rescue stays on the trail and on the stop's own page", () => {
  for (const [isNamedByStop, isOnTrail, isNamedByPreviousStop, expected] of [
    [true, false, false, true],
    [false, true, false, true],
    [false, false, true, false],
    [false, undefined, true, true],
    [false, undefined, false, false],
  ] as const) {
    const facts = { isNamedByStop, isOnTrail, isNamedByPreviousStop };
    assert.equal(isRescuePage(facts), expected, JSON.stringify(facts));
  }
});

test("a rescue repeats a click only once, and respects the app's dialogs", () => {
  const usual = { isBlocked: false, wasPreviousStopInOverlay: false, canClickAgain: true, hasDeclined: false };
  for (const [facts, expected] of [
    [{}, "repeat"],
    [{ hasDeclined: true }, "detach"],
    [{ canClickAgain: false }, "detach"],
    [{ isBlocked: true }, undefined],
    [{ isBlocked: true, wasPreviousStopInOverlay: true }, "repeat"],
    [{ isBlocked: true, wasPreviousStopInOverlay: true, canClickAgain: false }, "detach"],
  ] as const) {
    assert.equal(chooseRescue({ ...usual, ...facts }), expected, JSON.stringify(facts));
  }
});

test("every rescue has Next", () => {
  const click = { title: "A", target: "a", advance: "click" } as const;
  const event = { title: "A", event: "saved" };
  for (const [stop, rescue, isPreview, expected] of [
    [{ title: "A" }, undefined, false, { isByClick: false, way: "next" }],
    [click, undefined, false, { isByClick: true }],
    [click, undefined, true, { isByClick: true, way: "next" }],
    [click, "repeat", false, { isByClick: true, way: "next" }],
    [click, "detach", false, { isByClick: false, way: "next" }],
    [event, undefined, false, { isByClick: false, way: "skip" }],
    [event, "detach", false, { isByClick: false, way: "next" }],
  ] as const) {
    assert.deepEqual(waysOn(stop, { rescue, isPreview }), expected);
  }
});

test("a stop that was seen is never missing", () => {
  const cases: [Marks, number, StopEvent, Marks][] = [
    [[], 0, "seen", ["seen"]],
    [[], 2, "missing", [null, null, "missing"]],
    [["missing"], 0, "seen", ["seen"]],
    [["missing"], 0, "passed", ["skipped"]],
    [["seen"], 0, "missing", ["seen"]],
    [["seen"], 0, "passed", ["seen"]],
    [["seen", "seen"], 0, "skipped", ["skipped", "seen"]],
    [["skipped"], 0, "seen", ["seen"]],
  ];
  for (const [before, index, event, after] of cases) assert.deepEqual(withEvent(before, index, event), after);
});

test("stored stops are merged, and other data is ignored", () => {
  assert.deepEqual(readMarks({ $stops: ["seen", "missing", 7] }, [null, "seen"]), ["seen", "seen", null]);
  for (const data of [null, "seen", { $stops: "seen" }]) assert.deepEqual(readMarks(data, ["seen"]), ["seen"]);
});

test("a card takes its side if it fits, and leaves the target's list free", () => {
  const target = area(400, 300, 100, 40);
  const list = area(400, 340, 200, 200);
  const phone = area(0, 0, 220, 600);
  const cases: [string, Partial<Layout>, number, number][] = [
    ["no target", { target: undefined }, 400, 350],
    ["default", {}, 350, 354],
    ["top", { side: "top" }, 350, 186],
    ["left", { side: "left" }, 186, 270],
    ["right", { side: "right" }, 514, 270],
    ["no room on its side", { side: "left", target: area(0, 300, 100, 40) }, 0, 354],
    ["no room anywhere", { target: area(0, 0, 1000, 800) }, 400, 700],
    ["list below", { popup: list }, 350, 186],
    ["list on its side", { side: "bottom", popup: list }, 350, 186],
    ["list below a header", { target: area(400, 0, 100, 40), popup: area(300, 40, 300, 200) }, 350, 254],
    ["item in a menu", { target: area(400, 400, 200, 30), popup: area(400, 300, 200, 200) }, 614, 365],
    ["list that fills a phone", { bounds: phone, target: area(0, 0, 100, 40), popup: area(0, 40, 220, 560) }, 0, 54],
  ];
  for (const [name, layout, left, top] of cases) {
    assert.deepEqual(positionCard({ width: 200, height: 100, bounds: area(0, 0, 1000, 800), target, ...layout }), { left, top }, name);
  }
});

test("a card in a dialog covers as few buttons as it can, and then as few fields", () => {
  const button = (left: number, top: number) => ({ area: area(left, top, 80, 30), isButton: true });
  const field = (top: number) => ({ area: area(0, top, 200, 30), isButton: false });
  for (const [controls, top] of [
    [[], 250],
    [[button(0, 280)], 500],
    [[button(0, 560)], 0],
    [[button(0, 560), field(10)], 250],
    [[button(0, 560), button(0, 10), field(260), field(300)], 250],
  ] as const) {
    assert.deepEqual(positionCard({ width: 200, height: 100, bounds: area(0, 0, 200, 600), controls }), { left: 0, top });
  }
});

test("a backdrop is neither opaque nor invisible", () => {
  for (const [backgroundColor, opacity, backdropFilter, expected] of [
    ["rgba(0, 0, 0, 0.8)", "1", "none", true],
    ["rgb(0, 0, 0)", "0.5", "none", true],
    ["oklab(0 0 0 / 0.5)", "1", "none", true],
    ["rgba(0, 0, 0, 0)", "1", "blur(4px)", true],
    ["rgb(255, 255, 0)", "1", "none", false],
    ["rgba(0, 0, 0, 0)", "1", "none", false],
    ["rgba(0, 0, 0, 0.8)", "0", "blur(4px)", false],
  ] as const) {
    assert.equal(isTranslucent({ backgroundColor, opacity, backdropFilter }), expected, `${backgroundColor} ${opacity}`);
  }
});
