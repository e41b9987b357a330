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

async function withSameColumns(rows: string[], options: Partial<SheetOptions>): Promise<string[]> {
  const response = new Response([...rows, ""].join("\r\n"), { headers: { "content-type": "text/csv" } });
  const file = await toSpreadsheet(response, { questions: [], stops: [], keepsColumns: true, ...options }, () => {});
  return (await file.text()).trim().split("\r\n");
}

test.each([
  ["en", "'-1,-3.5,-1e-7,'=1"],
  ["de", "'-1;-3.5;-1e-7;'=1"],
])("negative numbers and the node's escapes stay as they are in %s", async (locale, expected) => {
  const lines = await withSameColumns(["user,size,a,b", "'-1,-3.5,-1e-7,'=1"], { locale });
  expect(lines).toEqual([expect.stringMatching(/b$/), expected]);
});
