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

test("the content is one setting, which includes variants that have their own", () => {
  const control = { id: "control", weight: 1, control: true };
  expect(merge(RETITLED, { variants: [control] }).conflicts).toEqual([]);
  for (const theirs of [{ remember: ["q"] }, { variants: [control, { id: "b", weight: 1, payload: {} }] }]) {
    expect(merge(RETITLED, { ...theirs, percent: 50 })).toEqual({
      definition: { ...BASE, ...RETITLED, percent: 50 },
      conflicts: ["Content"],
      keepsTheirs: true,
    });
  }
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
