import { expect, test } from "vitest";
import { TEMPLATES } from "../templates";
import { checkSkipped } from "./skipped";

/** `a>c b c` has three questions, and the first goes to the last. */
function survey(outline: string): object {
  const questions = outline.split(" ").map((part) => {
    const [id, to] = part.split(">");
    return { id, type: "rating", title: id, next: to && [{ min: 4, to }] };
  });
  return { kind: "survey", questions };
}

test.each([
  ["a>end b", "a>end b x y", [2, 3]],
  ["a>c b c", "a>c x b c y", [1]],
  ["a b>end", "a x b>end", []],
  ["a>end b", "a>x b x", []],
  ["a b", "a>end b x", []],
])("an edit from %s to %s skips %j", (before, after, indexes) => {
  const paths = checkSkipped(survey(after), [survey(before)], "").map(({ path }) => path);
  expect(paths).toEqual(indexes.map((index) => `.questions[${index}].title`));
});

test("no template has a warning", () => {
  const payloads = TEMPLATES.map(({ definition }) => definition.engagement.payload);
  expect(payloads.flatMap((payload) => checkSkipped(payload, payloads, ""))).toEqual([]);
});
