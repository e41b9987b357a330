// What the console looks like where that decides whether it can be used: nothing that matters is covered, fields stay where they are, and what is refused is said in the words of the form.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { openBrowser, shot } from "./lib/browser.mjs";
import { cluster, figures, node } from "./lib/console-samples.mjs";
import { startConsole } from "./lib/console-site.mjs";
import { until } from "./lib/wait.mjs";

const DESK = { width: 1280, height: 800 };
const PHONE = { width: 400, height: 800 };

const at = (number, change) => node(number, { http: `127.0.0.1:1951${number}`, cluster: `127.0.0.1:1961${number}`, replicas: 16, ...change });
const CLUSTER = cluster({ nodes: [at(1), at(2, { state: "unreachable", connections: null }), at(3, { state: "draining", leaders: 0, connections: 0 })] });
const DELIVERY = { id: "nps", state: "shown", step: 1, steps: 3, offers: 2, holders: ["phone"], published_at: 1, expires_at: 2, waits_until: 0, window: "w" };
const USER = { user: "ann", shard: 1, owner: "n1", window: null, devices: [], buffered: { deliveries: 0, bytes: 0 } };

/** What the node says of a campaign that is written here. */
let refusal;
let browser, site, page;

before(async () => {
  browser = await openBrowser();
  site = await startConsole({
    "/v1/cluster": CLUSTER,
    "/v1/cluster/figures": figures(100, { 2: null }),
    "/v1/users/ann": USER,
    "/v1/users/ann/engagements": { deliveries: [DELIVERY, { ...DELIVERY, id: "tour", holders: [] }], cursor: null },
    "/v1/campaigns/news": ({ method }) => (method === "PUT" ? [400, { code: "bad_request", ...refusal }] : [404, { code: "not_found" }]),
  });
  page = await browser.newPage({ viewport: DESK, colorScheme: "light" });
  await page.goto(`${site.origin}/console`);
  await page.getByLabel(/API key/).fill("any");
  await page.keyboard.press("Enter");
  await page.getByRole("navigation", { name: "Views" }).waitFor();
});

after(async () => {
  await Promise.all([browser?.close(), site?.close()]);
});

const goTo = async (hash, viewport) => {
  await page.setViewportSize(viewport);
  await page.evaluate((to) => void (location.hash = to), hash);
};
const dialog = () => page.getByRole("dialog");
/** Of the first table that has it. */
const row = (name) =>
  page
    .getByRole("row")
    .filter({ has: page.getByRole("rowheader", { name }) })
    .first();

/** Whether the end of something can be read: it lies in its table, and nothing lies over it. */
const isReadable = (part) =>
  part.evaluate((it) => {
    const text = document.createRange();
    text.selectNodeContents(it);
    const { right, bottom } = [...text.getClientRects()].at(-1);
    return it.contains(document.elementFromPoint(right - 2, bottom - 4));
  });

test("addresses are there with their ports, and on a phone no button covers what stands in a row", async () => {
  await goTo("#nodes", DESK);
  await row("n1").waitFor();
  await shot(page, "console-page-nodes");
  for (const address of ["127.0.0.1:19511", "127.0.0.1:19611", "127.0.0.1:19512"]) assert.ok(await isReadable(page.getByText(address)), address);
  await goTo("#users/ann", PHONE);
  await row("tour").waitFor();
  await shot(page, "console-page-user-phone", { fullPage: true });
  for (const name of ["nps", "tour"]) {
    const cells = await row(name).locator("th, td").evaluateAll((all) => all.map((one) => one.getBoundingClientRect()).map(({ left, right }) => [left, right]));
    for (const [index, [left]] of cells.slice(1).entries()) assert.ok(left >= cells[index][1] - 1, `${name}: ${JSON.stringify(cells)}`);
  }
});

test("the button that removes a dead node looks like one that can be pressed", async () => {
  await goTo("#nodes", DESK);
  const colour = (name) => page.getByRole("button", { name, exact: true }).evaluate((button) => getComputedStyle(button).color);
  await row("n2").waitFor();
  assert.equal(await colour("Remove n2"), await colour("Drain n1"));
  await row("n3").getByText("drained", { exact: true }).waitFor();
});

/** Begins with an example: a banner by the name `news`, or another one. */
async function write(example = /^Banner/) {
  await goTo("#campaigns", DESK);
  await page.getByRole("button", { name: "New campaign…" }).click();
  await dialog().waitFor();
  // What was written before is there again.
  const examples = dialog().getByRole("button", { name: "Examples", exact: true });
  if (await examples.isVisible()) await examples.click();
  await dialog().getByRole("button", { name: example }).click();
}

const start = () => dialog().getByRole("button", { name: "Start", exact: true }).click();

test("what is wrong with a field stands below it, and moves no other field of its row", async () => {
  const field = "engagement.payload.where";
  refusal = { field, detail: `\`${field}\` must be a path of up to 500 characters, with * for anything; hint: "/reports/*"` };
  await write();
  const places = async () => {
    const tops = ["Position", "Pages"].map(async (name) => (await dialog().getByLabel(name).boundingBox()).y);
    return (await Promise.all(tops)).map(Math.round);
  };
  const [one, other] = await places();
  assert.ok(Math.abs(one - other) <= 4, `${one} ${other}`);
  await dialog().getByLabel("Pages").fill("http://localhost/a");
  await dialog().getByText("looks like a full URL").waitFor();
  await start();
  await dialog().getByText("must be a path").waitFor();
  const [left, right] = await places();
  await shot(page, "console-page-fault");
  assert.equal(left - right, one - other);
  await dialog().getByText("Limits, repeats").click();
  const limits = ["Report users who have not seen it after", "Priority"].map(async (name) => (await dialog().getByLabel(name).boundingBox()).y);
  const [long, short] = await Promise.all(limits);
  assert.ok(Math.abs(long - short) <= 2, "a name of two lines moves none either");
  await dialog().getByRole("button", { name: "Cancel" }).click();
});

test("why nothing was saved stands where it is seen, also on a phone, and however long it is it leaves the form in sight", async () => {
  await write();
  const said = dialog().getByRole("alert");
  for (const [size, viewport] of Object.entries({ desk: DESK, phone: PHONE })) {
    await page.setViewportSize(viewport);
    refusal = { detail: `there is no room on the ${size}` };
    await start();
    await said.getByText(refusal.detail).waitFor();
    await shot(page, `console-page-said-${size}`);
    assert.ok(await isReadable(said), size);
  }
  refusal = { detail: "there is no room ".repeat(100) };
  await start();
  await until("it is said", async () => (await said.textContent()).length > 1000);
  await shot(page, "console-page-said-long");
  assert.ok((await said.boundingBox()).height < PHONE.height / 6);
  await dialog().getByRole("button", { name: "Cancel" }).click();
});

test("what the node refuses is said in the words of the form", async () => {
  refusal = { field: "ends_at", detail: "`ends_at` must lie behind `starts_at`" };
  await write();
  await start();
  await dialog().getByText("must lie behind “Start”").waitFor();
  await dialog().getByRole("button", { name: "Cancel" }).click();
});

test("a way that says nothing is refused where it stands, and a link without https:// is asked about", async () => {
  await write(/^Recommendation/);
  await dialog().getByText("Branching").filter({ visible: true }).click();
  await dialog().getByRole("button", { name: "Add a rule" }).filter({ visible: true }).click();
  await start();
  await until("its field is pointed to", () => page.evaluate(() => document.activeElement.id === "campaign-payload-questions-0-next-0-when"));
  await dialog().getByText("set “from” or “to”, or choose “always”").waitFor();
  await shot(page, "console-page-way");
  await dialog().getByRole("button", { name: "Add a question: info" }).click();
  const link = dialog().getByLabel("Link URL").filter({ visible: true });
  await link.fill("acme.example/handbook");
  await shot(page, "console-page-link");
  await dialog().getByRole("button", { name: "Use https://acme.example/handbook" }).click();
  await until("it is whole", async () => (await link.inputValue()) === "https://acme.example/handbook");
  await until("the focus is there again", () => link.evaluate((it) => it === document.activeElement));
  await dialog().getByRole("button", { name: "Cancel" }).click();
});

test("while something is saved nothing can be typed that would be lost, and then the focus is where it was", async () => {
  let refuse;
  await page.route("**/v1/webhooks**", async (route) => {
    if (route.request().method() === "GET") return route.fulfill({ json: { webhooks: [] } });
    await new Promise((resolve) => (refuse = resolve));
    await route.fulfill({ status: 400, contentType: "application/problem+json", json: { code: "bad_request", detail: "there is no room" } });
  });
  await goTo("#webhooks", DESK);
  await page.getByRole("button", { name: "New webhook…" }).click();
  await dialog().getByLabel("Name").fill("warehouse");
  const url = dialog().getByLabel("URL");
  const hasFocus = () => url.evaluate((it) => it === document.activeElement);
  await url.fill("https://acme.example/");
  await url.press("Enter");
  await until("it is being saved", () => refuse);
  await until("nobody can write there", async () => !(await hasFocus()));
  await url.focus();
  await page.keyboard.type("more");
  assert.equal(await url.inputValue(), "https://acme.example/");
  refuse();
  await dialog().getByText("there is no room").waitFor();
  await until("the focus is there again", hasFocus);
  await dialog().getByRole("button", { name: "Cancel" }).click();
  await page.unroute("**/v1/webhooks**");
});
