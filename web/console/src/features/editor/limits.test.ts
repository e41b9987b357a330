import { expect, test } from "vitest";
import type { Definition } from "@/api/types";
import { withRemovedLimits } from "./limits";

const unlimited: Definition = { audience: "everyone", engagement: { payload: {} } };
const limited: Definition = { ...unlimited, ends_at: 5, stop_after: { completed: 1 } };

test("a removed limit is sent as null", () => {
  expect(withRemovedLimits(unlimited, limited)).toEqual({ ...unlimited, ends_at: null, stop_after: null });
});

test("other limits stay as they are", () => {
  expect(withRemovedLimits(limited, limited)).toStrictEqual(limited);
  expect(withRemovedLimits(unlimited, unlimited)).toStrictEqual(unlimited);
});
