// Follows docs/guides/targeting.md in the console and saves its screenshots.
// Run it in tests/browser: node lib/targeting-pictures.mjs

import { fileURLToPath } from "node:url";
import { openBrowser } from "./browser.mjs";
import { startNode } from "./node.mjs";
import { fillRule } from "./rule-builder.mjs";
import { ADMIN_KEY, PUBLISH_KEY, token } from "./tokens.mjs";
import { startPages } from "./ui-site.mjs";

const IMAGES = fileURLToPath(new URL("../../../docs/images/", import.meta.url));
const EDITOR_KEY = "key-of-the-editor-0123456789abcdef012";
const KEYS = `backend:${PUBLISH_KEY}:publish,product:${EDITOR_KEY}:editor,ops:${ADMIN_KEY}:admin`;
const QUESTION = "How satisfied are you with us?";

const allowedNodes = [];
const site = await startPages({ nodes: allowedNodes });
const [browser, node] = await Promise.all([
  openBrowser(),
  startNode({ origins: [site.origin], settings: { "auth.api_keys": KEYS } }),
]);
allowedNodes.push(node.url, node.url.replace("http", "ws"));
const context = await browser.newContext({ viewport: { width: 1280, height: 1210 }, colorScheme: "light" });
const page = await context.newPage();

const group = (name, parent = page) => parent.getByRole("group", { name, exact: true });
const field = (label, parent = page) => parent.getByLabel(label, { exact: true }).filter({ visible: true });
const press = (name, parent = page) => parent.getByRole("button", { name, exact: true }).click();

async function openApp(user) {
  const app = await (await browser.newContext()).newPage();
  const tag = `<script type="module" src="/engage-ui.js" data-url="${node.url}" data-token="${token(user)}"></script>`;
  await app.goto(site.add({ tag }));
  return app;
}

async function save(name, height) {
  await page.setViewportSize({ width: 1280, height });
  await page.evaluate(() => document.activeElement.blur());
  await page.mouse.move(5, 5);
  await page.screenshot({ path: `${IMAGES}${name}.png`, animations: "disabled" });
}

async function createDraft() {
  await press("New campaign…");
  await page.getByRole("button", { name: /^Satisfaction/ }).click();
  await field("Name").fill("Checkout CSAT");
  await field("ID").fill("csat");
  await field("users who match rules").check();
  const audience = group("Audience rules");
  await fillRule(group("Rule 1", audience), ["plan", "is", "pro"]);
  await press("Add a rule", audience);
  await fillRule(group("Rule 2", audience), ["seats", "is more than", "5"]);
  await press("Add a rule", audience);
  await fillRule(group("Rule 3", audience), ["signed_up", "is older than", "30 days"]);
  await field("Percentage of users").fill("10");
  await field("after an event").check();
  await field("Event").fill("checkout");
  await field("Number of events").fill("3");
  await press("Add a rule", group("Event rules"));
  await fillRule(group("Rule 1", group("Event rules")), ["total", "is more than", "50"]);
  await field("Delay").fill("10 seconds");
  await field("Attributes to record").fill("plan, seats");
  await page.getByText("Audience and schedule").evaluate((heading) => heading.scrollIntoView({ block: "start" }));
  await save("console-targeting", 1210);

  const app = await openApp("ann");
  await press("Send me a test");
  await field("Your user ID").fill("ann");
  await page.keyboard.press("Enter");
  await app.getByRole("heading", { name: QUESTION }).waitFor();
  await press("Save draft");
  await page.getByRole("dialog").waitFor({ state: "hidden" });
  await page.getByRole("button", { name: "Launch…" }).waitFor();
  await save("console-draft", 524);
}

async function launchAndTrigger() {
  await press("Launch…");
  await press("Launch campaign");
  await page.getByRole("button", { name: /^Pause/ }).waitFor();
  const body = { plan: "pro", seats: 12, signed_up: "2024-03-01" };
  await node.api.call("PATCH", "/v1/users/ned/attributes", { body });
  const app = await openApp("ned");
  const checkOut = () =>
    app.evaluate(() => {
      window.engageEvents ??= [];
      window.engageEvents.push(["checkout", { total: 80 }]);
    });
  await checkOut();
  await checkOut();
  await page.goto(`${node.url}/console#users/ned`);
  await page.getByText("2 of 3 matching checkout events").waitFor();
  await save("console-user", 720);
  await checkOut();
  await app.getByRole("heading", { name: QUESTION }).waitFor();
}

try {
  await page.goto(`${node.url}/console`);
  await page.getByLabel(/API key/).fill(EDITOR_KEY);
  await page.keyboard.press("Enter");
  await createDraft();
  await launchAndTrigger();
} finally {
  await Promise.all([browser.close(), site.close(), node.remove()]);
}
