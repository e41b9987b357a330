import { expect, test } from "vitest";
import { toCsv } from "./csv";

test.each([
  ["=1+1", "'=1+1"],
  ["\uff1d1+1", "'\uff1d1+1"],
  ["-5", "'-5"],
  ["soon; =2;@a", `"soon;' =2;'@a"`],
  ["a\n+1", `"a\n'+1"`],
  ["a\t=1", "a\\u0009=1"],
  ["'=1", "'=1"],
  ["a-b=c", "a-b=c"],
])("the cell %j is no formula", (cell, expected) => {
  expect(toCsv([[cell]])).toBe(expected);
});

test("with semicolons, a comma starts no formula, and JSON keeps its value", () => {
  const csv = toCsv([["a,=1", '["a,=1",-2]']], { delimiter: ";", jsonColumns: [1] });
  expect(csv).toBe(`"a,'=1";"[""a,\\u003d1"",-2]"`);
});
