import { expect, test } from "vitest";
import { toMailMerge } from "./links";

/** Returns a list as the node reads it. */
function listOf(columns: string[], rows: string[][], id_column = 0, delimiter = ",") {
  return { columns, rows, id_column, delimiter, users: rows.map((row) => row[id_column] ?? "") };
}

function lines(list: ReturnType<typeof listOf>): string[] {
  const tokens = new Map(list.users.map((id, index) => [id, `t${index}`]));
  return toMailMerge(list, tokens, "/s").trim().split("\r\n");
}

test("the file has the list's other columns and no earlier link", () => {
  expect(lines(listOf(["email", "user", "survey_token"], [["a@x", "ann", "old"]], 1))).toEqual([
    "email,user,survey_link,survey_token",
    "a@x,ann,/s#t0,t0",
  ]);
});

test("no cell can become a formula", () => {
  expect(lines(listOf(["user", "name"], [["=1+1", "x,@y"]], 0, ";"))[1]).toBe(`'=1+1;"x,'@y";/s#t0;t0`);
});

test.each([
  [["ann", "+1 555 0100"], "ann,+1 555 0100"],
  [["+49\u00a0(0)30/12-34", "-1.5"], "+49\u00a0(0)30/12-34,-1.5"],
  [["+1+1", "-()"], "'+1+1,'-()"],
  [["=1", "+1 555 x2"], "'=1,'+1 555 x2"],
  [["+1", "+2", "a;b"], `'+1,+2,"a;b"`],
  [["+1", "+2", "a\nb"], `'+1,+2,"a\nb"`],
])("only a harmless number keeps its sign in %j", (row, expected) => {
  const columns = row.map((_, index) => `c${index}`);
  expect(lines(listOf(columns, [row]))[1]).toBe(`${expected},/s#t0,t0`);
});

test("a looked-up list keeps each user's first address", () => {
  const entries = new Map(Object.entries({ ann: "A@x", bob: "b@x" }));
  const tokens = new Map(Object.entries({ ann: "t0", bob: "t1" }));
  const list = listOf(["user"], [["A@x"], ["a2@x"], ["b@x"]]);
  expect(toMailMerge(list, tokens, "/s", { entries, userByEntry: new Map(), unmatched: [] })).toBe(
    "\ufeffemail,survey_link,survey_token\r\nA@x,/s#t0,t0\r\nb@x,/s#t1,t1\r\n",
  );
});

test("a looked-up list gets no second column named email", () => {
  const lookup = { entries: new Map([["ann", "a@x"]]), userByEntry: new Map(), unmatched: [] };
  const file = toMailMerge(listOf(["user", "email"], [["a@x", "a@y"]]), new Map([["ann", "t0"]]), "/s", lookup);
  expect(file).toBe("\ufeffuser,email,survey_link,survey_token\r\na@x,a@y,/s#t0,t0\r\n");
});
