import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { otherColumns, withFewValues } from "./columns";
import { detectOrder } from "./dateOrder";
import { readDates } from "./dates";
import { readList } from "./parse";
import { readPastTime } from "./pastTime";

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

test.each(CASES.lists)("reads the dates of $text", (example) => {
  const { text, column, order, rejected = 0, expect: expected } = example;
  const list = readList(text, { column: "0" });
  const choices = { column: Number(column) ? String(column - 1) : column, order };
  const dates = readDates(list, new Map(list.ids.map((id) => [id, id])), choices, NOW);
  const days = [...dates.latest].map(([user, at]) => [user, new Date(at).toISOString().slice(0, 10)]);
  const question = { none: "no dates", "": "ask column" }[dates.column] ?? "ask order";
  expect(dates.order ? Object.fromEntries(days) : question).toEqual(expected);
  expect(dates.rejected).toHaveLength(rejected);
  const halfConverted = order ? undefined : dates.halfConverted;
  expect(halfConverted ?? dates.damaged?.cell).toBe(example["warns about"]);
});

test.each(CASES.zones)("%d minutes are the offset of %s", (minutes, names) => {
  for (const name of names.split(" ")) {
    const at = readPastTime(`2026-07-01 12:00 ${name}`, "day-first", NOW);
    expect(at, name).toBe(Date.parse("2026-07-01T12:00Z") - minutes * 60_000);
  }
});

test("an unknown zone is named as the cause", () => {
  expect(readPastTime("2026-12-03 14:05 XYZ", "day-first", NOW)).toContain("unknown time zone");
});

test.each(CASES.values)("finds the few values of $text", ({ text, expect: expected }) => {
  const found = withFewValues(otherColumns(readList(text)));
  expect(found.map(({ column, counts }) => [column.name, [...counts]])).toEqual(expected);
});

test("a very wide row adds a limited number of columns", () => {
  const list = readList(`user_id,date\nu1,2026-12-03\nu2,2026-12-03${",x".repeat(5_000)}`);
  expect(otherColumns(list)).toHaveLength(999);
  expect(readDates(list, new Map(list.ids.map((id) => [id, id])), {}, NOW).latest.size).toBe(2);
});
