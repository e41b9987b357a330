// S4 in every engine: the user's typing stays in its survey, and never reaches the app.
//   ENGINE  chromium (the default), firefox or webkit

import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { startNode } from "./lib/node.mjs";
import { createDevice, openEngine } from "./lib/survey-device.mjs";
import { startPages } from "./lib/ui-site.mjs";
import { until } from "./lib/wait.mjs";

const PROMPT = { id: "prompt", priority: 100, ttl: "5m" };
const BUTTONS = [{ text: "Approve" }, { text: "Deny" }];

let browser, site, node, device, user;
let users = 0;

before(async () => {
  [node, site, browser] = await Promise.all([startNode(), startPages(), openEngine()]);
});

afterEach(() => device?.close());

after(() => Promise.all([browser?.close(), node?.remove(), site?.close()]));

/** Focuses a button of the app, and counts the input that the app gets from then on. */
function focusAppButton() {
  const button = Object.assign(document.createElement("button"), { textContent: "Archive all" });
  document.body.prepend(button);
  button.focus();
  window.appInput = [];
  document.addEventListener("keydown", () => appInput.push("key"));
  button.addEventListener("click", () => appInput.push("click"));
}

const evaluate = (...args) => device.page.evaluate(...args);

/** Waits until the control is there and its view accepts clicks, and clicks it. */
async function click(control) {
  const selector = `.panel:not(.arriving,.locked,.shielded) ${control}`;
  await until(`${control} accepts clicks`, () => evaluate((selector) => probe.matches(selector), selector));
  await device.page.mouse.click(...(await evaluate((selector) => probe.centerOf(selector), selector)));
}

async function startTyping(slot) {
  user = `typist-${++users}`;
  device = await createDevice({ browser, site, node, user, name: "laptop" });
  await device.reconnect();
  await evaluate(focusAppButton);
  await node.api.publish(user, { id: "it", payload: { kind: "survey", slot, questions: [{ id: "why", type: "text", title: "why" }] } });
  await click(".field");
  await device.page.keyboard.type("Half");
}

async function sendPrompt(kind) {
  await node.api.publish(user, { ...PROMPT, payload: { kind, title: "Approve this sign-in?", buttons: BUTTONS } });
  await until("the prompt is open", () => evaluate(() => probe.matches("[name=button0]")));
}

async function approve() {
  await click("[name=button0]");
  await until("the prompt is answered", async () => (await node.api.delivery(user, "prompt")).state === "completed");
}

async function assertTyped(text) {
  assert.deepEqual({ typed: (await device.status()).typed, app: await evaluate(() => appInput) }, { typed: text, app: [] });
}

for (const [slot, kind] of [["corner", "toast"], ["center", "toast"], ["center", "banner"], ["top", "banner"]]) {
  test(`typing continues beside an urgent ${kind}, and after it was answered: ${slot}`, async () => {
    await startTyping(slot);
    await sendPrompt(kind);
    await device.page.keyboard.type(" a sent");
    await assertTyped("Half a sent");
    await approve();
    await device.page.keyboard.type("ence");
    await assertTyped("Half a sentence");
  });
}

for (const slot of ["corner", "center"]) {
  test(`an urgent modal swallows the typing, and gives the caret back: ${slot}`, async () => {
    await startTyping(slot);
    await sendPrompt("modal");
    await device.page.keyboard.type(" lost ");
    await approve();
    await until("the field has the focus", () => evaluate(() => probe.matches(".field:focus")));
    await device.page.keyboard.type("way");
    await assertTyped("Halfway");
  });

  test(`typing does not press the app's button after a withdrawal: ${slot}`, async () => {
    await startTyping(slot);
    await node.api.withdraw(user, "it");
    await device.waitFor("has removed the survey", ({ question }) => !question);
    await device.page.keyboard.type(" a sentence ");
    assert.ok(!(await evaluate(() => appInput)).includes("click"));
  });
}
