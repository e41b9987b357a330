/**
 * The README's examples for apps with their own views, run as they are printed, with a second device.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { afterEach, beforeEach, test } from "node:test";
import type { Engage, Options } from "@engage/client";
import * as hooks from "@engage/client/react";
import { transformSync } from "esbuild";
import * as React from "react";
import { create } from "react-test-renderer";
import { mortal } from "./lib/browser.ts";
import { outcome, World } from "./lib/setup.ts";

let world: World;
beforeEach(() => {
  world = new World();
  (globalThis as { IS_REACT_ACT_ENVIRONMENT?: boolean }).IS_REACT_ACT_ENVIRONMENT = true;
});
afterEach(() => world.end());

/** Runs the first example under a heading on the device `laptop`. `given` has the functions that it declares. */
function runExample(heading: string, given: object, overrides: Partial<Options> = {}): { engage: Engage; App: React.FC } {
  const section = readFileSync("README.md", "utf8").split(`\n## ${heading}\n`)[1] ?? "";
  const source = /```tsx?\n(.*?)```/s.exec(section)?.[1] ?? "";
  const { code } = transformSync(source, { loader: "tsx", format: "cjs" });
  let engage: Engage | undefined;
  const connect = ({ show }: Options): Engage => {
    engage = world.connect({ device: "laptop", show, ...overrides }, false).engage;
    return engage;
  };
  const module = { exports: {} as { App: React.FC } };
  const scope = { module, require: () => ({ connect, ...hooks }), React, ...given };
  new Function(...Object.keys(scope), code)(...Object.values(scope));
  assert.ok(engage, `the example under ${heading} connects`);
  return { engage, App: module.exports.App };
}

test("the survey example continues after another device's answers, and keeps them", async () => {
  let asked: { question: string; answer(text: string): void } | undefined;
  const ask = (question: string) =>
    new Promise((answer) => {
      asked = { question, answer };
    });
  const { engage } = runExample("Multi-step surveys", { ask });
  world.server.publish("ann", { id: "s", steps: 3, payload: ["Q1", "Q2", "Q3"].map((question) => ({ question })) });
  await world.until(() => asked);
  asked?.answer("laptop");
  await world.until(() => world.server.delivery("ann", "s")?.step === 1);

  engage.disconnect();
  await world.clock.settle();
  const phone = world.connect();
  const survey = await phone.offered("s");
  await survey.step(2, { ...(survey.data as object), Q2: "phone" });
  await Promise.all([phone.engage.close(), world.clock.pass(2000)]);

  engage.reconnect();
  await world.until(() => asked?.question === "Q3");
  asked?.answer("laptop");
  await world.until(() => world.server.delivery("ann", "s")?.state === "completed");
  assert.deepEqual(world.server.delivery("ann", "s")?.data, { Q1: "laptop", Q2: "phone", Q3: "laptop" });
});

test("the dialog example leaves a prompt open that has moved", async () => {
  const openDialog = (_: unknown, { signal }: { signal: AbortSignal }) =>
    new Promise((resolve) => signal.addEventListener("abort", () => resolve("later")));
  const { engage } = runExample("Show one delivery at a time", { openDialog });
  world.server.publish("ann", { id: "pay", settle_on: "completed" });
  await world.until(() => engage.deliveries.length);
  const phone = await world.connect().open();
  engage.setVisible(false);
  const moved = await phone.offered("pay");
  await world.clock.pass(5000);
  assert.deepEqual([moved.signal.aborted, world.server.delivery("ann", "pay")?.state], [false, "shown"]);
});

/** Returns the laptop's copy of a survey just after it has moved to the phone. */
async function moveSurvey() {
  world.server.publish("ann", { id: "s", steps: 2 });
  const laptop = world.connect({ device: "laptop" });
  const survey = await laptop.offered("s");
  await world.connect().open();
  laptop.engage.setVisible(false);
  await world.until(() => survey.signal.aborted);
  return survey;
}

test("a dismissal just after a move settles nothing, but keeps its data", async () => {
  const survey = await moveSurvey();
  assert.equal((await survey.dismiss()).settled, false);
  assert.equal((await survey.dismiss({ q1: "half" })).settled, false);
  const { state, data } = world.server.delivery("ann", "s") ?? {};
  assert.deepEqual({ state, data }, { state: "shown", data: { q1: "half" } });
});

test("a later dismissal of a delivery that has moved counts", async () => {
  const survey = await moveSurvey();
  await world.clock.pass(3000);
  assert.equal((await survey.dismiss()).state, "dismissed");
});

test("an offline dismissal counts, although the delivery has moved meanwhile", async () => {
  world.server.publish("ann", { id: "pay", settle_on: "completed" });
  const laptop = world.connect({ device: "laptop", environment: { sendBeacon: () => true } });
  const prompt = await laptop.offered("pay");
  laptop.engage.disconnect();
  await world.connect().offered("pay");
  const dismissal = outcome(prompt.dismiss());
  laptop.engage.reconnect();
  await world.until(() => dismissal.isSettled);
  assert.equal(dismissal.value?.state, "dismissed");
});

async function renderPrompt(overrides: Partial<Options>) {
  const { engage, App } = runExample("React", {}, overrides);
  const view = await React.act(async () => create(<App />));
  const title = () => view.root.findAllByType("p")[0]?.children[0];
  const until = (condition: () => unknown) => React.act(() => world.until(condition));
  return { engage, view, title, until, pass: (ms: number) => React.act(() => world.clock.pass(ms)) };
}

test("the React example closes on Yes before the confirm", async () => {
  const network = mortal(world.server.environment.WebSocket);
  const { engage, view, title, until } = await renderPrompt({ environment: { WebSocket: network.WebSocket, sendBeacon: () => true } });
  world.server.publish("ann", { id: "pay", settle_on: "completed", payload: { title: "Pay?" } });
  await until(() => engage.deliveries.length);
  assert.equal(title(), "Pay?");
  network.die();
  await React.act(async () => view.root.findAllByType("button")[0]?.props.onClick());
  assert.deepEqual([title(), engage.deliveries.length], [undefined, 1]);
  await until(() => world.server.delivery("ann", "pay")?.state === "completed");
});

test("the React example uses up no message in a hidden page", async () => {
  const { engage, title, until, pass } = await renderPrompt({ show: undefined });
  world.server.publish("ann", { id: "pay", settle_on: "completed", payload: { title: "Pay?" } });
  world.server.publish("ann", { id: "export", payload: { title: "Ready" } });
  await until(() => engage.deliveries.length === 2);
  await React.act(async () => engage.setVisible(false));
  world.server.expire("ann", "pay");
  await pass(5000);
  assert.equal(world.server.delivery("ann", "export")?.state, "offered");
  await React.act(async () => engage.setVisible(true));
  await pass(100);
  assert.deepEqual([title(), world.server.delivery("ann", "export")?.state], ["Ready", "completed"]);
});

for (const [first, expected] of [["tags", undefined], ["plain", "plain"]] as const) {
  test(`the React example keeps its order during a token check, with the ${first} delivery first`, async () => {
    let isChecking = false;
    const getToken = (): string => world.server.token("ann", { tags: { workspace: "acme" } });
    const owner = { show: undefined, getToken, awaitsCheck: () => isChecking };
    const { engage, title, until, pass } = await renderPrompt(owner);
    for (const id of new Set(["open", first, "tags", "plain"])) {
      world.server.publish("ann", { id, settle_on: "completed", payload: { title: id }, ...(id === "tags" && { match: { workspace: "acme" } }) });
      await until(() => engage.deliveries.some((one) => one.id === id));
    }
    isChecking = true;
    world.server.expire("ann", "open");
    await pass(100);
    assert.equal(title(), expected);
    isChecking = false;
    world.server.publish("ann", { id: "later" });
    await pass(100);
    assert.equal(title(), first);
  });
}
