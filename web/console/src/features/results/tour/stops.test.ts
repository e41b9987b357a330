import { expect, test } from "vitest";
import { describeStops } from "./stops";

test.each([
  [["seen", "seen"], "Seen: stops 1 and 2"],
  [[null, "missing", "seen"], "Seen: stop 3; Target missing: stop 2 (Search)"],
  [["skipped", "made up", "skipped"], "Skipped: stops 1 (Welcome) and 3"],
  ["seen", ""],
])("the stops %j are described", (stops, expected) => {
  const entries = describeStops(stops, ["Welcome", "Search"]);
  expect(entries.map((entry) => entry.join(": ")).join("; ")).toBe(expected);
});
