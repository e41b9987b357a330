import { expect, test } from "vitest";
import { findCloseMatch } from "./closeMatch";

test("a close match differs by case, separators or a typing error", () => {
  const known = ["checkouts", "checkout", "first_name", "last_name", "Order Completed", "go"];
  const typed = ["Checkout", "chekout", "firstName", "frist_name", "order_completed", "no", "export", ""];
  expect(typed.map((name) => findCloseMatch(name, known))).toEqual([
    ...["checkout", "checkout", "first_name", "first_name", "Order Completed"],
    ...[undefined, undefined, undefined],
  ]);
});
