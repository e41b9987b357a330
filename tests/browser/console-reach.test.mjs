// The console's warnings about a campaign that would reach nobody, or the wrong users.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { after, before, test } from "node:test";
import { openBrowser } from "./lib/browser.mjs";
import {
  button,
  checkPage,
  definitionOf,
  expectText,
  field,
  link,
  openConsole,
  putCampaign,
  region,
} from "./lib/console.mjs";
import { Member } from "./lib/crowd.mjs";
import { startNode } from "./lib/node.mjs";
import { until } from "./lib/wait.mjs";

let browser;
let node;
before(async () => {
  [browser, node] = await Promise.all([openBrowser(), startNode()]);
  await node.api.call("PATCH", "/v1/users/ann/attributes", { body: { first_name: "Ann" } });
});
after(() => Promise.all([browser.close(), node.remove()]));

const banner = (title, rest) => ({ kind: "banner", title, ...rest });
const open = (t, path) => openConsole(t, browser, node, { path, reducedMotion: "reduce" });
const go = (page, path) => page.goto(`${node.url}/console#${path}`);
const warnings = (page) => page.getByRole("status").filter({ hasText: "Check these warnings" });

/** Creates a campaign that is deleted after the test. */
async function create(t, id, payload, settings) {
  await putCampaign(node.api, id, payload, settings);
  t.after(() => node.api.call("DELETE", `/v1/campaigns/${id}`));
}

test("misspelt events and attributes get a warning and a close match", async (t) => {
  for (const event of ["checkout", "export"]) await node.api.call("POST", "/v1/users/ann/events", { body: { event } });
  await create(t, "typos", banner("Hi {{firstname|there}}, or {{first_name}}"), {
    draft: true,
    personalize: ["firstname", "first_name"],
    trigger: { event: "Checkout" },
    goal: { event: "refund" },
  });
  const page = await open(t, "/campaigns/typos/edit?step=review");
  await region(page, "Preview").getByText("Hi there, or Alex").waitFor();
  await expectText(region(page, "Preview"), /No known user has the attribute “firstname”.*Did you mean “first_name”\?/);
  await expectText(warnings(page), /“Checkout” event.*Did you mean “checkout”.*“refund”.*Nobody converts.*“firstname”/);

  await warnings(page).getByRole("link", { name: "Checkout" }).click();
  const suggestions = await field(page, "Event").evaluate(({ list }) => [...list.options].map(({ value }) => value));
  assert.deepEqual(suggestions, ["checkout", "export"]);
  await checkPage(page, "reach-event");
  await button(page, "Use “checkout”").click();
  await link(page, "Experiment").click();
  await field(page, "Goal event").fill("exprot");
  await button(page, "Use “export”").click();
  await link(page, "Review").click();
  await expectText(region(page, "Summary"), /first checkout event.*The export event/);
  assert.doesNotMatch(await warnings(page).innerText(), /has arrived/);
});

test("a maintenance notice goes first, and a campaign that would wait says for what", async (t) => {
  const hour = 3_600_000;
  await create(t, "sale", banner("Sale"), { name: "Sale", engagement: { priority: 5 } });
  await create(t, "footer", banner("Footer", { slot: "bottom" }));
  await create(t, "billing", banner("Billing", { where: "/billing/*" }));
  await create(t, "later", banner("Later"), { starts_at: Date.now() + 2 * hour });
  await create(t, "news", banner("News", { where: "/reports/*" }), { draft: true, ends_at: Date.now() + hour });
  const page = await open(t, "/campaigns/news/edit?step=review");
  await expectText(warnings(page), /position on the page with “Sale”, and can wait.*a priority above 5/);
  await warnings(page).getByRole("link").click();
  await field(page, "Priority").fill("6");
  await link(page, "Review").click();
  await expectText(region(page, "Summary"), "Priority 6");
  assert.equal(await warnings(page).count(), 0);

  await go(page, "/new?template=maintenance&step=review");
  await expectText(region(page, "Summary"), /Maintenance notice.*Global cap Ignored.*Priority 100/);
  assert.equal(await warnings(page).count(), 0);
});

test("the test dialog says what a test waits for", async (t) => {
  await create(t, "paged", banner("Hi", { where: "/reports/*" }), { draft: true });
  await create(t, "mobile", banner("Hi"), { draft: true, engagement: { show_on: { platform: "ios" } } });
  const member = await Member.join(node, "bob");
  t.after(() => member.close());
  await until("bob is connected", async () => (await node.api.devices("bob")).length === 1);
  const page = await open(t, "/campaigns/paged/edit");
  async function expectResult(user, text) {
    await button(page, "Send a test").click();
    await field(page, "User ID").fill(user);
    await button(page, "Send test").click();
    await expectText(page.getByRole("dialog"), text);
  }
  await expectResult("nobody", /Test queued.*nobody is not connected/);
  await page.keyboard.press("Escape");
  await expectResult("bob", /Test sent to the app of bob.*waits until you open a page that matches \/reports\/\*/);
  await checkPage(page, "reach-test");
  await page.keyboard.press("Escape");
  await go(page, "/campaigns/mobile/edit");
  await page.getByRole("heading", { name: "mobile" }).waitFor();
  await expectResult("bob", /Test queued.*does not match the campaign's devices \(iOS app only\)/);
});

test("ending, archiving and deleting name the dependent campaigns", async (t) => {
  const unfinished = { $campaign: { id: "terms", match: { state: { $ne: "completed" } } } };
  await create(t, "terms", banner("Terms"), { name: "Terms" });
  await create(t, "old", banner("Old"), { audience: { match: unfinished } });
  await node.api.call("PATCH", "/v1/campaigns/old", { body: { ended: true } });
  const page = await open(t, "/campaigns/terms");
  await button(page, "More").waitFor();
  await create(t, "reminder", banner("Reminder"), { name: "Reminder", audience: { match: unfinished } });
  const dialog = page.getByRole("dialog");
  const effects = { End: "Exclusions keep working", Archive: "archive it only after", Delete: "delete it only after" };
  for (const [action, effect] of Object.entries(effects)) {
    await button(page, "More").click();
    await page.getByRole("menuitem", { name: action, exact: true }).click();
    await expectText(
      dialog,
      new RegExp(`1 campaign depends.*${effect}.*Reminder: Every user who has not completed “Terms”`),
    );
    if (action !== "Delete") await button(dialog, "Cancel").click();
  }
  assert.equal(await link(dialog, "Reminder").getAttribute("href"), "#/campaigns/reminder");
  await checkPage(page, "reach-delete");
  await button(dialog, "Delete campaign").click();
  await expectText(dialog.getByRole("alert"), /reminder/i);
  await node.api.call("PATCH", "/v1/campaigns/reminder", { body: { ended: true } });
  await button(dialog, "Delete campaign").click();
  await dialog.waitFor({ state: "detached" });
});

test("a translation is outdated after its original is rewritten, also for a colleague", async (t) => {
  const texts = { lang: "en", text: { en: "Read on", de: "Weiterlesen", fr: "Lire" } };
  await create(t, "spoken", banner({ en: "Monday", de: "Montag", fr: "Lundi" }, texts), { draft: true });
  const author = await open(t, "/campaigns/spoken/edit");
  await expectText(region(author, "Languages"), "German Complete French Complete");
  await field(region(author, "Message"), "Title").fill("Friday");
  await expectText(region(author, "Languages"), "German 1 outdated French 1 outdated");
  await button(author, "Save draft").click();
  await until(
    "the draft is saved",
    async () => (await definitionOf(node.api, "spoken")).engagement.payload.title.en === "Friday",
  );

  const page = await open(t, "/campaigns/spoken/edit?step=review");
  await expectText(warnings(page), /Title › German: The original has changed.*Title › French/);
  await warnings(page).getByRole("link", { name: "German" }).click();
  await checkPage(page, "reach-translation");
  await field(page.getByRole("group", { name: "German" }), "Title").fill("Freitag");
  await page.locator("summary", { hasText: "French" }).click();
  await button(page, "Mark as still correct").click();
  await page.reload();
  await field(region(page, "Message"), "Text").fill("Read more");
  await expectText(region(page, "Languages"), "German 1 outdated French 1 outdated");
});

const at = (day) => Date.UTC(2099, 0, day);
const QUESTION = {
  id: "plan",
  type: "one",
  title: "Which plan?",
  choices: ["a", "b"].map((id) => ({ id, text: `Plan ${id}` })),
};
const SURVEY = {
  kind: "survey",
  lang: "fr",
  where: "/reports/*",
  except: ["/reports/new"],
  delay: 20,
  record_page: true,
  slot: "bottom",
  title: "Hi {{first_name}}",
  text: "Hi {{last_name}}",
  format: "markdown",
  closable: false,
  theme: { accent: "#0a7d55" },
  questions: [
    { ...QUESTION, next: [{ is: ["b"], to: "end" }] },
    { id: "why", type: "text", title: "Why?" },
  ],
  thanks: "Merci",
};

/** Each example has a definition, and the review's text for the fields that it covers. */
const EXAMPLES = [
  {
    payload: SURVEY,
    settings: {
      name: "Everything",
      draft: true,
      audience: { match: { seats: { $gt: 5 } } },
      percent: 30,
      record: ["seats"],
      remember: ["plan"],
      personalize: ["first_name"],
      ignore_cap: true,
      starts_at: at(1),
      ends_at: at(9),
      trigger: { event: "checkout", count: 3, delay: "10s", expires: "2h", match: { total: 9 } },
      stop_after: { completed: 11, dismissed: 12, shown: 13, offered: 14 },
      goal: { event: "export", within: "5d", tuning: 800, match: { format: "pdf" } },
      variants: [
        { id: "own", weight: 90, payload: { ...SURVEY, where: "/home" } },
        { id: "none", weight: 10, control: true },
      ],
      engagement: { window: "30d", snooze: "2d", priority: 7, group: "polls", spacing: "3d", unseen_after: "4h" },
    },
    texts: {
      Campaign: {
        name: "Name Everything",
        draft: "Ready to launch?",
        audience: "seats is more than 5",
        percent: "30% of the audience",
        record: "Recorded attributes seats",
        remember: "Remembered answers Question 1",
        personalize: "Personalised with first_name",
        ignore_cap: "Global cap Ignored",
        starts_at: "Start 1 Jan 2099",
        ends_at: "End 9 Jan 2099",
        trigger: "Trigger Shown",
        stop_after: "Quota Stops",
        goal: "Goal The",
        variants: "Variants own",
        engagement: "What users see",
        // The dry run reports that `personalize` lacks this placeholder.
        warnings: /Check these warnings.*last_name.*Summary/,
      },
      Trigger: { event: "checkout event", count: "3rd", delay: "10 seconds", expires: "2 hours", match: "total is 9" },
      Goals: {
        completed: "completed by 11",
        dismissed: "dismissed by 12",
        shown: "shown to 13",
        offered: "offered to 14",
      },
      CampaignGoal: { event: "export event", within: "within 5 days", tuning: "Tuned for 800 users", match: "format is pdf" },
      CampaignVariant: {
        id: "and none",
        weight: "90%",
        control: "control group",
        payload: "own › Pages Only on pages that match /home",
      },
      EngagementOfCampaign: {
        window: "Every 30 days",
        snooze: "2 days after it is dismissed",
        priority: "Priority 7",
        group: "Group polls",
        spacing: "At least 3 days",
        unseen_after: "within 4 hours",
      },
      view: {
        kind: "Type Survey",
        lang: "Language French",
        where: "Pages Only on pages that match /reports/*",
        except: "except /reports/new",
        delay: "Delay After 20 seconds",
        record_page: "Records the page Yes",
        slot: "Position Bottom",
        title: "Title “Hi {{first_name}}”",
        text: "Text “Hi {{last_name}}”",
        format: "Format Markdown",
        closable: "Close button No",
        theme: "#0a7d55",
        questions: /Question 1 “Which plan\?”.*“Plan b”, Go to: end.*Question 2 “Why\?”/,
        thanks: "“Merci”",
      },
    },
  },
  {
    payload: banner("Hi", {
      push: true,
      image: { url: "https://example.com/a.png" },
      buttons: [{ text: "Go", href: "/go" }],
    }),
    settings: {
      engagement: { settle_on: "shown", show_on: { platform: "ios" }, ttl: "6h", max_offers: 4, not_before: at(2) },
    },
    texts: {
      Campaign: { again: "Ask finished users again" },
      EngagementOfCampaign: {
        settle_on: "As soon as it is shown",
        show_on: "iOS app only",
        ttl: "within 6 hours",
        max_offers: "at most 4 times",
        // The node stores it as the start.
        not_before: "Start 2 Jan 2099",
      },
      view: { push: "Pushes the page down Yes", image: "example.com/a.png", buttons: "Button 1 “Go” · Link: /go" },
    },
  },
  {
    payload: {
      kind: "tour",
      if_missing: "show",
      record_stops: true,
      stops: [{ title: "Search", target: "#search", where: "/home" }],
    },
    settings: { draft: true },
    texts: {
      view: {
        stops: /Starts on pages that match \/home.*Stop 1 “Search”.*#search/,
        if_missing: "If the target is missing keep the tour visible",
        record_stops: "Records each user's stops Yes",
      },
    },
  },
  {
    payload: { kind: "engage.checklist", side: "left", items: [{ id: "team", text: "Invite", request: "example-2" }] },
    settings: { draft: true, on_request: "repeat", automatic: false, visitors: true },
    texts: {
      Campaign: { on_request: "any number of times", automatic: "Only on request", visitors: "visitors Included" },
      view: { items: "Item 1 “Invite” · Opens: example-2", side: "Position Bottom left corner" },
    },
  },
  {
    payload: { message: "Custom" },
    settings: { draft: true, engagement: { steps: 3, targets: "all" } },
    texts: {
      EngagementOfCampaign: { payload: '{"message":"Custom"}', steps: "Steps 3", targets: "all of a user's devices" },
    },
  },
];

/** Returns the fields of a campaign and of its built-in views, as in `Trigger.delay`. */
async function listFields() {
  const { schemas } = (await node.api.call("GET", "/openapi.json")).body.components;
  const { $defs, allOf } = JSON.parse(
    await readFile(new URL("../../web/engagement.schema.json", import.meta.url), "utf8"),
  );
  const referencesIn = (schema) =>
    [...JSON.stringify(schema).matchAll(/"\$ref":"[^"]*\/(\w+)"/g)].map(([, name]) => name);
  const fields = new Set(
    referencesIn(allOf).flatMap((kind) => Object.keys($defs[kind].properties).map((key) => `view.${key}`)),
  );
  const names = new Set(["Campaign"]);
  for (const name of names) {
    const properties = schemas[name].properties ?? {};
    for (const key of Object.keys(properties)) fields.add(`${name}.${key}`);
    for (const other of referencesIn(properties)) names.add(other);
  }
  return [...fields].sort();
}

test("the review shows every field of a campaign, also on a phone", async (t) => {
  const entriesOf = ({ texts }) =>
    Object.entries(texts).flatMap(([name, fields]) =>
      Object.entries(fields).map(([key, text]) => [`${name}.${key}`, text]),
    );
  const covered = EXAMPLES.flatMap(entriesOf).map(([name]) => name);
  assert.deepEqual(
    covered.sort(),
    await listFields(),
    "each field needs a sentence in the review, and an example here",
  );

  const page = await open(t, "/campaigns");
  await page.route("https://example.com/**", (route) => route.abort());
  for (const [index, example] of EXAMPLES.entries()) {
    await create(t, `example-${index}`, example.payload, example.settings);
    await go(page, `/campaigns/example-${index}/edit?step=review`);
    await expectText(region(page, "Summary"), `ID example-${index}`);
    for (const [, text] of entriesOf(example)) await expectText(page.locator(".editor-step"), text);
    if (index === 0) await checkPage(page, "reach-review");
  }
  await page.setViewportSize({ width: 390, height: 800 });
  const tab = await link(page, "Review").boundingBox();
  const steps = await page.getByRole("navigation", { name: "Steps" }).boundingBox();
  assert.ok(Math.round(tab.x + tab.width) <= Math.round(steps.x + steps.width), "the Review tab is on the screen");
});
