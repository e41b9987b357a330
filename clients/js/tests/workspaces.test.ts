/**
 * A user who switches between workspaces, in one tab or across tabs. The token's tags name the workspace.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { ViewClient } from "../src/deliveries/for-views.ts";
import type { Engagement } from "../src/fake/records.ts";
import { claimsOf } from "../src/protocol/token.ts";
import type { Revised } from "../src/protocol/wire.ts";
import type { Options, TokenReason } from "../src/types.ts";
import type { Tab } from "./lib/browser.ts";
import { browser, world } from "./lib/fixture.ts";
import { type Client, outcome } from "./lib/setup.ts";

const LIFE_MS = 600_000;
let tokenCount = 0;

/** A page of the app, and the state behind its token route. */
interface App {
  user: string;
  workspace: string;
  isRouteDown: boolean;
  fetches: number;
  readonly tab: Tab;
}

/** Each token differs in its times, its ID, its nonce and the order of its keys. */
function tokenOf({ user, workspace }: Pick<App, "user" | "workspace">): string {
  const id = ++tokenCount;
  const tags = id % 2 ? { workspace, role: "admin" } : { role: "admin", workspace };
  const iat = Math.floor(world.clock.now / 1000);
  return world.server.token(user, { iat, exp: iat + LIFE_MS / 1000, jti: `${id}`, nonce: `n${id}`, tags });
}

async function open(workspace: string, options: Partial<Options> = {}): Promise<App & { client: Client }> {
  await world.clock.pass(10);
  const app: App = { user: "ann", workspace, isRouteDown: false, fetches: 0, tab: browser.open() };
  const getToken = async (): Promise<string> => {
    app.fetches++;
    if (app.isRouteDown) throw new Error("the route is down");
    return tokenOf(app);
  };
  const client = await world.connect({ device: undefined, getToken, ...options, environment: app.tab.environment }).open();
  await world.clock.pass(10);
  return Object.assign(app, { client });
}

/** The messages of these types that the server has received, with the workspace of each token. */
const received = (...types: string[]): string[] =>
  world.server.received
    .filter(({ type }) => types.includes(type as string))
    .map(({ type, token }) => (token ? `${type} ${claimsOf(token as string).tags?.workspace}` : `${type}`));

/** The device's workspaces in order, without repetitions. */
const workspaces = (): string[] =>
  received("hello", "token")
    .map((line) => line.split(" ")[1] as string)
    .filter((workspace, index, all) => workspace !== all[index - 1]);

const publishFor = (workspace: string): unknown => world.server.publish("ann", { id: workspace, steps: 2, match: { workspace } });

for (const transport of ["websocket", "stream"] as const) {
  describe(`refreshToken over ${transport}`, () => {
    test("replaces the views on the same connection", async () => {
      const app = await open("acme", { transport });
      publishFor("acme");
      publishFor("bigco");
      const first = await app.client.offered("acme");
      app.workspace = "bigco";
      app.client.engage.refreshToken();
      await app.client.offered("bigco");
      assert.equal(first.signal.aborted, true);
      assert.deepEqual(received("hello", "token"), ["hello acme", "token bigco"]);
    });

    test("sends earlier answers first, and later events and requests last", async () => {
      const app = await open("acme", { transport });
      publishFor("acme");
      const survey = await app.client.offered("acme");
      world.server.loseNextConfirm();
      void survey.step(1, { score: 9 });
      app.workspace = "bigco";
      app.client.engage.refreshToken();
      await world.clock.pass(1000);
      assert.deepEqual(received("token"), [], "the answer is unconfirmed");
      await world.until(() => received("token").length);
      app.workspace = "acme";
      app.client.engage.refreshToken();
      void app.client.engage.track("opened");
      void app.client.engage.request("feedback");
      await world.until(() => received("track", "request").length === 2);
      assert.deepEqual(received("token", "track", "request"), ["token bigco", "token acme", "request", "track"]);
    });
  });
}

describe("refreshToken", () => {
  test("sends nothing if only the times, the ID, the nonce or the order of keys differ", async () => {
    const app = await open("acme");
    app.client.engage.refreshToken();
    void app.client.engage.track("opened");
    await world.clock.pass(60_000);
    assert.deepEqual(received("hello", "token", "track"), ["hello acme", "track"]);
    assert.equal(app.fetches, 2);
  });

  test("never sends another user's token", async () => {
    const app = await open("acme");
    Object.assign(app, { user: "bob", workspace: "bigco" });
    app.client.engage.refreshToken();
    await world.until(() => app.client.engage.state.name === "closed");
    assert.deepEqual(app.client.engage.state, { name: "closed", code: "other_user", reason: "" });
    assert.deepEqual(workspaces(), ["acme"]);
  });

  test("retries a failed fetch, and shows nothing new meanwhile", async () => {
    const app = await open("acme");
    Object.assign(app, { workspace: "bigco", isRouteDown: true });
    app.client.engage.refreshToken();
    publishFor("acme");
    publishFor("bigco");
    void app.client.engage.track("opened");
    await world.clock.pass(25_000);
    assert.equal(app.fetches, 4);
    assert.deepEqual(received("track"), []);
    assert.ok(app.client.told.includes("error no_token"));
    app.isRouteDown = false;
    await app.client.offered("bigco");
    assert.deepEqual(app.client.ids, ["bigco"]);
  });

  test("sends an offline answer with the token under which it was given", async () => {
    const app = await open("acme");
    publishFor("acme");
    const survey = await app.client.offered("acme");
    world.server.stop();
    void survey.step(1, { score: 9 });
    app.workspace = "bigco";
    app.client.engage.refreshToken();
    await world.clock.pass(3000);
    world.server.start();
    await world.until(() => workspaces().includes("bigco"), 60_000);
    assert.deepEqual(received("hello", "token"), ["hello acme", "hello acme", "token bigco"]);
    assert.equal(world.server.delivery("ann", "acme")?.step, 1);
  });

  test("is not undone by an earlier fetch that returns later", async () => {
    const app = await open("acme");
    const passToken = (app.client.engage as ViewClient).expectToken?.();
    const earlier = tokenOf(app);
    app.workspace = "bigco";
    app.client.engage.refreshToken();
    await world.until(() => received("token").length);
    passToken?.(earlier);
    await world.clock.pass(1000);
    assert.deepEqual(workspaces(), ["acme", "bigco"]);
  });

  test("calls getToken only after its caller has returned", async () => {
    const app = await open("acme");
    app.client.engage.refreshToken();
    app.workspace = "bigco";
    await world.until(() => workspaces().includes("bigco"));
  });

  test("does not open a waiting view of the previous workspace, and keeps a begun one", async () => {
    let isOnPage = false;
    const app = await open("acme", { when: ({ id }) => id !== "acme" || isOnPage });
    publishFor("acme");
    world.server.publish("ann", { id: "begun", steps: 2, match: { workspace: "acme" } });
    const begun = await app.client.offered("begun");
    void begun.step(1, { score: 9 });
    await world.clock.pass(1000);
    app.workspace = "bigco";
    app.client.engage.refreshToken();
    isOnPage = true;
    app.client.engage.look();
    await world.clock.pass(15_000);
    assert.deepEqual(workspaces(), ["acme", "bigco"]);
    assert.deepEqual(app.client.ids, ["begun"]);
    assert.deepEqual([begun.signal.aborted, begun.data], [false, { score: 9 }]);
    assert.deepEqual(app.client.told.filter((line) => line.includes("begun")), []);
  });

  test("keeps the built-in views from opening a delivery until the token is sent", async () => {
    const app = await open("acme");
    const engage = app.client.engage as ViewClient;
    app.workspace = "bigco";
    engage.refreshToken();
    assert.equal(engage.freshness?.(), "returned");
    await world.until(() => received("token").length);
    assert.equal(engage.freshness?.(), "confirmed");
  });

  test("does not reconnect for a waiting view if the tags are the same", async () => {
    const getToken = (): string => world.server.token("ann", { serial: ++tokenCount, tags: { workspace: "acme" } });
    const app = await open("acme", { getToken, when: () => false });
    publishFor("acme");
    await world.clock.pass(1000);
    app.client.engage.refreshToken();
    await world.clock.pass(1000);
    assert.deepEqual(received("hello", "token"), ["hello acme", "token acme"]);
  });

  test("does nothing with a fixed token", async () => {
    const client = await world.connect({ token: world.server.token("ann") }).open();
    client.engage.refreshToken();
    publishFor("acme");
    world.server.publish("ann", { id: "all" });
    await client.offered("all");
    assert.deepEqual(received("token"), []);
  });
});

describe("a connection that drops as the server replaces a view", () => {
  const titled = (title: string, kind = "survey") => ({ kind, title });

  /** Shows a view that both workspaces match. Like a campaign's, its payload has a revision. */
  async function showView(engagement: Partial<Engagement> = {}, kind?: string) {
    const app = await open("acme");
    world.server.publish("ann", { id: "trial", steps: 2, match: { role: "admin" }, ...engagement });
    world.server.update("ann", "trial", titled("acme", kind));
    const view = await app.client.offered("trial");
    await world.clock.pass(1000);
    return { app, view };
  }

  /** The server applies the next token and has new values for the view, but its `withdraw` and `offer` are lost. */
  async function switchAndDrop(app: App & { client: Client }, payload: unknown): Promise<void> {
    app.workspace = "bigco";
    app.client.engage.refreshToken();
    await world.until(() => workspaces().includes("bigco"));
    Object.assign(world.server.delivery("ann", "trial")?.engagement as object, { payload });
    world.server.cut();
    await world.clock.pass(5000);
    assert.ok(app.client.isOpen);
  }

  const openRevisions = (): unknown[] => (world.heard("hello").at(-1) as { open: Revised[] }).open.map(({ revision }) => revision);

  test("leaves the view with the current values", async () => {
    const { app, view } = await showView();
    await switchAndDrop(app, titled("bigco"));
    assert.deepEqual(app.client.engage.deliveries.map(({ payload }) => payload), [titled("bigco")]);
    void view.step(1, { score: 9 });
    await world.until(() => world.heard("ack").length);
    assert.equal(world.heard("ack")[0]?.revision, 1);
  });

  test("leaves a checklist with the current values and its ticks", async () => {
    const { app, view } = await showView({}, "engage.checklist");
    void view.draft({ invite: true });
    await switchAndDrop(app, titled("bigco", "engage.checklist"));
    assert.deepEqual([view.payload, view.data], [titled("bigco", "engage.checklist"), { invite: true }]);
  });

  test("does not redraw a view whose values are the same", async () => {
    const { app } = await showView();
    app.client.told.length = 0;
    await switchAndDrop(app, titled("acme"));
    assert.deepEqual(app.client.told.filter((line) => line.includes("trial")), []);
  });

  test("does not change a begun view", async () => {
    const { app, view } = await showView();
    void view.draft({ score: 9 });
    await switchAndDrop(app, titled("bigco"));
    assert.deepEqual([view.payload, openRevisions()], [titled("acme"), [1]]);
  });

  test("does not ask again for a view that does not depend on tags", async () => {
    const { app } = await showView({ match: undefined });
    await switchAndDrop(app, titled("acme"));
    assert.deepEqual(openRevisions(), [1]);
  });
});

describe("tabs in different workspaces", () => {
  test("each show only their own workspace's views", async () => {
    publishFor("acme");
    publishFor("bigco");
    const acme = await open("acme");
    await acme.client.offered("acme");
    acme.tab.look(false);
    const bigco = await open("bigco");
    await bigco.client.offered("bigco");
    assert.equal(bigco.fetches, 1, "the page load's token is used");
    for (const stayMs of [500, 5000, 500, 5000]) {
      for (const [from, to] of [[bigco, acme], [acme, bigco]] as const) {
        from.tab.look(false);
        to.tab.look(true);
        await world.clock.pass(stayMs);
        assert.deepEqual(to.client.engage.deliveries.map(({ id }) => id), [to.workspace]);
      }
    }
    assert.deepEqual([...new Set(acme.client.ids), ...new Set(bigco.client.ids)], ["acme", "bigco"]);
  });

  test("a view for all workspaces follows the user", async () => {
    world.server.publish("ann", { id: "all", steps: 2 });
    const acme = await open("acme");
    await acme.client.offered("all");
    acme.tab.look(false);
    await (await open("bigco")).client.offered("all");
  });

  for (const isVisible of [true, false]) {
    test(`the ${isVisible ? "visible" : "hidden"} tab that was used last also decides on renewals and reconnects`, async () => {
      const leader = await open("acme");
      const follower = await open("bigco");
      if (!isVisible) for (const { tab } of [leader, follower]) tab.look(false);
      await world.clock.pass(2 * LIFE_MS);
      world.server.cut();
      await world.clock.pass(LIFE_MS);
      assert.deepEqual(workspaces(), ["acme", "bigco"]);
      assert.ok(leader.client.isOpen && leader.fetches < 8 && follower.fetches < 8);
    });
  }

  test("a frozen tab does not let the token expire", async () => {
    const leader = await open("acme");
    const follower = await open("bigco");
    for (const { tab } of [leader, follower]) tab.look(false);
    await world.clock.pass(10);
    follower.tab.freeze();
    await world.clock.pass(2 * LIFE_MS);
    assert.deepEqual(received("hello"), ["hello acme"]);
    assert.deepEqual(workspaces(), ["acme", "bigco", "acme"]);
  });

  for (const [role, stayMs] of [["follower", 1000], ["leader", 5000]] as const) {
    test(`a hidden tab keeps the tags while the ${role} loads its next page`, async () => {
      (await open("acme")).tab.look(false);
      const first = await open("bigco");
      await world.clock.pass(stayMs);
      first.tab.close();
      await world.clock.pass(1000);
      await open("bigco");
      await world.clock.pass(30_000);
      assert.deepEqual(workspaces(), ["acme", "bigco"]);
    });
  }

  test("a tab does not bring back claims that have changed for the whole session", async () => {
    const one = await open("acme");
    const two = await open("acme");
    one.workspace = two.workspace = "bigco";
    two.client.engage.refreshToken();
    await world.clock.pass(2000);
    one.tab.focus();
    await world.clock.pass(2000);
    assert.deepEqual(received("hello", "token"), ["hello acme", "token bigco"]);
  });
});

describe("an answer in a window that the user has just turned to", () => {
  /** Both windows are visible. The survey is open in the first one, and the user works in the second. */
  async function openWindows() {
    world.server.publish("ann", { id: "all", steps: 2 });
    const acme = await open("acme");
    const survey = await acme.client.offered("all");
    const bigco = await open("bigco");
    await world.clock.pass(2000);
    return { acme, bigco, survey };
  }

  test("waits for that window's token", async () => {
    const { acme, survey } = await openWindows();
    acme.tab.focus();
    void survey.step(1, { score: 9 });
    await world.clock.pass(1000);
    assert.deepEqual(received("hello", "token", "ack"), ["hello acme", "token bigco", "token acme", "ack"]);
  });

  test("is sent when it is overdue, if there is no token", async () => {
    const { acme, survey } = await openWindows();
    acme.isRouteDown = true;
    acme.tab.focus();
    const answer = outcome(survey.step(1, { score: 9 }));
    await world.clock.pass(3000);
    assert.deepEqual(received("ack"), []);
    await world.clock.pass(2000);
    assert.equal(answer.value?.step, 1);
  });
});

describe("a follower whose token the server rejects", () => {
  const tokenFor = (workspace: string, claims = {}): string => world.server.token("ann", { tags: { workspace }, ...claims });

  for (const code of ["token_expired", "unauthorized"]) {
    test(`closes alone with ${code} if both tokens are fixed`, async () => {
      const token = tokenFor("bigco", { exp: Math.floor(world.clock.now / 1000) + 60 });
      const leader = await open("acme", { token: tokenFor("acme"), getToken: undefined });
      const follower = await open("bigco", { token, getToken: undefined });
      leader.tab.focus();
      await world.clock.pass(code === "token_expired" ? 70_000 : 2000);
      if (code === "unauthorized") world.server.revoke(token);
      follower.tab.focus();
      await world.clock.pass(5000);
      assert.ok(leader.client.isOpen);
      assert.deepEqual(follower.client.engage.state, { name: "closed", code, reason: code });
    });
  }

  test("is asked for a token with the reason `refused`", async () => {
    const leader = await open("acme");
    let cached = tokenFor("bigco");
    const getToken = (why: TokenReason): string => (cached = why === "refused" ? tokenFor("bigco", { jti: "new" }) : cached);
    await open("bigco", { getToken });
    world.server.revoke(cached);
    await world.clock.pass(5000);
    assert.ok(leader.client.isOpen);
    assert.deepEqual(received("hello", "token"), ["hello acme", "token bigco", "hello bigco"]);
  });

  test("stays open if the rejected token was another tab's", async () => {
    const token = tokenFor("acme");
    const leader = await open("acme", { getToken: (why) => (why === "refused" ? tokenFor("acme", { jti: "new" }) : token) });
    const follower = await open("bigco", { token: tokenFor("bigco"), getToken: undefined });
    leader.tab.focus();
    await world.clock.pass(2000);
    world.server.revoke(token);
    follower.tab.focus();
    await world.clock.pass(5000);
    assert.ok(leader.client.isOpen && follower.client.isOpen);
    assert.equal(workspaces().at(-1), "bigco");
  });
});

test("a follower that has closed does not disturb the leader", async () => {
  const leader = await open("acme");
  const follower = await open("bigco");
  follower.user = "bob";
  follower.client.engage.refreshToken();
  await world.clock.pass(2000);
  assert.equal(follower.client.engage.state.name, "closed");
  const { fetches } = leader;
  follower.tab.focus();
  await world.clock.pass(2000);
  assert.equal(leader.fetches, fetches);
});

test("a token that arrived during a pause does not decide who the user is", async () => {
  let fetches = 0;
  const getToken = (): string => {
    if (++fetches > 20) throw new Error("too many fetches");
    if (fetches === 1) queueMicrotask(client.engage.disconnect);
    return tokenOf({ user: fetches === 1 ? "ann" : "bob", workspace: "acme" });
  };
  const client = world.connect({ getToken });
  await world.clock.pass(2000);
  client.engage.reconnect();
  await world.clock.pass(2000);
  assert.deepEqual([client.isOpen, client.engage.user, fetches], [true, "bob", 2]);
});

test("tabs in one workspace fetch and send no further token", async () => {
  const apps = [await open("acme"), await open("acme")];
  for (const { tab } of [...apps, ...apps]) {
    tab.focus();
    await world.clock.pass(6000);
  }
  assert.deepEqual(received("hello", "token"), ["hello acme"]);
  assert.deepEqual(apps.map(({ fetches }) => fetches), [1, 1]);
});
