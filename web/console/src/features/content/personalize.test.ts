import { expect, test } from "vitest";
import { personalize } from "./personalize";

test("a placeholder that is not filled in shows its fallback, if it has one", () => {
  const view = personalize(
    { kind: "toast", title: "{{name|there}} {{plan|free}} {{team}}" },
    new Map([["name", "Al"]]),
  );
  expect(view.title).toBe("Al free {{team}}");
});
