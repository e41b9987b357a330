/**
 * Which responses of the script tag's token URL count as a sign-out.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { tokenFrom } from "../src/ui/token-url.ts";

const PAGE = "<!doctype html><h1>Sign in to Metro Wi-Fi</h1>";

const CASES: [status: number, body: string, isSignOut: boolean][] = [
  [401, "", true],
  [401, "Unauthorized", true],
  [401, '{"error":"<no session>"}', true],
  [403, "", true],
  [403, '{"error":"no session"}', true],
  [200, '{"token":null}', true],
  [200, PAGE, false],
  [401, PAGE, false],
  [403, PAGE, false],
  [403, "error code: 1020", false],
  [511, "", false],
];

for (const [status, body, isSignOut] of CASES) {
  test(`${status} with ${JSON.stringify(body)} ${isSignOut ? "is a sign-out" : "is retried"}`, async (context) => {
    context.mock.method(globalThis, "fetch", async () => new Response(body, { status }));
    if (isSignOut) assert.equal(await tokenFrom("/token"), "");
    else await assert.rejects(tokenFrom("/token"));
  });
}
