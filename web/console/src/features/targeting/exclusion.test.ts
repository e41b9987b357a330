import { expect, test } from "vitest";
import { excludesViewers, toggleViewers } from "./exclusion";
import { toAudienceForm } from "./form";

test.each(["everyone", { match: { plan: "pro", seats: { $gt: 5 } } }, { match: { $or: [{ a: 1 }, { b: 2 }] } }])(
  "an exclusion can be added to %j and removed again",
  (audience) => {
    const before = toAudienceForm(audience);
    const after = toggleViewers(before, "nps");
    expect([excludesViewers(before, "nps"), excludesViewers(after, "nps")]).toEqual([false, true]);
    expect(toggleViewers(after, "nps")).toEqual(before);
  },
);

test("a list, login details and unfinished rules cannot take an exclusion", () => {
  const unfinished = { ...toAudienceForm("everyone"), kind: "rules" };
  for (const form of [toAudienceForm("listed"), toAudienceForm({ tags: { plan: ["pro"] } }), unfinished])
    expect(toggleViewers(form, "nps")).toBeUndefined();
});
