import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { readDates } from "./dates";
import { readList } from "./parse";
import { detectOrder, readPastTime } from "./pastTime";

const CASES = JSON.parse(
  readFileSync(new URL("../../../../../../tests/inputs/finish-dates.json", import.meta.url), "utf8"),
);
const NOW = Date.parse(CASES.now);

test.each(CASES.cells)("the cell %j is %s", (cell, expected) => {
  const { order } = detectOrder([cell]);
  const at = order && readPastTime(cell, order, NOW);
  const failure = order ? "error" : "ambiguous";
  expect(typeof at === "number" ? new Date(at).toISOString().replace(/\.\d+/, "") : failure).toBe(expected);
});

test.each(CASES.lists)("reads the dates of $text", ({ text, column, order, rejected = 0, expect: expected }) => {
  const list = readList(text, { column: "0" });
  const choices = { column: Number(column) ? String(column - 1) : column, order };
  const dates = readDates(list, new Map(list.ids.map((id) => [id, id])), choices, NOW);
  const days = [...dates.latest].map(([user, at]) => [user, new Date(at).toISOString().slice(0, 10)]);
  const question = { none: "no dates", "": "ask column" }[dates.column] ?? "ask order";
  expect(dates.order ? Object.fromEntries(days) : question).toEqual(expected);
  expect(dates.rejected).toHaveLength(rejected);
});
