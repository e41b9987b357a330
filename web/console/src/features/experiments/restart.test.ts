import { expect, test } from "vitest";
import type { Definition } from "@/api/types";
import { restartsComparison } from "./restart";

const experiment = (main: string, own: string): Definition => ({
  audience: "everyone",
  engagement: { payload: { title: main } },
  goal: { event: "export" },
  variants: [
    { id: "a", weight: 1 },
    { id: "b", weight: 1, payload: { title: own } },
  ],
});

test("only an edit of what a variant shows restarts the comparison", () => {
  const before = experiment("A", "B");
  expect(restartsComparison(before, experiment("A", "C"))).toBe(true);
  expect(restartsComparison(before, experiment("C", "B"))).toBe(true);
  expect(restartsComparison(before, { ...before, name: "Renamed" })).toBe(false);
});
