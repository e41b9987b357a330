import { expect, test } from "vitest";
import { readWorkbook, WORKBOOK } from "./workbook";

const FILE = `PK\x03\x04 rows PK\x05\x06${"\0".repeat(18)}`;

const read = (body: string, type = WORKBOOK): Promise<Blob> =>
  readWorkbook(new Response(body, { headers: { "content-type": type } }), () => {});

test("a complete workbook is unchanged", async () => expect(await (await read(FILE)).text()).toBe(FILE));

test.each([0, 12, FILE.length - 1])("the first %i bytes of a workbook give no file", (length) =>
  expect(read(FILE.slice(0, length))).rejects.toThrow("interrupted"),
);

test("an older node's JSON lines give no file", () =>
  expect(read("{}\n", "application/x-ndjson")).rejects.toThrow("export CSV instead"));
