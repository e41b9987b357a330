// Outcomes of the past and webhooks in the console, on a real node with a real receiver. What a node rarely answers is made up.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { after, afterEach, before, test } from "node:test";
import { complaints, openBrowser, shot } from "./lib/browser.mjs";
import { Member } from "./lib/crowd.mjs";
import { startNode } from "./lib/node.mjs";
import { ADMIN_KEY, token } from "./lib/tokens.mjs";
import { until } from "./lib/wait.mjs";

const SIZES = { wide: { width: 1440, height: 900 }, narrow: { width: 390, height: 844 } };
/** What somebody wrote who hoped that it would be markup. */
const WORDS = '<img src=x onerror="alert(1)"> & "quick"';

let browser, node, page, unseen, receiver, member;

before(async () => {
  [browser, node, receiver] = await Promise.all([openBrowser(), startNode(), startReceiver()]);
  const context = await browser.newContext({ viewport: SIZES.wide, colorScheme: "light" });
  page = await context.newPage();
  unseen = complaints(page);
  member = await Member.join(node, "ann", { device: "phone", acks: false });
  await answer("nps", { score: 9, why: WORDS });
  for (let number = 0; number < 60; number += 1) await node.api.publish(`person-${number % 7}`, { id: `banner-${number}`, payload: {} });
  await page.goto(`${node.url}/console`);
  await page.getByLabel(/API key/).fill(ADMIN_KEY);
  await page.keyboard.press("Enter");
  await page.getByRole("navigation", { name: "Views" }).waitFor();
});

after(async () => {
  member?.close();
  await Promise.all([browser?.close(), node?.remove(), receiver?.close()]);
});

afterEach(() =>
  assert.deepEqual(
    unseen.filter((text) => !/status of (400|403|404|410)/.test(text)),
    [],
  ),
);

/** Something that takes webhooks: what came, and with which status it answers. */
async function startReceiver() {
  const it = { came: [], status: 204 };
  const server = createServer(async (request, response) => {
    let text = "";
    for await (const chunk of request) text += chunk;
    it.came.push({ headers: request.headers, body: JSON.parse(text) });
    response.writeHead(it.status).end();
  });
  await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
  it.url = `http://127.0.0.1:${server.address().port}/in`;
  it.outcomes = () => it.came.flatMap(({ body }) => (body.type === "outcomes" ? body.data : []));
  it.close = () => (server.closeAllConnections(), new Promise((resolve) => server.close(resolve)));
  return it;
}

/** Ann is shown a survey of two questions, and answers the first. */
async function answer(id, data) {
  const { window } = await node.api.publish("ann", { id, payload: {}, steps: 2 });
  await until(`${id} is offered`, () => member.offered.includes(id));
  const body = { token: token("ann"), device: "phone", messages: [{ type: "ack", id, window, step: 1, data }] };
  assert.ok((await fetch(`${node.url}/v1/messages`, { method: "POST", body: JSON.stringify(body) })).ok);
}

async function shots(name) {
  for (const [size, viewport] of Object.entries(SIZES)) {
    await page.setViewportSize(viewport);
    for (const colorScheme of ["light", "dark"]) {
      await page.emulateMedia({ colorScheme });
      await shot(page, `console-${name}-${size}-${colorScheme}`);
    }
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= document.documentElement.clientWidth), `${name} is wider than a ${size} page`);
  }
  await page.setViewportSize(SIZES.wide);
  await page.emulateMedia({ colorScheme: "light" });
}

const goTo = (view) => page.getByRole("navigation", { name: "Views" }).getByRole("link", { name: view }).click();
const past = () => page.getByRole("region", { name: /^Past outcomes/ });
const rows = () => past().getByRole("rowheader").allTextContents();
const press = (name) => page.getByRole("button", { name, exact: true }).click();
const hook = () => page.getByRole("article", { name: "Webhook warehouse" });
const dialog = () => page.getByRole("dialog");

test("the past is there, a page at a time, from either end", async () => {
  await goTo("Outcomes");
  await page.getByRole("link", { name: "Past" }).click();
  await page.getByText("Page 1: 50 outcomes").waitFor();
  await past().getByText("banner-59").waitFor();
  await shots("past");
  await press("Older");
  await past().getByText("nps").first().waitFor();
  assert.equal(await page.evaluate(() => document.activeElement.textContent), "Older", "who turns pages by the keyboard goes on");
  await press("Newer");
  await past().getByText("banner-59").waitFor();
  await page.getByLabel("Order").selectOption("oldest");
  await until("it begins with the oldest", async () => (await rows())[0] === "ann");
  await press("Newer");
  await past().getByText("banner-59").waitFor();
});

test("it is picked by engagement, user and outcome, which the address keeps, and answers are words", async () => {
  await page.getByLabel("Order").selectOption("newest");
  await page.getByLabel("User", { exact: true }).fill("ann");
  await page.getByLabel("Engagement", { exact: true }).fill("nps");
  await page.keyboard.press("Enter");
  await until("only hers are shown", async () => new Set(await rows()).size === 1);
  await page.getByLabel("Outcome", { exact: true }).selectOption("step");
  await until("one step is shown", async () => (await rows()).length === 1);
  assert.equal(await past().locator("td.answers dd").last().textContent(), WORDS);
  assert.equal(await page.locator("main img").count(), 0);
  await shots("past-answers");
  await page.reload();
  await until("a reload shows the same", async () => (await rows()).length === 1);
  await page.getByLabel("User", { exact: true }).fill("nobody");
  await press("Show");
  await page.getByText("No outcomes match the filters.").waitFor();
});

test("all that is asked for is saved as CSV", async () => {
  await page.goto(`${node.url}/console#outcomes/id=nps`);
  await until("it is shown", async () => (await rows()).length > 2);
  const [download] = await Promise.all([page.waitForEvent("download"), press("Save as CSV")]);
  assert.equal(download.suggestedFilename(), "outcomes-nps.csv");
  const lines = (await readFile(await download.path(), "utf8")).trimEnd().split("\r\n");
  assert.equal(lines[0], "\ufeffcursor,at,outcome,user,device,id,window,step,reason,data,time (UTC)", "Excel knows by the mark how letters are written");
  assert.equal(lines.length - 1, (await rows()).length);
  await page.getByText("Saved.").waitFor();
});

test("what is no longer kept is told, with the way on", async () => {
  await page.goto(`${node.url}/console#outcomes/from=oldest`);
  await page.getByText("Page 1:").waitFor();
  const { body } = await node.api.call("GET", "/v1/outcomes?limit=60", { headers: { accept: "application/json" } });
  const expired = { status: 410, contentType: "application/problem+json", json: { code: "cursor_expired", detail: "gone", oldest: body.cursor, gone: 10 } };
  await page.route("**/v1/outcomes?*", (route) => route.fulfill(expired), { times: 1 });
  await press("Newer");
  await page.getByText("10 outcomes after this page are no longer retained.").waitFor();
  await press("Skip to the oldest retained");
  await page.getByText("Page 2:").waitFor();
  await past().getByText("banner-59").waitFor();
});

test("a webhook is made, its secret is shown once, and what happens arrives", async () => {
  await goTo("Webhooks");
  await page.getByText("A webhook sends outcomes to your URL").waitFor();
  await press("New webhook…");
  await dialog().getByLabel("Name").fill("warehouse");
  await dialog().getByLabel("URL").fill("ftp://127.0.0.1/in");
  await press("Create");
  await dialog().getByRole("alert").getByText("The request failed").waitFor();
  await dialog().getByLabel("URL").fill(receiver.url);
  await dialog().getByLabel("published").check();
  await shot(page, "console-webhook-new-wide-light");
  await press("Create");
  await dialog().getByText("It won't be shown again").waitFor();
  assert.match(await dialog().getByLabel("Secret").inputValue(), /^whsec_/);
  await shot(page, "console-webhook-secret-wide-light");
  await press("Copy");
  await dialog().getByRole("status").getByText("It won't be shown again.").waitFor();
  await press("Close");
  assert.equal(await page.evaluate(() => document.documentElement.outerHTML.includes("whsec_")), false);
  await node.api.publish("ann", { id: "tour", payload: {} });
  await until("it arrives", () => receiver.outcomes().some(({ id }) => id === "tour"));
  await hook().getByText("caught up").waitFor();
  assert.ok(receiver.outcomes().every(({ outcome }) => outcome === "published"));
});

test("a test says what came of it, and a webhook that fails says why and when it is tried again", async () => {
  await press("Test warehouse");
  await hook().getByText("Test succeeded: the receiver returned 204").waitFor();
  receiver.status = 503;
  await press("Test warehouse");
  await hook()
    .getByText(/Test failed: .*503/)
    .waitFor();
  await node.api.publish("ann", { id: "late", payload: {} });
  await hook().getByText("failing", { exact: true }).waitFor();
  await hook()
    .getByText(/503.*Failing since .*Next retry in/)
    .waitFor();
  await shots("webhooks");
  receiver.status = 204;
});

test("a webhook is replayed from the oldest kept, changed, given another secret, and deleted when that is confirmed", async () => {
  receiver.came.length = 0;
  await press("Replay to warehouse");
  await dialog().getByRole("button", { name: "Replay" }).click();
  await dialog().getByText("Replay started").waitFor();
  await press("Close");
  await until("the first one arrives again", () => receiver.outcomes().some(({ id }) => id === "nps"));
  await press("Edit warehouse");
  await dialog().getByLabel("Engagement IDs").fill("nps\ntour");
  await press("Save");
  await hook().getByText("published for nps and tour").waitFor();
  await press("Rotate secret of warehouse");
  await press("Rotate secret");
  await dialog().getByText("The old secret is valid until").waitFor();
  assert.match(await dialog().getByLabel("Secret").inputValue(), /^whsec_/);
  await press("Close");
  await press("Delete warehouse");
  await page.getByRole("dialog", { name: "Delete warehouse?" }).waitFor();
  await page.keyboard.press("Escape");
  assert.equal((await node.api.call("GET", "/v1/webhooks")).body.webhooks.length, 1, "Escape does nothing");
  await press("Delete warehouse");
  await press("Delete webhook");
  await hook().waitFor({ state: "detached" });
});

test("named readers are there with how far behind they are, and one at risk stands out", async () => {
  const { body } = await node.api.call("GET", "/v1/outcomes?limit=1", { headers: { accept: "application/json" } });
  await node.api.call("POST", "/v1/outcomes/readers/lake", { body: { cursor: body.cursor } });
  const readers = page.getByRole("table", { name: "Named readers" });
  await readers.getByRole("row", { name: "lake" }).waitFor();
  const late = { name: "report", cursor: body.cursor, behind: 812_345, said_at: Date.now() - 9e8, held_percent: 87, at_risk: true };
  await page.route("**/v1/outcomes/readers", (route) => route.fulfill({ json: { readers: [late] } }));
  await readers.getByRole("row", { name: "report" }).getByText("at risk").waitFor();
  await page.unroute("**/v1/outcomes/readers");
  await press("Delete lake");
  await press("Delete reader");
  await page.getByText("A named reader pulls outcomes from the feed").waitFor();
});

test("a node of an earlier version, and a key that is not enough, are told kindly", async () => {
  const refuse = (status, code, detail) => (route) => route.fulfill({ status, contentType: "application/problem+json", json: { code, detail } });
  await page.route("**/v1/webhooks", refuse(404, "not_found", "there is no such route"));
  await page.getByText("older version that does not support webhooks").waitFor();
  await page.unroute("**/v1/webhooks");
  await page.route("**/v1/webhooks", refuse(403, "forbidden", "this needs a key of role admin; this one has role read"));
  await page.getByText("Your key can't view webhooks").waitFor();
  await page.route("**/v1/outcomes?*", (route) => route.fulfill({ contentType: "application/x-ndjson", body: "" }));
  await page.goto(`${node.url}/console#outcomes/from=newest`);
  await page.getByText("older version that shows only live outcomes").waitFor();
});
