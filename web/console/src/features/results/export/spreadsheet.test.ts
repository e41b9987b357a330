import { expect, test } from "vitest";
import { questionsOf } from "../questions/model";
import { type SheetOptions, toSpreadsheet } from "./spreadsheet";

const pick = { id: "pick", type: "one", title: "Pick", choices: [{ id: "a", text: "=A1,+B1" }] };
const questions = questionsOf({
  kind: "survey",
  questions: [{ id: "size", type: "text", title: "Size", input: "number" }, pick],
});

async function convert(error?: Error): Promise<string> {
  async function* bytes() {
    for (const byte of Buffer.from('user,at,size,pick,attributes\r\n"é\r\n""",0,3.5,a,{}\r\n'))
      yield Uint8Array.of(byte);
    if (error) throw error;
  }
  const response = new Response(ReadableStream.from(bytes()), { headers: { "content-type": "text/csv" } });
  return (await toSpreadsheet(response, { questions, stops: [], locale: "de" }, () => {})).text();
}

test("rows can be split anywhere, and get decimal commas and no formulas", async () => {
  expect(await convert()).toContain(`words\r\n"é\r\n""";0;"3,5";a;{};1970-01-01 00:00:00;"'=A1,'+B1"\r\n`);
});

test("an aborted stream gives no file", () => expect(convert(new Error("aborted"))).rejects.toThrow("aborted"));

test("the page stays the last column", async () => {
  const response = new Response("user,at,$page\r\nann,0,/cart\r\n", { headers: { "content-type": "text/csv" } });
  const file = await toSpreadsheet(response, { questions: [], stops: [], locale: "en" }, () => {});
  expect(await file.text()).toContain("user,at,time (UTC),$page\r\nann,0,1970-01-01 00:00:00,/cart\r\n");
});

test("decimal commas find the columns of removed questions and of equal titles", async () => {
  const [size] = questions;
  const all = [{ ...size, isNumber: false }, size, { ...size, title: "Size (revision 1)" }];
  const text = "User,Size (question 1),Size (question 2),Size (removed),Size (attribute)\r\n0.5,1.5,2.5,3.5,4.5\r\n";
  const response = new Response(text, { headers: { "content-type": "text/csv" } });
  const file = await toSpreadsheet(response, { questions: all, stops: [], isInWords: true, locale: "de" }, () => {});
  expect(await file.text()).toContain('0.5;1.5;"2,5";"3,5";4.5');
});

test("a tour's spreadsheet has a column for each stop", async () => {
  const rows = [
    'ann,0,"{""$stops"":[null,""missing""]}",completed',
    'bob,0,"{""$stops"":[""seen""]}",shown',
    "eve,0,7,shown",
  ];
  const text = ["User,Time (UTC),Answer,Status", ...rows, ""].join("\r\n");
  const response = new Response(text, { headers: { "content-type": "text/csv" } });
  const file = await toSpreadsheet(
    response,
    { questions: [], stops: ["A", "B"], isInWords: true, locale: "en" },
    () => {},
  );
  expect(await file.text()).toContain(
    "1. A,2. B,Status\r\nann,0,,Target missing,completed\r\nbob,0,Seen,,shown\r\neve,0,,,shown",
  );
});

async function inWords(rows: string[], options: Partial<SheetOptions>): Promise<string[]> {
  const response = new Response([...rows, ""].join("\r\n"), { headers: { "content-type": "text/csv" } });
  const file = await toSpreadsheet(response, { questions: [], stops: [], isInWords: true, ...options }, () => {});
  return (await file.text()).trim().split("\r\n");
}

test.each([
  "{not finished",
  '"{""$stops"":[{""toString"":0}]}"',
  '"{""$stops"":[[""seen""]]}"',
  '"{""$stops"":""seen""}"',
  '"{""$stops"":[""constructor""]}"',
])("a tour's response with the data %s has no stops", async (cell) => {
  const lines = await inWords(["User,Time,Answer,Status", `eve,0,${cell},shown`], { stops: ["A"], locale: "en" });
  expect(lines[1]).toBe("eve,0,,shown");
});

test("a stop's title is no formula", async () => {
  const lines = await inWords(["User,Time,Answer"], { stops: ["Sum;=1+1"], locale: "en" });
  expect(lines).toEqual([`User,Time,"1. Sum;'=1+1"`]);
});

test.each([
  ["en", "'-1,-3.5,-1e-7,'=1"],
  ["de", `'-1;"-3,5";-1e-7;'=1`],
])("negative numbers and the node's escapes stay as they are in %s", async (locale, expected) => {
  const lines = await inWords(["User,Size,a,b", "'-1,-3.5,-1e-7,'=1"], { questions, locale });
  expect(lines[1]).toBe(expected);
});
