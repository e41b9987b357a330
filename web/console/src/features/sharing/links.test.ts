import { expect, test } from "vitest";
import { type Layout, readList } from "@/features/targeting/list/parse";
import { toMailMerge } from "./links";

function lines(text: string, choices?: Partial<Layout>): string[] {
  const list = readList(text, choices);
  const tokens = new Map(list.ids.map((id, index) => [id, `t${index}`]));
  return toMailMerge(list, tokens, "/s").trim().split("\r\n");
}

test("the file has each user once, with the list's other columns and no earlier link", () => {
  expect(lines("email,user,survey_token\na@x,ann,old\nb@x,ann,old\nc@x,,old")).toEqual([
    "email,user,survey_link,survey_token",
    "a@x,ann,/s#t0,t0",
  ]);
  expect(lines("ann,bob", { column: "all" })).toEqual([
    "user,survey_link,survey_token",
    "ann,/s#t0,t0",
    "bob,/s#t1,t1",
  ]);
});

test("no cell can become a formula", () => {
  expect(lines("user;name\n=1+1;x,@y")[1]).toBe(`'=1+1;"x,'@y";/s#t0;t0`);
});

test.each([
  ["ann,+1 555 0100", "ann,+1 555 0100"],
  ["+49\u00a0(0)30/12-34,-1.5", "+49\u00a0(0)30/12-34,-1.5"],
  ["+1+1,-()", "'+1+1,'-()"],
  ["=1,+1 555 x2", "'=1,'+1 555 x2"],
  ['+1,+2,"a;b"', `'+1,+2,"a;b"`],
  ['+1,+2,"a\nb"', `'+1,+2,"a\nb"`],
])("only a harmless number keeps its sign in %j", (row, expected) => {
  expect(lines(row, { separator: ",", column: "0" })[1]).toBe(`${expected},/s#t0,t0`);
});

test.each([
  ["name,email\nAnn,A@x\nAnn Lee,mailto:a2@x\nBob,Bob <b@x>", ["name,email", "Ann,A@x", "Bob,b@x"]],
  ["A@x\nmailto:a2@x\nBob <b@x>", ["email", "A@x", "b@x"]],
])("a looked-up list keeps its addresses: %j", (text, [header, ann, bob]) => {
  const entries = new Map(Object.entries({ ann: "A@x", bob: "Bob <b@x>" }));
  const tokens = new Map(Object.entries({ ann: "t0", bob: "t1" }));
  expect(toMailMerge(readList(text), tokens, "/s", { entries, unmatched: [] })).toBe(
    `\ufeff${header},survey_link,survey_token\r\n${ann},/s#t0,t0\r\n${bob},/s#t1,t1\r\n`,
  );
});
