import { expect, test } from "vitest";
import { describeDays, periodsBetween } from "./dates";
import { readFilters } from "./filter";
import { previousPeriod } from "./previous";

const read = (query: string) => readFilters(new URLSearchParams(query), Date.UTC(2027, 0, 1));

test("presets and periods cross the end of a year", () => {
  expect(read("range=last-quarter").days).toEqual({ from: "2026-10-01", to: "2026-12-31" });
  expect(read("range=7d").days).toEqual({ from: "2026-12-26", to: "2027-01-01" });
  expect(periodsBetween("2026-W52", "2027-W01", "week")).toEqual(["2026-W52", "2026-W53", "2027-W01"]);
  expect(periodsBetween("2026-Q3", "2027-Q1", "quarter")).toEqual(["2026-Q3", "2026-Q4", "2027-Q1"]);
});

test("the previous period follows the calendar, and is as long as the part that has passed", () => {
  const now = Date.UTC(2027, 2, 10, 8, 30);
  function previous(query: string): string | null {
    const period = previousPeriod(readFilters(new URLSearchParams(query), now).selection, now);
    return period && [period.from, period.to].map((ms) => new Date(ms).toISOString().slice(0, 13)).join(" ");
  }
  expect(previous("range=last-month")).toBe("2027-01-01T00 2027-02-01T00");
  expect(previous("range=this-quarter")).toBe("2026-10-01T00 2026-12-08T09");
  expect(previous("range=7d")).toBe("2027-02-25T00 2027-03-03T09");
  expect(previous("from=2027-01-05&to=2027-01-06")).toBe("2027-01-03T00 2027-01-05T00");
  expect(["", "to=2027-01-06", "from=2028-01-01"].map(previous)).toEqual([null, null, null]);
});

test("invalid parameters are errors", () => {
  const queries = ["range=x", "to=2027-02-30", "from=x", 'filter=["a","constructor",""]', 'filter=["a","between","1"]'];
  for (const query of queries) expect(read(query).error, query).not.toBeNull();
});

test("a printed date range can be open at either end", () => {
  const texts = ["", "range=7d", "from=2026-05-01", "to=2026-05-01"].map((query) => describeDays(read(query).days));
  expect(texts).toEqual([
    "All time",
    "26 Dec 2026 to 1 Jan 2027 (UTC)",
    "From 1 May 2026 (UTC)",
    "Up to 1 May 2026 (UTC)",
  ]);
});
