// `POST /v1/batch` with the official Segment and RudderStack SDKs for Node and Python, against a real node.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { startRecorder } from "./analytics/recorder.mjs";
import { OLDER_SDKS, SDKS, allowOnlyLoopback, installPythonSdks } from "./analytics/sdks.mjs";
import { Protocol, fetchDocument } from "./lib/documents.mjs";
import { startNode } from "./lib/node.mjs";
import { SocketTalk } from "./lib/talk.mjs";
import { PUBLISH_KEY, READ_KEY, token } from "./lib/tokens.mjs";

const CAMPAIGN = {
  engagement: { payload: { text: "How was the checkout?" } },
  audience: { match: { "address.city": "Oslo", seats: { $gt: 5 } } },
  trigger: { event: "checkout", match: { "cart.total": { $gt: 50 } }, count: 2 },
};
const TRAITS = { plan: "pro", seats: 8, address: { city: "Oslo", geo: { lat: 59.9 } }, teams: ["a", "b"] };
const ATTRIBUTES = { plan: "pro", seats: 8, "address.city": "Oslo", "address.geo.lat": 59.9, teams: ["a", "b"] };

let node, recorder, protocol;

before(async () => {
  await installPythonSdks();
  allowOnlyLoopback();
  node = await startNode({ settings: { "http.request_timeout": "60s" } });
  recorder = await startRecorder(node.url);
  protocol = new Protocol(await fetchDocument(node, "asyncapi"));
  assert.equal((await node.api.call("PUT", "/v1/campaigns/csat", { body: CAMPAIGN })).status, 201);
});

after(async () => {
  recorder?.close();
  await node?.remove();
});

for (const [index, sdk] of SDKS.entries()) {
  /** Sends the calls, and returns the requests that the SDK made together with their summed results. */
  const send = async (calls, writeKey = PUBLISH_KEY) => {
    recorder.exchanges.length = 0;
    await sdk.send({ url: recorder.url, writeKey, calls });
    const requests = [...recorder.exchanges];
    for (const { status, body, gzip } of requests) assert.deepEqual({ status, gzip }, { status: 200, gzip: sdk.gzip }, JSON.stringify(body));
    const sum = (field) => requests.reduce((total, { body }) => total + body[field], 0);
    return { requests, counts: { accepted: sum("accepted"), ignored: sum("ignored"), rejected: sum("rejected") } };
  };

  describe(sdk.name, () => {
    test("identify stores nested traits, and other items do not fail the batch", async () => {
      const userId = `identified-${index}`;
      const { counts } = await send([
        ["page", { userId, name: "Home" }],
        ["identify", { userId: "x".repeat(200), traits: TRAITS }],
        ["identify", { userId, traits: TRAITS }],
      ]);
      assert.deepEqual(counts, { accepted: 1, ignored: 1, rejected: 1 });
      assert.deepEqual((await get(`/v1/users/${userId}/attributes`)).attributes, ATTRIBUTES);
    });

    test("group stores one account, without the user's traits", async () => {
      const userId = `employee-${index}`;
      const context = { traits: { email: "ann@example.com" } };
      await send([["group", { userId, groupId: "acme", traits: { plan: "pro", seats: 8 } }]]);
      await send([["group", { userId, groupId: "globex", traits: { id: 7, plan: "free" }, context }]]);
      assert.deepEqual((await send([["group", { userId, groupId: "globex" }]])).counts, { accepted: 1, ignored: 0, rejected: 0 });
      assert.deepEqual((await get(`/v1/users/${userId}/attributes`)).attributes, { "account.id": "globex", "account.plan": "free" });
    });

    test("track triggers a campaign, and a resent message counts once", async () => {
      const userId = `buyer-${index}`;
      const checkout = (messageId, total) => ["track", { userId, event: "checkout", messageId, properties: { cart: { total } } }];
      await send([["identify", { userId, traits: TRAITS }], checkout("first", 80), checkout("small", 20)]);
      await send([checkout("first", 80)]);
      assert.deepEqual((await get(`/v1/users/${userId}/export`)).triggers, [{ campaign: "csat", count: 1 }]);

      const device = await SocketTalk.connect(node, protocol);
      device.say({ type: "hello", token: token(userId), device: "d1" });
      await device.hear("caught_up");
      assert.deepEqual(await node.api.deliveries(userId), []);
      await send([checkout("second", 80)]);
      assert.equal((await device.hear("offer")).id, "csat");
      device.close();
    });

    test("alias merges an anonymous visitor into a user, and can be repeated", async () => {
      const [userId, anonymousId] = [`member-${index}`, `visitor-${index}`];
      await send([["identify", { anonymousId, traits: { source: "ad" } }]]);
      const alias = ["alias", { userId, previousId: anonymousId }];
      assert.deepEqual((await send([alias, alias])).counts, { accepted: 2, ignored: 0, rejected: 0 });
      assert.deepEqual((await get(`/v1/users/${userId}/attributes`)).attributes, { source: "ad" });
    });

    test("4 MB of messages are accepted", async () => {
      const userId = `bulk-${index}`;
      const scrolls = Array.from({ length: 480 }, () => ["track", { userId, event: "scroll", properties: { text: "x".repeat(8000) } }]);
      const { requests, counts } = await send([...scrolls, ["identify", { userId, traits: { last: true } }]]);
      assert.deepEqual(counts, { accepted: 481, ignored: 0, rejected: 0 });
      const largest = Math.max(...requests.map(({ bytes }) => bytes));
      assert.ok(largest > (sdk.largeBatches ? 3_900_000 : 100_000), `the largest request has ${largest} bytes`);
      assert.deepEqual((await get(`/v1/users/${userId}/attributes`)).attributes, { last: true });
    });

    test("a key with the wrong role is reported and not retried", async () => {
      await assert.rejects(send([["track", { userId: "ann", event: "checkout" }]], READ_KEY), /403|forbidden/i);
      assert.deepEqual(recorder.exchanges.map(({ status }) => status), [403]);
    });
  });
}

for (const [index, sdk] of [...SDKS, ...OLDER_SDKS].entries()) {
  test(`${sdk.name}: a replayed history counts, but fires no trigger and replaces no trait`, async () => {
    const [userId, timestamp] = [`replayed-${index}`, new Date(Date.now() - 400 * 86_400_000)];
    const send = (...calls) => sdk.send({ url: node.url, writeKey: PUBLISH_KEY, calls });
    const checkout = (fields) => ["track", { userId, event: "checkout", properties: { cart: { total: 80 } }, ...fields }];
    const reason = async () => (await get(`/v1/users/${userId}/campaigns`)).campaigns[0].reason;
    await send(["identify", { userId, traits: TRAITS }]);
    await send(["identify", { userId, traits: { plan: "free" }, timestamp }], checkout({ timestamp }), checkout({ timestamp }));
    const { attributes, triggers } = await get(`/v1/users/${userId}/export`);
    assert.deepEqual([attributes, triggers, await reason()], [ATTRIBUTES, [{ campaign: "csat", count: 2 }], "trigger"]);
    await send(checkout());
    assert.equal(await reason(), "offline");
  });
}

async function get(path) {
  const { status, body } = await node.api.call("GET", path);
  assert.equal(status, 200, JSON.stringify(body));
  return body;
}
