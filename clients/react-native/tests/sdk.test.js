// The built SDK on React Native's own components, with the renderer in Chromium and a real node.

import { AppState, Dimensions, Keyboard, Linking, Platform } from "react-native";
import { app, changeNetwork, focusAppField, node, pressBack, proxy, setAppState, setKeyboard, tap, token, until } from "./app.js";
import { chromium, WebView } from "./chromium-webview.js";
// This import comes last, because app.js replaces the native modules that the SDK loads.
import { EngageProvider, useEngage } from "../dist/index.js";

const SURVEY = {
  kind: "survey",
  thanks: "Thank you!",
  questions: [
    { id: "score", type: "rating", score: "nps", title: "Would you recommend us?" },
    { id: "reason", type: "text", title: { en: "Why?", de: "Warum?" } },
  ],
};
const banner = (title, fields) => ({ kind: "banner", title, ...fields });

async function answerScore() {
  const page = await app.showing("Would you recommend us?");
  await page.locator('input[value="9"]').tap();
  await tap(page, /Next|Weiter/);
  return page;
}

test("a survey is answered, and the WebView is mounted only while it is open", async () => {
  app.render({ views: { language: "de" } });
  await app.waitForState("open");
  expect(chromium.mounted.size).toBe(0);
  await app.putCampaign({ payload: { ...SURVEY, lang: "en" } });
  const page = await answerScore();
  await app.waitForDelivery("in_progress");
  await page.getByRole("textbox", { name: "Warum?" }).fill('"); alert(1) // </script>');
  const panel = await page.locator(".panel").boundingBox();
  expect(app.frame().height).toBeGreaterThan(panel.height + 34);
  expect(app.frame().height).toBeLessThan(panel.height + 60);
  await tap(page, "Senden");
  const { data } = await app.waitForDelivery("completed");
  expect(data).toEqual({ score: 9, reason: '"); alert(1) // </script>', $lang: "de" });
  await app.showing("Thank you!");
  await tap(page, "Schließen");
  await app.showingNothing();
});

test("a survey resumes with its typed text after the WebView's process ends, and follows an edit", async () => {
  await app.putCampaign({ payload: SURVEY });
  app.render();
  const first = await answerScore();
  await first.getByRole("textbox").fill("Half a sent");
  await first.evaluate("toHost('{}')");
  [...chromium.mounted][0].props.onContentProcessDidTerminate();
  await until("the old WebView is gone", () => first.isClosed());
  await app.showing("Why?");
  await app.putCampaign({ payload: { ...SURVEY, questions: [SURVEY.questions[0], { ...SURVEY.questions[1], title: "Why that?" }] } });
  await tap(await app.showing("Why that?"), "Send");
  expect((await app.waitForDelivery("completed")).data).toMatchObject({ score: 9, reason: "Half a sent" });
});

for (const first of ["confirm", "progress"]) {
  test(`merged answers at a lower step replace the view's own, if the ${first} comes first`, async () => {
    const questions = ["First", "Second", "Third"].map((title) => ({ id: title.toLowerCase(), type: "text", title }));
    await app.putCampaign({ payload: { kind: "survey", questions } });
    app.render();
    const { window } = await app.waitForDelivery("shown");
    // The node gets no answers, so that the test can respond itself.
    const acks = [];
    const send = jest.spyOn(WebSocket.prototype, "send").mockImplementation((text) => {
      acks.push(...[JSON.parse(text)].flat().filter(({ type }) => type === "ack"));
    });
    for (const title of ["First", "Second"]) {
      const page = await app.showing(title);
      await page.getByRole("textbox").fill("phone");
      await tap(page, "Next");
    }
    const { ref } = await until("the second ack", () => acks.find(({ step }) => step === 2));
    send.mockRestore();

    const key = { id: app.user, window };
    const confirm = { type: "confirm", ...key, step: 1, steps: 3, state: "in_progress", yours: false, settled: false, stored: false, at: 1, ref };
    const progress = { type: "progress", ...key, step: 1, data: { first: "laptop" } };
    proxy.inject(JSON.stringify(first === "confirm" ? [confirm, progress] : [progress, confirm]));
    await until("the draft has the merged answer", () => app.keysWith("laptop").length);
    const page = await app.showing("Third");
    await page.getByRole("textbox").fill("phone");
    await tap(page, "Send");
    expect((await app.waitForDelivery("completed")).data).toMatchObject({ first: "laptop", second: "phone" });
  });
}

test("a snoozed survey returns with its typed text", async () => {
  await app.putCampaign({ payload: SURVEY, snooze: "1s" });
  app.render();
  const first = await answerScore();
  await first.getByRole("textbox").fill("Half a sent");
  await tap(first, "Close");
  await until("the old WebView is gone", () => first.isClosed());
  await tap(await app.showing("Why?"), "Send");
  expect((await app.waitForDelivery("completed")).data).toMatchObject({ score: 9, reason: "Half a sent" });
});

test("a test displaces a survey, which returns with its input and outlasts a filled quota", async () => {
  const other = `${app.user}-other`;
  await app.putCampaign({ payload: { kind: "survey", questions: [SURVEY.questions[1]] } }, { stop_after: { completed: 1 } });
  app.render();
  const page = await app.showing("Why?");
  await page.getByRole("textbox").fill("Half a sent");
  await page.evaluate("toHost('{}')");
  await node.api.call("PUT", `/v1/campaigns/${other}`, { body: { engagement: { payload: banner("Trial") }, audience: "listed" } });
  await node.api.call("POST", `/v1/campaigns/${other}/test`, { body: { user: app.user } });
  await tap(await app.showing("Trial"), "Close");
  const returned = await app.showing("Why?");

  const socket = new WebSocket(`${node.url.replace("http", "ws")}/v1/connect`, "engage.v1.json");
  const send = (message) => socket.send(JSON.stringify(message));
  socket.onopen = () => send({ type: "hello", token: token(other, { tags: { user: app.user } }), device: "phone" });
  socket.onmessage = ({ data }) => {
    for (const { type, id, window } of [JSON.parse(data)].flat()) if (type === "offer") send({ type: "ack", id, window, step: 1 });
  };
  await until("the quota is filled", async () => (await node.api.delivery(app.user, app.user)).holders.length === 0);
  socket.close();
  await tap(returned, "Send");
  expect((await app.waitForDelivery("completed")).data).toMatchObject({ reason: "Half a sent" });
});

test("a settled banner returns after a more urgent one, and leaves at its end", async () => {
  await app.putCampaign({ payload: banner("Sale") }, { ends_at: Date.now() + 2 ** 32 });
  app.render();
  await app.waitForDelivery("completed");
  await app.publish("outage", banner("Outage"), { priority: 9 });
  await tap(await app.showing("Outage"), "Close");
  await app.showing("Sale");
  const clock = jest.spyOn(Date, "now").mockReturnValue(Date.now() + 2 ** 32);
  app.engage.look();
  clock.mockRestore();
  await app.showingNothing();
  expect(app.engage.deliveries).toEqual([]);
});

test("a WebView that keeps failing is reported, and its delivery is not acked", async () => {
  chromium.isCrashing = true;
  await app.publish("hello", banner("Hello"));
  app.render();
  await until("the error", () => app.errors.length > 0);
  expect(app.errors.splice(0)).toEqual(["renderer"]);
  await app.showingNothing();
  expect((await node.api.delivery(app.user, "hello")).state).toBe("offered");
  chromium.isCrashing = false;
  app.render({ screen: "Next" });
  await app.waitForDelivery("completed", "hello");
});

test("offline answers are stored for their user before they are sent, and arrive after a restart", async () => {
  await app.putCampaign({ payload: SURVEY });
  app.render();
  const page = await answerScore();
  await app.waitForDelivery("in_progress");
  changeNetwork("none");
  proxy.set("kill");
  await app.waitForState("waiting");
  await page.getByRole("textbox").fill("In a tunnel");
  await tap(page, "Send");
  await until("the stored answer", () => [...app.stored].some(([key, text]) => key.includes(app.user) && text.includes("In a tunnel")));

  app.render({ user: `${app.user}-colleague` });
  await app.showingNothing();
  proxy.set("none");
  await app.showing("Would you recommend us?");
  await app.stop();
  app.render({ user: app.user });
  expect((await app.waitForDelivery("completed")).data.reason).toBe("In a tunnel");
});

test("events of offline starts are kept for their user, whose token has another subject", async () => {
  await app.putCampaign({ payload: banner("Well done") }, { trigger: { event: "workout" } });
  for (const event of ["workout", "stretch"]) {
    app.render({ user: "local", getToken: () => Promise.reject(new Error("offline")) });
    await app.waitForState("waiting");
    app.engage.track(event);
    await until("the stored event", () => app.keysWith(event).length);
    await app.stop();
  }
  app.errors = app.errors.filter((code) => code !== "no_token");

  app.render({ user: "colleague", getToken: () => token(`${app.user}-colleague`) });
  await app.waitForState("open");
  await app.engage.track("other");
  expect(app.keysWith("workout")).toEqual(["engage:early-events:local"]);
  app.render({ user: "local", getToken: () => token(app.user, { tags: { user: app.user } }) });
  await app.showing("Well done");
  await until("the events are removed", () => !app.keysWith("workout").length && !app.keysWith("stretch").length);
});

async function typeDraft() {
  await app.putCampaign({ payload: SURVEY });
  app.render();
  await (await answerScore()).getByRole("textbox").fill("Half a sent");
  await until("the stored draft", () => app.keysWith("Half a sent").length);
}

test("typed text survives a restart that begins without a user and reads its storage slowly", async () => {
  await typeDraft();
  await app.stop();
  // The store's last wait for a read never ends, so the offer may take any time.
  const { setTimeout } = globalThis;
  globalThis.setTimeout = (action, ms, ...args) => setTimeout(ms === 8000 ? () => {} : action, ms, ...args);
  const { promise, resolve } = Promise.withResolvers();
  const getItem = jest.fn((key) => (key === "engage:drafts" ? promise : Promise.resolve()).then(() => app.stored.get(key)));
  app.render({ user: null, storage: { getItem, setItem: app.storage.set } });
  await until("the first read", () => getItem.mock.calls.length);
  app.render({ user: app.user });
  await until("the offer", () => app.deliveries.length);
  expect(chromium.mounted.size).toBe(0);
  globalThis.setTimeout = setTimeout;
  resolve();
  await tap(await app.showing("Why?"), "Send");
  expect((await app.waitForDelivery("completed")).data).toMatchObject({ score: 9, reason: "Half a sent" });
  await until("the text is removed", () => !app.keysWith("Half a sent").length);
});

test.each([
  ["a sign-out", () => app.render({ user: null })],
  ["a start as another user", () => app.stop().then(() => app.render({ user: `${app.user}-colleague` }))],
  ["a withdrawal", () => node.api.withdraw(app.user, app.user)],
  ["an erasure", () => node.api.call("DELETE", `/v1/users/${app.user}`)],
  [
    "a day",
    async () => {
      await app.stop();
      const [entry] = JSON.parse(app.stored.get("engage:drafts"));
      app.stored.set("engage:drafts", JSON.stringify([{ ...entry, savedAt: Date.now() - 24 * 3600_000 }]));
      app.render({ user: null });
    },
  ],
])("a stored draft is removed after %s", async (_, act) => {
  await typeDraft();
  await act();
  await until("the draft is removed", () => !app.keysWith("Half a sent").length);
});

test("views follow the screen, one at a time, and tours are never shown", async () => {
  await app.publish("tour", { kind: "tour", stops: [{ title: "A stop" }] }, { priority: 9, group: "prompts" });
  await app.publish("anywhere", banner("Anywhere"), { group: "prompts" });
  await app.putCampaign({ payload: { ...SURVEY, where: "/Settings/*" }, priority: 5 });
  app.render({ screen: "Home" });
  await tap(await app.showing("Anywhere"), "Close");
  await app.showingNothing();

  app.render({ screen: "Settings" });
  await (await answerScore()).getByRole("textbox").fill("Kept");
  await [...chromium.mounted][0].page.evaluate("toHost('{}')");
  app.render({ screen: "Home" });
  await app.showingNothing();
  app.render({ screen: "/Settings/Privacy" });
  expect(await (await app.showing("Why?")).getByRole("textbox").inputValue()).toBe("Kept");
  await node.api.withdraw(app.user, app.user);
  await app.showingNothing();
  expect((await node.api.delivery(app.user, "tour")).state).toBe("offered");
});

test("a view waits for its delay on a screen that is not excluded, and frees its group meanwhile", async () => {
  const isDeferred = (id) => until(`${id} is deferred`, async () => (await node.api.delivery(app.user, id)).waits?.for === "app");
  await app.publish("later", banner("Later", { delay: 3600 }), { priority: 9, group: "prompts" });
  await app.publish("soon", banner("Soon", { delay: 1, except: ["/Checkout/*"] }), { settle_on: "completed", group: "prompts" });
  app.render({ screen: "Checkout" });
  await isDeferred("later");
  await isDeferred("soon");
  expect(chromium.mounted.size).toBe(0);
  app.render({ screen: "Home" });
  await app.showing("Soon");
  app.render({ screen: "Checkout/Pay" });
  await app.showingNothing();
  expect((await node.api.delivery(app.user, "later")).state).toBe("offered");
});

test("typed text survives unmounted views and another view, and does not reach the next user", async () => {
  await app.putCampaign({ payload: SURVEY });
  app.render();
  const page = await answerScore();
  await page.getByRole("textbox").fill("Kept");
  await page.evaluate("toHost('{}')");
  app.render({ views: false });
  await app.showingNothing();
  await app.publish("urgent", banner("Urgent"), { priority: 9 });
  await until("the offer", () => app.deliveries.some(({ id }) => id === "urgent"));
  app.render({ views: {} });
  await tap(await app.showing("Urgent"), "Close");
  expect(await (await app.showing("Why?")).getByRole("textbox").inputValue()).toBe("Kept");
  app.render({ user: `${app.user}-colleague` });
  await app.showing("Would you recommend us?");
});

test("when holds back a queued delivery and a notice, until look is called", async () => {
  let isPaying = false;
  app.render({ when: ({ id }) => !isPaying || id === "receipt" });
  await app.publish("first", { kind: "toast", title: "First" });
  const first = await app.showing("First");
  await app.waitForDelivery("completed", "first");
  await app.publish("queued", banner("Queued"), { priority: 9, group: "prompts" });
  await until("the offer", () => app.deliveries.some(({ id }) => id === "queued"));
  isPaying = true;
  await app.publish("notice", { kind: "toast", title: "Notice" }, { mode: "fire_and_forget" });
  await app.publish("receipt", banner("Receipt"), { priority: -1, group: "prompts" });
  await tap(first, "Close");
  await tap(await app.showing("Receipt"), "Close");
  await app.showingNothing();

  isPaying = false;
  app.engage.look();
  // The delivery needs its group's turn again, so the notice is first.
  await tap(await app.showing("Notice"), "Close");
  await app.showing("Queued");
});

test("a capped offer is deferred while another view is open", async () => {
  const setCap = (cap) => node.api.call("PUT", "/v1/settings", { body: { cap } });
  await setCap({ max: 1, per: "1d" });
  try {
    await app.publish("first", banner("First"));
    app.render();
    const first = await app.showing("First");
    await app.putCampaign({ payload: banner("Capped") });
    await until("the offer is deferred", async () => (await node.api.delivery(app.user, app.user))?.waits?.for === "app");
    await tap(first, "Close");
    await app.showing("Capped");
    await app.waitForDelivery("completed");
  } finally {
    await setCap(null);
  }
});

test("an app that allows one message shows the first one", async () => {
  let hadOne = false;
  app.render({ when: () => !hadOne });
  await app.waitForState("open");
  app.engage.on("offer", () => {
    hadOne = true;
  });
  await app.publish("first", banner("First"));
  await app.publish("second", banner("Second"));
  await tap(await app.showing("First"), "Close");
  await app.showingNothing();
  hadOne = false;
  app.engage.look();
  await app.showing("Second");
});

test("a rejected token is reported once, and only if its renewal is rejected too", async () => {
  let expiredTokens = 1;
  app.render({ getToken: () => token(app.user, { seconds: expiredTokens-- > 0 ? -3600 : 3600 }) });
  await app.waitForState("open");
  expect(app.errors).toEqual([]);
  expiredTokens = 4;
  app.engage.reconnect();
  await app.waitForState("open");
  expect(app.errors.splice(0)).toEqual(["token_expired"]);
});

test("an outage is reported once, but not while the phone is offline", async () => {
  const failAttempts = async () => {
    for (let count = 0; count < 7; count++) {
      app.engage.reconnect();
      await app.waitForState("waiting");
    }
  };
  app.render();
  await app.waitForState("open");
  changeNetwork("none");
  proxy.set("portal");
  await failAttempts();
  expect(app.errors).toEqual([]);
  changeNetwork("wifi");
  await failAttempts();
  expect(app.errors.splice(0)).toEqual(["cannot_connect"]);
});

test("the back button dismisses only a closable view", async () => {
  const modal = (title, closable) => ({ kind: "modal", title, closable, buttons: [{ text: "OK" }] });
  await app.publish("terms", modal("Terms", false), { settle_on: "completed", priority: 1 });
  await app.publish("news", modal("News", true), { settle_on: "completed" });
  app.render();
  await app.waitForDelivery("shown", "terms");
  expect(app.frame()).toEqual({ flex: 1 });
  expect(pressBack()).toBe(false);
  await tap(await app.showing("Terms"), "OK");
  await app.waitForDelivery("shown", "news");
  await until("the SDK handles the button", pressBack);
  await app.waitForDelivery("dismissed", "news");
  // React removes the handler in an effect, which can run after the WebView has unmounted.
  await until("the app handles the button", () => !pressBack());
  await app.showingNothing();
});

test("links open with a scheme that the operator allows, and relative links go to the app", async () => {
  const withLink = (href) => banner(href, { buttons: [{ text: "Go", href }] });
  const put = await node.api.call("PUT", "/v1/campaigns/other", { body: { engagement: { payload: withLink("other://a") }, audience: "listed" } });
  expect([put.status, put.body.detail]).toEqual([400, expect.stringContaining("views.link_schemes")]);
  await app.putCampaign({ payload: withLink("acme://settings") });
  app.render();
  await tap(await app.showing("acme://settings"), "Go");
  await app.waitForDelivery("completed");
  await app.showingNothing();
  expect(Linking.openURL.mock.calls).toEqual([["acme://settings"]]);

  const onOpenUrl = jest.fn();
  app.render({ views: { onOpenUrl } });
  await app.publish("notice", withLink("/plans"), { mode: "fire_and_forget" });
  await tap(await app.showing("/plans"), "Go");
  await app.showingNothing();
  expect(onOpenUrl.mock.calls).toEqual([["/plans"]]);
});

test("no view opens while the app's keyboard is open, and a survey's own keyboard removes the bottom inset", async () => {
  app.render();
  await app.waitForState("open");
  setKeyboard("app");
  await app.putCampaign({ payload: SURVEY });
  await until("the offer", () => app.deliveries.length === 1);
  expect(chromium.mounted.size).toBe(0);
  setKeyboard(null);
  await app.waitForDelivery("shown");
  const { height } = app.frame();
  setKeyboard("view");
  await until("the view is shorter by the inset", () => app.frame().height === height - 34);
});

test("a survey stays above a tab bar, and hides while the user types in the app", async () => {
  await app.putCampaign({ payload: SURVEY });
  app.render();
  await app.waitForDelivery("shown");
  const { height } = app.frame();
  app.render({ views: { bottomOffset: 83 } });
  await until("the offset replaces the inset", () => app.frame().marginBottom === 83 && app.frame().height === height - 34);
  setKeyboard("app");
  await until("the view is hidden", () => app.isViewHidden());
  setKeyboard(null);
  await until("the view is back", () => !app.isViewHidden());
  setKeyboard("view");
  await until("the view is on the keyboard", () => app.frame().marginBottom === 0);
  expect(app.isViewHidden()).toBe(false);
  focusAppField();
  await until("the view is hidden without a keyboard event", () => app.isViewHidden());
});

test("a loading view gives way to the app's keyboard, but a requested one closes it", async () => {
  await app.putCampaign({ payload: SURVEY }, { on_request: "repeat", automatic: false });
  await app.publish("hello", { kind: "toast", title: "Hello" });
  const { promise, resolve } = Promise.withResolvers();
  const mount = jest.spyOn(WebView.prototype, "load").mockImplementationOnce(async () => resolve());
  app.render();
  await promise;
  mount.mockRestore();
  setKeyboard("app");
  await app.showingNothing();
  expect(await app.engage.request(app.user)).toBe("offered");
  await app.showing("Would you recommend us?");
  expect(Keyboard.isVisible()).toBe(false);
  expect((await node.api.delivery(app.user, "hello")).state).toBe("offered");
});

test.each([["ios", "25.5px"], ["android", "17px"]])("on %s, a font scale of 1.5 sets a title of %s", async (platform, size) => {
  Platform.OS = platform;
  Dimensions.set({ window: { ...Dimensions.get("window"), fontScale: 1.5 } });
  await app.putCampaign({ payload: SURVEY });
  app.render();
  const page = await app.showing("Would you recommend us?");
  expect(await page.getByRole("heading").evaluate((title) => getComputedStyle(title).fontSize)).toBe(size);
});

test("a web build shows no view, and its hooks work", async () => {
  Platform.OS = "web";
  await app.publish("hello", banner("Hello"));
  app.render();
  await until("the offer", () => app.deliveries?.length);
  await app.engage.track("loaded");
  expect(app.root.toJSON()).toBeNull();
});

test("a button opens a campaign on any screen, and a request replaces the thank-you message", async () => {
  await app.putCampaign({ payload: { ...SURVEY, where: "/elsewhere", questions: [SURVEY.questions[0]] } }, { on_request: "repeat", automatic: false });
  await app.publish("ask", banner("Got a minute?", { buttons: [{ text: "Yes", request: app.user }] }));
  app.render();
  await tap(await app.showing("Got a minute?"), "Yes");
  const page = await app.showing("Would you recommend us?");
  await page.locator('input[value="9"]').tap();
  await tap(page, "Send");
  await app.showing("Thank you!");
  expect(await app.engage.request(app.user)).toBe("offered");
  expect(await (await app.showing("Would you recommend us?")).locator("input:checked").count()).toBe(0);
});

test("a button whose campaign does not open shows a toast in the app's language", async () => {
  await app.publish("ask", banner("Got a minute?", { buttons: [{ text: "Yes", request: "unknown" }] }));
  app.render({ views: { language: "de" } });
  await tap(await app.showing("Got a minute?"), "Yes");
  await app.showing("Das ist gerade nicht verfügbar.");
});

test("a button whose campaign is offered, but never appears, shows a toast", async () => {
  await app.putCampaign({ payload: { kind: "tour", stops: [{ title: "Only on the web" }] } }, { on_request: "repeat", automatic: false });
  await app.publish("ask", banner("Got a minute?", { buttons: [{ text: "Yes", request: app.user }] }));
  app.render({ views: { language: "de" } });
  await tap(await app.showing("Got a minute?"), "Yes");
  await app.showing("Das ist gerade nicht verfügbar.");
});

test("the headless API gets custom payloads by context and tracked events", async () => {
  const show_on = { platform: "android", app_version: { $vgte: "2.1.0" }, plan: "pro" };
  await app.putCampaign({ payload: { kind: "coach-mark" }, show_on }, { trigger: { event: "checkout" } });
  app.render({ views: false, appVersion: "2.10.0", context: { plan: "pro" } });
  await app.waitForState("open");
  await app.engage.track("checkout", { total: 80 });
  const [delivery] = await until("the offer", () => app.deliveries.length > 0 && app.deliveries);
  expect(delivery.payload).toEqual({ kind: "coach-mark" });
  expect(await delivery.shown()).toMatchObject({ state: "completed", yours: true });
});

test("an app in the background disconnects although React renders only after the client has connected", async () => {
  AppState.currentState = "background";
  const { Probe } = app;
  app.Probe = () => {
    const engage = useEngage();
    // Suspending holds back the provider's effects, as a busy JavaScript thread does. The placeholder has no URL.
    if (engage.state.name === "connecting" && engage.state.url) throw engage.ready();
    return Probe();
  };
  app.render();
  await until("the client has disconnected", () => app.engage?.state.code === "hidden");
});

test("a new network replaces the connection, and an app that starts in the background disconnects", async () => {
  AppState.currentState = "background";
  app.render();
  await until("the client has disconnected", () => app.engage?.state.code === "hidden");
  changeNetwork("cellular");
  expect(app.engage.state.code).toBe("hidden");
  setAppState("active");
  await app.waitForState("open");

  const { connection } = app.engage.state;
  setAppState("inactive");
  setAppState("active");
  changeNetwork("cellular");
  expect(app.engage.state.connection).toBe(connection);
  changeNetwork("wifi");
  expect(app.engage.state.name).toBe("connecting");
  await app.waitForState("open");
});

test("a missing store is an error, and a rejected token is reported", async () => {
  expect(() => EngageProvider({ url: proxy.url, user: "ann" })).toThrow("pass AsyncStorage or an MMKV instance");
  app.render({ token: token(app.user, { seconds: -3600 }) });
  await app.waitForState("closed");
  expect(app.errors.splice(0)).toContain("token_expired");
});

test("after refreshToken, a settled banner leaves, and a waiting survey is answered for the new account", async () => {
  const fields = { audience: { tags: { user: [app.user] } }, personalize: ["account.id"] };
  const trial = `${app.user}-trial`;
  await node.api.call("PUT", `/v1/campaigns/${trial}`, { body: { engagement: { payload: banner("{{account.id}} is on trial") }, ...fields } });
  const questions = [{ id: "reason", type: "text", title: "How is {{account.id}}?" }];
  await app.putCampaign({ payload: { kind: "survey", where: "/Feedback", questions } }, fields);
  let account = "acme";
  app.render({ getToken: () => token(app.user, { tags: { user: app.user, "account.id": account } }) });
  await app.showing("acme is on trial");
  await app.waitForDelivery("completed", trial);
  await app.waitForDelivery("offered");

  account = "bigco";
  app.engage.refreshToken();
  await app.showingNothing();
  app.render({ screen: "Feedback" });
  const page = await app.showing("How is bigco?");
  await page.getByRole("textbox").fill("Fine");
  await tap(page, "Send");
  const response = await until("the answer is stored", async () => {
    const { body } = await node.api.call("GET", `/v1/campaigns/${app.user}/responses`);
    return body.includes("Fine") && JSON.parse(body);
  });
  expect(response.attributes["account.id"]).toBe("bigco");
});
