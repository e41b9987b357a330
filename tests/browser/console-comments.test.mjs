// The Comments card: search, frequent words and topics.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { openBrowser } from "./lib/browser.mjs";
import {
  button,
  checkPage,
  downloadWorkbook,
  expectText,
  field,
  link,
  MARKUP,
  openConsole,
  putCampaign,
  region,
} from "./lib/console.mjs";
import { People } from "./lib/console-people.mjs";
import { startNode } from "./lib/node.mjs";
import { NPS_ID, startNodeWithNpsQuarter } from "./lib/nps-quarter.mjs";
import { READ_KEY } from "./lib/tokens.mjs";
import { until } from "./lib/wait.mjs";

const CHOICES = ["web", "app"].map((id) => ({ id, text: id }));
const QUESTIONS = [
  { id: "nps", type: "rating", score: "nps", title: "Recommend us?" },
  { id: "why", type: "text", title: "Why?", optional: true },
  { id: "use", type: "one", title: "Used for?", choices: CHOICES, other: true, optional: true },
  { id: "mail", type: "text", input: "email", title: "Email", optional: true },
];
const ANSWERS = {
  ann: { nps: 2, why: "The PRICE is high and the app is slow" },
  bob: { nps: 9, use: "other", "use.other": "The price lists" },
  cy: { nps: 4, why: "料金が高いです" },
  dee: { nps: 10, why: `Élégant ${MARKUP}` },
  eve: { nps: 10, why: null, mail: "price@example.com" },
};
const PRICE = { name: "Price", keywords: ["price"] };
const SPEED = { name: "Speed", keywords: ["slow", "seconds"] };

let browser;
before(async () => {
  browser = await openBrowser();
});
after(() => browser.close());

async function setUp(t, topics) {
  const node = await startNode();
  const people = new People(node);
  t.after(() => {
    people.close();
    return node.remove();
  });
  await putCampaign(node.api, "nps", { kind: "survey", questions: QUESTIONS });
  for (const [user, data] of Object.entries(ANSWERS)) {
    await people.answer(user, "nps", QUESTIONS.length, data);
    // Lists are sorted by time, so each response needs its own millisecond. The node's clock may tick at other moments.
    const answeredMs = Date.now();
    await until("a whole millisecond has passed", () => Date.now() > answeredMs + 1);
  }
  if (topics) await putTopics(node, topics);
  const page = await openConsole(t, browser, node, { path: "/campaigns/nps" });
  return { node, people, page, card: region(page, "Comments") };
}

async function putTopics(node, topics) {
  const { status, body } = await node.api.call("PUT", "/v1/topics", { body: { topics } });
  assert.equal(status, 200, JSON.stringify(body));
}

const topicFields = (page, number) => page.getByRole("group", { name: `Topic ${number}`, exact: true });

test("the search covers old comments, write-ins and removed questions", async (t) => {
  const { node, people, page, card } = await setUp(t);
  await Promise.all(
    Array.from({ length: 50 }, (_, index) => people.answer(`u${index}`, "nps", 4, { nps: 8, why: "OK" })),
  );
  await putCampaign(node.api, "nps", { kind: "survey", questions: QUESTIONS.with(1, { ...QUESTIONS[1], id: "more" }) });
  await expectText(card, /54 responses have a comment.* Why\? \(removed\) OK/);
  for (const [search, expected] of [
    ["éLÉGANT", `Élégant ${MARKUP} 10 dee`],
    ["elegant", "0 comments contain “elegant”"],
    ["料金", "料金が高いです 4 cy"],
    ["alert(", /1 comment contains “alert\(”.* dee/],
    [" price ", /2 comments contain “price” · NPS 0 .* bob .* ann /],
  ]) {
    await field(card, "Search comments").fill(search);
    await expectText(card, expected);
  }
  assert.deepEqual(await card.locator("mark").allInnerTexts(), ["price", "PRICE"]);
  await checkPage(page, "comments-search");
  await link(card, "Read all matches").click();
  await expectText(region(page, "Responses"), /1–2 of 2.* bob .* ann /);
  await button(page, "Remove filter: Any text answer contains price").waitFor();
});

test("a frequent word becomes a topic, which opens its comments and filters the page", async (t) => {
  const { node, page, card } = await setUp(t);
  await expectText(card.getByRole("group"), /^Frequent words price$/);
  await button(card, "price").click();
  await button(card, "Save as topic").click();
  await field(page, "Keywords").fill("price，料金、");
  await button(page, "Add topic").click();
  await page.keyboard.type("price");
  await button(page, "Save topics").click();
  await expectText(topicFields(page, 2), /Another topic has this name.* Enter at least one keyword/);
  await checkPage(page, "comments-dialog");
  await field(topicFields(page, 2), "Name").fill("Speed");
  await field(topicFields(page, 2), "Keywords").fill("slow");
  await button(page, "Save topics").click();
  await expectText(card, /Price price, 料金 3 75% −33.* Speed slow 1 25% −100.* No topic 1 25% \+100/);
  for (const [name, expected] of [
    ["Price", /1–3 of 3.* cy .* bob .* ann /],
    ["No topic", /1–1 of 1.* dee /],
  ]) {
    await link(card, name).click();
    await expectText(region(page, "Responses"), expected);
    await page.goBack();
  }
  await button(page, "Add filter").click();
  await field(page, "Filter by").selectOption("Topic");
  await field(page, "Condition").selectOption("Speed");
  await button(page, "Apply").click();
  await expectText(card, /1 response has a comment.* 料金 1 100% −100/);
  await putTopics(node, [PRICE]);
  await expectText(page.getByRole("status"), "The topic “Speed” was renamed or removed");
  await expectText(card, "No comments match the filters");
});

test("a new topic matches words, and an existing one keeps its rule until it is switched", async (t) => {
  const { node, people, page, card } = await setUp(t, [{ name: "Old", keywords: ["app"] }]);
  await people.answer("fay", "nps", 4, { nps: 9, why: "Happy" });
  await field(card, "Search comments").fill("app");
  await expectText(card, /2 comments contain “app”.* A new topic would match 1 of the newest 2/);
  await button(card, "Save as topic").click();
  await button(page, "Save topics").click();
  await expectText(card, /Old app 2 .* App app 1 /);
  await button(card, "Edit topics").click();
  await field(topicFields(page, 1), "Also match inside words").uncheck();
  await field(topicFields(page, 2), "Also match inside words").check();
  await button(page, "Save topics").click();
  await expectText(card, /App app 2 .* Old app 1 /);
  const { topics } = (await node.api.call("GET", "/v1/topics")).body;
  assert.deepEqual([topics[0].match, topics[1].match], ["words", undefined]);
});

test("responses and their spreadsheet have topics, and an opened topic marks its keywords", async (t) => {
  // "hi" only starts a word, and "other" is only the label of a choice.
  const price = { name: "Price", keywords: ["pric", "hi", "other", "料金"], match: "words" };
  const { node, page, card } = await setUp(t, [price, SPEED]);
  await link(card, "Price").click();
  const row = page.getByRole("row").filter({ has: link(page, "ann") });
  await expectText(row, "Price, Speed");
  await expectText(page.locator("mark"), /^料金 pric PRIC$/);
  await checkPage(page, "comments-opened");
  const { rows } = await downloadWorkbook(page);
  assert.equal(rows.find(([user]) => user === "ann").at(-1), "Price\nSpeed");
  await putTopics(node, [price, { ...SPEED, name: "Latency" }]);
  await expectText(row, "Price, Latency");
  await link(page, "Results").click();
  await expectText(card.locator("mark"), /^料金 pric PRIC$/);
});

test("two editors keep each other's changes to the topics", async (t) => {
  const { node, page, card } = await setUp(t, [PRICE]);
  await expectText(card, "Price price 2 50%");
  await button(card, "Edit topics").click();
  await field(page, "Keywords").fill("price, 料金");
  await putTopics(node, [{ ...PRICE, keywords: ["price", "cost"] }, SPEED]);
  await button(page, "Save topics").click();
  await expectText(page.getByRole("dialog"), "a colleague has changed the topics");
  await button(page, "Save topics").click();
  await expectText(card, /Price price, cost, 料金 3 75%.* Speed slow, seconds 1 25%/);
});

test("a viewer reads each topic's trend, but cannot edit", async (t) => {
  const now = new Date();
  const { node, responses } = await startNodeWithNpsQuarter(now);
  t.after(() => node.remove());
  await putTopics(node, [PRICE, SPEED]);
  const page = await openConsole(t, browser, node, { key: READ_KEY });
  // The quarter must not end during the test. The search's debounce needs a running clock.
  await page.clock.setSystemTime(Date.UTC(now.getUTCFullYear(), now.getUTCMonth(), 15));
  await page.goto(`${node.url}/console#/campaigns/${NPS_ID}?range=last-quarter`);
  const card = region(page, "Comments");
  const comments = responses.filter(({ data }) => data.why);
  const months = [1, 2, 3].map((month) => comments.filter(({ user }) => user.startsWith(`user-${month}`)));
  const count = (some) => some.filter(({ data }) => /slow|seconds/.test(data.why)).length;
  const share = (some) => `${Math.round((100 * count(some)) / some.length)}%`;
  const row = card.getByRole("row", { name: "Speed" });
  await expectText(row, `seconds ${count(comments)} ${share(comments)}`);
  await expectText(row, `${share(months[0])} → ${share(months.slice(1).flat())}`);
  const bars = (await row.getByRole("img").getAttribute("aria-label")).match(/(?<=: )[1-9]\d*/g);
  assert.deepEqual(bars.map(Number), months.map(count).filter(Boolean));
  await field(card, "Search comments").fill("team");
  await expectText(card, "contain “team”");
  assert.equal(await card.getByRole("button", { name: /topic/ }).count(), 0);
  await checkPage(page, "comments-topics");
});
