import { expect, test } from "vitest";
import { hasExclusion, toggleExclusion } from "./exclusion";
import { toAudienceForm } from "./form";

const nps = { id: "nps", verb: "has not seen" };

test.each(["everyone", { match: { plan: "pro", seats: { $gt: 5 } } }, { match: { $or: [{ a: 1 }, { b: 2 }] } }])(
  "an exclusion can be added to %j and removed again",
  (audience) => {
    const before = toAudienceForm(audience);
    const after = toggleExclusion(before, nps);
    expect([hasExclusion(before, nps), hasExclusion(after, nps)]).toEqual([false, true]);
    expect(toggleExclusion(after, nps)).toEqual(before);
  },
);

test("a list, login details and unfinished rules cannot take an exclusion", () => {
  const unfinished = { ...toAudienceForm("everyone"), kind: "rules" };
  for (const form of [toAudienceForm("listed"), toAudienceForm({ tags: { plan: ["pro"] } }), unfinished])
    expect(toggleExclusion(form, nps)).toBeUndefined();
});
