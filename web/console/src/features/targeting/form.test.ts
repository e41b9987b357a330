import { expect, test } from "vitest";
import type { Definition } from "@/api/types";
import { describeSettings } from "./describe";
import { applyTargeting, type TargetingForm, toAudienceForm, toTargetingForm, withTriggerKind } from "./form";
import { MATCH_NOTHING } from "./rules/condition";
import { parseList, quote } from "./values";

const PLAIN: Definition = { audience: "everyone", engagement: { payload: {} } };
const VARIANTS = [
  ...[
    {},
    { a: 5 },
    { a: "5" },
    { a: { $eq: 5 } },
    { a: true },
    { a: "yes" },
    { a: null },
    ...[
      { state: "completed" },
      { variant: "b" },
      { "answer.a": 1 },
      { "answer.a": "1" },
      { "answer.a": { $lt: 1 } },
    ].map((match) => ({ $campaign: { id: "c", match } })),
    { $or: [{ a: 1, b: 2 }] },
  ].map((match) => ({ audience: { match } })),
  ...[{}, { count: 2 }, { delay: "1500ms" }, { expires: "2h" }, { match: { a: 1 } }].map((rest) => ({
    trigger: { event: "e", ...rest },
  })),
  ...[
    { ttl: "1h" },
    { max_offers: 2 },
    { targets: "all" },
    { window: "36h" },
    { show_on: { a: 1 } },
    { future: 1 },
  ].map((rest) => ({ engagement: { payload: {}, ...rest } })),
  ...[0, 10.21, 10.22].map((percent) => ({ percent })),
  ...[0, 1, 1000].map((ms) => ({ starts_at: 1.9e12 + ms })),
  ...["once", "repeat", undefined].map((on_request) => ({ on_request, automatic: false })),
  ...["once", "repeat"].map((on_request) => ({ on_request })),
  { visitors: true },
  { audience: JSON.parse('{"match": {"__proto__": 1}}') },
  { audience: { tags: { a: ["5"] } } },
  {},
].map((settings) => ({ ...PLAIN, ...settings }) as Definition);

function edit(base: Definition, change?: (form: TargetingForm) => unknown): ReturnType<typeof applyTargeting> {
  const form = JSON.parse(JSON.stringify(toTargetingForm(base)));
  change?.(form);
  return applyTargeting(form, base);
}

test("an untouched form returns the same definition", () => {
  for (const definition of VARIANTS) expect(edit(definition)).toEqual({ definition, problems: [] });
});

test("different settings have different descriptions", () => {
  expect(new Set(VARIANTS.map((variant) => JSON.stringify(describeSettings(variant)))).size).toBe(VARIANTS.length);
});

test("a new rule keeps the others, and selects no one until it is complete", () => {
  const match = { team: { $in: ["42", 42] }, seats: { $gt: 1, $lt: 9 }, constructor: { $ne: null } };
  const add = (name: string, value: string) =>
    edit({ ...PLAIN, audience: { match } }, (form) => form.audience.match.rules.push({ name, operator: "is", value }));
  expect(add("plan", "pro").definition).toEqual({
    ...PLAIN,
    audience: { match: { ...match, plan: "pro" } },
    record: ["plan"],
  });
  expect(add("team", "7").definition.audience).toHaveProperty("match.$and.length", 5);
  for (const { definition, problems } of [add("plan", " "), add("", "pro"), add("seats", ">5")]) {
    expect([definition.audience, problems.length]).toEqual([{ match: MATCH_NOTHING }, 1]);
  }
});

test("at most 16 attributes are recorded by default", () => {
  const audience = toAudienceForm({ match: Object.fromEntries([..."abcdefghijklmnopq"].map((name) => [name, 1])) });
  expect(edit(PLAIN, (form) => Object.assign(form, { audience })).definition.record).toHaveLength(16);
});

test("event properties are recorded only while there is a trigger", () => {
  const form = toTargetingForm({ ...PLAIN, trigger: { event: "solved" }, record: ["plan", "$event.agent"] });
  const removedTwice = withTriggerKind(withTriggerKind(form, "none"), "none");
  expect(removedTwice.record.included).toEqual(["plan"]);
  expect(withTriggerKind(removedTwice, form.trigger.kind).record.included).toEqual(["plan", "$event.agent"]);
});

test("quoted values survive a list", () => {
  const values = ["a, b", " c", '5"', ">5", "x;y", "", "a\\b"];
  expect(parseList(values.map(quote).join(", "))).toEqual(values);
});
