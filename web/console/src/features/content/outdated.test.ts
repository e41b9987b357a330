import { expect, test } from "vitest";
import { findOutdated, trackSources } from "./outdated";

const survey = (...titles: [string, string][]) => ({
  kind: "survey",
  lang: "en",
  questions: titles.map(([en, de], index) => ({ id: `q${index}`, type: "text", title: { en, de } })),
});
const outdatedAfter = (...edits: unknown[]) =>
  findOutdated(edits.at(-1), [edits.reduce(trackSources, {})]).map(({ original }) => original);

test("a translation is outdated from a change of its original until it is edited", () => {
  const first = survey(["Why?", "Warum?"], ["How?", "Wie?"]);
  const rewritten = survey(["When?", "Warum?"], ["How?", "Wie?"]);
  expect(outdatedAfter(first, rewritten)).toEqual(["When?"]);
  expect(outdatedAfter(first, undefined, rewritten, survey(["How?", "Wie?"], ["When?", "Warum?"]))).toEqual(["When?"]);
  expect(outdatedAfter(first, rewritten, first)).toEqual([]);
  expect(outdatedAfter(first, rewritten, survey(["When?", "Wann?"]))).toEqual([]);
  expect(outdatedAfter(first, survey(["Why?", "Warum?"], ["What for?", "Warum?"]))).toEqual([]);
});
