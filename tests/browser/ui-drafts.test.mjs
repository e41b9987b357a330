// Drafts of surveys: what keeps them, and what removes them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { startNode } from "./lib/node.mjs";
import { createDevice, openEngine } from "./lib/survey-device.mjs";
import { press, radio, sees, setUpViews, textbox } from "./lib/ui-live.mjs";
import { startPages } from "./lib/ui-site.mjs";
import { until } from "./lib/wait.mjs";

const live = setUpViews();

const text = (id, fields) => ({ id, type: "text", title: id, ...fields });
const SURVEY = { kind: "survey", questions: [text("name"), { id: "speed", type: "rating", title: "speed" }, text("why", { same_page: true })] };
const ANSWERS = { name: "Ann", speed: 4, why: "Unsent", $lang: "en" };

const stored = (page) => page.evaluate(() => sessionStorage.getItem("engage:drafts"));
const waitForRemoval = (page) => until("the draft is removed", async () => !(await stored(page)));
const call = async (method, path) => assert.ok((await live.node.api.call(method, path)).status < 300);

/** Clicks Start on a link's first screen. A click on the provisional button is lost if that screen replaces it midway. */
async function start(page, question) {
  await sees(page, question);
  await press(page, "action");
}

/** Sends the first page, and fills in the second. */
async function fill(page) {
  await textbox(page, "name").fill("Ann");
  await press(page, "next");
  await radio(page, "speed", 4).click();
  await textbox(page, "why").fill("Unsent");
  return page;
}

async function complete(page, data = ANSWERS) {
  await sees(page, "why");
  await press(page, "next");
  await live.reaches({ state: "completed", data });
}

const KEEPS = {
  "a page load": (page) => page.reload(),
  async "Back and a page load"(page) {
    await press(page, "back");
    await page.reload();
    await sees(page, "name");
    await press(page, "next");
  },
  async "an edit that moves the view"(page) {
    await live.put({ ...SURVEY, slot: "center" });
    await page.getByRole("dialog").waitFor();
  },
  async "a snooze"(page) {
    await press(page, "close");
    await page.reload();
  },
};

for (const [name, interrupt] of Object.entries(KEEPS)) {
  test(`a draft survives ${name}`, async () => {
    await live.put(SURVEY, { engagement: { snooze: "1s" } });
    const page = await fill(await live.open());
    await interrupt(page);
    await complete(page);
  });
}

test("a draft has the finished pages of a survey that cannot ack them", async () => {
  await live.publish(SURVEY, { settle_on: "shown", steps: 1 });
  const page = await fill(await live.open());
  await page.reload();
  await complete(page);
});

test("the survey page keeps the input of its first screen and of its form", async () => {
  await live.put(SURVEY);
  const page = await live.openLink();
  await textbox(page, "name").fill("Ann");
  await page.reload();
  await start(page, "name");
  await radio(page, "speed", 4).click();
  await textbox(page, "why").fill("Unsent");
  await page.reload();
  await start(page, "name");
  await complete(page);
  await waitForRemoval(page);
});

test("the survey page resumes after an introduction that shares its page", async () => {
  const [name, ...rest] = SURVEY.questions;
  await live.put({ ...SURVEY, questions: [{ id: "intro", type: "info", title: "intro" }, { ...name, same_page: true }, ...rest] });
  const page = await live.openLink();
  await start(page, "intro");
  await fill(page);
  await page.reload();
  await start(page, "intro");
  await complete(page, { ...ANSWERS, intro: "clicked" });
});

test("the survey page stops at an unsent correction when its first question is answered again", async () => {
  await live.put({ ...SURVEY, questions: [...SURVEY.questions, text("more")] });
  const page = await live.openLink();
  await start(page, "name");
  await page.locator("[name=next]").waitFor();
  await fill(page);
  await press(page, "next");
  await press(page, "back");
  await textbox(page, "why").fill("Corrected");
  await page.reload();
  await textbox(page, "name").fill("Ann");
  await press(page, "action");
  assert.equal(await textbox(page, "why").inputValue(), "Corrected");
});

test("a snooze keeps an info question's answer, and a missing write-in is asked for again", async () => {
  const choices = [..."ab"].map((id) => ({ id, text: id }));
  const role = { id: "role", type: "one", title: "role", choices, other: true, same_page: true };
  await live.put({ ...SURVEY, questions: [{ id: "intro", type: "info", title: "intro" }, role, text("why")] }, { engagement: { snooze: "1s" } });
  const page = await live.open();
  await radio(page, "role", "a").click();
  await press(page, "next");
  await press(page, "back");
  await radio(page, "role", "other").click();
  await textbox(page, "Other").fill("Unsent");
  await press(page, "close");
  await live.reaches({ data: { intro: "clicked", role: "other", $lang: "en" } });
  await page.evaluate(() => sessionStorage.clear());
  await page.reload();
  await textbox(page, "Other").waitFor();
});

test("a snooze stores the choices beside an empty write-in, and returns to them", async () => {
  const uses = { id: "uses", type: "some", title: "uses", choices: [..."ab"].map((id) => ({ id, text: id })), other: true };
  await live.put({ ...SURVEY, questions: [uses, text("why")] }, { engagement: { snooze: "1s" } });
  const page = await live.open();
  for (const name of ["a", "Other"]) await page.getByRole("checkbox", { name, exact: true }).check();
  await press(page, "close");
  await live.reaches({ data: { uses: ["a", "other"], $lang: "en" } });
  await page.reload();
  await textbox(page, "Other").waitFor();
  assert.equal(await page.locator(":checked").count(), 2);
});

test("a correction on a later page or in another tab stays when the user returns", async (t) => {
  const [browser, site, node] = await Promise.all([openEngine(), startPages(), startNode()]);
  t.after(() => Promise.all([browser.close(), site.close(), node.remove()]));
  const payload = { kind: "survey", questions: [..."abcd"].map((id) => text(id)) };
  for (const [steps, leave, comeBack] of [[1, "load", "goBack"], [4, "load", "goBack"], [1, "switchTab", "switchTab"]]) {
    await t.test(`${comeBack} with steps ${steps}`, async (t) => {
      const user = `${leave}-${steps}`;
      await node.api.publish(user, { id: "it", payload, steps, settle_on: "completed" });
      const device = await createDevice({ browser, site, node, user, name: "laptop" });
      t.after(() => device.close());
      const data = { $lang: "en" };
      const answer = async (id, value) => {
        await device.waitFor(`asks for ${id}`, ({ heading }) => heading === id);
        await device.page.evaluate((value) => probe.type(value), value);
        data[id] = value;
        await click("next");
        await device.reconnect();
        assert.deepEqual((await node.api.delivery(user, "it")).data, data);
      };
      const click = (name) =>
        device.page.evaluate((name) => {
          for (const view of document.querySelectorAll("engage-view")) view.shadowRoot.querySelector(`[name=${name}]`)?.click();
        }, name);
      await device.open();
      await answer("a", "First");
      await device[leave]();
      await answer("b", "First");
      await click("back");
      await click("back");
      await answer("a", "Corrected");
      await answer("b", "First");
      await answer("c", "First");
      assert.notEqual(await device[comeBack](), false, "the page was not cached");
      await device.waitFor("resumes", ({ heading }) => heading === "d");
      await click("back");
      await click("back");
      await answer("b", "Corrected");
    });
  }
});

test("the survey page takes over a draft of 0.5.0", async () => {
  await live.put({ kind: "survey", questions: [text("why")] });
  const page = await live.openLink();
  await start(page, "why");
  const { window } = await live.reaches({ state: "shown" });
  await page.evaluate((key) => sessionStorage.setItem(key, '{"why":"Earlier"}'), `engage:page\n${live.idOf()}\ndraft\n${window}`);
  await page.reload();
  await start(page, "why");
  await complete(page, { why: "Earlier", $lang: "en" });
});

for (const isAway of [false, true]) {
  test(`another device's answer replaces only its part of a draft, with the tab ${isAway ? "away" : "open"}`, async () => {
    await live.put(SURVEY, { engagement: { targets: "all" } });
    const page = await fill(await live.open());
    await live.reaches({ step: 1 });
    if (isAway) await page.goto("about:blank");
    // This release shows one question at a time.
    const other = await live.open({ release: "7caf48e" });
    await radio(other, "speed", 2).click();
    await press(other, "next");
    await live.reaches({ step: 2 });
    if (isAway) await page.goBack();
    await radio(page, "speed", 2).and(page.locator(":checked")).waitFor();
    await complete(page, { ...ANSWERS, speed: 2 });
  });
}

const reloadWithToken = async (page, handle) => {
  await page.route("**/engage-token?*", handle);
  await page.reload();
};

const REMOVES = {
  "the completion": complete,
  "a dismissal": (page) => press(page, "close"),
  "the campaign's end": () => call("DELETE", `/v1/campaigns/${live.idOf()}`),
  async "the deletion of the response"() {
    const { window } = await live.reaches({ step: 1 });
    await call("DELETE", `/v1/campaigns/${live.idOf()}/responses/${live.user}?window=${window}`);
  },
  "an erasure": () => call("DELETE", `/v1/users/${live.user}`),
  "a sign-out on the server": () => call("POST", `/v1/users/${live.user}/sign-out`),
  async "a sign-out in the app"(page) {
    await reloadWithToken(page, (route) => route.fulfill({ status: 204 }));
  },
  async "another user's sign-in"(page) {
    await reloadWithToken(page, (route) => route.continue({ url: `${route.request().url()}-next` }));
    assert.equal(await textbox(page, "name").inputValue(), "");
  },
  async "24 hours"(page) {
    await page.clock.setSystemTime(Date.now() + 24 * 3600_000);
    await page.reload();
    assert.equal(await textbox(page, "why").inputValue(), "");
  },
};

for (const [name, act] of Object.entries(REMOVES)) {
  test(`a draft is removed after ${name}`, async () => {
    await live.put(SURVEY);
    const page = await live.open();
    await sees(page, "name");
    assert.equal(await stored(page), null);
    await fill(page);
    await live.reaches({ step: 1 });
    assert.match(await stored(page), /Unsent/);
    await act(page);
    await waitForRemoval(page);
  });
}

test("a withdrawal removes the draft in a tab that shares another tab's connection", async () => {
  const leader = await live.open();
  const [follower] = await Promise.all([leader.waitForEvent("popup"), leader.evaluate(() => void open(location.href))]);
  await follower.waitForFunction(() => window.engage?.state.name === "open");
  await leader.evaluate(() => engage.setVisible(false));
  await live.put(SURVEY);
  await textbox(follower, "name").fill("Unsent");
  assert.match(await stored(follower), /Unsent/);
  await REMOVES["the campaign's end"]();
  await waitForRemoval(follower);
});

test("without storage, a draft lasts as long as the page", async () => {
  await live.put(SURVEY);
  const page = await live.open();
  await page.evaluate(() => {
    Object.defineProperty(window, "sessionStorage", {
      get() {
        throw new DOMException("Access is denied", "SecurityError");
      },
    });
  });
  await fill(page);
  await KEEPS["an edit that moves the view"](page);
  await complete(page);
});
