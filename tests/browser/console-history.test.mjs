// A campaign's history, and campaigns as files.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { Api } from "./lib/api.mjs";
import { openBrowser } from "./lib/browser.mjs";
import {
  button,
  checkPage,
  definitionOf,
  download,
  expectText,
  field,
  link,
  openConsole,
  putCampaign,
  region,
} from "./lib/console.mjs";
import { press } from "./lib/keyboard.mjs";
import { startNode } from "./lib/node.mjs";
import { COLLEAGUE_KEY, READ_KEY } from "./lib/tokens.mjs";

let browser;
let node;
before(async () => {
  [browser, node] = await Promise.all([openBrowser(), startNode()]);
});
after(() => Promise.all([browser.close(), node.remove()]));

const RATING = {
  id: "score",
  type: "rating",
  score: "nps",
  title: { en: "Would you recommend us?", de: "Würden Sie uns empfehlen?" },
};
const CHOICES = ["Price", "Speed", "Support"].map((text) => ({ id: text.toLowerCase(), text }));
const survey = (rating = RATING, choices = CHOICES) => ({
  kind: "survey",
  lang: "en",
  questions: [rating, { id: "why", type: "one", title: "Why?", choices }],
});

async function chooseFile(page, { name, text }) {
  const chooser = page.waitForEvent("filechooser");
  await press(field(page, "Campaign file"));
  await (await chooser).setFiles({ name, mimeType: "application/json", buffer: Buffer.from(text) });
}

test("job: undo a colleague's mistake", async (t) => {
  const name = "Quarterly NPS";
  await putCampaign(node.api, "nps", survey(), { name, draft: true, audience: { match: { plan: "pro" } } });
  const { draft: _, ...original } = await definitionOf(node.api, "nps");
  const mistake = survey({ ...RATING, score: "csat", title: { ...RATING.title, de: "TODO" } }, CHOICES.slice(1));
  await putCampaign(new Api(node.url, COLLEAGUE_KEY), "nps", mistake, { name });

  const page = await openConsole(t, browser, node);
  await press(link(page, name));
  await press(link(page, "History"));
  await expectText(region(page, "Revision 2"), /colleague.*Title \(German\).*TODO.*Choice 1.*Price.*pro.*Everyone/);
  await checkPage(page, "history");
  await press(button(region(page, "Revision 1"), "Restore"));
  const dialog = page.getByRole("dialog");
  await expectText(dialog, /stays running.*TODO Würden.*Question 1 changes the scale/);
  await checkPage(page, "history-restore");
  await press(button(dialog, "Restore"));
  await expectText(region(page, "Revision 3"), "Saved by editor");
  assert.deepEqual(await definitionOf(node.api, "nps"), original);
});

test("job: move a campaign from staging to production", async (t) => {
  const production = await startNode();
  const [id, name] = ["q1/größe 5%", "Pricing survey"];
  const [source, target] = await Promise.all([node, production].map((each) => openConsole(t, browser, each)));
  t.after(() => production.remove());
  await putCampaign(node.api, id, survey(), { name, percent: 20 });
  await node.api.call("PATCH", `/v1/campaigns/${encodeURIComponent(id)}`, { body: { paused: true } });
  await press(link(source, name));
  await press(button(source, "More"));
  const file = await download(source, () => press(source.getByRole("menuitem", { name: "Download as file" })));
  assert.equal(file.name, "q1%2Fgröße 5%25.json");
  assert.equal(JSON.parse(file.text).paused, true);

  await press(button(target, "Upload"));
  await chooseFile(target, file);
  await expectText(target.getByRole("dialog"), "This creates a draft");
  await checkPage(target, "history-upload");
  await press(button(target.getByRole("dialog"), "Upload"));
  await press(link(target, "Review and launch"));
  await press(button(target, "Launch"));
  await button(target, "Pause").waitFor();
  assert.deepEqual(await definitionOf(production.api, id), await definitionOf(node.api, id));
});

test("an upload rejects bad files, keeps the state and overwrites nothing unseen", async (t) => {
  for (const id of ["target", "deleted"]) await putCampaign(node.api, id, survey(), { name: "Before", draft: true });
  await node.api.call("DELETE", "/v1/campaigns/deleted");
  const valid = { name: "After", again: true, audience: "everyone", engagement: { payload: survey() } };
  const page = await openConsole(t, browser, node);
  await button(page, "Upload").click();
  const dialog = page.getByRole("dialog");
  for (const [name, text, message] of [
    ["empty.json", "", "is empty"],
    ["cut.json", "{", "is not valid JSON"],
    ["twice.json", '{"audience": {"match": {"a": 1, "a": 2}}}', "“audience.match.a” appears more than once"],
    ["list.json", "[]", "is not a campaign file"],
    ["wrong.json", JSON.stringify({ ...valid, audience: 5 }), "audience"],
    ["deleted.json", JSON.stringify(valid), "was ended or deleted"],
  ]) {
    await chooseFile(page, { name, text });
    await expectText(dialog.getByRole("alert"), message);
    assert.ok(await button(dialog, "Upload").isDisabled());
  }
  await field(dialog, "ID").fill("target");
  await expectText(dialog, /ignored.*stays a draft.*Name Before After/);
  await putCampaign(node.api, "target", survey(), { name: "Meanwhile", draft: true });
  await button(dialog, "Upload").click();
  await expectText(dialog, /Name Meanwhile After.*changed in the meantime/);
  const [request] = await Promise.all([
    page.waitForRequest((sent) => sent.method() === "PUT"),
    button(dialog, "Upload").click(),
  ]);
  assert.equal(request.postDataJSON().again, undefined);
  await link(page, "Review and launch").waitFor();

  const reader = await openConsole(t, browser, node, { path: "/campaigns/target/history", key: READ_KEY });
  await expectText(region(reader, "Revision 3"), /Name Meanwhile After$/);
  assert.equal(await button(reader, "Restore").count(), 0);
});
