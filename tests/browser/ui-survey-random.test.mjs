// Fills in random surveys, and compares the form after every action, and the stored response, with a model.
//
//   ENGAGE_TEST_SEED    the first seed, an integer. Even seeds run in the app, and odd seeds on the survey page.
//   ENGAGE_TEST_ROUNDS  the number of seeds

import assert from "node:assert/strict";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { createRng, FormModel, generateSurvey, optionsOf, textsOf } from "./lib/survey-model.mjs";
import { heading, setUpViews } from "./lib/ui-live.mjs";
import { until } from "./lib/wait.mjs";

const FIRST_SEED = Number(process.env.ENGAGE_TEST_SEED ?? 21);
const ROUNDS = Number(process.env.ENGAGE_TEST_ROUNDS ?? 8);
// Otherwise the file would pass without any test.
assert.ok(Number.isInteger(FIRST_SEED) && ROUNDS >= 1, "ENGAGE_TEST_SEED must be an integer, and ENGAGE_TEST_ROUNDS at least 1");
/** For this many actions, the user also takes detours. */
const DETOUR_ACTIONS = 30;

const live = setUpViews();

async function becomes(what, read, expected) {
  let actual;
  const explain = () => `${what} is\n${JSON.stringify(actual)}, but should be\n${JSON.stringify(expected)}`;
  await until(explain, async () => {
    actual = await read();
    return isDeepStrictEqual(actual, expected);
  });
}

/** Runs in the browser. */
const readQuestions = (questions) =>
  questions.map((question) => ({
    id: (question.querySelector("h2") ?? question.closest("form").querySelector("h2")).textContent,
    selected: [...question.querySelectorAll(":checked")].map(({ value }) => value).sort(),
    text: question.querySelector(".field:not([hidden])")?.value,
    exclusiveAt: [...question.querySelectorAll("[type=checkbox]:not([value=other])")].findIndex(({ value }) => value === "none"),
  }));

const hasTextbox = ({ type, selected }) => type === "text" || selected.includes("other");

/** One user's actions. Each is applied to both the browser and the model. */
class Round {
  log = [];
  isOffline = false;

  constructor(seed) {
    this.rng = createRng(seed);
    this.isInApp = seed % 2 === 0;
    this.isOnFirstScreen = !this.isInApp;
    this.survey = generateSurvey(this.rng);
    this.model = new FormModel(this.survey.payload.questions);
  }

  async run() {
    const { model, rng } = this;
    const { payload, steps } = this.survey;
    await live.put(payload, { engagement: { steps, settle_on: "completed" } });
    const device = { hasTouch: true, viewport: rng.pick([{ width: 320, height: 600 }, { width: 1000, height: 700 }]) };
    this.log.push(`open at ${device.viewport.width} px`);
    this.page = await (this.isInApp ? live.open(device) : live.openLink("", device));
    if (!this.isInApp) await this.passFirstScreen();
    while (model.page.length && !this.selectedAtClose) {
      await this.checkForm();
      await this.act();
    }
    await this.setOffline(false);
    const data = { ...model.sent, ...this.selectedAtClose, $lang: "en" };
    if (payload.record_page && this.isInApp) data.$page = new URL(this.page.url()).pathname;
    await becomes("the response", () => this.response(), { state: this.selectedAtClose ? "dismissed" : "completed", data });
    assert.deepEqual(this.page.faults.splice(0).filter((fault) => !fault.includes("ERR_INTERNET_DISCONNECTED")), []);
  }

  /** Sorts multiple choices, because their order is unspecified. */
  async response() {
    const { body } = await live.node.api.call("GET", `/v1/campaigns/${live.idOf()}/responses`);
    const { state, data } = JSON.parse(body || "{}");
    for (const answer of Object.values(data ?? {})) answer?.sort?.();
    return { state, data };
  }

  async checkForm() {
    const { model, page } = this;
    const expected = model.page.slice(0, this.isOnFirstScreen ? 1 : undefined).map((field) => ({
      id: field.id,
      selected: field.selected.map(String),
      text: hasTextbox(field) ? field.text : undefined,
      exclusiveAt: optionsOf(field).indexOf("none"),
    }));
    await becomes("the form", () => page.locator(".question:visible").evaluateAll(readQuestions), expected);
    if (this.isOnFirstScreen) return;
    const labels = await page.locator(".foot button").allTextContents();
    const label = labels.pop();
    if (model.isValid(model.page.at(-1))) assert.equal(label, model.label);
    assert.deepEqual(labels, [model.trail.length && "Back", model.page.every(({ optional }) => optional) && "Skip"].filter(Boolean));
    if (this.isOffline || !model.trail.length) return;
    // After Back, the response also has the answers of later pages.
    const readSent = async () => Object.fromEntries(Object.entries((await this.response()).data ?? {}).filter(([key]) => key in model.sent));
    await becomes("the partial response", readSent, model.sent);
  }

  act() {
    const { model, rng } = this;
    const invalid = model.page.find((field) => !model.isValid(field));
    const proceed = () => (invalid ? this.edit(invalid) : this.send());
    if (this.log.length > DETOUR_ACTIONS) return proceed();
    const wouldEnd = !invalid && model.label !== "Next";
    const field = rng.pick(model.page);
    const isNewPage = !model.fields.slice(model.at).some(({ wasSent }) => wasSent);
    const lacksWriteIn = model.page.some((one) => one.selected.includes("other") && !one.text.trim() && model.isWithinLimits(one));
    const weighted = [
      [wouldEnd ? 1 : 12, proceed],
      [8, () => this.edit(field)],
      [invalid && 2, () => this.send()],
      [(field.selected.length || field.text) && 2, () => this.enter(field)],
      [field.optional && field.type !== "some" && field.selected.length && 6, () => this.clear(field)],
      [model.page.every(({ optional }) => optional) && 1, () => this.send("skip")],
      [model.trail.length && 4, () => this.back()],
      [!this.log.slice(-3).includes("reload") && 4, () => this.reload()],
      [2, () => this.setOffline(!this.isOffline)],
      [this.isInApp && this.survey.payload.closable && isNewPage && (lacksWriteIn ? 12 : model.trail.length && 1), () => this.close()],
    ];
    return rng.pick(weighted.flatMap(([weight, action]) => Array(weight || 0).fill(action)))();
  }

  find({ id }, selector) {
    return this.page.locator(".question, form:has(.head h2)", { has: heading(this.page, id) }).locator(selector);
  }

  /** Operates a control by mouse, touch or keyboard. Returns false for the keyboard. */
  async operate(name, control = this.page.locator(`engage-view [name=${name}]`), key = "Enter") {
    const method = this.rng.pick(["click", "tap", "press"]);
    this.log.push(`${method} ${name}`);
    await (method === "press" ? control.press(key) : control[method]());
    return method !== "press";
  }

  async edit(field) {
    const { model, rng } = this;
    if (field.type === "info") return field.href && !this.isOnFirstScreen && this.follow(field);
    if (field.type === "text" || (hasTextbox(field) && rng.chance(60))) return this.type(field);
    const value = rng.pick(optionsOf(field));
    const hadWriteIn = hasTextbox(field);
    const isClick = await this.operate(`${field.id}=${value}`, this.find(field, `label:has([value="${value}"])`), "Space");
    model.select(field, value);
    // Whether a hidden write-in keeps its text is unspecified.
    if (hasTextbox(field) && !hadWriteIn && field.text) await this.type(field);
    const isAnswered = model.page.every((one) => one.type === "info" || one.selected.length || (one.type === "text" && one.text));
    const advances = field.advance === "click" && field === model.page.at(-1) && value !== "other" && !this.isOnFirstScreen;
    if (isClick && advances && isAnswered) model.send();
  }

  async type(field) {
    const text = this.rng.pick(["", ...textsOf(field)]);
    const method = text.length > 20 ? "insertText" : this.rng.pick(["insertText", "type"]);
    this.log.push(`${method} ${field.id}=${JSON.stringify(text)}`);
    await this.find(field, ".field").clear();
    await this.page.keyboard[method](text);
    field.text = text.slice(0, (field.type === "text" && field.max) || 500);
  }

  async follow(field) {
    const isShared = this.model.page.length > 1;
    const link = isShared ? this.find(field, "a") : this.page.getByRole("link");
    const [tab] = await Promise.all([this.page.context().waitForEvent("page"), this.operate(`${field.id} link`, link)]);
    await tab.close();
    field.isFollowed = true;
    if (isShared) return;
    // On a page of its own, the link is the answer, and Next skips it.
    this.model.send();
    field.isFollowed = false;
  }

  async clear(field) {
    const key = this.rng.pick(["Delete", "Backspace", undefined, undefined]);
    if (key) this.log.push(`${key} in ${field.id}`);
    await (key ? this.find(field, ":checked").press(key) : this.operate(`${field.id} clear`, this.find(field, "button")));
    field.selected = [];
  }

  async enter(field) {
    const control = this.find(field, "input:checked, input.field:visible").last();
    if (!(await control.count())) return;
    this.log.push(`Enter in ${field.id}`);
    await control.press("Enter");
    if (field === this.model.page.at(-1)) this.model.send();
  }

  async send(button = "next") {
    await this.operate(button);
    this.model.send(button === "skip");
  }

  async back() {
    await this.operate("back");
    this.model.at = this.model.trail.pop().at;
  }

  async close() {
    await this.operate("close");
    const fields = this.model.page.filter((field) => (field.selected.length || field.isFollowed) && this.model.isWithinLimits(field));
    this.selectedAtClose = Object.fromEntries(fields.map((field) => [field.id, this.model.answer(field)]));
  }

  async setOffline(isOffline) {
    if (isOffline === this.isOffline) return;
    this.log.push(isOffline ? "go offline" : "go online");
    this.isOffline = isOffline;
    await this.page.context().setOffline(isOffline);
  }

  async reload() {
    this.log.push("reload");
    if (this.isOffline) {
      // A page cannot load offline, so the user leaves it and returns online.
      await this.page.goto("about:blank");
      await this.setOffline(false);
      await this.page.goBack();
    } else await this.page.reload();
    if (this.isInApp || this.isOnFirstScreen) return;
    await heading(this.page, "q0").waitFor();
    await this.start();
  }

  async start() {
    await this.operate("action");
    await this.page.locator("[name=action]").waitFor({ state: "detached" });
  }

  async passFirstScreen() {
    const { model, rng } = this;
    const [first] = model.page;
    while (rng.chance(60)) await this.edit(first);
    if (rng.chance(30)) await this.reload();
    await this.checkForm();
    await this.start();
    this.isOnFirstScreen = false;
    const hasInput = model.answer(first) !== null || (first.type === "text" && first.text);
    first.text = first.text.trim();
    if (hasInput && model.page.length === 1) model.send();
  }
}

for (let seed = FIRST_SEED; seed < FIRST_SEED + ROUNDS; seed++) {
  const round = new Round(seed);
  test(`a random survey ${round.isInApp ? "in the app" : "on the survey page"} stores what its form showed (seed ${seed})`, () =>
    round.run().catch((cause) => {
      const hint = `hint: repeat it with ENGAGE_TEST_SEED=${seed} ENGAGE_TEST_ROUNDS=1`;
      throw new Error([`seed ${seed} failed; ${hint}`, JSON.stringify(round.survey), ...round.log].join("\n"), { cause });
    }));
}
