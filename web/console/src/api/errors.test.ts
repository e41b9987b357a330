import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { ApiError, needsUpgrade } from "./errors";

// Only a cluster with mixed versions returns this error, so the test takes its text from the server's source.
test("needsUpgrade recognises the node's wording, and no other 503", () => {
  const source = readFileSync(new URL("../../../../src/interfaces/calls.rs", import.meta.url), "utf8");
  const errors = [...source.matchAll(/#\[error\("(.*)"\)\]\s+(\w+)/g)];
  const recognised = errors.filter(([, detail]) => needsUpgrade(new ApiError(503, { code: "unavailable", detail })));
  expect(recognised.map(([, , variant]) => variant)).toEqual(["TooNew"]);
});
