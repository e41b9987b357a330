// The script tag, `start` and <Engage> in an app that signs users in and out without a page load.

import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { after, afterEach, before, beforeEach, test } from "node:test";
import { fileURLToPath } from "node:url";
import { complaints, openBrowser } from "./lib/browser.mjs";
import { putCampaign } from "./lib/console.mjs";
import { startNode } from "./lib/node.mjs";
import { signed, token } from "./lib/tokens.mjs";
import { startPages } from "./lib/ui-site.mjs";
import { until } from "./lib/wait.mjs";

const CLIENT = fileURLToPath(new URL("../../clients/js/", import.meta.url));
const HTML = '<main></main><button data-engage-request="feedback">Feedback</button>';
const TAG_APP = 'addEventListener("engage", ({ detail }) => { window.engage = detail; });';
const startApp = (url) => `import("/engage-ui.js").then(({ fetchToken, start }) => {
  const onClient = (client) => { window.client = client; };
  window.engage = start({ url: "${url}", getToken: () => fetchToken("/token"), onClient });
});`;
const REACT_APP = `
import { StrictMode, useEffect } from "react";
import { createRoot } from "react-dom/client";
import { Engage, useEngage } from "@engage/client/react";
const getToken = async () => (await fetch("/token")).text();
const Probe = () => {
  const engage = useEngage();
  useEffect(() => {
    window.engage = engage;
    // This microtask runs before the import of the views resolves.
    if (engage.state.url && window.beforeViews) queueMicrotask(window.beforeViews);
  }, [engage]);
};
createRoot(document.querySelector("main")).render(
  <StrictMode><Engage url={NODE_URL} getToken={getToken}><Probe /></Engage></StrictMode>,
);`;

let browser, site, node, apps, context, faults, sent, ann, bob;
/** Returns the body of the token route. */
let respond;
let testCount = 0;

const survey = (title) => ({ kind: "survey", questions: [{ id: "text", type: "text", title }] });

before(async () => {
  const nodes = [];
  [browser, site] = await Promise.all([openBrowser(), startPages({ nodes })]);
  node = await startNode({ origins: [site.origin], settings: { "visitors.enabled": "true" } });
  nodes.push(node.url, node.url.replace("http", "ws"));
  await putCampaign(node.api, "feedback", survey("Any feedback?"), { on_request: "repeat", automatic: false, visitors: true });
  const { outputFiles } = await createRequire(CLIENT)("esbuild").build({
    stdin: { contents: REACT_APP, loader: "jsx", resolveDir: CLIENT },
    define: { NODE_URL: JSON.stringify(node.url) },
    bundle: true,
    write: false,
    format: "esm",
    jsx: "automatic",
  });
  const tag = (more) =>
    `<script type="module" src="/engage-ui.js" data-url="${node.url}" data-token-url="/token" ${more}></script>`;
  apps = {
    tag: site.add({ html: HTML, script: TAG_APP, tag: tag("") }),
    visitors: site.add({ html: HTML, script: TAG_APP, tag: tag("data-visitors") }),
    start: site.add({ html: HTML, script: startApp(node.url), tag: "" }),
    "<Engage>": site.add({ html: HTML, script: outputFiles[0].text, tag: "" }),
  };
});

beforeEach(async () => {
  testCount++;
  ann = `ann-${testCount}`;
  bob = `bob-${testCount}`;
  faults = [];
  sent = [];
  signIn(ann);
  context = await browser.newContext({ reducedMotion: "reduce" });
  await context.route("**/token", async (route) => route.fulfill({ body: await respond() }));
});

afterEach(async () => {
  await context.close();
  assert.deepEqual(takeFaults(), []);
});

after(() => Promise.all([browser?.close(), node?.remove(), site?.close()]));

for (const app of ["tag", "<Engage>"]) {
  test(`${app} follows a sign-out and the next sign-in`, async () => {
    const page = await openWithDraft(app);
    for (const user of [ann, bob]) {
      signIn(null);
      await navigate(page, "/login");
      await waitForState(page, "closed");
      await field(page, "Why?").waitFor({ state: "detached" });
      signIn(user);
      await navigate(page, "/home");
      await waitForUser(page, user);
    }
    assert.equal(await field(page, "Why?").count(), 0);
  });

  test(`${app} follows a sign-in that keeps the URL`, async () => {
    const page = await openWithDraft(app);
    const announcements = [
      [bob, () => history.pushState(null, "", location.href)],
      [ann, () => history.replaceState({ key: 1 }, "")],
      [bob, () => dispatchEvent(new Event("engage-user-change"))],
    ];
    for (const [user, announce] of announcements) {
      signIn(user);
      await page.evaluate(announce);
      await waitForUser(page, user);
    }
  });

  test(`${app} keeps the connection and input of an unchanged user`, async () => {
    const page = await openWithDraft(app);
    await navigateAndTrack(page, "viewed");
    assert.equal(await page.evaluate(() => engage.request("unknown")), "unavailable");
    assert.deepEqual([await field(page, "Why?").inputValue(), sent.length], ["Too expensive", 1]);
  });

  test(`${app} sends a click to the new user's client`, async () => {
    const page = await openWithDraft(app);
    signIn(bob);
    await page.getByRole("button", { name: "Feedback" }).click();
    await field(page, "Any feedback?").fill("From Bob");
    await page.getByRole("button", { name: "Send" }).click();
    await until("Bob's response is stored", async () => {
      const { body } = await node.api.call("GET", "/v1/campaigns/feedback/responses");
      return JSON.stringify(body).includes(bob);
    });
  });

  test(`${app} holds an event for the new user while an older check is slow`, async () => {
    const page = await open(app);
    const finish = await startSlowCheck(page);
    signIn(bob);
    const tracked = navigateAndTrack(page, "signed_in");
    await page.waitForURL("**/signed_in");
    finish(token(ann));
    await tracked;
    await until("the frame is reported", () => sent.join().includes("signed_in"));
    assert.deepEqual(sent.map((frames) => frames.join().includes("signed_in")), [false, true]);
    await waitForUser(page, bob);
  });

  test(`${app} keeps the views while the token route fails, and retries`, async () => {
    const page = await openWithDraft(app);
    const request = () => page.evaluate(() => engage.request("unknown").catch(({ code }) => code));
    respond = () => "<html>Maintenance</html>";
    assert.equal(await request(), "unavailable");
    await navigate(page, "/home");
    assert.equal(await request(), "no_token");
    assert.deepEqual([await field(page, "Why?").inputValue(), takeFaults().length], ["Too expensive", 1]);
    signIn(bob);
    await waitForUser(page, bob);
  });

  test(`${app} switches every tab, from the leader or a follower`, async () => {
    for (const index of [0, 1]) {
      signIn(ann);
      const tabs = [await open(app), await open(app)];
      signIn(bob);
      await navigate(tabs[index], "/home");
      for (const tab of tabs) await waitForUser(tab, bob);
      for (const tab of tabs) await tab.close();
    }
  });

  test(`${app} keeps its client after a signed-out request, and notices a sign-in in another tab`, async () => {
    signIn(null);
    const page = await open(app, "closed");
    const client = await page.evaluateHandle(() => engage);
    assert.equal(await page.evaluate(() => engage.request("feedback").catch(({ code }) => code)), "unauthorized");
    assert.ok(await client.evaluate((first) => first === engage));
    signIn(bob);
    await page.evaluate(() => document.dispatchEvent(new Event("visibilitychange")));
    await waitForUser(page, bob);
  });

  test(`${app} removes the previous user's survey on input, without a navigation`, async () => {
    const page = await openWithDraft(app);
    signIn(bob);
    await page.keyboard.press("Shift");
    await waitForUser(page, bob);
    await field(page, "Why?").waitFor({ state: "detached" });
  });

  test(`${app} does not send the next user's answer as the previous user's`, async () => {
    const page = await openWithDraft(app);
    signIn(bob);
    await field(page, "Why?").fill("From Bob");
    await page.getByRole("button", { name: "Send" }).click();
    await waitForUser(page, bob);
    // Ann's next connection would send whatever her outbox has kept.
    signIn(ann);
    await navigate(page, "/home");
    await field(page, "Why?").waitFor();
    assert.equal(await answerOf(ann), undefined);
  });

  test(`${app} logs a rejected token once`, async () => {
    respond = () => (sent.length < 4 ? signed({ sub: ann, exp: 2 ** 32 }, "another secret") : token(ann));
    await open(app);
    assert.match(takeFaults().join("\n"), /^engage: .* rejected the token: .*signature.*$/);
  });
}

test("<Engage> logs a value that is not a token once", async () => {
  let calls = 0;
  respond = () => (++calls < 3 ? JSON.stringify({ token: token(ann) }) : token(ann));
  await open("<Engage>");
  assert.match(takeFaults().join("\n"), /^engage: getToken: invalid token; hint: return the JWT itself.*$/);
});

test("<Engage> keeps a click from before the views have loaded", async () => {
  await context.addInitScript('window.beforeViews = () => document.querySelector("button").click();');
  await field(await open("<Engage>"), "Any feedback?").waitFor();
});

for (const [situation, response] of [
  ["fails", () => "<html>Maintenance</html>"],
  ["never responds", () => new Promise(() => {})],
  ["reports a sign-out", () => ""],
]) {
  test(`an answer is stored if the token route ${situation}`, async () => {
    const page = await openWithDraft("tag");
    // The check on input has just run, so only the answer's check gets this response.
    await checkNow(page);
    respond = response;
    await page.getByRole("button", { name: "Send" }).click();
    await until("the answer is stored", async () => (await answerOf(ann)) === "Too expensive");
    takeFaults();
  });
}

test("an answer that waits for a check survives a page load", async () => {
  const page = await openWithDraft("tag");
  respond = () => new Promise(() => {});
  await page.getByRole("button", { name: "Send" }).click();
  await page.goto("about:blank");
  await until("the answer is stored", async () => (await answerOf(ann)) === "Too expensive");
});

test("typing causes one check in five seconds, and keeps its text", async () => {
  const page = await openWithDraft("tag");
  const checkedAt = [];
  respond = () => {
    checkedAt.push(performance.now());
    return token(ann);
  };
  let text = "Too expensive";
  await until("two checks have run", async () => {
    await page.keyboard.type("!");
    text += "!";
    return checkedAt.length >= 2;
  });
  assert.ok(checkedAt[1] - checkedAt[0] > 3000, `checks at ${checkedAt}`);
  assert.deepEqual([await field(page, "Why?").inputValue(), sent.length], [text, 1]);
});

test("input causes no check while no view is open", async () => {
  await context.clock.install();
  const page = await open("tag");
  let checkCount = 0;
  respond = () => {
    checkCount++;
    return token(ann);
  };
  await page.keyboard.press("Shift");
  await page.clock.runFor(6000);
  await checkNow(page);
  assert.equal(checkCount, 1);
});

test("signOut removes the views and drafts without the token route, and the next user connects", async () => {
  const page = await openWithDraft("start");
  const drafts = () => page.evaluate(() => sessionStorage.getItem("engage:drafts"));
  await until("the draft is stored", drafts);
  respond = () => "<html>Sign in</html>";
  await page.evaluate(() => engage.signOut());
  assert.deepEqual([await drafts(), await field(page, "Why?").count()], [null, 0]);
  await until("the failure is logged", () => takeFaults().length);
  signIn(bob);
  await navigateAndTrack(page, "signed_in");
  await waitForUser(page, bob);
  assert.equal(await page.evaluate(() => engage.request("feedback")), "offered");
});

test("signOut closes the other tabs, from the leader or a follower", async () => {
  for (const index of [0, 1]) {
    signIn(ann);
    const tabs = [await open("start"), await open("start")];
    signIn(null);
    await tabs[index].evaluate(() => engage.signOut());
    for (const tab of tabs) await waitForState(tab, "closed");
    for (const tab of tabs) await tab.close();
  }
});

test("signOut is not undone by an earlier check", async () => {
  const page = await open("start");
  const finish = await startSlowCheck(page);
  signIn(null);
  await page.evaluate(() => engage.signOut());
  await waitForState(page, "closed");
  const signedOut = await page.evaluateHandle(() => client);
  finish(token(ann));
  assert.equal(await page.evaluate(() => engage.request("feedback").catch(({ code }) => code)), "unauthorized");
  assert.ok(await signedOut.evaluate((previous) => previous === client));
});

test("signOut starts no client after stop", async () => {
  const page = await open("start");
  await page.evaluate(() => engage.stop().then(engage.signOut));
  assert.equal(await page.evaluate(() => engage.state.code), "closed");
});

test("the tag changes between a visitor and a user", async () => {
  signIn(null);
  const page = await open("visitors");
  const visitor = await page.evaluate(() => engage.user);
  await navigateAndTrack(page, "pricing");
  assert.equal(sent.length, 1);
  signIn(ann);
  await navigate(page, "/home");
  await waitForUser(page, ann);
  signIn(null);
  await navigate(page, "/login");
  await waitForUser(page, visitor);
});

test("an event that waits for a check survives a page load", async () => {
  await putCampaign(node.api, "thanks", { kind: "toast", title: "Thanks" }, { trigger: { event: "paid" } });
  const page = await open("tag");
  await startSlowCheck(page);
  await page.evaluate(() => engageEvents.push(["paid"]));
  signIn(ann);
  await page.goto(apps.tag);
  await page.getByRole("region", { name: "Thanks" }).waitFor();
});

test("a token route that never responds does not block later checks", async () => {
  const page = await open("tag");
  await startSlowCheck(page);
  signIn(bob);
  assert.equal(await page.evaluate(() => engage.request("feedback")), "offered");
  await waitForUser(page, bob);
  assert.match(takeFaults().join(), /no token within 10 s/);
});

function signIn(user) {
  respond = () => (user ? token(user) : "");
}

const takeFaults = () => faults.flatMap((list) => list.splice(0));
const field = (page, name) => page.getByRole("textbox", { name });
const answerOf = async (user) => (await node.api.delivery(user, "why")).data?.text;
const checkNow = (page) => page.evaluate(() => engage.request("unknown"));
const navigate = (page, path) => page.evaluate((to) => history.pushState(null, "", to), path);
const waitForState = (page, name) =>
  until(`the client is ${name}`, async () => (await page.evaluate(() => window.engage?.state.name)) === name);
const waitForUser = (page, user) =>
  until(`${user} is connected`, async () => (await page.evaluate(() => engage.state.user)) === user);

function navigateAndTrack(page, event) {
  return page.evaluate((name) => {
    history.pushState(null, "", `/${name}`);
    return engage.track(name);
  }, event);
}

/** Navigates, and returns the function that responds to the resulting token request. */
async function startSlowCheck(page) {
  const waiting = [];
  respond = () => new Promise((resolve) => waiting.push(resolve));
  await navigate(page, "/slow");
  await until("the page asks for a token", () => waiting.length);
  return waiting[0];
}

/** Opens a tab, and records the outgoing frames of each of its sockets in `sent`. */
async function open(app, state = "open") {
  const page = await context.newPage();
  faults.push(complaints(page));
  page.on("websocket", (socket) => {
    const frames = [];
    sent.push(frames);
    socket.on("framesent", ({ payload }) => frames.push(payload));
  });
  await page.goto(apps[app]);
  await waitForState(page, state);
  return page;
}

async function openWithDraft(app) {
  await node.api.publish(ann, { id: "why", payload: survey("Why?"), settle_on: "completed" });
  const page = await open(app);
  await field(page, "Why?").fill("Too expensive");
  return page;
}
