// How the console reads numbers, durations, times and user lists. The CLI runs the same table of cases.

import assert from "node:assert/strict";
import { File } from "node:buffer";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { bodyOf, usersOf, valuesOf } from "../../web/console/campaign-values.js";
import { put as putWebhook } from "../../web/console/hook-questions.js";
import { FILE_MAX_BYTES, readListFile } from "../../web/console/list-file.js";
import { parseDuration } from "../../web/console/parse-duration.js";
import { AmbiguousInput, InputError } from "../../web/console/parse-input.js";
import { parseDecimal, parseWhole } from "../../web/console/parse-number.js";
import { parseTime } from "../../web/console/parse-time.js";
import { chosen, listProblem, pasted } from "../../web/console/pasted-users.js";
import { describeTime, editableTime } from "../../web/console/time-zone.js";

const CASES = JSON.parse(readFileSync(new URL("../inputs/cases.json", import.meta.url), "utf8"));
const NOW = Date.parse(CASES.now);

function outcome(parse) {
  try {
    return parse();
  } catch (error) {
    if (!(error instanceof InputError)) throw error;
    return error instanceof AmbiguousInput ? "ambiguous" : "error";
  }
}

/** Compares all cases at once, so that a failure lists every difference. */
function assertCases(cases, read, expected = ({ expect }) => expect) {
  assert.ok(cases.length > 0);
  const results = cases.map((one) => ({ ...one, actual: outcome(() => read(one)) }));
  const differences = results.filter((one) => JSON.stringify(one.actual) !== JSON.stringify(expected(one)));
  assert.deepEqual(differences, []);
}

/** Makes the choices that `--column` stands for. The chooser does not offer a missing column. */
function readList({ text, column }) {
  let list = pasted(text);
  if (column !== undefined) {
    const isName = !/^\d+$/.test(column);
    const header = list.rows[list.top].map((cell) => cell.toLowerCase());
    const index = isName ? header.indexOf(column.toLowerCase()) : column - 1;
    if (!list.filled.includes(index)) return "error";
    list = chosen(list, { column: String(index), isHeader: isName || list.isHeader });
  }
  const problem = listProblem(list);
  if (problem) return problem.field === "users" ? "error" : "ambiguous";
  return list.ids.length > 0 ? list.ids : "error";
}

test("durations match the shared cases", () => assertCases(CASES.durations, ({ text }) => parseDuration(text)));

test("numbers match the shared cases", () => {
  assertCases(CASES.numbers, ({ text }) => parseWhole(text), ({ whole }) => whole);
  assertCases(CASES.numbers, ({ text }) => parseDecimal(text), ({ decimal }) => decimal);
});

test("times match the shared cases", () => {
  const read = ({ text }) => new Date(parseTime(text, { zone: "UTC", now: NOW }).at).toISOString().replace(".000", "");
  assertCases(CASES.times, read);
});

test("lists match the shared cases", () => assertCases(CASES.lists, readList));

test("IDs with decimals need a decision", () => {
  assert.equal(listProblem(pasted("100234.0\n100235.0")).field, "doubt.decimal");
});

test("a time without a zone is in the user's zone", () => {
  const read = (text, zone = "Europe/Berlin") => parseTime(text, { zone, now: NOW }).at;
  assert.equal(read("2027-07-15T09:00"), Date.UTC(2027, 6, 15, 7));
  assert.equal(read("9am today"), Date.UTC(2027, 0, 11, 8));
  assert.equal(read("Fri Jan 15 2027 10:00:00 GMT+0100 (Central European Standard Time)"), Date.UTC(2027, 0, 15, 9));
  assert.equal(read("2026-09-06", "America/Santiago"), Date.UTC(2026, 8, 6, 4), "that day starts at 01:00");
  assert.throws(() => read("2027-03-28 02:30"), /clocks in Europe\/Berlin skip 02:30/);
  assert.throws(() => read("2027-10-31 02:30"), /occurs twice .* add \+02:00 or \+01:00/);
  for (const at of [Date.UTC(2027, 9, 31, 0, 30), Date.UTC(2027, 9, 31, 1, 30)]) {
    assert.equal(read(editableTime(at, "Europe/Berlin")), at);
  }
  const text = "Fri 15 Jan 2027, 21:00 America/New York (Sat 16 Jan 2027, 02:00 UTC)";
  assert.equal(describeTime(Date.UTC(2027, 0, 16, 2), "America/New_York"), text);
});

test("the campaign form sends values in the API's format", () => {
  const empty = { ...valuesOf(null), payload: "{}" };
  const typed = { window: "090d", snooze: "1.5h", spacing: "2 weeks", unseen_after: "24h", priority: "−5", steps: "+1" };
  const limits = { ...empty.stop_after, shown: "10,000", completed: "1.5k" };
  const body = bodyOf({ ...empty, ...typed, stop_after: limits, ends_at: "15 Jan 2099 10:00 CET" }, null, true);
  const durations = { window: "90d", snooze: "90m", spacing: "14d", unseen_after: "24h" };
  assert.deepEqual(body.engagement, { ...durations, priority: -5, steps: 1, settle_on: "shown", payload: {} });
  assert.deepEqual([body.stop_after, body.ends_at], [{ shown: 10_000, completed: 1_500 }, Date.UTC(2099, 0, 15, 9)]);
  assert.equal(bodyOf({ ...empty, window: "forever" }, null, true).engagement.window, "forever");
  const invalid = { window: "90", snooze: "1,500 h", priority: "101", steps: "1.5", starts_at: "03/04/2099" };
  for (const [field, text] of Object.entries(invalid)) {
    assert.throws(() => bodyOf({ ...empty, [field]: text }, null, true), { field });
  }
  const unlimited = { ...empty, stop_after: { ...limits, shown: "lots" } };
  assert.throws(() => bodyOf(unlimited, null, true), { field: "stop_after.shown" });
});

test("a survey's numbers are parsed, and an invalid one is not dropped", () => {
  const payload = { kind: "survey", questions: [{ id: "why", type: "text", title: "Why?" }] };
  const values = valuesOf({ engagement: { payload } });
  const send = (length) =>
    bodyOf({ ...values, draft: { ...values.draft, questions: [{ ...values.draft.questions[0], length }] } }, null, true);
  assert.equal(send("1,000").engagement.payload.questions[0].max, 1_000);
  assert.throws(() => send("long"), { field: "payload.questions[0].max", message: /not a number/ });
});

test("a webhook's batch size is parsed", () => {
  const { values, act } = putWebhook(null, []);
  const send = (batch) => act({ call: (_method, _path, { body }) => body.batch }, { ...values, name: "crm", batch });
  assert.equal(send("1k"), 1_000);
  assert.throws(() => send("2k"), /batch size: must be from 1 to 1,000, not 2,000/);
});

test("rows in doubt block the list until the user decides", () => {
  const users = (list) => usersOf({ audience: "listed", users: list });
  const list = pasted("Beta testers 2027\nKontonummer\n1001\n1002\nguest\nTotal: 3");
  assert.throws(() => users(list), { field: "doubt.header" });
  assert.throws(() => users(chosen(list, { decisions: { header: "skip" } })), { field: "doubt.unlike" });
  assert.deepEqual(users(chosen(list, { decisions: { header: "skip", unlike: "add" } })), ["1001", "1002", "guest"]);
  assert.deepEqual(list.skipped, [{ reason: "total", count: 1, examples: [{ number: 6, text: "Total: 3" }] }]);
});

test("every row of our own export is a user", () => {
  const list = pasted("user,step,at,data\r\nTotal,1,2,\r\nNULL,1,2,{}\r\n17,1,2,{}\r\n");
  assert.deepEqual(usersOf({ audience: "listed", users: list }), ["Total", "NULL", "17"]);
});

test("files are decoded as spreadsheets save them", async () => {
  const text = "Name;User ID\r\nZoë;zoë\r\n";
  const utf16 = (content) => Buffer.from(content, "utf16le");
  for (const [encoding, bytes] of [
    ["UTF-8", Buffer.from(text)],
    ["UTF-8", Buffer.from(`\ufeff${text}`)],
    ["UTF-16LE", utf16(`\ufeff${text}`)],
    ["UTF-16LE", utf16(text)],
    ["UTF-16BE", utf16(`\ufeff${text}`).swap16()],
    ["UTF-16BE", utf16(text).swap16()],
    ["Windows-1252", Buffer.from(`${text}\x1a`, "latin1")],
  ]) {
    assert.deepEqual(await readListFile(new File([bytes], "users.csv")), { text, encoding });
  }
});

test("binary, damaged, empty and oversized files are rejected", async () => {
  for (const [content, message] of [
    ["PK\x03\x04\x14\0", /users\.csv is a workbook .* save the sheet as CSV/],
    ["\xd0\xcf\x11\xe0\xa1\xb1", /is an Excel workbook/],
    ["\x89PNG\r\n\x1a\n", /is not a text file/],
    ["\xff\xfeu\0\x31", /is not valid UTF-16LE/],
    ["\r\n", /is empty/],
    ["u".repeat(FILE_MAX_BYTES + 1), /is larger than 20 MB/],
  ]) {
    await assert.rejects(readListFile(new File([Buffer.from(content, "latin1")], "users.csv")), message);
  }
  assert.match(pasted('["u1", "u2"]').fault, /this is JSON/);
});
