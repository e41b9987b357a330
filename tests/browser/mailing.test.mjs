// A survey by email from end to end: the merge file, a real mail-merge program, SMTP, and the answer in a browser.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { after, before, test } from "node:test";
import { openBrowser } from "./lib/browser.mjs";
import { button, download, field, link, openConsole, putCampaign } from "./lib/console.mjs";
import { Node } from "./lib/node.mjs";
import { freePort } from "./lib/ports.mjs";
import { binary } from "./lib/process.mjs";
import { ADMIN_KEY } from "./lib/tokens.mjs";
import { DEADLINE_MS, until } from "./lib/wait.mjs";
import { sendMailing } from "./mail/tools.mjs";

const SURVEY = {
  kind: "survey",
  lang: "en",
  questions: [
    { id: "score", type: "rating", score: "nps", title: "How likely?" },
    { id: "why", type: "text", title: "Why?" },
  ],
};
const [ZOE, BOB] = ["0b9d6a52-6c1e-4f0a-9d55-3f1c2a7e8b41", "48213"];
const LIST = `email,name,phone,user_id\nzoe@example.com,"Brandt, Zoë",+1 555 0100,${ZOE}\nbob@example.com,Bob,,${BOB}\n`;

let browser;
let node;
before(async () => {
  const port = await freePort();
  node = new Node({ port, clusterPort: await freePort(), settings: { "http.public_url": `http://127.0.0.1:${port}` } });
  [browser] = await Promise.all([openBrowser(), node.start()]);
  await putCampaign(node.api, "nps", SURVEY, { audience: "listed" });
});
after(() => Promise.all([browser.close(), node.remove()]));

function fileFromCli(list) {
  const args = ["campaign", "links", "nps", "--merge", "--file", "-", "--url", node.url, "--key", ADMIN_KEY];
  return execFileSync(binary(), args, { input: list, encoding: "utf8", stdio: "pipe" });
}

async function openShare(t) {
  const page = await openConsole(t, browser, node, { path: "/campaigns/nps", key: ADMIN_KEY });
  await button(page, "Share").click();
  return page;
}

async function fileFromConsole(page, list) {
  await field(page, "User IDs").fill(list);
  return (await download(page, () => page.getByRole("button", { name: /^Download \d+ link/ }).click())).text;
}

test("the CLI prints the console's file", async (t) => {
  const page = await openShare(t);
  const withoutTokens = (csv) => csv.replace(/eyJ[\w.-]+/g, "token");
  const lists = [
    LIST,
    'user;survey_link;note;\r\nann;old;"a,=b";-5.50\r\nann;old;again\r\nbob;old;"say ""hi""";@home\r\n',
    "user_id\tnote\n+15550100\t(030) 123\n+15550101\t1+cmd;\n'=1+1\t'+49 30/123-4\n",
    "u-1\nu-2\n",
  ];
  for (const list of lists) assert.equal(withoutTokens(fileFromCli(list)), withoutTokens(await fileFromConsole(page, list)));
});

test("a mailing is answered from the received emails", async (t) => {
  const share = await openShare(t);
  await share.getByText("Rating in an email").click();
  const rating = await share.getByRole("dialog").locator("pre").innerText();
  const headers = "TO: {{email}}\nFROM: team@example.com\nSUBJECT: Two questions\nContent-Type: text/html\n\n";
  const body = `<p>Hello {{name}} ({{phone}})</p>${rating}<a href="{{survey_link}}?utm_source=mail">Open the survey</a>`;
  const emails = await sendMailing(headers + body, fileFromCli(LIST));
  assert.deepEqual(emails.map(({ to }) => to[0].address), ["zoe@example.com", "bob@example.com"]);

  const page = await browser.newPage();
  page.setDefaultTimeout(DEADLINE_MS);
  t.after(() => page.close());
  const follow = async ({ html }, label) => {
    await page.goto("about:blank");
    await page.setContent(html);
    await link(page, label).click();
    await page.getByRole("heading", { name: "How likely?", level: 2 }).waitFor();
  };
  const finish = async (text) => {
    await button(page, "Confirm and continue").click();
    await page.getByRole("textbox").fill(text);
    await button(page, "Send").click();
    await page.getByRole("heading", { name: "Thank you!" }).waitFor();
  };

  assert.match(emails[0].html, /Hello Brandt, Zoë \(\+1 555 0100\)/);
  // A scanner opens the links without pressing a button.
  for (const label of ["0", "5"]) await follow(emails[0], label);
  assert.equal((await node.api.call("GET", `/v1/users/${ZOE}`)).status, 404);
  await follow(emails[0], "1");
  await button(page, "Confirm and continue").click();
  await until("the wrong rating is stored", async () => (await node.api.delivery(ZOE, "nps"))?.data?.score === 1);
  await follow(emails[0], "10");
  await finish("Fast");

  await follow(emails[1], "Open the survey");
  await page.getByRole("radio", { name: "7" }).check();
  await finish("Fine");

  assert.deepEqual((await node.api.delivery(ZOE, "nps")).data, { score: 10, why: "Fast", $lang: "en" });
  assert.deepEqual((await node.api.delivery(BOB, "nps")).data, { score: 7, why: "Fine", $lang: "en" });
});
