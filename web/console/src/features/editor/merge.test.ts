import { expect, test } from "vitest";
import type { Definition } from "@/api/types";
import { type Merge, mergeEdits } from "./merge";

const BASE: Definition = { audience: "everyone", percent: 10, engagement: { payload: { title: "Old" }, snooze: "1d" } };
const withEngagement = (fields: object): Partial<Definition> => ({ engagement: { ...BASE.engagement, ...fields } });
const RETITLED = withEngagement({ payload: { title: "New" } });

const merge = (mine: Partial<Definition>, theirs: Partial<Definition>): Merge =>
  mergeEdits({ before: BASE, after: { ...BASE, ...mine } }, { before: BASE, after: { ...BASE, ...theirs } });

test("different settings merge, including removed ones", () => {
  const theirs = { name: "Theirs", ...withEngagement({ snooze: undefined, priority: 5 }) };
  const { definition, conflicts } = merge({ ...RETITLED, percent: undefined, record: [] }, theirs);
  expect(conflicts).toEqual([]);
  const engagement = { payload: { title: "New" }, priority: 5 };
  expect(definition).toEqual({ audience: "everyone", name: "Theirs", engagement });
});

test("the same change on both sides is no conflict", () => {
  expect(merge({ percent: 50 }, { percent: 50 }).conflicts).toEqual([]);
  expect(merge({ percent: 50 }, { percent: 60 })).toMatchObject({ conflicts: ["Percentage"], keepsTheirs: false });
});

const text = (id: string, title = id): object => ({ id, type: "text", title });
const survey = (questions: object[], fields = {}): Definition => ({
  engagement: { payload: { kind: "survey", questions }, steps: questions.length },
  ...fields,
});
const SURVEY = survey([text("a"), text("b")], { remember: ["a"] });
const mergeSurveys = (mine: Definition, theirs: Definition): Merge =>
  mergeEdits({ before: SURVEY, after: { ...SURVEY, ...mine } }, { before: SURVEY, after: { ...SURVEY, ...theirs } });

test.each([
  [
    "different questions",
    [text("a", "Mine"), text("b")],
    [text("a"), text("b", "Theirs")],
    [text("a", "Mine"), text("b", "Theirs")],
  ],
  [
    "a new question",
    [text("a", "Mine"), text("b")],
    [text("c"), text("a"), text("b")],
    [text("c"), text("a", "Mine"), text("b")],
  ],
  ["a moved question", [text("b"), text("a")], [text("a", "Theirs"), text("b")], [text("b"), text("a", "Theirs")]],
  ["a removed question", [text("a")], [text("a", "Theirs"), text("b")], [text("a", "Theirs")]],
])("edits with %s are both kept", (_, mine, theirs, expected) => {
  expect(mergeSurveys(survey(mine), survey(theirs))).toEqual({
    definition: survey(expected, { remember: ["a"] }),
    conflicts: [],
    keepsTheirs: true,
  });
});

test("a conflict names its field, and keeps their other questions", () => {
  const merged = mergeSurveys(
    survey([text("a", "Mine"), text("b")]),
    survey([text("a", "Theirs"), text("b", "Theirs")]),
  );
  expect(merged).toMatchObject({ conflicts: ["Question 1 › Title"], keepsTheirs: true });
  expect(merged.definition.engagement).toEqual(survey([text("a", "Mine"), text("b", "Theirs")]).engagement);
});

test.each([
  ["both change the list", [text("b"), text("a")], [text("a"), text("b"), text("c")]],
  ["they remove my question", [text("a"), text("b", "Mine")], [text("a")]],
  ["I remove their question", [text("a")], [text("a"), text("b", "Theirs")]],
])("my questions win as a conflict if %s", (_, mine, theirs) => {
  expect(mergeSurveys(survey(mine), survey(theirs))).toEqual({
    definition: survey(mine, { remember: ["a"] }),
    conflicts: ["Question"],
    keepsTheirs: false,
  });
});

test("remembered answers and variants merge with the content", () => {
  expect(mergeSurveys({ ...SURVEY, remember: [] }, { ...SURVEY, remember: ["a", "b"] }).definition.remember).toEqual([
    "b",
  ]);
  const variants = [{ id: "b", weight: 1, payload: {} }];
  expect(merge(RETITLED, { variants })).toMatchObject({ definition: { ...RETITLED, variants }, conflicts: [] });
});

test("how a campaign opens is one setting", () => {
  const { definition, conflicts } = merge({ on_request: "once" }, { on_request: "repeat", automatic: false });
  expect([definition, conflicts]).toEqual([{ ...BASE, on_request: "once" }, ["Opening"]]);
});

test("the node's normalization is not their change", () => {
  const before = { ...BASE, ...withEngagement({ snooze: "24h" }) };
  const mine = { before, after: { ...BASE, ...withEngagement({ snooze: "2d" }) } };
  expect(mergeEdits(mine, { before: BASE, after: { ...BASE, percent: 50 } }).conflicts).toEqual([]);
});
