// A user answers a survey on a phone and a laptop, through network faults, page kills, Back, tabs and failing stores.
//   ENGINE              chromium (the default), firefox or webkit
//   ENGAGE_TEST_SEED    the seed of the random test. It fixes the actions, but not their timing.
//   ENGAGE_TEST_ROUNDS  the minimum number of users in the random test

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { after, before, describe, test } from "node:test";
import { FAULTS } from "./lib/fault-proxy.mjs";
import { startNode } from "./lib/node.mjs";
import { createDevice, ENGINE, openEngine, SURVEY } from "./lib/survey-device.mjs";
import { startPages } from "./lib/ui-site.mjs";
import { until } from "./lib/wait.mjs";

const SEED = process.env.ENGAGE_TEST_SEED ?? "12";
const ROUNDS = Number(process.env.ENGAGE_TEST_ROUNDS ?? 12);
/** The random test adds up to this many rounds until every case in `CASES` has occurred. */
const EXTRA_ROUNDS = 100;
/** WebDriver runs one command at a time for the whole browser. */
const CONCURRENT_ROUNDS = ENGINE === "chromium" ? 6 : 2;
/** How long a user looks at the app before moving on. A handover takes a ping timeout and a lease. */
const PATIENCE_MS = 6000;
/** The faults during which a device is offline. They are chosen twice as often as the others. */
const OUTAGES = ["stall", "kill", "portal"];

/** The choices for what else happens in the browser during a visit. */
const BROWSER_EVENTS = [["back"], ["tab"], ["tab", "back", "tab"], ["store"], ["store", "back"], []];

const CASES = {
  offline: "the user was thanked while offline",
  killed: "a page was killed with an unsent completion",
  reopened: "a device reopened the app after finishing",
  resumed: "a device continued the other device's answers",
  late: "a completion arrived after a dismissal",
  competing: "both devices completed the survey",
  back: "the user was thanked offline after going back",
  tab: "the user was thanked with two tabs open",
  store: "the user was thanked offline with a failing store",
};

const CAMPAIGN = "survey";
const ANSWERS = { rating: 9, reason: "It is fast", comment: "Call me" };

let browser, site, node;

before(async () => {
  // With this heartbeat, no test can pass because a heartbeat detected a dead connection.
  const settings = { "cluster.lease": "2s", "limits.heartbeat": "5m" };
  node = await startNode({ settings });
  site = await startPages();
  browser = await openEngine();
  const body = { audience: "everyone", engagement: { payload: SURVEY } };
  const response = await node.api.call("PUT", `/v1/campaigns/${CAMPAIGN}`, { body });
  assert.equal(response.status, 201, JSON.stringify(response.body));
});

after(() => Promise.all([browser?.close(), node?.remove(), site?.close()]));

describe("network faults", { concurrency: CONCURRENT_ROUNDS }, () => {
  test("an offline completion is stored after a dismissal on another device", () =>
    withDevices("late", async (phone, laptop, user) => {
      await openSurvey(phone);
      phone.setFault("kill");
      await answerQuestions(phone, ANSWERS);
      await phone.kill();
      await openSurvey(laptop);
      await laptop.dismiss();
      await waitForState(user, "dismissed");

      await phone.reconnect();
      const response = await storedResponse(user);
      assert.deepEqual(response?.data, { ...ANSWERS, $lang: "en" });
      assert.deepEqual([response.state, response.late], ["dismissed", true]);
      await phone.assertNotAskedAgain();
    }));

  test("a stale offline rating does not replace a confirmed one", () =>
    withDevices("stale", async (phone, laptop, user) => {
      await openSurvey(phone);
      phone.setFault("kill");
      await answerQuestions(phone, { rating: 2 });
      await phone.kill();
      await openSurvey(laptop);
      await answerQuestions(laptop, { rating: 9 });
      await waitForState(user, "in_progress");

      await phone.reconnect();
      assert.equal((await storedResponse(user)).data.rating, 9);
    }));

  test("the laptop continues a survey that a silent phone holds", () =>
    withDevices("handover", async (phone, laptop, user) => {
      await openSurvey(phone);
      await answerQuestions(phone, { rating: 9 });
      await waitForState(user, "in_progress");
      phone.setFault("stall");

      await laptop.open();
      await laptop.waitForQuestion("reason");
    }));

  test("answers reach the node when the socket is half-open", () =>
    withDevices("half-open", async (phone, _laptop, user) => {
      await openSurvey(phone);
      phone.setFault("half-open");
      await answerQuestions(phone, ANSWERS);

      await waitForState(user, "completed");
      assert.deepEqual((await storedResponse(user)).data, { ...ANSWERS, $lang: "en" });
    }));

  test("a portal's page from the token URL neither signs the user out nor discards typed text", () =>
    withDevices("portal", async (phone) => {
      await openSurvey(phone);
      await answerQuestions(phone, { rating: 9 });
      await phone.page.evaluate(() => probe.type("Half a sentence"));
      phone.setFault("portal");
      await phone.page.evaluate(() => probe.renewToken());
      await until("the portal has answered the token request", () => phone.refusedRequests > 0);
      await phone.waitFor("has read the portal's page", ({ state }) => state !== "connecting");
      assert.notEqual((await phone.status()).state, "closed");

      await phone.reconnect();
      assert.equal((await phone.status()).typed, "Half a sentence");
    }));
});

test(`random faults and page kills lose no completion and repeat no survey (seed ${SEED})`, async (t) => {
  const counts = new Map(Object.values(CASES).map((name) => [name, 0]));
  const missingCases = () => [...counts.keys()].filter((name) => counts.get(name) === 0);
  const failures = [];
  let started = 0;

  async function runRounds() {
    while (!failures.length && started < ROUNDS + (missingCases().length ? EXTRA_ROUNDS : 0)) {
      const round = new Round(`seed-${SEED}-round-${++started}`, started > ROUNDS && counts.get(CASES.late) === 0);
      try {
        await withDevices(round.user, (phone, laptop) => round.run(phone, laptop));
        for (const name of round.cases) counts.set(name, counts.get(name) + 1);
      } catch (error) {
        failures.push(`${round.user}: ${error.stack}\n${round.log.join("\n")}`);
      }
    }
  }
  await Promise.all(Array.from({ length: CONCURRENT_ROUNDS }, runRounds));

  t.diagnostic(`${started} rounds: ${JSON.stringify(Object.fromEntries(counts))}`);
  if (failures.length) assert.fail(failures.join("\n\n"));
  assert.deepEqual(missingCases(), [], "some cases never occurred");
});

/** One user's random actions, and the checks on their result. The user's ID seeds the actions. */
class Round {
  log = [];
  /** The entries of `CASES` that occurred. */
  cases = new Set();
  /** Every answer that the user gave: `{device, question, value}`. */
  #answers = [];
  /** Every submission for which the user was thanked: `{device, data}`. */
  #completions = [];
  #draws = 0;
  /** The pages that have gone back, and those with a failing store. */
  #wentBack = new Set();
  #hasFailingStore = new Set();

  /** With `seeksLate`, the user completes on the phone and closes on the laptop, which the rarest case needs. */
  constructor(user, seeksLate) {
    this.user = user;
    this.seeksLate = seeksLate;
  }

  async run(phone, laptop) {
    phone.mayBeOverruled = () => this.#mayBeOverruled(laptop);
    laptop.mayBeOverruled = () => this.#mayBeOverruled(phone);
    await openSurvey(phone);
    // A user is more likely to close a survey that asks for the second time.
    await this.#visit(phone, this.seeksLate ? ["complete"] : ["complete", "complete", "complete", "complete", "close", "leave"]);
    await this.#visit(laptop, this.seeksLate ? ["close"] : ["complete", "complete", "close", "close", "close"]);
    await this.#visit(this.#pick([phone, laptop]), ["complete", "close", "leave"]);
    for (const device of this.#pick([[phone, laptop], [laptop, phone]])) {
      this.#record(`${device.name}: reconnect`);
      if (device.isFinished && !device.page) this.cases.add(CASES.reopened);
      await device.reconnect();
    }
    await this.#check([phone, laptop]);
  }

  /** The user picks up a device, works on the survey while the network changes, and puts the device away. */
  async #visit(device, intentions) {
    const intention = this.#pick(intentions);
    const actions = Array(intention === "complete" ? 3 : this.#pick([0, 1, 1, 2])).fill("answer");
    if (intention === "close") actions.push("close");
    for (const action of ["fault", ...this.#pick([["fault"], ["restart"], [], []]), ...this.#pick(BROWSER_EVENTS)]) {
      actions.splice(this.#pick([0, ...actions.keys()]), 0, action);
    }
    actions.push(...this.#pick([["kill"], ["kill"], ["hide"], ["hide", "kill"], []]));

    await this.#open(device);
    for (const action of actions) await this.#act(device, action);
  }

  async #act(device, action) {
    const fault = action === "fault" ? this.#pick([...FAULTS, ...OUTAGES]) : "";
    this.#record(`${device.name}: ${action} ${fault}`.padEnd(28) + JSON.stringify(await device.status()));
    if (action === "fault") device.setFault(fault);
    if (action === "answer") await this.#answer(device);
    if (action === "close") await device.dismiss();
    if (action === "hide") await device.hide();
    if (action === "kill" || action === "restart") await this.#kill(device);
    if (action === "tab") await device.switchTab();
    if (action === "restart" || action === "tab") await this.#open(device);
    if (action === "back") await this.#goBack(device);
    if (action === "store") await this.#breakStore(device);
  }

  async #goBack(device) {
    await device.waitUntilSaved();
    await device.leave();
    await device.goBack();
    this.#wentBack.add(device.page);
    await this.#open(device);
  }

  /** Breaks at most one store of a page, so that the user can still be thanked. */
  async #breakStore(device) {
    const name = this.#pick(["indexedDB", "indexedDB", "localStorage"]);
    if (this.#hasFailingStore.has(device.page)) return;
    this.#hasFailingStore.add(device.page);
    this.#record(`${device.name}: ${name} fails`);
    await device.breakStore(name);
  }

  /** Opens the app, and gives the survey time to appear if it can. The checks do not depend on whether it does. */
  async #open(device) {
    if (device.isFinished && !device.page) this.cases.add(CASES.reopened);
    await device.open();
    if (device.isFinished || isOffline(device)) return;
    const giveUpAt = performance.now() + PATIENCE_MS;
    await device.waitFor("shows the survey", async ({ question }) => {
      return question || performance.now() > giveUpAt || (await isSettled(this.user));
    });
  }

  async #answer(device) {
    const count = this.#answers.length;
    const values = { rating: count, reason: `${device.name} ${count}`, comment: `${device.name} ${count}` };
    const { question, submitted } = (await device.answer(values)) ?? {};
    if (!question) return;
    const isFirstAnswer = !this.#answers.some((answer) => answer.device === device);
    if (isFirstAnswer && question !== "rating") this.cases.add(CASES.resumed);
    this.#answers.push({ device, question, value: values[question] });
    if (!submitted) return;
    assert.equal(submitted.comment, values.comment);
    this.#record(`${device.name}: thanked for ${JSON.stringify(submitted)}`);
    this.#completions.push({ device, data: submitted });
    if (device.otherTab) this.cases.add(CASES.tab);
    if (!isOffline(device)) return;
    this.cases.add(CASES.offline);
    if (this.#wentBack.has(device.page)) this.cases.add(CASES.back);
    if (this.#hasFailingStore.has(device.page)) this.cases.add(CASES.store);
  }

  async #kill(device) {
    await device.kill();
    const hasCompleted = this.#completions.some((completion) => completion.device === device);
    if (hasCompleted && isOffline(device) && !(await isSettled(this.user))) this.cases.add(CASES.killed);
  }

  /** G16: a dismissal does not end a survey that the user has continued on the other device. */
  async #mayBeOverruled(other) {
    if (!this.#answers.some(({ device }) => device === other)) return false;
    return other.hasDismissed || (await node.api.delivery(this.user, CAMPAIGN)).state !== "dismissed";
  }

  async #check(devices) {
    for (const device of devices) await device.assertNotAskedAgain();
    const hasSettled = await isSettled(this.user);
    assert.ok(!hasSettled || devices.some((device) => device.isFinished), "the delivery settled, although the user did not finish");
    for (const device of devices.filter(({ isFinished }) => isFinished && !hasSettled)) {
      assert.ok(device.hasDismissed && (await device.mayBeOverruled()), `the user finished on the ${device.name}, but the delivery is open`);
    }
    if (!this.#completions.length) return;

    const response = await storedResponse(this.user);
    this.#record(`stored: ${JSON.stringify(response)}`);
    const winner = this.#completions.find(({ data }) => data.comment === response?.data.comment);
    assert.ok(winner, "the user was thanked, but no completion is stored");
    // G16: the completion does not replace an answer that the other device has stored meanwhile.
    const isStoredFromOtherDevice = ({ device, question, value }) => device !== winner.device && value === response.data[question];
    const kept = Object.fromEntries(this.#answers.filter(isStoredFromOtherDevice).map(({ question, value }) => [question, value]));
    assert.deepEqual(response.data, { ...winner.data, ...kept });
    for (const { id } of SURVEY.questions) {
      const wasGiven = this.#answers.some(({ question, value }) => question === id && value === response.data[id]);
      assert.ok(wasGiven, `the stored ${id} is not one that the user gave`);
    }
    if (response.late) this.cases.add(CASES.late);
    if (this.#completions.length > 1) this.cases.add(CASES.competing);
  }

  #record(line) {
    this.log.push(`${new Date().toISOString().slice(14, 23)} ${line}`);
  }

  #pick(choices) {
    const hash = createHash("sha256").update(`${this.user} ${this.#draws++}`).digest();
    return choices[hash.readUInt32BE() % choices.length];
  }
}

async function withDevices(user, run) {
  const create = (name) => createDevice({ browser, site, node, user, name });
  const devices = await Promise.all(["phone", "laptop"].map(create));
  try {
    await run(...devices, user);
  } finally {
    await Promise.all(devices.map((device) => device.close()));
  }
}

async function openSurvey(device) {
  await device.open();
  await device.waitForQuestion("rating");
}

async function answerQuestions(device, answers) {
  for (const id of Object.keys(answers)) {
    await device.waitForQuestion(id);
    await device.answer(answers);
  }
}

function isOffline(device) {
  return OUTAGES.includes(device.fault);
}

async function isSettled(user) {
  return ["completed", "dismissed"].includes((await node.api.delivery(user, CAMPAIGN)).state);
}

function waitForState(user, state) {
  return until(`the delivery is ${state}`, async () => (await node.api.delivery(user, CAMPAIGN)).state === state);
}

async function storedResponse(user) {
  const { body } = await node.api.call("GET", `/v1/campaigns/${CAMPAIGN}/responses`);
  const responses = body.split("\n").filter(Boolean).map((line) => JSON.parse(line));
  return responses.find((response) => response.user === user);
}
