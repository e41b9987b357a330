import { expect, test } from "vitest";
import { findOutdated, trackSources } from "../outdated";
import { copyQuestion, splitPasted } from "./copies";

const GRID = [
  { id: "a", type: "rating", title: "A" },
  { id: "b", type: "rating", title: "B", same_page: true, next: [{ min: 4, to: "c" }] },
  { id: "c", type: "text", title: "C" },
];

test("a copy of a grid's first row stays in the grid", () => {
  expect(copyQuestion(GRID[0], GRID, false)).toMatchObject({ index: 1, item: { same_page: true } });
});

test("a copy in a launched survey is last, without its page and rules", () => {
  const item = { id: expect.stringMatching(/^_/), type: "rating", title: "B" };
  expect(copyQuestion(GRID[1], GRID, true)).toEqual({ index: 3, item });
});

test("a rewritten copy has an outdated translation", () => {
  const survey = (titles: string) => ({
    kind: "survey",
    lang: "en",
    questions: [...titles].map((en, index) => ({ id: `q${index}`, type: "text", title: { en, de: "Ä" } })),
  });
  const sources = ["A", "AA", "AB", "AAB", "ACB"].map(survey).reduce(trackSources, {});
  expect(findOutdated(survey("ACB"), [sources]).map(({ original }) => original)).toEqual(["C", "B"]);
});

test.each([
  ["A\r\n\r\n B \r\n", ["A", "B"]],
  ["•\tA\n•\tB", ["A", "B"]],
  ["1. A\n2) B", ["A", "B"]],
  ["A\tB\n", ["A", "B"]],
  ["1 - 10\n1.5 or more\n- none", ["1 - 10", "1.5 or more", "- none"]],
  ["A, B\n", ["A, B"]],
])("splits %j", (text, expected) => {
  expect(splitPasted(text)).toEqual(expected);
});
