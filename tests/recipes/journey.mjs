// The journey that every recipe must pass. tests/nextjs uses it too.

import assert from "node:assert/strict";
import { button, field, link } from "../browser/lib/console.mjs";
import { until } from "../browser/lib/wait.mjs";

const SURVEY = { kind: "survey", questions: [{ id: "text", type: "text", title: "Why did you cancel?" }] };
const TOUR = {
  kind: "tour",
  stops: [
    { target: "h1", where: "/", title: "Start here" },
    { target: "h1", where: "/reports", title: "Your numbers" },
  ],
};
const UNSENT = "Too expensive";

/** User IDs are numbers, as Django's are. */
let lastUser = 1000;

const heading = (page, name) => page.getByRole("heading", { name, exact: true });
const hasDraft = (page) => page.evaluate((text) => Object.values(sessionStorage).join().includes(text), UNSENT);

async function signInNewUser(page, api) {
  const user = String(++lastUser);
  await field(page, "User ID").fill(user);
  await button(page, "Sign in").click();
  await heading(page, `Hello, ${user}`).waitFor();
  await until(`${user} is connected`, async () => (await api.devices(user)).length);
  return user;
}

async function follow(page, name, title) {
  await link(page, name).click();
  await heading(page, title).waitFor();
}

async function takeTour(page, api, user) {
  await api.publish(user, { id: "tour", payload: TOUR, steps: 2, settle_on: "completed" });
  await heading(page, "Start here").waitFor();
  await button(page, "Next").click();
  await heading(page, "Reports").waitFor();
  await heading(page, "Your numbers").waitFor();
  await button(page, "Done").click();
  await until("the tour is completed", async () => (await api.delivery(user, "tour")).state === "completed");
}

/** Returns the user under whom the feedback is stored. */
async function sendFeedback(page, api, text) {
  await button(page, "Feedback").click();
  await page.getByRole("textbox", { name: "What should we improve?" }).fill(text);
  await button(page, "Send").click();
  return until("the feedback is stored", async () => {
    const { body } = await api.call("GET", "/v1/campaigns/feedback/responses");
    const line = body.split("\n").find((response) => response.includes(text));
    return line && JSON.parse(line).user;
  });
}

/** Starts on the app's sign-in page. The node must have the Next.js example's campaign `feedback`. */
export async function runJourney(page, api) {
  const answer = page.getByRole("textbox", { name: "Why did you cancel?" });
  const first = await signInNewUser(page, api);
  await api.publish(first, { id: "why", payload: SURVEY, settle_on: "completed" });
  await answer.fill(UNSENT);
  await follow(page, "Reports", "Reports");
  assert.equal(await answer.inputValue(), UNSENT);
  await follow(page, "Home", `Hello, ${first}`);

  await takeTour(page, api, first);
  await follow(page, "Home", `Hello, ${first}`);
  assert.equal(await answer.inputValue(), UNSENT);
  await until("the draft is stored", () => hasDraft(page));

  await button(page, "Sign out").click();
  await heading(page, "Signed out").waitFor();
  await answer.waitFor({ state: "detached" });
  await until("the draft is removed", async () => !(await hasDraft(page)));

  const second = await signInNewUser(page, api);
  assert.equal(await sendFeedback(page, api, `Written by ${second}`), second);
  assert.deepEqual([await answer.count(), await hasDraft(page)], [0, false]);
}
