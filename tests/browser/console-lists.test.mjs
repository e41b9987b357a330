// Lists of users in Add users and Share: the check against known users, and the lookup by email address.

import assert from "node:assert/strict";
import { mkdtemp, rm, utimes, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { openBrowser } from "./lib/browser.mjs";
import {
  button,
  checkPage,
  chooseDownload,
  download,
  expectText,
  field,
  openConsole,
  putCampaign,
} from "./lib/console.mjs";
import { startNode } from "./lib/node.mjs";
import { DEADLINE_MS } from "./lib/wait.mjs";

const SURVEY = { kind: "survey", questions: [{ id: "nps", type: "rating", score: "nps", title: "Recommend us?" }] };
const EMAILS = { ann: "ann@example.com", bob: "Bob@Example.com", eve: "team@example.com", max: "team@example.com" };
const LOOKUP = "**/v1/audiences/lookup";
const WARNING = "This list has email addresses of users with other IDs.";

let browser;
let node;
before(async () => {
  [browser, node] = await Promise.all([openBrowser(), startNode({ settings: { "auth.editors_create_links": true } })]);
  for (const [user, email] of Object.entries(EMAILS)) {
    await node.api.call("PATCH", `/v1/users/${user}/attributes`, { body: { email } });
  }
});
after(() => Promise.all([browser.close(), node.remove()]));

/** Opens one of a new survey's dialogs as an editor. */
async function openDialog(t, id, name, server = node) {
  await putCampaign(server.api, id, SURVEY, { audience: "listed" });
  const page = await openConsole(t, browser, server, { path: `/campaigns/${id}` });
  await button(page, name === "Share" ? name : "More").click();
  if (name !== "Share") await page.getByRole("menuitem", { name }).click();
  return { page, dialog: page.getByRole("dialog") };
}

/** Holds the next lookup request until the returned function is called. */
async function holdLookup(page) {
  let release;
  const released = new Promise((resolve) => {
    release = resolve;
  });
  await page.route(LOOKUP, (route) => released.then(() => route.continue()), { times: 1 });
  return release;
}

test("addresses are looked up, and only their users are added", async (t) => {
  const { page, dialog } = await openDialog(t, "found", "Add users");
  const list = 'ANN@example.com\n"Lee, Bob" <bob@example.com>\nmailto:team@example.com\nnew@example.com\neve';
  await field(dialog, "User IDs").fill(list);
  await expectText(dialog, WARNING);
  await checkPage(page, "list-offer");
  await button(dialog, "Look up users by email").click();
  await button(dialog, "Undo lookup").click();
  await button(dialog, "Add 5 users").waitFor();
  await button(dialog, "Look up users by email").click();
  await button(dialog, "Add 3 users").waitFor();
  await field(dialog, "User IDs").fill(`${list}\nann`);
  await button(dialog, "Look up users by email").click();
  await expectText(dialog, /3 users found for 6 entries.*team@example.com Several users new@example.com No user/);
  await checkPage(page, "list-lookup");

  await button(dialog, "Add 3 users").click();
  await expectText(dialog, "Added 3 of 3 users. 2 entries are left out.");
  const { text } = await download(page, () => button(dialog, "Download unmatched entries").click());
  assert.match(text, /team@example.com","Several users"\r\n"new@example.com","No user"$/);
  const { body } = await node.api.call("POST", "/v1/campaigns/found/users", { body: { users: Object.keys(EMAILS) } });
  assert.deepEqual(
    body.results.map(({ status }) => status),
    ["duplicate", "duplicate", "duplicate", "listed"],
  );
});

test("adding waits for the check, and its result repeats the warning", async (t) => {
  const { page, dialog } = await openDialog(t, "quick", "Add users");
  const release = await holdLookup(page);
  await field(dialog, "User IDs").fill(`mailto:${EMAILS.ann}`);
  await expectText(dialog, "These look like email addresses.");
  assert.ok(await button(dialog, "Add 1 user").isDisabled());
  release();
  await button(dialog, "Add 1 user").click();
  await expectText(dialog, `Added 1 of 1 user. ${WARNING}`);
});

test("unknown users and a failed check do not block a list", async (t) => {
  const { page, dialog } = await openDialog(t, "unknown", "Add users");
  await field(dialog, "User IDs").fill("new-1");
  await expectText(dialog, "This user is not known yet. “new-1” has not connected yet or has another ID.");
  await field(dialog, "User IDs").fill("new-1\nnew-2");
  await expectText(dialog, /0 of 2 users are known.*“new-1” and “new-2”/);
  assert.ok(await button(dialog, "Add 2 users").isEnabled());

  await field(dialog, "User IDs").fill("new-1\nnew-2\nann");
  await expectText(dialog, "1 of 3 users are known.");

  await page.route(LOOKUP, (route) => route.fulfill({ status: 503 }));
  await field(dialog, "User IDs").fill(EMAILS.ann);
  await expectText(dialog, "These look like email addresses. The list could not be checked");
  await button(dialog, "Look up users by email").click();
  await expectText(dialog.getByRole("alert"), "HTTP 503");
  assert.ok(await button(dialog, "Add 1 user").isEnabled());
});

test("a first import reads as a success", async (t) => {
  const { dialog } = await openDialog(t, "first-import", "Add users");
  await field(dialog, "User IDs").fill("newcomer");
  await button(dialog, "Add 1 user").click();
  await expectText(dialog.locator(".tone-good"), "Added 1 of 1 user.");
  await expectText(dialog.locator(".tone-info"), "No user on this list is known yet, which is normal");
});

test("users are removed from a list, and the rest is downloaded", async (t) => {
  const { page, dialog } = await openDialog(t, "shrinking", "Remove users");
  await node.api.call("POST", "/v1/campaigns/shrinking/users", { body: { users: ["ann", "bob"] } });
  await field(dialog, "User IDs").fill("ann\neve");
  await button(dialog, "Remove 2 users").click();
  await expectText(dialog, "Removed 1 of 2 users. 1 was not on the list.");

  await button(dialog, "Close").click();
  await page.getByRole("navigation", { name: "Campaign", exact: true }).getByRole("link", { name: "Settings" }).click();
  const { name, text } = await download(page, () => chooseDownload(page, "Export the list as CSV"));
  assert.equal(name, "users-shrinking.csv");
  assert.match(text, /user\r\nbob\r\n$/);
});

test("a lookup has a limit, and can be stopped", async (t) => {
  const { page, dialog } = await openDialog(t, "large", "Add users");
  // A debug build on a busy machine is slow with this many users.
  page.setDefaultTimeout(6 * DEADLINE_MS);
  const addresses = Array.from({ length: 100_000 }, (_, index) => `${index}@example.com`);
  const upload = (lines) =>
    field(dialog, "File").setInputFiles({ name: "a.csv", mimeType: "text/csv", buffer: Buffer.from(lines.join("\n")) });
  await field(dialog, "Upload a file").check();
  await upload([EMAILS.ann, ...addresses]);
  await dialog.getByText("parts of up to 100,000 addresses").waitFor();

  await upload([...addresses.slice(1), EMAILS.ann]);
  await button(dialog, "Look up users by email").waitFor();
  await holdLookup(page);
  await Promise.all([page.waitForRequest(LOOKUP), button(dialog, "Look up users by email").click()]);
  await dialog.getByRole("progressbar").waitFor();
  assert.ok(await button(dialog, "Add 100,000 users").isDisabled());
  await checkPage(page, "list-progress");
  await Promise.all([page.waitForEvent("requestfailed"), button(dialog, "Stop").click()]);
  await button(dialog, "Look up users by email").click();
  await dialog.getByText("1 user found for 100,000 entries.", { exact: true }).waitFor();
});

test("an editor downloads links for a table of addresses", async (t) => {
  const { page, dialog } = await openDialog(t, "links", "Share");
  await field(dialog, "User IDs").fill("Phone,Email\n+1 555 0100,bob@example.com\n,team@example.com");
  await download(page, () => button(dialog, "Download 2 links").click());
  await expectText(dialog, `Keep it private. ${WARNING}`);

  await button(dialog, "Look up users by email").click();
  // A node has warnings for a launched survey only during an upgrade.
  await page.route("**/links/links", async (route) => {
    const json = await (await route.fetch()).json();
    await route.fulfill({ json: { ...json, warnings: ["the links are long"] } });
  });
  const { text } = await download(page, () => button(dialog, "Download 1 link").click());
  const [header, row] = text.trim().split("\r\n");
  const token = row.split(",").at(-1);
  assert.equal(header, "Phone,Email,survey_link,survey_token");
  assert.equal(row, `+1 555 0100,bob@example.com,${node.url}/s#${token},${token}`);
  assert.equal(JSON.parse(Buffer.from(token.split(".")[1], "base64url")).sub, "bob");
  await expectText(dialog, "Keep it private. The links are long.");
  await checkPage(page, "share-lookup");
});

test("a mailing waits for the encoding of its names", async (t) => {
  const { page, dialog } = await openDialog(t, "polish", "Share");
  await field(dialog, "Upload a file").check();
  const buffer = Buffer.from("user_id;name\r\nann;\xa3ucja\r\n", "latin1");
  await field(dialog, "File").setInputFiles({ name: "a.csv", mimeType: "text/csv", buffer });
  await expectText(dialog, "Line 2 is not UTF-8");
  assert.ok(await button(dialog, "Download 0 links").isDisabled());
  await checkPage(page, "list-encoding");
  await field(dialog, "Encoding").selectOption('"Łucja" (Central European)');
  const { text } = await download(page, () => button(dialog, "Download 1 link").click());
  assert.match(text, /ann;Łucja;/);
});

test("a wrong encoding names the line that it cannot decode", async (t) => {
  const { dialog } = await openDialog(t, "mixed", "Share");
  await field(dialog, "Upload a file").check();
  const buffer = Buffer.from("user_id;name\nann;\xa3ucja\nbob;Ren\xe9\n", "latin1");
  await field(dialog, "File").setInputFiles({ name: "a.csv", mimeType: "text/csv", buffer });
  await field(dialog, "Encoding").selectOption("shift_jis");
  await expectText(dialog, "Line 3 is not Shift_JIS");
  await field(dialog, "Encoding").selectOption("windows-1250");
  await button(dialog, "Download 2 links").click({ trial: true });
});

test("a file that was saved again must be chosen again", async (t) => {
  const folder = await mkdtemp(join(tmpdir(), "engage-list-"));
  t.after(() => rm(folder, { recursive: true }));
  const path = join(folder, "users.csv");
  await writeFile(path, "user_id\nzo\xeb\n", "latin1");
  // The browser notices a change by the file's time.
  await utimes(path, 1000, 1000);
  const { page, dialog } = await openDialog(t, "saved", "Add users");
  async function choose() {
    const [chooser] = await Promise.all([page.waitForEvent("filechooser"), field(dialog, "File").click()]);
    await chooser.setFiles(path);
  }
  await field(dialog, "Upload a file").check();
  await choose();
  await field(dialog, "Encoding").waitFor();
  await writeFile(path, "user_id\nann\nbob\n");
  await field(dialog, "Encoding").selectOption("windows-1252");
  await expectText(dialog.getByRole("alert"), "The file has changed");
  await choose();
  await expectText(dialog, "2 of 2 users are known.");
});

test("an editor who may not create links is shown the setting", async (t) => {
  const own = await startNode();
  t.after(() => own.remove());
  const { dialog } = await openDialog(t, "links", "Share", own);
  await expectText(dialog, /Ask an admin.*auth\.editors_create_links/);
  assert.equal(await field(dialog, "User IDs").count(), 0);
});

test("a test for an address names its user", async (t) => {
  const { dialog } = await openDialog(t, "test", "Send a test");
  await field(dialog, "User ID").fill("bob@example.com");
  await button(dialog, "Send test").click();
  await expectText(dialog, "This is the email address of the user “bob”.");
});
