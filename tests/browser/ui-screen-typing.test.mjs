// S4 and S7 where timing matters: a survey without room beside it, the lock, and three views in one slot.
// focus.test.mjs has the rules that run in every engine.

import assert from "node:assert/strict";
import { test } from "node:test";
import { payloadOf, setUpScreens, URGENT } from "./lib/ui-screen.mjs";

const live = setUpScreens();

/** A phone whose keyboard leaves room for one view. */
const CRAMPED = { viewport: { width: 390, height: 340 } };

/** Opens a survey with the app's Feedback button, and types in it. The app counts the keys that reach it. */
async function startTyping(options, slot = "corner") {
  live.campaigns.add("feedback");
  const body = { audience: "everyone", on_request: "repeat", automatic: false, engagement: { payload: payloadOf("survey", "Why", { slot }) } };
  assert.ok((await live.node.api.call("PUT", "/v1/campaigns/feedback", { body })).status < 300);
  const screen = await live.openDevice(options);
  await screen.page.locator("#feedback").click();
  await screen.shows("Why");
  await screen.page.evaluate(() => {
    window.appInput = [];
    for (const type of ["keydown", "click"]) document.addEventListener(type, () => appInput.push(type));
  });
  await screen.press("Why", "answer");
  await screen.page.keyboard.type("Half");
  return screen;
}

const appInput = (screen) => screen.page.evaluate(() => appInput);

for (const slot of ["corner", "center"]) {
  test(`without room, a toast waits five seconds, swallows the keys, and gives the caret back: ${slot}`, async () => {
    const screen = await startTyping(CRAMPED, slot);
    const { keyboard } = screen.page;
    await live.send("toast", "Pay", URGENT);
    await screen.received("Pay");
    for (const key of "abcd") {
      await screen.pass(1200);
      assert.deepEqual(await screen.headings(), ["Why"]);
      await keyboard.press(key);
    }
    await screen.pass(250);
    assert.deepEqual(await screen.headings(), ["Pay"]);

    for (const pauseMs of [0, 1200, 8000]) {
      await screen.pass(pauseMs);
      for (const key of ["Space", "e", "Tab", "Enter"]) await keyboard.press(key);
    }
    await live.assertState(screen, "Pay", "shown");
    await screen.press("Pay", "button0");
    await screen.shows("Why");
    await keyboard.type("!");
    assert.equal(await screen.control("Why", "answer").inputValue(), "Halfabcd!");
    assert.deepEqual(await appInput(screen), []);
  });
}

test("on a phone with room, a toast opens above the survey, and stays there when the survey closes", async () => {
  const screen = await startTyping({ viewport: { width: 390, height: 760 } });
  await live.send("toast", "Pay", URGENT);
  await screen.shows("Pay", "Why");
  const boxOf = (title) => screen.view(title).locator(".panel").boundingBox();
  const [toast, survey] = [await boxOf("Pay"), await boxOf("Why")];
  assert.ok(toast.y >= 0 && toast.y + toast.height <= survey.y, JSON.stringify({ toast, survey }));
  await screen.press("Why", "close");
  await screen.stillShows("Pay");
  assert.deepEqual(await boxOf("Pay"), toast);
});

test("a toast beside a centred survey stays usable on the survey's next page, and after the survey", async () => {
  const screen = await startTyping({}, "center");
  await live.send("toast", "Pay", URGENT);
  await screen.shows("Pay", "Why");
  await screen.press("Why", "next");
  await screen.shows("Pay", "Why 2");
  await screen.pass(1500);
  await screen.control("Pay", "button0").hover();
  await screen.page.keyboard.press("Escape");
  await screen.shows("Pay");
  await screen.press("Pay", "button0");
  await live.reaches({ state: "completed" }, "Pay");
});

const RESUMES = { paused: (screen) => screen.pass(3000), clicked: (screen) => screen.page.locator("#notes").click() };

for (const [name, resume] of Object.entries(RESUMES)) {
  test(`after a survey is withdrawn, the app gets keys again once the user has ${name}`, async () => {
    const screen = await startTyping();
    await live.node.api.withdraw(live.user, "feedback");
    await screen.shows();
    for (const key of "a b ") {
      await screen.pass(2000);
      await screen.page.keyboard.type(key);
    }
    assert.deepEqual(await appInput(screen), []);
    await resume(screen);
    await screen.page.keyboard.type("c");
    assert.ok((await appInput(screen)).includes("keydown"));
  });
}

for (const kind of ["modal", "survey"]) {
  test(`the app gets no keys if the survey goes, and then the urgent ${kind} that took its focus`, async () => {
    const screen = await startTyping();
    await live.send(kind, "Pay", URGENT);
    await screen.passUntil("the prompt opens", async () => (await screen.headings()).includes("Pay"), 250);
    await live.node.api.withdraw(live.user, "feedback");
    await screen.shows("Pay");
    await screen.pass(4000);
    await screen.page.keyboard.type("way ");
    await live.withdraw("Pay");
    await screen.shows();
    await screen.page.keyboard.type("there ");
    assert.deepEqual(await appInput(screen), []);
  });
}

for (const slot of ["corner", "center"]) {
  test(`the caret returns after the toast beside a survey was answered with the keyboard: ${slot}`, async () => {
    const screen = await startTyping({}, slot);
    const { keyboard } = screen.page;
    await live.send("toast", "Pay", URGENT);
    await screen.shows("Pay", "Why");
    await screen.pass(1500);
    const hasFocus = () => screen.control("Pay", "button0").evaluate((button) => button.matches(":focus"));
    for (let count = 0; count < 5 && !(await hasFocus()); count++) await keyboard.press("Tab");
    await keyboard.press("Enter");
    await live.reaches({ state: "completed", data: { button: 1 } }, "Pay");
    await keyboard.type("way");
    assert.equal(await screen.control("Why", "answer").inputValue(), "Halfway");
    assert.deepEqual(await appInput(screen), []);
  });
}

test("Escape in a survey's field gives the focus back to the app, whose keys work immediately", async () => {
  const screen = await startTyping();
  await screen.page.keyboard.press("Escape");
  await screen.shows();
  assert.equal(await screen.page.evaluate(() => document.activeElement.id), "feedback");
  await screen.page.keyboard.press("Tab");
  assert.deepEqual(await appInput(screen), ["keydown"]);
});

test("text after a pause locks a modal again, but Tab and Space answer it", async () => {
  const screen = await startTyping();
  const { keyboard } = screen.page;
  await live.send("modal", "Pay", URGENT);
  await screen.shows("Pay", "Why");
  await screen.pass(1200);
  for (const key of ["a", "Tab", "Enter"]) await keyboard.press(key);
  await live.assertState(screen, "Pay", "shown");
  await screen.pass(1200);
  for (const key of ["Tab", "Space"]) await keyboard.press(key);
  await live.reaches({ state: "completed", data: { button: 1 } }, "Pay");
  await screen.shows("Why");
  await keyboard.type("!");
  assert.equal(await screen.control("Why", "answer").inputValue(), "Half!");
});

test("a prompt, a requested survey and a second urgent toast settle, and each can be answered", async () => {
  const screen = await startTyping();
  await screen.page.locator("#notes").click();
  await live.send("toast", "Pay", URGENT);
  await screen.shows("Pay");
  await screen.page.evaluate(() => engage.request("feedback"));
  await screen.shows("Why");
  await screen.page.locator("#notes").click();
  await live.send("toast", "Code", { ...URGENT, settle_on: "shown" });
  await screen.shows("Code");
  await screen.pass(6000);
  await screen.stillShows("Code");
  for (const [title, next] of [["Code", "Why"], ["Why", "Pay"]]) {
    await screen.press(title, "close");
    await screen.shows(next);
  }
  await screen.press("Pay", "button0");
  await live.reaches({ state: "completed" }, "Pay");
});
