/**
 * `@engage/client/visitors`: when a visitor is created, replaced and merged.
 */
import assert from "node:assert/strict";
import { afterEach, beforeEach, test } from "node:test";
import type { Engage } from "@engage/client";
import { connect, type VisitorOptions } from "@engage/client/visitors";
import { Browser } from "./lib/browser.ts";
import { Client, outcome, World } from "./lib/setup.ts";

let world: World;
let browser: Browser;
let clients: Engage[];
/** The state of `/v1/visitors`. */
let route: { isActive: boolean; isLimited: boolean; posts: number };

beforeEach(() => {
  world = new World();
  browser = new Browser(world.clock, world.environment);
  clients = [];
  route = { isActive: true, isLimited: false, posts: 0 };
});

afterEach(async () => {
  for (const client of clients) void client.close();
  await world.end();
});

const fetchWithVisitors: typeof fetch = async (url, init) => {
  if (!`${url}`.endsWith("/v1/visitors")) return world.server.environment.fetch(url, init);
  if (init?.method !== "POST") return Response.json({ active: route.isActive });
  const user = `visitor-${++route.posts}`;
  if (route.isLimited) return Response.json({ detail: "the node is overloaded" }, { status: 429, headers: { "retry-after": "600" } });
  return Response.json({ user, token: world.server.token(user) });
};

function open(options: Partial<VisitorOptions> = {}): Client {
  const environment = { ...browser.open().environment, fetch: fetchWithVisitors, ...options.environment };
  const engage = connect({ url: world.server.url, visitors: true, ...options, environment });
  clients.push(engage);
  return new Client(engage, world.clock);
}

async function closeCode({ engage }: Client): Promise<string | false> {
  await world.until(() => engage.state.name === "closed");
  return engage.state.name === "closed" && engage.state.code;
}

async function close({ engage }: Client): Promise<void> {
  const closed = outcome(engage.close());
  await world.until(() => closed.isSettled);
}

/** Leaves a visitor in the browser whose answer the server has not received. */
async function answerOffline(): Promise<void> {
  world.server.publish("visitor-1", { id: "nps", steps: 2 });
  const visitor = open();
  const delivery = await visitor.offered("nps");
  world.server.stop();
  void delivery.complete({ score: 9 });
  await close(visitor);
  world.server.start();
}

const signIn = (user: string, options: Partial<VisitorOptions> = {}): Client => open({ getToken: () => world.server.token(user), ...options });
const mergedTokens = (): unknown[] => world.heard("hello").flatMap(({ visitor_token }) => visitor_token ?? []);

test("without a campaign for visitors, nothing is opened or stored", async () => {
  route.isActive = false;
  const client = open({ environment: { indexedDB: { open: () => assert.fail("IndexedDB was opened") } } });
  void client.engage.track("viewed");
  await closeCode(client);
  assert.deepEqual([route.posts, browser.local.all.size, world.server.received, client.told], [0, 0, [], ["closed"]]);
});

test("tabs that open together share one visitor, which a later page keeps", async () => {
  const tabs = [open(), open(), open()];
  for (const tab of tabs) await tab.open();
  for (const tab of tabs) await close(tab);
  assert.deepEqual([(await open().open()).engage.user, route.posts], ["visitor-1", 1]);
});

test("blocked storage gives a visitor for the page", async () => {
  const blocked = (): never => assert.fail("blocked");
  const client = open({ url: "http://blocked.fake", environment: { localStorage: { getItem: blocked, setItem: blocked } } });
  await client.open();
  world.server.cut();
  client.engage.reconnect();
  await client.open();
  assert.equal(route.posts, 1);
});

test("a rate limit is respected", async () => {
  route.isLimited = true;
  const client = open();
  await world.clock.pass(590_000);
  route.isLimited = false;
  assert.equal(route.posts, 1);
  await client.open();
});

test("a rate limit's error has the server's detail", async () => {
  route.isLimited = true;
  const messages = new Set<string>();
  open().engage.on("error", ({ message }) => messages.add(message));
  await world.clock.pass(10_000);
  assert.equal(messages.size, 1);
  assert.match([...messages].join(), /429: the node is overloaded$/);
});

test("a visitor who is turned away waits, and keeps its token and transport", async () => {
  let hellos = 0;
  const bye = { type: "bye", code: "rate_limited", reason: "overloaded", reconnect: true, after_ms: 40_000 };
  class BusySocket extends world.server.environment.WebSocket {
    override send(text: string): void {
      if (JSON.parse(text).type === "hello" && ++hellos <= 2) {
        this.onmessage?.({ data: JSON.stringify(bye) });
        this.close(4429);
      } else super.send(text);
    }
  }
  const { engage } = open({ environment: { WebSocket: BusySocket } });
  await world.clock.pass(79_000);
  assert.deepEqual([hellos, engage.state.name === "waiting" && engage.state.code], [2, "rate_limited"]);
  await world.until(() => engage.state.name === "open");
  assert.deepEqual([engage.user, route.posts, engage.state.name === "open" && engage.state.transport], ["visitor-1", 1, "websocket"]);
});

for (const cause of ["rejected", "merged"]) {
  test(`a ${cause} visitor is replaced`, async () => {
    const client = await open().open();
    if (cause === "merged") world.server.bye("merged", 4409);
    else world.server.revoke(world.server.token("visitor-1"));
    assert.equal(await closeCode(client), cause === "merged" ? "merged" : "other_user");
    assert.equal((await open().open()).engage.user, "visitor-2");
  });
}

test("a visitor's answer is sent after the last campaign has ended", async () => {
  await answerOffline();
  route.isActive = false;
  open();
  await world.until(() => world.server.delivery("visitor-1", "nps")?.state === "completed");
});

test("a visitor is merged only on request, once, and after its answers", async () => {
  await answerOffline();
  await close(await signIn("ann").open());
  assert.deepEqual(mergedTokens(), []);
  const user = signIn("ann", { mergeVisitor: true });
  const traffic: unknown[] = [];
  user.engage.on("message", ({ message }) => traffic.push(message.visitor_token));
  await close(await user.open());
  assert.deepEqual(world.server.received.slice(-3).map(({ type }) => type), ["ack", "hello", "visible"]);
  assert.deepEqual(world.server.delivery("visitor-1", "nps")?.data, { score: 9 });
  await close(await signIn("ann", { mergeVisitor: true }).open());
  assert.deepEqual([mergedTokens(), traffic.filter(Boolean)], [[world.server.token("visitor-1")], ["…"]]);
  assert.equal((await open().open()).engage.user, "visitor-2");
});

test("a delayed merge stays with the first user", async () => {
  await answerOffline();
  world.server.refuseNext("unavailable", true);
  for (const user of ["ann", "bea"]) await close(await signIn(user, { mergeVisitor: true }).open());
  assert.deepEqual(mergedTokens(), []);
  await signIn("ann", { mergeVisitor: true }).open();
  assert.deepEqual([mergedTokens().length, world.server.delivery("visitor-1", "nps")?.state], [1, "completed"]);
});

/** Lets `visitor-1` finish a poll, and merges that visitor into Ann. */
async function finishAndSignIn(finish: "complete" | "dismiss" = "complete", fields = {}): Promise<void> {
  world.server.publish("visitor-1", { id: "nps", steps: 2, ...fields });
  const visitor = open();
  const confirmed = outcome((await visitor.offered("nps"))[finish]());
  await world.until(() => confirmed.isSettled);
  await close(visitor);
  await close(await signIn("ann", { mergeVisitor: true }).open());
}

/** Returns whether a new page shows the poll to `user`, who must be the browser's visitor. */
async function showsPoll(user = "visitor-2"): Promise<boolean> {
  world.server.publish(user, { id: "nps", steps: 2 });
  const client = await open().open();
  await close(client);
  assert.equal(client.engage.user, user);
  return client.ids.includes("nps");
}

for (const finish of ["complete", "dismiss"] as const) {
  test(`${finish}: the next visitor defers the campaign, and a user still gets it`, async () => {
    await finishAndSignIn(finish);
    for (const id of ["nps", "other"]) world.server.publish("visitor-2", { id, steps: 2, group: "polls" });
    const visitor = open();
    await visitor.offered("other");
    assert.deepEqual([visitor.ids, world.server.delivery("visitor-2", "nps")?.state], [["other"], "offered"]);
    assert.doesNotMatch(browser.local.all.get(`engage:settled:${world.server.url}`) ?? "", /ann|visitor/);
    world.server.publish("bea", { id: "nps" });
    await signIn("bea").offered("nps");
  });
}

test("an answer that is confirmed only at the sign-in hides the campaign", async () => {
  await answerOffline();
  await close(await signIn("ann", { mergeVisitor: true }).open());
  assert.equal(await showsPoll(), false);
});

test("a merge by the backend hides the campaign, but the same visitor's next round does not", async () => {
  const visitor = open();
  for (const count of [1, 2]) {
    world.server.reset("visitor-1", "nps");
    world.server.publish("visitor-1", { id: "nps" });
    await world.until(() => visitor.offers.length === count);
    const confirmed = outcome((await visitor.offered("nps")).complete());
    await world.until(() => confirmed.isSettled);
  }
  world.server.bye("merged", 4409);
  await closeCode(visitor);
  assert.equal(await showsPoll(), false);
});

test("a snoozed campaign is not hidden", async () => {
  await finishAndSignIn("dismiss", { snooze: "1h" });
  assert.equal(await showsPoll(), true);
});

test("a hidden campaign opens on request", async () => {
  await finishAndSignIn();
  world.server.addCampaign({ id: "nps", steps: 2, on_request: "repeat" });
  assert.equal(await showsPoll(), false);
  const visitor = await open().open();
  void visitor.engage.request("nps");
  await visitor.offered("nps");
});

for (const [window, days] of [["7d", 7], ["forever", 30]] as const) {
  test(`with the window ${window}, a hidden campaign returns after ${days} days without a visit`, async () => {
    await finishAndSignIn("complete", { window });
    assert.equal(await showsPoll(), false);
    await world.clock.pass(days * 86_400_000 + 1);
    assert.equal(await showsPoll(), true);
  });
}

test("unreadable stored campaigns are ignored", async () => {
  browser.local.all.set(`engage:settled:${world.server.url}`, `{"at":${world.clock.now},"entries":[null]}`);
  assert.equal(await showsPoll("visitor-1"), true);
});
