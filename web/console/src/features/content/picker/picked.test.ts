import { expect, test } from "vitest";
import type { Stop } from "../payload";
import { applyWalk, findLead } from "./apply";
import { type Picked, readPicked } from "./picked";

const menu = { target: "#more", where: "/", advance: "click", isAdded: true };
const row = { target: ".row a", where: "/", advance: "click", isAdded: true };
const item = { target: "li", label: "Reports", where: "/jobs/*" };

test.each([
  [{ selector: { length: 1 } }],
  [{ stops: [] }],
  [{ stops: [menu] }],
  [{ stops: [item, { target: 7 }] }],
  [{ stops: [{ ...item, label: "x".repeat(201) }] }],
  [null],
])("the result %j is rejected", (data) => {
  expect(readPicked(data)).toBeUndefined();
});

test.each(["https://example.com/", "//example.com/", 7])("%j is not a stop's page", (page) => {
  expect(readPicked({ page, stops: [{ ...item, where: page }] })).toMatchObject({
    page: undefined,
    first: { where: undefined },
  });
});

test("a pick of a 0.8.0 client has a wildcard for each part of its address", () => {
  const data = { selector: "li:nth-of-type(2)", target: "li", label: "Reports", page: "/acme/jobs/#/7" };
  expect(readPicked(data)?.first).toMatchObject({ target: "li", label: "Reports", where: "/*/*/#/*" });
});

/** Applies a walk to the last of the stops. */
function apply(stops: Stop[], walk: object[]): Stop[] {
  const picked = readPicked({ stops: walk }) as Picked;
  return applyWalk(stops, stops.length - 1, { ...picked, lead: findLead(stops.at(-2), picked) });
}

const pickedItem = { title: "B", ...item, require_label: true };

test("a walk adds its clicks before the stop, and its later picks after it", () => {
  expect(apply([{ title: "B" }], [row, item, { target: "#save", where: "/" }])).toEqual([
    { title: "Continue here", target: ".row a", where: "/", advance: "click" },
    pickedItem,
    { title: "", target: "#save", where: "/" },
  ]);
});

test("a click on the previous stop's target advances that stop, and earlier clicks are not added again", () => {
  const previous = { title: "A", target: "#more" };
  expect(apply([previous, { title: "B" }], [row, menu, item])).toEqual([{ ...previous, advance: "click" }, pickedItem]);
});

test("a stop that waits for an event keeps it", () => {
  const stops = [
    { title: "A", target: "#more", event: "opened" },
    { title: "B", event: "saved" },
  ];
  expect(apply(stops, [menu, { ...item, advance: "click" }])).toEqual([stops[0], { ...pickedItem, event: "saved" }]);
});

test.each([
  ["Users", undefined, undefined],
  [{ en: "Users", de: "Benutzer" }, "Reports", "Reports"],
  [{ en: "Users", de: "Benutzer" }, "Users", { en: "Users", de: "Benutzer" }],
])("the label %j and the picked label %j give %j", (current, label, expected) => {
  expect(apply([{ title: "B", label: current }], [{ ...item, label }])[0]?.label).toEqual(expected);
});
