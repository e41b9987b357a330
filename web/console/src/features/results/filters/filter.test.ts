import { expect, test } from "vitest";
import { periodsBetween } from "./dates";
import { readFilters } from "./filter";

const read = (query: string) => readFilters(new URLSearchParams(query), Date.UTC(2027, 0, 1));

test("presets and periods cross the end of a year", () => {
  expect(read("range=last-quarter").days).toEqual({ from: "2026-10-01", to: "2026-12-31" });
  expect(read("range=7d").days).toEqual({ from: "2026-12-26", to: "2027-01-01" });
  expect(periodsBetween("2026-W52", "2027-W01", "week")).toEqual(["2026-W52", "2026-W53", "2027-W01"]);
  expect(periodsBetween("2026-Q3", "2027-Q1", "quarter")).toEqual(["2026-Q3", "2026-Q4", "2027-Q1"]);
});

test("invalid parameters are errors", () => {
  const queries = ["range=x", "to=2027-02-30", "from=x", 'filter=["a","constructor",""]', 'filter=["a","between","1"]'];
  for (const query of queries) expect(read(query).error, query).not.toBeNull();
});
