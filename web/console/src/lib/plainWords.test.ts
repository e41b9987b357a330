import { expect, test } from "vitest";
import { inPlainWords } from "./plainWords";

test("the advice about login details also suits an audience that already has rules", () => {
  expect(inPlainWords("store the values as attributes, and test them with `match`")).toBe(
    "store the values as attributes, and test those attributes in the audience's rules",
  );
});
