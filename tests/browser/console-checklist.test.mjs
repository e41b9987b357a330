// An onboarding checklist, with nothing but the console and a page that has the script tag.

import { after, before, test } from "node:test";
import { openBrowser } from "./lib/browser.mjs";
import { button, checkPage, expectText, field, link, openConsole, region } from "./lib/console.mjs";
import { startNode } from "./lib/node.mjs";
import { token } from "./lib/tokens.mjs";
import { startPages } from "./lib/ui-site.mjs";

let browser;
let site;
let node;
before(async () => {
  [browser, site] = await Promise.all([openBrowser(), startPages()]);
  node = await startNode({ origins: [site.origin] });
});
after(() => Promise.all([browser.close(), site.close(), node.remove()]));

const group = (scope, name) => scope.getByRole("group", { name, exact: true });

async function launch(page) {
  await link(page, "Review").click();
  await button(page, "Launch").click();
  await button(page, "Pause").waitFor();
}

async function openDevice(t, address) {
  const page = await browser.newPage({ reducedMotion: "reduce" });
  t.after(() => page.close());
  await page.goto(address);
  return page;
}

test("a checklist starts a tour and keeps its ticks on a second device", async (t) => {
  const tag = `<script type="module" src="${node.url}/engage-ui.js" data-token="${token("ann")}"></script>`;
  const home = site.add({ policy: "", tag, html: '<main><h1>A product</h1><input id="search" aria-label="Search"></main>' });
  const { pathname } = new URL(home);

  const tour = await openConsole(t, browser, node, { path: "/new?template=tour" });
  await group(tour, "stop 2").locator("summary").first().click();
  await field(group(tour, "stop 2"), "Pages of this stop").fill(`${pathname}/search`);
  await link(tour, "Timing").click();
  await tour.getByText("Only on request", { exact: true }).click();
  await launch(tour);

  const page = await openConsole(t, browser, node, { path: "/new?template=checklist" });
  await button(region(page, "Preview"), "Learn the basics").click();
  await expectText(region(page, "Preview").getByText("/ 3"), "1 / 3");
  await field(group(page, "item 1"), "Open a campaign").selectOption({ label: "Tour" });
  await field(group(page, "item 2"), "Link").fill(`${pathname}/settings`);
  await checkPage(page, "checklist-editor");
  await launch(page);

  const first = await openDevice(t, home);
  await button(first, "Learn the basics").click();
  for (const [stop, action] of [["Welcome", "Next"], ["Find anything", "Next"], ["You are all set", "Done"]]) {
    await button(first.getByRole("dialog", { name: stop }), action).click();
  }
  await button(first, "Done Learn the basics").waitFor();
  await Promise.all([first.waitForURL(/settings/), link(first, "Complete your profile").click()]);

  const second = await openDevice(t, home);
  await button(second, "Done Learn the basics").waitFor();
  await link(second, "Done Complete your profile").waitFor();
  await second.evaluate(() => window.engageEvents.push(["member_invited"]));
  await second.getByText("You are all set!").first().waitFor();
  await region(first, "Get started").waitFor({ state: "detached" });
  await expectText(region(page, "Funnel"), /basics 1 100%.*profile 1 100%.*colleague 1 100%.*Completed 1/);
  await checkPage(page, "checklist-results");
  await link(region(page, "Funnel"), "3. Invite a colleague").click();
  await expectText(page.getByRole("row").filter({ hasText: "ann" }), /Ticked.*Ticked.*Ticked/);
});
