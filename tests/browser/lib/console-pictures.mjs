// Takes the pictures of the console that its manual shows:  node lib/console-pictures.mjs  (in tests/browser, with the dependencies that ./run installs; Node 20 wants --experimental-websocket).
// Looks best where the font Inter is installed.

import { mkdirSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { openBrowser } from "./browser.mjs";
import { People } from "./console-people.mjs";
import { startNode } from "./node.mjs";
import { ADMIN_KEY } from "./tokens.mjs";
import { until } from "./wait.mjs";

const FOLDER = join(dirname(fileURLToPath(import.meta.url)), "../../../docs/images");
const BYTES_MAX = 300_000;
/** What people give, again and again, and what some of them write. */
const RATINGS = [10, 9, 9, 8, 10, 7, 3, 9, 6, 10, 8, 9];
const REASONS = [
  "It's fast, and support replies right away.",
  "Too many clicks to export a table.",
  "It just works. My whole team uses it every day.",
  null,
  "I'd like a dark mode.",
  "The new reports save me an hour a week.",
];
const PLANS = ["free", "pro", "free", "team", "pro"];
const PEOPLE = 48;

const [browser, node] = await Promise.all([openBrowser(), startNode()]);
const people = new People(node);
try {
  mkdirSync(FOLDER, { recursive: true });
  const context = await browser.newContext({ viewport: { width: 1280, height: 800 }, colorScheme: "light" });
  const page = await context.newPage();
  const button = (name) => page.getByRole("button", { name });
  await page.goto(`${node.url}/console#campaigns`);
  await page.getByLabel(/API key/).fill(ADMIN_KEY);
  await page.keyboard.press("Enter");
  await button("New campaign…").click();
  await take(page, "console-examples");
  await button(/^Recommendation/).click();
  await page.getByRole("region", { name: "Preview" }).getByText("How likely").waitFor();
  await take(page, "console-survey");
  await button(/^Start$/).click();
  await page.getByRole("heading", { name: "nps" }).waitFor();
  for (let index = 0; index < PEOPLE; index += 1) await answer(`visitor-${index + 1}`, index);
  await page.getByText(/n = 4\d/).waitFor();
  await until("all are counted", async () => /completed 3[0-9]/.test(await page.getByRole("figure", { name: "Funnel" }).textContent()));
  await page.getByText("43 responses", { exact: true }).waitFor();
  await page.getByLabel("Attribute", { exact: true }).selectOption("plan");
  await page.getByRole("row", { name: /^team/ }).waitFor();
  await page.getByLabel("Attribute", { exact: true }).blur();
  await page.setViewportSize({ width: 1280, height: await page.evaluate(() => document.documentElement.scrollHeight) });
  await take(page, "console-answers");
} finally {
  people.close();
  await browser.close();
  await node.remove();
}

/** One in nine closes it at once, one in seven after the first question. */
async function answer(user, index) {
  people.setTags(user, { plan: PLANS[index % PLANS.length] });
  await people.answer(user, "nps", 0);
  if (index % 9 === 8) return people.dismiss(user, "nps");
  const nps = RATINGS[index % RATINGS.length];
  await people.answer(user, "nps", 1, { nps });
  if (index % 7 === 5) return people.dismiss(user, "nps");
  return people.answer(user, "nps", 2, { nps, main_reason: REASONS[index % REASONS.length] });
}

async function take(page, name) {
  await page.mouse.move(5, 5);
  const path = join(FOLDER, `${name}.png`);
  await page.screenshot({ path, animations: "disabled" });
  const bytes = statSync(path).size;
  console.log(`${path}: ${bytes} bytes`);
  if (bytes > BYTES_MAX) throw new Error(`${path} is larger than ${BYTES_MAX} bytes`);
}
