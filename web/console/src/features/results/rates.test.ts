import { expect, test } from "vitest";
import { clickRate, completionRate, countRemoved, dismissalRate, responseRate } from "./rates";

const totals = { shown: 10, steps: [6, 4], completed: 4, dismissed: 3 };
const survey = { kind: "survey", responses: 6, totals };
const of10 = (count: number) => ({ count, shown: 10 });

test("removed responses change no rate, and are counted", () => {
  for (const responses of [6, 5, 0]) {
    const campaign = { ...survey, responses };
    expect([responseRate(campaign), completionRate(campaign)]).toEqual([of10(6), of10(4)]);
    expect(countRemoved(campaign)).toBe(6 - responses);
  }
});

test("answers without a step count as responses, up to the number shown", () => {
  expect(responseRate({ ...survey, responses: 8 })).toEqual(of10(8));
  expect(responseRate({ ...survey, responses: 11 })).toEqual(of10(10));
});

test("a rate with an unknown count is null", () => {
  expect(responseRate({ ...survey, automatic: false })).toBeNull();
  expect(responseRate({ ...survey, totals: { ...totals, shown: 0 } })).toBeNull();
  expect(responseRate({ ...survey, kind: "tour" })).toBeNull();
  expect(responseRate({ ...survey, kind: null, responses: 0 })).toBeNull();
  expect(dismissalRate({ ...survey, engagement: { snooze: "1d" } })).toBeNull();
});

test("steps without responses are normal for a tour", () => {
  expect(countRemoved({ kind: "tour", responses: 0, totals })).toBe(0);
});

test("declines do not hide a removed click", () => {
  const banner = { kind: "banner", responses: 6, totals: { ...totals, steps: [4] } };
  expect(clickRate(banner, { clicks: 3, declines: 3 })).toEqual(of10(4));
  expect(clickRate(banner, { clicks: 4, declines: 2 })).toEqual(of10(4));
});
