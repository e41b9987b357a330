/**
 * Which responses of a token route count as a sign-out, and which log a hint.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { fetchToken } from "../src/users/fetch-token.ts";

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
    if (isSignOut) assert.equal(await fetchToken("/token"), null);
    else await assert.rejects(fetchToken("/token"));
  });
}

test("a redirect to a page is retried, and logs one hint", async (context) => {
  const { mock: log } = context.mock.method(console, "error", () => {});
  context.mock.method(globalThis, "fetch", async () => Object.defineProperty(new Response(PAGE), "redirected", { value: true }));
  await assert.rejects(fetchToken("/token"));
  await assert.rejects(fetchToken("/token"));
  assert.equal(log.callCount(), 1);
  assert.match(String(log.calls[0]?.arguments), /hint: .*return 401/);
});

test("a sign-out from another origin logs a hint, unless the app passes credentials", async (context) => {
  const { mock: log } = context.mock.method(console, "error", () => {});
  const sent: unknown[] = [];
  context.mock.method(globalThis, "fetch", async (_url: string, { credentials, headers }: RequestInit) => {
    sent.push([credentials, headers]);
    return Object.defineProperty(new Response("", { status: 401 }), "type", { value: "cors" });
  });
  const url = "https://api.example/token";
  const headers = { authorization: "Bearer a" };
  await fetchToken(url, { credentials: "include" });
  await fetchToken(url, { headers });
  assert.equal(log.callCount(), 0);
  assert.equal(await fetchToken(url), null);
  assert.match(String(log.calls[0]?.arguments), /another origin.*hint: /);
  assert.deepEqual(sent, [["include", undefined], ["same-origin", headers], ["same-origin", undefined]]);
});
