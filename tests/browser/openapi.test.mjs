// `/openapi.json` against what real nodes answer: every route, and every status that is described for it.

import assert from "node:assert/strict";
import { createServer, request } from "node:http";
import { text as textOf } from "node:stream/consumers";
import { after, before, test } from "node:test";
import Ajv2020 from "ajv/dist/2020.js";
import openapi from "@apidevtools/openapi-schemas";
import { Api } from "./lib/api.mjs";
import { startCluster } from "./lib/cluster.mjs";
import { Routes, Schemas, fetchDocument } from "./lib/documents.mjs";
import { startNode } from "./lib/node.mjs";
import { startNodeWithProvider } from "./lib/oidc-provider.mjs";
import { counters } from "./lib/series.mjs";
import { EDITOR_KEY, READ_KEY, PUBLISH_KEY, token } from "./lib/tokens.mjs";
import { until } from "./lib/wait.mjs";

const PREVIEW = "GET /s/api/preview";
const POST_PREVIEW = "POST /s/api/preview";
const withToken = (token) => ({ key: null, body: { token } });
/** Routes with an API key, and a good call of each. */
const GOOD = {
  "POST /v1/users/{user}/engagements": { body: { id: "x", payload: {} } },
  "GET /v1/users/{user}/engagements": {},
  "GET /v1/users/{user}/engagements/{id}": {},
  "DELETE /v1/users/{user}/engagements/{id}": {},
  "GET /v1/users": { query: "?contains=an" },
  "GET /v1/users/{user}": {},
  "DELETE /v1/users/{user}": {},
  "GET /v1/users/{user}/export": {},
  "GET /v1/users/{user}/responses": {},
  "POST /v1/engagements": { body: { items: [{ user: "ann", id: "x", payload: {} }] } },
  "POST /v1/users/{user}/engagements/{id}/reset": {},
  "POST /v1/users/{user}/sign-out": { body: {} },
  "POST /v1/users/{user}/merge": { body: { from: "anon" } },
  "GET /v1/users/{user}/attributes": {},
  "PATCH /v1/users/{user}/attributes": { body: { plan: "pro" } },
  "POST /v1/users/{user}/events": { body: { event: "checkout" } },
  "GET /v1/users/{user}/campaigns": {},
  "GET /v1/attributes": {},
  "PATCH /v1/attributes": { body: { items: [{ user: "ann", attributes: { plan: "pro" } }] } },
  "GET /v1/connections": {},
  "POST /v1/audiences/estimate": { body: { audience: "everyone" } },
  "POST /v1/batch": { body: { batch: [{ type: "track", userId: "ann", event: "checkout" }] } },
  "GET /v1/key": {},
  "POST /v1/sample-token": {},
  "GET /v1/audit": {},
  "GET /v1/events": {},
  "POST /v1/audiences/users": { body: { audience: "everyone" } },
  "POST /v1/audiences/lookup": { body: { by: "id", values: ["ann"] } },
  "GET /v1/topics": {},
  "PUT /v1/topics": { body: { topics: [{ name: "Price", keywords: ["price"] }] } },
  "GET /v1/settings": {},
  "PUT /v1/settings": { body: {} },
  "GET /v1/settings/expiring": { query: "?keep_responses=30d" },
  "DELETE /v1/campaigns/{id}/responses/{user}": {},
  "POST /v1/sso/sign-out": { body: { name: "maria@example.com" } },
  "POST /v1/campaigns/{id}/test": { body: { user: "ann" } },
  "POST /v1/users/{user}/picker": {},
  "GET /v1/users/{user}/picker": {},
  "DELETE /v1/users/{user}/picker": {},
  "GET /v1/campaigns": {},
  "GET /v1/campaigns/{id}": {},
  "PUT /v1/campaigns/{id}": { body: { engagement: { payload: {} }, audience: "everyone" } },
  "PATCH /v1/campaigns/{id}": { body: { paused: true } },
  "DELETE /v1/campaigns/{id}": {},
  "POST /v1/campaigns/{id}/launch": {},
  "POST /v1/campaigns/{id}/links": { body: { users: ["ann"] } },
  "POST /v1/campaigns/{id}/users": { body: { users: ["ann"] } },
  "GET /v1/campaigns/{id}/users": {},
  "POST /v1/campaigns/{id}/finished": { body: { users: ["ann"] } },
  "POST /v1/lists/read": { body: "ann", headers: { "content-type": "text/csv" } },
  "POST /v1/lists/known": { body: { users: ["ann"] } },
  "GET /v1/campaigns/{id}/definition": {},
  "GET /v1/campaigns/{id}/revisions": {},
  "GET /v1/campaigns/{id}/applied": {},
  "GET /v1/campaigns/{id}/answers": {},
  "GET /v1/campaigns/{id}/responses": {},
  "GET /v1/campaigns/{id}/summary": {},
  "GET /v1/campaigns/{id}/experiment": {},
  "GET /v1/campaigns/{id}/assignments": {},
  "GET /v1/responses/changes": {},
  "GET /v1/outcomes": {},
  "GET /v1/outcomes/readers": {},
  "POST /v1/outcomes/readers/{name}": { body: { cursor: "0-1.AQ" } },
  "DELETE /v1/outcomes/readers/{name}": {},
  "GET /v1/webhooks": {},
  "GET /v1/webhooks/{name}": {},
  "PUT /v1/webhooks/{name}": { body: { url: "https://crm.example/engage" } },
  "DELETE /v1/webhooks/{name}": {},
  "POST /v1/webhooks/{name}/test": {},
  "POST /v1/webhooks/{name}/replay": { body: { after: "0-1.AQ" } },
  "POST /v1/webhooks/{name}/rotate": {},
  "GET /v1/cluster": {},
  "GET /v1/cluster/backup": { query: "?shard=0" },
  "GET /v1/cluster/figures": {},
  "GET /v1/cluster/replicas": {},
  "GET /v1/cluster/formats": {},
  "POST /v1/cluster/nodes/{name}/drain": {},
  "POST /v1/cluster/nodes/{name}/shed": { query: "?count=1" },
  "DELETE /v1/cluster/nodes/{name}": {},
};

let node, routes, begun, receiver, url;

before(async () => {
  node = await startNode({
    settings: {
      "cluster.shards": "1",
      "buffer.max_deliveries": "3",
      "limits.outcomes_per_shard": "1024",
      "limits.max_frame": "8KiB",
      "limits.max_bulk_body": "256KiB",
      "limits.connections": "2",
    },
  });
  // It takes whatever webhooks send.
  receiver = createServer((_, response) => response.end());
  await new Promise((resolve) => receiver.listen(0, "127.0.0.1", resolve));
  url = `http://127.0.0.1:${receiver.address().port}/engage`;
  begun = await counters(node);
  routes = new Routes(await fetchDocument(node, "openapi"));
});

after(async () => {
  await node?.remove();
  receiver?.close();
  receiver?.closeAllConnections();
});

test("the document is valid OpenAPI 3.1", () => {
  const ajv = new Ajv2020({ strict: false, validateFormats: false, allErrors: true });
  // The published schema leaves schemas open by a `$dynamicRef` that ajv doesn't follow. They are JSON Schema 2020-12.
  const published = JSON.parse(JSON.stringify(openapi.openapi.v31).replaceAll('"$dynamicRef":"#meta"', '"$ref":"https://json-schema.org/draft/2020-12/schema"'));
  assert.ok(ajv.validate(published, routes.document), JSON.stringify(ajv.errors?.slice(0, 5), null, 1));
});

test("both documents describe the messages of clients with the same words", async () => {
  const { components } = await fetchDocument(node, "asyncapi");
  for (const [name, schema] of Object.entries(components.schemas)) assert.deepEqual(routes.document.components.schemas[name], schema, name);
});

test("a field that is not described would be noticed", () => {
  const schemas = new Schemas(routes.document);
  const window = { id: "w1", opened_at: 1, closes_at: 2 };
  assert.deepEqual(schemas.faults("Window", window), []);
  assert.equal(schemas.faults("Window", { ...window, more: 1 }).length, 1);
  const result = { user: "u", id: "x", status: "queued" };
  assert.deepEqual(schemas.faults("ItemResult", result), []);
  assert.notDeepEqual(schemas.faults("ItemResult", { ...result, more: 1 }), []);
});

test("what publishers are answered is as described", async () => {
  const publish = "POST /v1/users/{user}/engagements";
  const all = { steps: 2, settle_on: "shown", scope: "user", targets: "all", mode: "standard", window: "2m", ttl: "1m", not_before: 0, priority: 1, max_offers: 9, snooze: "4h" };
  await ask(publish, { body: { id: "x", payload: { q: [1] }, ...all } }, 201);
  await ask(publish, { body: { id: "x", payload: { q: [1] }, ...all } }, 200);
  await ask(publish, { body: { id: "x", payload: 2 } }, 409);
  await ask(publish, { body: { id: "x", payload: { q: [2] }, ...all, revision: 1 } }, 200);
  await ask(publish, { body: { id: "late", payload: 2, expires_at: 1_000_000_000_000 } }, 200);
  await ask(publish, { body: { id: "flash", payload: 2, mode: "fire_and_forget" } }, 202);
  await ask(publish, { body: { id: "y", payload: 2, colour: "red" } }, 400);
  await ask(publish, { body: { id: "y", payload: "x".repeat(100_000) } }, 413);
  await ask(publish, { body: { id: "y", payload: 1 }, headers: { "content-type": "text/csv" } }, 415);
  await ask(publish, { body: { id: "y", payload: 1 } }, 201);
  await ask(publish, { body: { id: "z", payload: 1 } }, 201);
  await ask(publish, { body: { id: "full", payload: 1 } }, 507);
  await ask("POST /v1/users/{user}/picker", {}, 507);

  const many = "POST /v1/engagements";
  await ask(many, { body: { users: ["bob", "cid"], engagement: { id: "x", payload: {} } } }, 200);
  await ask(many, { body: { items: [{ user: "bob", id: "x", payload: {} }, { user: "bob", id: "y", payload: 1, colour: 1 }, { user: 5, id: "z", payload: 1 }] } }, 200, { asDescribed: false });
  await ask(many, { body: { users: 5 } }, 400);
  await ask(many, { body: { items: [{ user: "bob", id: "y", payload: "x".repeat(300_000) }] } }, 413);
  await ask(many, { body: { items: [] }, headers: { "content-type": "text/csv" } }, 415);
});

test("what readers and operators are answered is as described", async () => {
  await ask("GET /v1/users/{user}/engagements", {}, 200);
  await ask("GET /v1/users/{user}/engagements", { query: "?limit=1" }, 200);
  await ask("GET /v1/users/{user}/engagements", { query: "?limit=many" }, 400);
  await ask("GET /v1/users/{user}/engagements/{id}", {}, 200);
  await ask("GET /v1/users/{user}/engagements/{id}", { id: "nothing" }, 404);
  await ask("GET /v1/users/{user}/engagements/{id}", { id: "%00" }, 400);
  await ask("POST /v1/users/{user}/engagements/{id}/reset", {}, 200);
  await ask("POST /v1/users/{user}/engagements/{id}/reset", { id: "%00" }, 400);
  await ask("POST /v1/users/{user}/engagements/{id}/reset", { id: "nothing", key: EDITOR_KEY }, 404);
  await ask("DELETE /v1/users/{user}/engagements/{id}", { id: "y" }, 200);
  await ask("DELETE /v1/users/{user}/engagements/{id}", { id: "nothing" }, 404);
  await ask("DELETE /v1/users/{user}/engagements/{id}", { id: "%00" }, 400);
  await ask("GET /v1/users", { query: "?contains=AN&limit=1" }, 200);
  await ask("GET /v1/users", { query: "?contains=" }, 400);
  await ask("GET /v1/users/{user}", {}, 200);
  await ask("GET /v1/users/{user}", { user: "nobody" }, 404);
  await ask("GET /v1/users/{user}", { user: "%00" }, 400);
  await ask("GET /v1/users/{user}/export", {}, 200);
  await ask("GET /v1/users/{user}/export", { user: "nobody" }, 404);
  await ask("GET /v1/users/{user}/export", { user: "%00" }, 400);
  await ask("GET /v1/users/{user}/responses", { user: "nobody" }, 404);
  await ask("GET /v1/outcomes", { query: "?limit=5" }, 200);
  await ask("GET /v1/outcomes", { query: "?limit=many" }, 400);
  await ask("GET /v1/cluster", {}, 200);
  await ask("GET /v1/cluster/figures", {}, 200);
  await ask("GET /v1/cluster/replicas", {}, 200);
  await ask("GET /v1/cluster/formats", {}, 200);
  await ask("GET /v1/cluster/backup", { query: "?shard=0" }, 200);
  await ask("GET /v1/cluster/backup", {}, 400);
  await ask("POST /v1/cluster/nodes/{name}/drain", { name: "nobody" }, 404);
  await ask("POST /v1/cluster/nodes/{name}/drain", { name: "n1" }, 409);
  await ask("POST /v1/cluster/nodes/{name}/drain", { name: "n1", query: "?dry_run=true" }, 409);
  await ask("DELETE /v1/cluster/nodes/{name}", { name: "n1", query: "?dry_run=true" }, 409);
  await ask("POST /v1/cluster/nodes/{name}/drain", { name: "%ff" }, 400);
  await ask("POST /v1/cluster/nodes/{name}/shed", { name: "n1", query: "?count=1" }, 200);
  await ask("POST /v1/cluster/nodes/{name}/shed", { name: "nobody", query: "?count=1" }, 404);
  for (const query of ["", "?count=0", "?count=1001"]) await ask("POST /v1/cluster/nodes/{name}/shed", { name: "n1", query }, 400);
  await ask("DELETE /v1/cluster/nodes/{name}", { name: "nobody" }, 404);
  await ask("DELETE /v1/cluster/nodes/{name}", { name: "n1" }, 409);
  await ask("DELETE /v1/cluster/nodes/{name}", { name: "%ff" }, 400);
  await ask("DELETE /v1/users/{user}", {}, 204);
  await ask("DELETE /v1/users/{user}", { user: "%00" }, 400);
});

test("what is told of readers and webhooks is as described", async () => {
  const { body } = await node.api.call("GET", "/v1/outcomes?limit=1");
  const { cursor } = JSON.parse(body);
  const csv = { "content-type": "text/csv" };
  const large = "x".repeat(300_000);

  const read = "POST /v1/outcomes/readers/{name}";
  await ask(read, { name: "etl", body: { cursor } }, 200);
  await ask(read, { name: "etl", body: { cursor: "x" } }, 400);
  await ask(read, { name: "etl", body: { cursor: large } }, 413);
  await ask(read, { name: "etl", body: { cursor }, headers: csv }, 415);
  await ask("GET /v1/outcomes/readers", {}, 200);

  const put = "PUT /v1/webhooks/{name}";
  await ask(put, { name: "crm", body: { url, outcomes: ["completed"], campaigns: ["nps"], batch: 10 } }, 200);
  await ask(put, { name: "crm", body: { url: "ftp://crm.example" } }, 400);
  await ask(put, { name: "crm", body: { url: large } }, 413);
  await ask(put, { name: "crm", body: { url }, headers: csv }, 415);
  await ask("GET /v1/webhooks", {}, 200);
  const replay = "POST /v1/webhooks/{name}/replay";
  await ask(replay, { name: "crm", body: { after: cursor } }, 200);
  await ask(replay, { name: "crm", body: { after: "x" } }, 400);
  await ask(replay, { name: "crm", body: { after: large } }, 413);
  await ask(replay, { name: "crm", body: { after: cursor }, headers: csv }, 415);
  await ask(replay, { name: "nobody", body: { after: cursor } }, 404);
  for (const route of ["GET /v1/webhooks/{name}", "POST /v1/webhooks/{name}/test", "POST /v1/webhooks/{name}/rotate"]) {
    await ask(route, { name: "crm" }, 200);
    await ask(route, { name: "nobody" }, 404);
    await ask(route, { name: "%00" }, 400);
  }
  for (const route of ["DELETE /v1/webhooks/{name}", "DELETE /v1/outcomes/readers/{name}"]) {
    await ask(route, { name: route.includes("webhooks") ? "crm" : "etl" }, 204);
    await ask(route, { name: "%00" }, 400);
  }
  await ask("DELETE /v1/webhooks/{name}", { name: "nobody" }, 404);
  for (let number = 0; number < 64; number += 1) await ask(read, { name: `reader-${number}`, body: { cursor } }, 200);
  await ask(read, { name: "one-more", body: { cursor } }, 409);
  await ask(put, { name: "one-more", body: { url } }, 409);
});

test("what is told of campaigns is as described", async () => {
  const csv = { "content-type": "text/csv" };
  const large = "x".repeat(300_000);
  const put = "PUT /v1/campaigns/{id}";
  const tags = { tags: { plan: ["pro"] } };
  const wanted = { engagement: { payload: { q: 1 }, steps: 2, group: "survey", spacing: "7d", unseen_after: "5m" }, audience: tags, stop_after: { completed: 5 }, ends_at: 4e12, goal: { event: "export" }, variants: [{ id: "a", weight: 1 }, { id: "b", weight: 1, payload: { q: 2 } }] };
  await ask(put, { id: "nps", body: wanted }, 201);
  await ask(put, { id: "nps", body: { ...wanted, audience: "listed" } }, 200);
  // The number of steps can change until the first offer.
  await ask("POST /v1/campaigns/{id}/users", { id: "nps", body: { users: ["hal"] } }, 200);
  const stream = await openStream("hal");
  await until("the campaign is offered", async () => (await call(node, "GET /v1/campaigns/{id}", { id: "nps" })).body.totals.offered > 0);
  stream.abort();
  await until("the stream is closed", async () => /^engage_connections(\{.*\})? 0$/m.test((await node.api.call("GET", "/metrics")).body));
  await ask(put, { id: "nps", body: { ...wanted, engagement: { payload: 1 } } }, 409);
  await ask(put, { id: "nps", body: { ...wanted, audience: 5 } }, 400);
  await ask(put, { id: "nps", body: { ...wanted, engagement: { payload: large } } }, 413);
  await ask(put, { id: "nps", body: wanted, headers: csv }, 415);
  await ask(put, { id: "nps", body: wanted, headers: { "if-none-match": "*" } }, 412);
  await ask(put, { id: "nps", body: wanted, query: "?dry_run=true" }, 200);
  await ask("GET /v1/campaigns/{id}/applied", { id: "nps" }, 200);
  await ask("GET /v1/campaigns/{id}/applied", { id: "%00" }, 400);
  const listRoutes = ["POST /v1/campaigns/{id}/users", "POST /v1/campaigns/{id}/finished"];
  for (const route of listRoutes) {
    await ask(route, { id: "nps", body: { users: ["gil", "gil"] } }, 200);
    await ask(route, { id: "nps", body: { users: 5 } }, 400);
    await ask(route, { id: "nobody", body: { users: ["gil"] } }, 404);
    await ask(route, { id: "nps", body: { users: [large] } }, 413);
    await ask(route, { id: "nps", body: { users: [] }, headers: csv }, 415);
  }
  await ask(listRoutes[1], { id: "nps", body: { users: ["gil"] }, query: "?dry_run=true" }, 200);
  await ask(listRoutes[0], { id: "nps", body: { users: ["gil", "gil"], undo: true } }, 200);
  for (const [id, status] of [["nps", 200], ["nobody", 404], ["%00", 400]]) await ask("GET /v1/campaigns/{id}/users", { id }, status);
  const readList = "POST /v1/lists/read";
  await ask(readList, { body: "user_id,date\nann,2024-12-03\nbob,soon", headers: csv, query: "?purpose=finished" }, 200);
  await ask(readList, { body: "user_id,done\nann,yes\nbob,no", headers: csv, query: "?purpose=finished" }, 200);
  await ask(readList, { body: "ann", headers: csv, query: "?purpose=other" }, 400);
  await ask("POST /v1/lists/known", { body: { users: ["gil"] } }, 200);
  await ask("POST /v1/lists/known", { body: { users: 5 } }, 400);
  await ask("POST /v1/lists/known", { body: { users: Array(10_001).fill("gil") } }, 413);
  await ask("POST /v1/lists/known", { body: {}, headers: csv }, 415);
  await ask("GET /v1/campaigns", {}, 200);
  await ask("GET /v1/campaigns", { query: "?archived=maybe" }, 400);
  for (const route of ["GET /v1/campaigns/{id}", "GET /v1/campaigns/{id}/definition", "GET /v1/campaigns/{id}/revisions", "GET /v1/campaigns/{id}/answers", "GET /v1/campaigns/{id}/responses", "GET /v1/campaigns/{id}/summary", "GET /v1/campaigns/{id}/experiment", "GET /v1/campaigns/{id}/assignments"]) {
    await ask(route, { id: "nps" }, 200);
    await ask(route, { id: "nobody" }, 404);
    await ask(route, { id: "%00" }, 400);
  }
  const { window } = await node.api.delivery("hal", "nps");
  const messages = [{ type: "ack", id: "nps", window, step: 1, data: { q: 1 } }];
  await ask("POST /v1/messages", { key: null, body: { token: token("hal"), device: "d1", messages } }, 200);
  for (const [user, status] of [["hal", 204], ["hal", 404], ["%00", 400]]) await ask("DELETE /v1/campaigns/{id}/responses/{user}", { id: "nps", user }, status);
  const launch = "POST /v1/campaigns/{id}/launch";
  await ask(launch, { id: "nps" }, 200);
  await ask(launch, { id: "%00" }, 400);
  await ask(launch, { id: "nobody" }, 404);
  await ask(launch, { id: "nps", headers: { "if-match": '"0-0"' } }, 412);
  const pause = "PATCH /v1/campaigns/{id}";
  await ask(pause, { id: "nps", body: { paused: true } }, 200);
  await ask(pause, { id: "nps", body: {} }, 400);
  await ask(pause, { id: "nobody", body: { paused: true } }, 404);
  await ask(pause, { id: "nps", body: { paused: large } }, 413);
  await ask(pause, { id: "nps", body: { paused: true }, headers: csv }, 415);
  await ask(pause, { id: "nps", body: { ended: true } }, 200);
  await ask(launch, { id: "nps" }, 409);
  await ask(pause, { id: "nps", body: { archived: true } }, 200);
  await ask("GET /v1/campaigns/{id}/assignments", { id: "nps" }, 410);
  await ask("DELETE /v1/campaigns/{id}", { id: "nps" }, 200);
  const everyone = { engagement: { payload: 1 }, audience: "everyone" };
  const followUp = { ...everyone, audience: { match: { $campaign: { id: "original", match: { state: "completed" } } } } };
  await ask("PUT /v1/campaigns/{id}", { id: "original", body: everyone }, 201);
  await ask("PUT /v1/campaigns/{id}", { id: "follow-up", body: followUp }, 201);
  for (const [id, status] of [["original", 409], ["follow-up", 200], ["original", 200]]) await ask("DELETE /v1/campaigns/{id}", { id }, status);
  await ask("DELETE /v1/campaigns/{id}", { id: "nobody" }, 404);
  await ask("DELETE /v1/campaigns/{id}", { id: "%00" }, 400);
  await ask(pause, { id: "nps", body: { paused: true } }, 409);
  for (const route of listRoutes) await ask(route, { id: "nps", body: { users: ["gil"] } }, 409);
  await ask("GET /v1/campaigns/{id}/users", { id: "nps" }, 409);
  const signOut = "POST /v1/users/{user}/sign-out";
  await ask(signOut, { user: "gil", body: {} }, 200);
  await ask(signOut, { user: "gil", body: { before: "now" } }, 400);
  await ask(signOut, { user: "gil", body: { before: large } }, 413);
  await ask(signOut, { user: "gil", body: {}, headers: csv }, 415);
  const merge = "POST /v1/users/{user}/merge";
  await ask(merge, { user: "gil", body: { from: "anon" } }, 200);
  await ask(merge, { user: "ann", body: { from: "anon" } }, 409);
  await ask(merge, { user: "gil", body: { from: "gil" } }, 400);
  await ask(merge, { user: "gil", body: { from: large } }, 413);
  await ask(merge, { user: "gil", body: { from: "anon" }, headers: csv }, 415);
});

test("targeting, batch, key and audit responses match the document", async () => {
  const csv = { "content-type": "text/csv" };
  const large = "x".repeat(300_000);
  const user = "ida";
  const trigger = { event: "checkout", match: { total: { $gt: 50 } }, count: 3, delay: "10s", expires: "1h" };
  const campaign = { name: "Checkout CSAT", engagement: { payload: { kind: "survey", questions: [{ id: "why", type: "text", title: "How was it?" }] } }, audience: { match: { seats: { $gt: 5 } } }, percent: 12.5, trigger, record: ["plan"] };
  await ask("PUT /v1/campaigns/{id}", { id: "csat", body: { ...campaign, draft: true } }, 201);
  await ask("GET /v1/campaigns", {}, 200);

  for (const method of ["GET", "DELETE"]) await ask(`${method} /v1/users/{user}/picker`, { user }, 404);
  for (const method of ["POST", "GET", "DELETE"]) {
    await ask(`${method} /v1/users/{user}/picker`, { user }, 200);
    await ask(`${method} /v1/users/{user}/picker`, { user: "x".repeat(129) }, 400);
  }
  assert.match(JSON.stringify((await call(node, "GET /v1/audit", {})).body), /"action":"picker.start","target":"user"/);

  const preview = "POST /v1/campaigns/{id}/test";
  await ask(preview, { id: "csat", body: { user } }, 200);
  await ask(preview, { id: "csat", body: {} }, 400);
  await ask(preview, { id: "nobody", body: { user } }, 404);
  await ask(preview, { id: "csat", body: { user: large } }, 413);
  await ask(preview, { id: "csat", body: { user }, headers: csv }, 415);
  await ask("PUT /v1/campaigns/{id}", { id: "csat", body: campaign }, 200);
  await ask("GET /v1/campaigns/{id}", { id: "csat" }, 200);

  const patch = "PATCH /v1/users/{user}/attributes";
  await ask(patch, { user, body: { plan: "pro", seats: 8, beta: true, teams: ["a", 2], removed: null } }, 200);
  await ask(patch, { user, body: { address: { city: "Oslo" } } }, 400);
  await ask(patch, { user, body: { notes: "x".repeat(5_000) } }, 413);
  await ask(patch, { user, body: {}, headers: csv }, 415);
  const patchMany = "PATCH /v1/attributes";
  await ask(patchMany, { body: { items: [{ user, attributes: { plan: "pro" } }, { user: "", attributes: {} }] } }, 200);
  await ask(patchMany, { body: {} }, 400);
  await ask(patchMany, { body: { items: [large] } }, 413);
  await ask(patchMany, { body: {}, headers: csv }, 415);

  const estimate = "POST /v1/audiences/estimate";
  await ask(estimate, { body: { audience: { match: { plan: "pro" } }, percent: 2.5 } }, 200);
  await ask(estimate, { body: { audience: { tags: { unused: "x" } } } }, 200);
  await ask(estimate, { body: {} }, 400);
  await ask(estimate, { body: { audience: { match: { large } } } }, 413);
  await ask(estimate, { body: { audience: "everyone" }, headers: csv }, 415);
  await ask("GET /v1/attributes", {}, 200);
  await ask("GET /v1/connections", {}, 200);

  const track = "POST /v1/users/{user}/events";
  await ask(track, { user, body: { event: "checkout", properties: { total: 80 }, id: "order-1" } }, 200);
  await ask(track, { user, body: { event: "" } }, 400);
  await ask(track, { user, body: { event: "checkout", properties: { large } } }, 413);
  await ask(track, { user, body: { event: "checkout" }, headers: csv }, 415);
  for (const route of ["GET /v1/users/{user}/attributes", "GET /v1/users/{user}/campaigns", "GET /v1/users/{user}/export", "GET /v1/users/{user}/responses"]) {
    await ask(route, { user }, 200);
    await ask(route, { user: "%00" }, 400);
  }

  const batch = "POST /v1/batch";
  const messages = [
    { type: "identify", userId: user, traits: { address: { city: "Oslo" } }, context: { traits: { plan: "pro" } } },
    { type: "track", anonymousId: "guest", event: "checkout", properties: { total: 80 }, messageId: "m1" },
    { type: "alias", userId: user, previousId: "guest" },
    { type: "page", userId: user },
    { type: "track", userId: user },
  ];
  const basic = { authorization: `Basic ${btoa(`${PUBLISH_KEY}:`)}` };
  assert.equal((await ask(batch, { body: { batch: messages }, headers: basic }, 200)).body.errors.length, 1);
  const oversized = { type: "identify", userId: user, traits: { notes: "x".repeat(5000) }, timestamp: new Date().toISOString() };
  const withKey = { batch: [oversized], sentAt: oversized.timestamp, writeKey: PUBLISH_KEY };
  assert.equal((await ask(batch, { body: withKey, key: null }, 200)).body.dropped_attributes, 1);
  await ask(batch, { body: { batch: 5 } }, 400);
  await ask(batch, { body: { batch: [], padding: "x".repeat(5_000_000) } }, 413);
  await ask(batch, { body: { batch: [] }, headers: { "content-encoding": "br" } }, 415);

  await ask("GET /v1/key", {}, 200);
  assert.notDeepEqual((await ask("GET /v1/audit", {}, 200)).body.entries, []);
  await ask("GET /v1/audit", { query: "?limit=0" }, 400);
  await ask("DELETE /v1/campaigns/{id}", { id: "csat" }, 200);
});

test("the feed of outcomes, as lines and as events, is as described, and so is a cursor that has expired", async () => {
  const { body } = await node.api.call("GET", "/v1/outcomes?limit=1");
  const users = Array.from({ length: 1_500 }, (_, number) => `user-${number}`);
  await ask("POST /v1/engagements", { body: { users, engagement: { id: "x", payload: {} } } }, 200);
  const { cursor } = JSON.parse(body);
  await ask("GET /v1/outcomes", { query: `?after=${cursor}` }, 410);
  await ask("POST /v1/outcomes/readers/{name}", { name: "reader-1", body: { cursor } }, 410);
  for (let number = 0; number < 8; number += 1) await ask("DELETE /v1/outcomes/readers/{name}", { name: `reader-${number}` }, 204);
  await ask("PUT /v1/webhooks/{name}", { name: "late", body: { url } }, 200);
  await ask("POST /v1/webhooks/{name}/replay", { name: "late", body: { after: cursor } }, 410);
  const abort = new AbortController();
  const answer = await fetch(`${node.url}/v1/outcomes`, { headers: { authorization: `Bearer ${READ_KEY}`, accept: "text/event-stream" }, signal: abort.signal });
  let text = "";
  for await (const chunk of answer.body.pipeThrough(new TextDecoderStream())) {
    text += chunk;
    if (text.split("\n\n").length > 3) break;
  }
  abort.abort();
  const whole = text.slice(0, text.lastIndexOf("\n\n"));
  routes.judge("GET /v1/outcomes", { status: answer.status, headers: answer.headers, body: whole });
});

test("the feed of changed responses matches its description", async (t) => {
  const own = await startNode({ settings: { "cluster.shards": "1" } });
  t.after(() => own.remove());
  const changes = "GET /v1/responses/changes";
  await askOf(own, "PUT /v1/campaigns/{id}", { id: "nps", body: { engagement: { payload: 1 }, audience: "listed" } }, 201);
  const published = await askOf(own, "POST /v1/users/{user}/engagements", { user: "ann", body: { id: "nps", payload: 1, steps: 2 } }, 201);
  const messages = [{ type: "ack", id: "nps", window: published.body.window, step: 2, data: { nps: 9 } }];
  await askOf(own, "POST /v1/messages", { key: null, body: { token: token("ann"), device: "d1", messages } }, 200);
  const first = await askOf(own, changes, {}, 200);
  assert.match(first.body, /"change":"put"/);
  const page = await askOf(own, changes, { headers: { accept: "application/json" } }, 200);
  assert.deepEqual([page.body.changes, page.body.more], [[JSON.parse(first.body)], false]);
  await askOf(own, "DELETE /v1/users/{user}", { user: "ann" }, 204);
  const query = `?after=${first.headers.get("engage-cursor")}`;
  assert.match((await askOf(own, changes, { query }, 200)).body, /"change":"delete"/);
  await ask(changes, { query }, 410);
  await ask(changes, { query: "?after=x" }, 400);
});

test("what clients are answered is as described", async () => {
  const clients = { "POST /v1/stream": { type: "hello", device: "d1" }, "POST /v1/messages": { device: "d1", messages: [{ type: "ping" }] } };
  for (const [route, body] of Object.entries(clients)) {
    const anybody = (more) => ask(route, { key: null, ...more }, more.status);
    await anybody({ body: { ...body, token: "wrong" }, status: 401 });
    await anybody({ body: { ...body, token: token("ann", { device: "d2" }) }, status: 403 });
    await anybody({ body: { ...body, device: 5 }, status: 400 });
    await anybody({ body: { ...body, client: "x".repeat(10_000) }, status: 413 });
  }
  await ask("POST /v1/messages", { key: null, body: { ...clients["POST /v1/messages"], token: token("ann") } }, 200);
  const streams = [await openStream("a"), await openStream("b")];
  await ask("POST /v1/stream", { key: null, body: { type: "hello", device: "c", token: token("c") } }, 503);
  await handshake(503, { authorization: `Bearer ${token("c")}` });
  for (const stream of streams) stream.abort();
  await until("there is room again", async () => node.api.call("GET", "/metrics").then(({ body }) => /^engage_connections(\{.*\})? 0$/m.test(body)));
  await ask("GET /v1/connect", { key: null }, 400);
  await handshake(401, { authorization: "Bearer wrong" });
  await handshake(403, { origin: "https://evil.example" });
  await handshake(101);
});

test("what the node says of itself is as described", async () => {
  for (const path of ["/healthz", "/readyz", "/metrics", "/openapi.json", "/asyncapi.json", "/console", "/engage-ui.js", "/engage-picker.js", "/schemas/engagement.json"]) await ask(`GET ${path}`, { key: null }, 200);
  await ask("GET /readyz", { key: null, query: "?shards=most" }, 200);
  await ask("GET /readyz", { key: null, query: "?shards=some" }, 400);
});

test("single sign-on routes match their descriptions", async (t) => {
  const { node: own, provider } = await startNodeWithProvider(t);
  const session = { headers: { authorization: "Session" } };
  const login = { ...session, query: `?redirect_uri=${own.url}/sso-callback` };
  await ask("GET /sso", {}, 200);
  await ask("GET /sso-callback", {}, 303);
  await ask("DELETE /sso", session, 204);
  await ask("DELETE /sso", {}, 403);
  await ask("POST /sso", {}, 403);
  await ask("POST /sso", login, 400);
  await askOf(own, "POST /sso", login, 200);
  provider.close();
  await askOf(own, "POST /sso", login, 503);
});

test("the team's routes match their descriptions", async () => {
  await ask("PUT /v1/settings", { body: { theme: { accent: "#0a7d55" } } }, 200);
  await ask("GET /v1/settings", {}, 200);
  await ask("GET /v1/settings/expiring", GOOD["GET /v1/settings/expiring"], 200);
  await ask("GET /v1/settings/expiring", { query: "?keep_responses=1d" }, 400);
  await ask("GET /v1/events", {}, 200);
  await ask("POST /v1/sample-token", {}, 200);
  await ask("POST /v1/sample-token", { query: "?dry_run=true" }, 400);
  await ask("POST /v1/audiences/users", { body: { audience: "everyone" } }, 200);
  await ask("POST /v1/audiences/users", { body: { audience: "everyone", after: "x" } }, 400);
  const lookup = "POST /v1/audiences/lookup";
  await ask(lookup, GOOD[lookup], 200);
  await ask(lookup, { body: { by: "name", values: [] } }, 400);
  await ask(lookup, { body: { by: "id", values: Array(10_001).fill("ann") } }, 413);
  await ask(lookup, { body: {}, headers: { "content-type": "text/csv" } }, 415);
  await ask("POST /session", { query: `?console_url=${node.url}` }, 204);
  await ask("POST /session", { query: "?console_url=http://engage.invalid" }, 400);
  await ask("POST /session", { key: null }, 401);
  await ask("POST /session", { headers: { "sec-fetch-site": "cross-site" } }, 403);
  await ask("PUT /v1/settings", { body: { cap: { max: 0 } } }, 400);
  await ask("PUT /v1/settings", { body: {}, headers: { "if-match": '"0-0"' } }, 412);
  await ask("POST /v1/sso/sign-out", { body: { name: " " } }, 400);
  for (const route of ["PUT /v1/settings", "PUT /v1/topics", "POST /v1/sso/sign-out", "POST /v1/audiences/users"]) {
    await ask(route, { body: { name: "x".repeat(300_000) } }, 413);
    await ask(route, { body: {}, headers: { "content-type": "text/csv" } }, 415);
  }
  for (let index = 0; index <= 256; index++) await ask("POST /v1/sso/sign-out", { body: { name: `sso:${index}` } }, index < 256 ? 200 : 409);
});

test("topics match their description, and share the limit on webhooks", async (t) => {
  const own = await startNode({ settings: { "cluster.shards": "1" } });
  t.after(() => own.remove());
  const put = "PUT /v1/topics";
  await askOf(own, put, GOOD[put], 200);
  await askOf(own, "GET /v1/topics", {}, 200);
  await askOf(own, put, { body: {} }, 400);
  await askOf(own, put, { ...GOOD[put], headers: { "if-match": '"0-0"' } }, 412);
  await askOf(own, put, { body: { topics: [] } }, 200);
  for (let index = 0; index < 64; index++) {
    await askOf(own, "PUT /v1/webhooks/{name}", { name: `hook-${index}`, body: { url } }, 200);
  }
  await askOf(own, put, GOOD[put], 409);
  const login = await askOf(own, "POST /session", { query: `?console_url=${own.url}` }, 204);
  const cookie = login.headers.get("set-cookie").split(";")[0];
  const logout = await askOf(own, "DELETE /sso", { key: null, headers: { authorization: "Session", cookie } }, 503);
  assert.match(logout.headers.get("set-cookie"), /Max-Age=0/);
});

test("links, visitors and the survey page match their descriptions", async (t) => {
  const own = await startNode({ settings: { "cluster.shards": "1", "visitors.enabled": "true", "visitors.per_address": "1" } });
  t.after(() => own.remove());
  const links = "POST /v1/campaigns/{id}/links";
  const payload = { kind: "survey", questions: [{ id: "why", type: "text", title: "Why?" }] };
  const survey = { engagement: { payload }, audience: "everyone", on_request: "once", visitors: true };
  await askOf(own, links, GOOD[links], 404);
  await askOf(own, "PUT /v1/campaigns/{id}", { body: survey }, 201);
  const [{ token: link }] = (await askOf(own, links, GOOD[links], 200)).body.links;
  await askOf(own, PREVIEW, { key: link }, 200);
  await askOf(own, PREVIEW, { key: token("ann") }, 401);
  await askOf(own, PREVIEW, { key: null }, 404);
  await askOf(own, PREVIEW, { key: null, query: "?campaign=x&campaign=x" }, 400);
  await askOf(own, PREVIEW, { key: null, query: "?campaign=other" }, 409);
  await askOf(own, POST_PREVIEW, withToken(link), 200);
  await askOf(own, POST_PREVIEW, withToken(7), 400);
  await askOf(own, POST_PREVIEW, withToken(token("ann")), 401);
  await ask(POST_PREVIEW, withToken("x".repeat(9_000)), 413);
  await askOf(own, links, { body: { users: [""] } }, 400);
  await askOf(own, links, { body: { users: Array(10_001).fill("ann") } }, 413);
  await askOf(own, links, { body: {}, headers: { "content-type": "text/csv" } }, 415);
  for (const route of ["GET /s", "GET /s/{id}", "GET /v1/visitors", "POST /v1/visitors"]) await askOf(own, route, { key: null }, 200);
  await askOf(own, "POST /v1/visitors", { key: null }, 429);
  for (const method of ["GET", "POST"]) await askOf(own, `${method} /v1/visitors`, { headers: { origin: "https://evil.example" } }, 403);
  for (const route of ["GET /s/{id}", "POST /v1/visitors"]) await ask(route, { key: null }, 404);
  await askOf(own, "DELETE /v1/campaigns/{id}", {}, 200);
  await askOf(own, links, GOOD[links], 409);
  await askOf(own, POST_PREVIEW, withToken(link), 409);
});

test("without a key, and with one of another role, every route refuses as described", async () => {
  for (const [route, good] of Object.entries(GOOD)) {
    await ask(route, { ...good, key: null }, 401);
    const isForReaders = ["GET /v1/events", "POST /v1/audiences/users", "POST /v1/audiences/lookup", "GET /v1/users", "GET /v1/attributes", "GET /v1/connections"].includes(route) || route.includes("outcomes") || /\/(answers|responses|summary|experiment|assignments|changes)$/.test(route);
    const isForBoth = ["GET /v1/users/{user}", "GET /v1/users/{user}/engagements", "GET /v1/users/{user}/engagements/{id}", "GET /v1/users/{user}/attributes", "GET /v1/users/{user}/campaigns", "GET /v1/campaigns", "GET /v1/campaigns/{id}", "GET /v1/campaigns/{id}/users", "GET /v1/campaigns/{id}/definition", "GET /v1/campaigns/{id}/revisions", "GET /v1/campaigns/{id}/applied", "GET /v1/key", "GET /v1/topics"].includes(route);
    if (!isForBoth && route !== "POST /v1/audiences/estimate") await ask(route, { ...good, key: isForReaders ? PUBLISH_KEY : READ_KEY }, 403);
  }
});

test("a node without a majority says so as described, and members leave as described", async () => {
  const cluster = await startCluster(3, { settings: { "http.request_timeout": "2s", "cluster.shards": "1", "visitors.enabled": "true" } });
  try {
    const [left, ...others] = cluster.nodes;
    const isLeader = async (node) => (await node.api.cluster()).shards[0].leader === node.name;
    await askOf((await isLeader(left)) ? others[0] : left, "GET /v1/cluster/backup", { query: "?shard=0" }, 307);
    await askOf(left, "PUT /v1/campaigns/{id}", { body: { engagement: { payload: 1 }, audience: "listed" } }, 201);
    const { links } = (await askOf(others[0], "POST /v1/campaigns/{id}/links", { body: { users: ["ann"] } }, 200)).body;

    await Promise.all(others.map((node) => node.kill()));
    await until("the majority is lost", async () => (await call(left, "GET /v1/users/{user}", {})).status === 503);
    const needy = Object.entries(GOOD).filter(([route]) => routes.described().includes(`${route} 503`));
    await Promise.all(needy.map(([route, good]) => askOf(left, route, { ...good, name: others[0].name }, 503)));
    await askOf(left, "GET /v1/visitors", { key: null }, 503);
    await askOf(left, "POST /v1/visitors", { key: null }, 200);
    await askOf(left, PREVIEW, { key: null, query: "?campaign=x" }, 503);
    await askOf(left, POST_PREVIEW, withToken(links[0].token), 503);
    assert.equal((await askOf(left, "GET /v1/cluster/formats", {}, 200)).body.switched, null);
    await until("it says that it is not ready", async () => (await call(left, "GET /readyz", {})).status === 503);
    await askOf(left, "GET /readyz", { key: null }, 503);

    await Promise.all(others.map((node) => node.start()));
    await cluster.whole();
    const { name } = others[0];
    await askOf(left, "POST /v1/cluster/nodes/{name}/drain", { name, query: "?dry_run=true" }, 200);
    await askOf(left, "DELETE /v1/cluster/nodes/{name}", { name, query: "?dry_run=true" }, 200);
    await askOf(left, "POST /v1/cluster/nodes/{name}/drain", { name }, 202);
    await until("it is drained", async () => (await call(left, "DELETE /v1/cluster/nodes/{name}", { name })).status === 202);
    await askOf(left, "DELETE /v1/cluster/nodes/{name}", { name }, 202);
  } finally {
    await cluster.remove();
  }
});

test("a node that is busy says so as described", async () => {
  const busy = await startNode({ settings: { "limits.requests": "1", "limits.publishes_per_second": "1" } });
  const abort = new AbortController();
  try {
    const waiting = keepOneWaiting(busy, abort.signal);
    await until("it has as much to do as it may", async () => (await busy.api.call("GET", "/v1/cluster")).status === 429);
    for (const [route, good] of Object.entries(GOOD)) await askOf(busy, route, good, 429);
    abort.abort();
    await waiting;

    const campaign = { body: { engagement: { payload: 1 }, audience: "listed" } };
    await until("the campaign is saved", async () => (await call(busy, "PUT /v1/campaigns/{id}", campaign)).status < 300);
    const { body } = await askOf(busy, "POST /v1/campaigns/{id}/links", { body: { users: ["ann"] } }, 200);
    for (const [route, request] of [[PREVIEW, { key: body.links[0].token }], [POST_PREVIEW, withToken(body.links[0].token)]]) {
      const previewConcurrently = () => Promise.all(Array.from({ length: 50 }, () => call(busy, route, request)));
      routes.judge(route, await until("two previews overlap", async () => (await previewConcurrently()).find(({ status }) => status === 429)));
    }
  } finally {
    await busy.remove();
  }
});

test("a nearly full ledger and an unknown backup cut are rejected as described", async () => {
  const small = await startNode({ settings: { "cluster.shards": "2", "limits.ledger_bytes_per_shard": "1MiB" } });
  try {
    await askOf(small, "GET /v1/cluster/backup", { query: "?shard=1&cut=7" }, 404);
    const campaign = { engagement: { payload: {} }, audience: "everyone", trigger: { event: "checkout" } };
    await askOf(small, "PUT /v1/campaigns/{id}", { body: campaign }, 201);
    const traits = Object.fromEntries(Array.from({ length: 10 }, (_, index) => [`trait_${index}`, "x".repeat(100)]));
    for (let start = 0; start < 2000; start += 250) {
      const batch = Array.from({ length: 250 }, (_, index) => ({ type: "identify", anonymousId: `visitor-${start + index}`, traits }));
      await askOf(small, "POST /v1/batch", { body: { batch } }, 200);
    }
    for (const route of ["PATCH /v1/users/{user}/attributes", "POST /v1/users/{user}/events"]) await askOf(small, route, GOOD[route], 507);
  } finally {
    await small.remove();
  }
});

test("withdrawals before their publish are limited as described", async () => {
  const small = await startNode({ settings: { "cluster.shards": "1", "buffer.max_deliveries": "3", "limits.records_per_user": "16" } });
  const withdraw = (id, status) => askOf(small, "DELETE /v1/users/{user}/engagements/{id}", { id, query: "?before_publish=true" }, status);
  try {
    for (let index = 0; index < 16; index++) await withdraw(`job-${index}`, 200);
    await withdraw("one-more", 507);
  } finally {
    await small.remove();
  }
});

test("a list that is too large is rejected before it is sent", async () => {
  const headers = { authorization: `Bearer ${PUBLISH_KEY}`, "content-length": 20_000_001 };
  const asked = request(`${node.url}/v1/lists/read`, { method: "POST", headers });
  const response = await new Promise((resolve, reject) => asked.on("response", resolve).on("error", reject).flushHeaders());
  const body = JSON.parse(await textOf(response));
  asked.destroy();
  assert.equal(response.statusCode, 413);
  routes.judge("POST /v1/lists/read", { status: 413, headers: new Headers(response.headers), body });
});

test("no counter came that was not there from the start", async () => {
  const late = [...(await counters(node))].filter((series) => !begun.has(series));
  assert.deepEqual(late, []);
  assert.ok(begun.size > 200, `${begun.size}`);
});

test("nothing is described that was not met", () => {
  const unmet = routes.described().filter((answer) => !routes.met.has(answer));
  assert.deepEqual(unmet, []);
});

/** Has one request wait until `signal` ends it. Where another one is there first, it is refused, and asks again. */
async function keepOneWaiting(of, signal) {
  while (!signal.aborted) {
    await of.api.call("GET", "/v1/outcomes?wait=60s", { signal }).catch(() => {});
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
}

function ask(route, asked, status, judged) {
  return askOf(node, route, asked, status, judged);
}

/** Calls a route, and holds the answer against its description; with `asDescribed: false` the request may be one that isn't described. */
async function askOf(of, route, asked, status, { asDescribed = true } = {}) {
  const answer = await call(of, route, asked);
  assert.equal(answer.status, status, `${route}: ${JSON.stringify(answer.body)}`);
  routes.judge(route, answer, asDescribed ? asked.body : undefined);
  return answer;
}

function call(of, route, { user = "ann", id = "x", name = "nobody", query = "", key, ...rest }) {
  const [method, path] = route.split(" ");
  const filled = path.replace("{user}", user).replace("{id}", id).replace("{name}", name);
  return new Api(of.url, key).call(method, filled + query, rest);
}

async function openStream(user) {
  const abort = new AbortController();
  const body = JSON.stringify({ type: "hello", device: "d1", token: token(user) });
  const answer = await fetch(`${node.url}/v1/stream`, { method: "POST", body, signal: abort.signal });
  const { value } = await answer.body.pipeThrough(new TextDecoderStream()).getReader().read();
  routes.judge("POST /v1/stream", { status: answer.status, headers: answer.headers, body: value }, JSON.parse(body));
  return abort;
}

/** Asks for a WebSocket, as `fetch` can't. */
async function handshake(status, more = {}) {
  const headers = { "sec-websocket-version": "13", "sec-websocket-key": "dGhlIHNhbXBsZSBub25jZQ==", connection: "upgrade", upgrade: "websocket", ...more };
  const answer = await new Promise((resolve, reject) => {
    const asked = request(`${node.url}/v1/connect`, { headers });
    asked.on("error", reject).on("upgrade", (response, socket) => resolve({ response, body: "", over: socket.destroy() }));
    asked.on("response", async (response) => resolve({ response, body: JSON.parse(await textOf(response)) }));
    asked.end();
  });
  assert.equal(answer.response.statusCode, status);
  routes.judge("GET /v1/connect", { status, headers: new Headers(answer.response.headers), body: answer.body });
}
