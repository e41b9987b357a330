import { afterEach, expect, test, vi } from "vitest";
import { api } from "@/api/client";
import { addressOf, checkSample, lookUp, sampleOf } from "./lookup";

const USERS = [
  ["ann", "ann@x"],
  ["bob", "team@x"],
  ["eve", "team@x"],
  ["zoe", "zoe@x"],
  ["max@x", "ann@y"],
] as const;

/** Scans one user per page. A real node needs 500,000 users for a second page. */
function serveUsers(): void {
  async function respond(_: string, { body }: { body: { by: string; values: string[]; after?: string } }) {
    const page = Number(body.after ?? 0);
    const isById = body.by === "id";
    const matches = (isById ? USERS : USERS.slice(page, page + 1)).flatMap(([user, email]) =>
      body.values
        .filter((value) => (isById ? value === user : value.toLowerCase() === email))
        .map((value) => ({ value, user })),
    );
    return { data: { matches, next: isById || page === USERS.length - 1 ? null : String(page + 1) } };
  }
  vi.spyOn(api, "POST").mockImplementation(respond as never);
}
afterEach(() => vi.restoreAllMocks());

test.each([
  ["Ann@x", "Ann@x"],
  ["Ann Lee <ann@x>", "ann@x"],
  ["MAILTO:ann@x?subject=Hi", "ann@x"],
  ["ann@x <mailto:ann@x>", "ann@x"],
  ["ann", undefined],
  ["A <a@x> B <b@x>", undefined],
])("the address in %j is %j", (entry, address) => {
  expect(addressOf(entry)).toBe(address);
});

test("a sample is spread over the list", () => {
  const sample = sampleOf(Array.from({ length: 1000 }, (_, index) => String(index)));
  expect([sample.length, sample[1], sample.at(-1)]).toEqual([20, "50", "950"]);
});

test.each([
  [["ann", "new"], "ids"],
  [["max@x", "new@x"], "ids"],
  [["ann", "zoe@x"], "addresses"],
  [["new", "new@x"], "unknown"],
])("the sample %j has %s", async (sample, verdict) => {
  serveUsers();
  expect(await checkSample(sample, new AbortController().signal)).toBe(verdict);
});

test("a lookup reads all batches and pages", async () => {
  serveUsers();
  const strangers = Array.from({ length: 10_000 }, (_, index) => `${index}@x`);
  const { entries, unmatched } = await lookUp(["team@x", "ANN@x", "max@x", ...strangers, "ann", "Zoe <zoe@x>"]);
  expect(Object.fromEntries(entries)).toEqual({ ann: "ANN@x", "max@x": "max@x", zoe: "Zoe <zoe@x>" });
  expect(unmatched).toEqual([
    { entry: "team@x", reason: "Several users" },
    ...strangers.map((entry) => ({ entry, reason: "No user" })),
  ]);
});
