// Checks a client against the rules of docs/reference/client-protocol.md. See README.md.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { startCluster } from "../browser/lib/cluster.mjs";
import { startNode } from "../browser/lib/node.mjs";
import { token } from "../browser/lib/tokens.mjs";
import { until } from "../browser/lib/wait.mjs";
import { DEADLINE_MS, startDevice } from "./device.mjs";

const command = process.argv.slice(2);
if (command.length === 0) {
  console.error("usage: node tests/conformance/run.mjs ADAPTER [ARGUMENT…]");
  process.exit(2);
}

/** With a long heartbeat, only the client's own deadline for responses can detect a dead connection. */
const SETTINGS = { "limits.heartbeat": "5m", "cluster.shards": "2" };
const ANSWERS = { score: 9, reason: "Schnell, 速い" };

let sharedNode;
let userCount = 0;

/** A user with a device, and the calls that scenarios make for them. `server` is a node or a cluster. */
class Scenario {
  user = `user-${++userCount}`;
  /** The ID of the user's own campaign. */
  survey = `survey-${userCount}`;

  constructor(server, device) {
    this.server = server;
    this.device = device;
  }

  tokenFor(user, options) {
    return token(user, { tags: { survey: this.survey }, ...options });
  }

  async signIn(user = this.user) {
    this.device.setToken(user, this.tokenFor(user));
    await this.device.signIn(user);
  }

  async putSurvey(fields = {}, options = {}) {
    const engagement = { payload: { version: 1 }, steps: 3, settle_on: "completed", priority: 1, ...fields };
    const body = { engagement, audience: { tags: { survey: [this.survey] } }, ...options };
    // A node that stalls returns 503. The request is idempotent, so it is sent again.
    const put = async () => {
      const response = await this.server.api.call("PUT", `/v1/campaigns/${this.survey}`, { body });
      return response.status !== 503 && response;
    };
    const response = await until("the node accepts the campaign", put, DEADLINE_MS);
    assert.ok(response.status < 300, JSON.stringify(response.body));
  }

  /** Starts the client, and waits until the server knows that it shows the survey. */
  async openSurvey(fields) {
    await this.putSurvey(fields);
    await this.signIn();
    await this.device.expectShow(this.survey);
    await this.ack(0);
    await this.waitForDelivery("shown");
  }

  /** Requests the survey, and asserts the result. */
  async expectRequest(result) {
    await this.device.run("request", { id: this.survey });
    assert.equal((await this.device.next("requested")).result, result);
  }

  ack(step, data) {
    return this.device.run("ack", { id: this.survey, step, data });
  }

  /** Completes or dismisses the survey, and closes its view. */
  async finish(action, data) {
    await this.device.run(action === "complete" ? "ack" : "dismiss", { id: this.survey, step: 3, data });
    await this.device.run("close_view", { id: this.survey });
  }

  async restart() {
    await this.device.kill();
    this.device.proxy.set("none");
    await this.signIn();
  }

  waitForDelivery(state, id = this.survey) {
    return until(`${id} is ${state}`, async () => (await this.server.api.delivery(this.user, id))?.state === state, DEADLINE_MS);
  }

  async responses() {
    const { status, body } = await this.server.api.call("GET", `/v1/campaigns/${this.survey}/responses`);
    return status === 200 ? body.split("\n").filter(Boolean).map((line) => JSON.parse(line)) : [];
  }

  /** Waits until the user's response has this data, and returns it. */
  waitForResponse(data) {
    const matches = (response) => response.user === this.user && isSameData(response.data, data);
    const describeResponses = async () => `a response with ${JSON.stringify(data)}: ${JSON.stringify(await this.responses())}`;
    return until(describeResponses, async () => (await this.responses()).find(matches), DEADLINE_MS);
  }

  /** Asserts that the client shows nothing before a new delivery of lower priority. */
  async expectNothingToShow() {
    await this.server.api.publish(this.user, { id: "marker", payload: {} });
    await this.device.expectShow("marker");
  }

  /** Returns the survey's offer, as the server would repeat it if it had not received any ack. */
  async staleOffer() {
    const { window } = await this.server.api.delivery(this.user, this.survey);
    const fields = { scope: "user", offer: 2, step: 1, steps: 3, settle_on: "completed", data: null, payload: { version: 1 } };
    return { type: "offer", id: this.survey, window, ...fields, priority: 1, expires_in_ms: 60_000, at: Date.now() };
  }

  /** Sends a message as another device of the user. */
  async postFromLaptop(message) {
    const { id, window } = await this.staleOffer();
    const body = { token: this.tokenFor(this.user), device: "laptop", messages: [{ id, window, ...message }] };
    const response = await fetch(`${this.server.url}/v1/messages`, { method: "POST", body: JSON.stringify(body) });
    assert.equal((await response.json())[0].type, "confirm");
  }

  connectedDevices() {
    return this.server.api.devices(this.user);
  }

  /** Connects with the client's device ID, which replaces the client's connection. */
  async replaceConnection() {
    const [{ device }] = await until("the device is connected", async () => {
      const devices = await this.connectedDevices();
      return devices.length > 0 && devices;
    });
    const hello = { type: "hello", token: this.tokenFor(this.user), device };
    const stream = await fetch(`${this.server.url}/v1/stream`, { method: "POST", body: JSON.stringify(hello) });
    await until("the client has lost its connection", () => this.device.log.some((line) => /"(offline|closed)"/.test(line)));
    await stream.body.cancel();
  }
}

const isSameData = (one, other) => JSON.stringify(Object.entries(one ?? {}).sort()) === JSON.stringify(Object.entries(other).sort());

/** `startServer` is for scenarios that cannot share the node. */
function scenario(name, run, startServer) {
  const skip = !name.includes(process.env.SCENARIO ?? "") && "the name does not contain SCENARIO";
  test(name, { skip }, async (context) => {
    const server = startServer ? await startServer() : sharedNode;
    const device = await startDevice(command, server.url ?? server.urls[0]);
    try {
      await run(new Scenario(server, device), device, context);
    } catch (error) {
      context.diagnostic(`commands (>), events (<) and stderr (!):\n${device.log.join("\n")}`);
      throw error;
    } finally {
      await device.remove();
      if (startServer) await server.remove();
    }
  });
}

/** A scenario that starts signed in, and is skipped unless the adapter lists `extension`. */
function extensionScenario(extension, name, run) {
  scenario(name, async (s, device, context) => {
    await s.signIn();
    if (!device.extensions.includes(extension)) return context.skip(`the adapter does not list "${extension}"`);
    await device.waitForState("open");
    await run(s, device);
  });
}

// Most scenarios spend their time waiting for the client's timers.
describe("client protocol", { concurrency: 6 }, () => {
  before(async () => {
    sharedNode = await startNode({ settings: SETTINGS });
  });
  after(() => sharedNode?.remove());

  scenario(
    "C20, C27: answers survive a lost quorum and a failover",
    async (s, device) => {
      const cluster = s.server;
      await s.openSurvey();
      const [connected, ...others] = cluster.nodes;
      for (const node of others) node.pause();
      await s.ack(1, { score: 9 });
      const publishFails = async () => (await connected.api.call("POST", `/v1/users/${s.user}-2/engagements`, { body: { id: "probe", payload: {} } })).status === 503;
      await until("the quorum is lost", publishFails, DEADLINE_MS);
      for (const node of others) node.resume();
      await s.waitForResponse({ score: 9 });

      await cluster.led();
      const owner = await cluster.owner(s.user);
      device.proxy.retarget(owner.url);
      device.proxy.set("kill");
      device.proxy.set("none");
      await until("the client is on the owner", async () => (await s.connectedDevices()).some(({ node }) => node === owner.name), DEADLINE_MS);
      device.proxy.retarget(cluster.nodes.find((node) => node !== owner).url);
      await owner.kill();
      await s.finish("complete", ANSWERS);
      // If the outage lasted longer than the lease, the server has rightly withdrawn the survey and offered it again.
      device.clearEvents();
      await s.waitForResponse(ANSWERS);
      await cluster.led();
      await s.expectNothingToShow();
    },
    () => startCluster(3, { settings: { ...SETTINGS, "http.request_timeout": "2s" } }),
  );

  scenario("C6, C31: replaced is retried after an attempt has timed out", async (s, device) => {
    device.proxy.set("stall");
    await s.signIn();
    await until("the client gives up its first attempt", () => device.proxy.accepted >= 2, DEADLINE_MS);
    device.proxy.set("none");
    await device.waitForState("open");
    device.log.length = 0;
    await s.replaceConnection();
    await s.expectNothingToShow();
  });

  scenario("C22: an unconfirmed ack reveals a dead connection", async (s, device) => {
    await s.openSurvey();
    device.proxy.set("half-open");
    await s.finish("complete", ANSWERS);
    await s.waitForResponse(ANSWERS);
    await s.expectNothingToShow();
  });

  scenario(
    "C22: silence reveals a dead connection",
    async (s, device) => {
      await s.signIn();
      await device.waitForState("open");
      device.proxy.set("half-open");
      await s.expectNothingToShow();
    },
    () => startNode({ settings: { ...SETTINGS, "limits.heartbeat": "2s" } }),
  );

  scenario("C1, C13: a restarted client is the same device, and does not repeat a shown banner", async (s, device) => {
    await s.server.api.publish(s.user, { id: "banner", payload: {}, scope: "device", priority: 1 });
    await s.signIn();
    await device.expectShow("banner");
    await device.run("ack", { id: "banner", step: 0 });
    await s.restart();
    await s.expectNothingToShow();
  });

  scenario("C2, C8: an offline completion survives a kill", async (s, device) => {
    await s.openSurvey();
    await device.goOffline();
    await s.finish("complete", ANSWERS);
    await s.restart();
    await s.expectNothingToShow();
    assert.equal((await s.waitForResponse(ANSWERS)).state, "completed");
  });

  scenario("C2, C17: an offline dismissal survives a kill, with its step and data", async (s, device) => {
    await s.openSurvey();
    await device.goOffline();
    await s.ack(1, { score: 9 });
    await s.finish("dismiss", ANSWERS);
    await s.restart();
    await s.expectNothingToShow();
    const { state, step } = await s.waitForResponse(ANSWERS);
    assert.deepEqual({ state, step }, { state: "dismissed", step: 1 });
  });

  scenario("C4, C5: a survey resumes after its highest valid offline step", async (s, device) => {
    await s.openSurvey();
    await device.goOffline();
    await s.ack(2, ANSWERS);
    await s.ack(1, { score: 1 });
    await s.ack(3, { reason: "x".repeat(70_000) });
    await s.ack(4, { score: 2 });
    await s.restart();
    const { step, data } = await device.expectShow(s.survey);
    assert.deepEqual({ step, data }, { step: 3, data: ANSWERS });
  });

  scenario("C3: the next user does not send the previous user's answers", async (s, device) => {
    await s.openSurvey();
    await device.goOffline();
    await s.finish("complete", ANSWERS);
    await s.signIn(`${s.user}-colleague`);
    await device.kill();
    device.proxy.set("none");
    await s.signIn(`${s.user}-colleague`);
    const { step, data } = await device.expectShow(s.survey);
    assert.deepEqual({ step, data: data ?? null }, { step: 1, data: null });

    await s.signIn();
    assert.equal((await device.next("hide")).id, s.survey);
    await s.waitForResponse(ANSWERS);
    assert.deepEqual((await s.responses()).filter(({ data }) => data).map(({ user }) => user), [s.user]);
    await s.expectNothingToShow();
  });

  for (const action of ["complete", "dismiss"]) {
    scenario(`C7, C10: an offer is not shown while its ${action} is unconfirmed`, async (s, device) => {
      await s.openSurvey();
      const offer = await s.staleOffer();
      device.proxy.set("half-open");
      await s.finish(action, ANSWERS);
      const withdraw = { type: "withdraw", id: offer.id, window: offer.window, reason: "moved", at: offer.at };
      await s.server.api.publish(s.user, { id: "marker", payload: {} });
      const { window } = await s.server.api.delivery(s.user, "marker");
      const marker = { ...offer, id: "marker", window, priority: 0, new_field: true };
      device.proxy.inject(JSON.stringify([withdraw, { type: "new_message" }, offer, marker]));
      await device.expectShow("marker");
    });
  }

  scenario("C10: an offer continues after an unconfirmed step", async (s, device) => {
    await s.openSurvey();
    const offer = await s.staleOffer();
    device.proxy.set("half-open");
    await s.ack(1, { score: 9 });
    device.proxy.inject(JSON.stringify([{ type: "withdraw", id: offer.id, window: offer.window, reason: "moved", at: offer.at }, offer]));
    const { step, data } = await device.expectShow(s.survey);
    assert.deepEqual({ step, data }, { step: 2, data: { score: 9 } });
  });

  scenario("C8, C12, C14: an open view survives a reconnect, and gets edits and progress", async (s, device) => {
    await s.openSurvey();
    await device.goOffline();
    await s.putSurvey({ payload: { version: 2 } });
    device.proxy.set("none");
    await until("the new payload", async () => (await device.next("update")).payload.version === 2);
    await s.postFromLaptop({ type: "ack", step: 1, data: { score: 3 } });
    await until("the laptop's progress", async () => (await device.next("update")).step === 2);
    await s.finish("complete", ANSWERS);
    await s.expectNothingToShow();
  });

  scenario("C15: a withdrawn delivery is removed", async (s, device) => {
    await s.openSurvey();
    await s.postFromLaptop({ type: "dismiss" });
    assert.equal((await device.next("hide")).id, s.survey);
  });

  scenario("C15, C18: offline answers are kept after a dismissal elsewhere", async (s, device) => {
    await s.openSurvey();
    await device.goOffline();
    await s.ack(2, ANSWERS);
    await s.postFromLaptop({ type: "dismiss" });
    device.proxy.set("none");
    assert.equal((await device.next("hide")).id, s.survey);
    assert.equal((await s.waitForResponse(ANSWERS)).late, true);
  });

  scenario("C19: a snoozed survey is shown again", async (s, device) => {
    await s.openSurvey({ snooze: "1s" });
    await s.finish("dismiss");
    await device.expectShow(s.survey);
  });

  scenario("C25: the outbox is posted when the app goes to the background", async (s, device) => {
    await s.openSurvey();
    await device.goOffline();
    await s.finish("complete", ANSWERS);
    device.proxy.set("no-websocket");
    await device.run("background");
    await s.waitForResponse(ANSWERS);
  });

  scenario("C25, C26: the connection closes in the background, and reopens in the foreground", async (s, device) => {
    await s.openSurvey();
    await device.run("background");
    await until("the device has disconnected", async () => (await s.connectedDevices()).length === 0);
    await s.postFromLaptop({ type: "dismiss" });
    await device.run("foreground");
    assert.equal((await device.next("hide")).id, s.survey);
    await s.expectNothingToShow();
  });

  scenario("C28: a captive portal does not stop the client", async (s, device) => {
    device.proxy.set("portal");
    await s.signIn();
    await until("two rejected attempts", () => device.proxy.refused >= 2, DEADLINE_MS);
    device.proxy.set("none");
    await s.expectNothingToShow();
  });

  scenario("C29: a rejected token is replaced", async (s, device) => {
    device.setToken(s.user, s.tokenFor(s.user, { seconds: -3600 }));
    await device.signIn(s.user);
    await until("the first attempt", () => device.proxy.accepted > 0, DEADLINE_MS);
    device.setToken(s.user, s.tokenFor(s.user));
    await s.expectNothingToShow();
  });

  extensionScenario("notices", "C42: a repeated notice is shown once, also after a reconnect", async (s, device) => {
    const send = async (id, text) => {
      await until("the device is connected", async () => (await s.connectedDevices()).length > 0);
      await s.server.api.publish(s.user, { id, payload: { text }, mode: "fire_and_forget" });
    };
    const expectNotice = async (id, text) => assert.deepEqual(await device.next("notice"), { event: "notice", id, payload: { text } });
    await send("export", "ready");
    await send("export", "ready");
    await send("import", "ready");
    await expectNotice("export", "ready");
    await expectNotice("import", "ready");
    await device.goOffline();
    await until("the device has disconnected", async () => (await s.connectedDevices()).length === 0);
    device.proxy.set("none");
    await device.waitForState("open");
    await send("export", "ready");
    await send("export", "failed");
    await expectNotice("export", "failed");
  });

  extensionScenario("hold_back", "C43: a delivery that the app holds back appears when the app allows it", async (s, device) => {
    await device.run("hold_back", { ids: [s.survey] });
    await s.putSurvey();
    await s.waitForDelivery("offered");
    await s.expectNothingToShow();
    await device.run("ack", { id: "marker", step: 0 });
    await device.run("close_view", { id: "marker" });
    await device.run("hold_back", { ids: [] });
    await device.expectShow(s.survey);
  });

  extensionScenario("errors", "C44: rejected attempts are reported with their URL and status", async (s, device) => {
    device.proxy.set("portal");
    const { message } = await device.next("error");
    assert.ok(message.includes(device.proxy.url) && /\b403\b/.test(message), message);
    device.proxy.set("none");
    await s.expectNothingToShow();
  });

  for (const isStarted of [true, false]) {
    const name = isStarted ? "a user who has started may finish" : "an untouched view is removed";
    extensionScenario("quotas", `C45: after a filled quota, ${name}`, async (s, device) => {
      await s.putSurvey();
      await device.expectShow(s.survey);
      if (isStarted) await device.run("start", { id: s.survey });
      const { id, window, at } = await s.staleOffer();
      device.proxy.inject(JSON.stringify({ type: "withdraw", id, window, reason: "moved", may_finish: true, at }));
      if (!isStarted) return assert.equal((await device.next("hide")).id, id);
      await s.expectNothingToShow();
      assert.ok(!device.log.some((line) => line.includes('"hide"')), "the view was removed");
      await s.finish("complete", ANSWERS);
      await s.waitForResponse(ANSWERS);
    });
  }

  extensionScenario("requests", "C48: a request waits for a connection, and for the acks before it", async (s, device) => {
    await s.expectRequest("unavailable");
    await s.putSurvey({}, { on_request: "once", automatic: false });
    await s.expectRequest("offered");
    await device.expectShow(s.survey);
    await device.goOffline();
    await s.finish("complete", ANSWERS);
    await device.run("request", { id: s.survey });
    device.proxy.set("none");
    assert.equal((await device.next("requested")).result, "completed");
  });

  extensionScenario("requests", "C49: a repeated request starts without the earlier answers", async (s, device) => {
    await s.putSurvey({}, { on_request: "repeat", automatic: false });
    for (const action of ["complete", "dismiss", "complete"]) {
      await s.expectRequest("offered");
      const { step, data } = await device.expectShow(s.survey);
      assert.deepEqual({ step, data: data ?? null }, { step: 1, data: null });
      await s.finish(action, ANSWERS);
    }
  });

  extensionScenario("requests", "C49: a request shows a delivery that the app holds back", async (s, device) => {
    await device.run("hold_back", { ids: [s.survey] });
    await s.putSurvey({}, { on_request: "once" });
    await s.waitForDelivery("offered");
    await s.expectRequest("offered");
    await device.expectShow(s.survey);
  });

  extensionScenario("events", "C40: an offline event survives a kill, and stays with its user", async (s, device) => {
    await s.putSurvey({}, { trigger: { event: "checkout", match: { total: 80 } } });
    await device.goOffline();
    await device.run("track", { name: "checkout", properties: { total: 80 } });
    await device.kill();
    device.proxy.set("none");
    await s.signIn(`${s.user}-colleague`);
    await device.waitForState("open");
    await s.restart();
    await device.expectShow(s.survey);
    assert.ok(!(await s.server.api.delivery(`${s.user}-colleague`, s.survey)), "the colleague got the survey");
  });

  extensionScenario("events", "C40, C41: a burst of events arrives after a dead connection", async (s, device) => {
    await s.putSurvey({}, { trigger: { event: "scroll", count: 100 } });
    device.proxy.set("half-open");
    for (let count = 0; count < 100; count++) await device.run("track", { name: "scroll" });
    await device.goOffline();
    device.proxy.set("none");
    await device.expectShow(s.survey);
  });

  extensionScenario("deferral", "C36 to C39: a deferred delivery frees its group, and waits for its grant", async (s, device) => {
    await device.run("hold_back", { ids: [s.survey] });
    await s.putSurvey({ group: "prompts" });
    await s.waitForDelivery("offered");
    await s.server.api.publish(s.user, { id: "tip", payload: {}, group: "prompts", settle_on: "completed" });
    await device.expectShow("tip");
    await device.run("ack", { id: "tip", step: 0 });
    await s.waitForDelivery("shown", "tip");
    // The request to resume is lost with this connection.
    device.proxy.set("half-open");
    await device.run("hold_back", { ids: [] });
    await device.run("ack", { id: "tip", step: 1 });
    await device.run("close_view", { id: "tip" });
    await device.goOffline();
    assert.equal(device.log.filter((line) => line.includes('"show"')).length, 1, "the survey did not wait for its grant");
    device.proxy.set("none");
    await device.expectShow(s.survey);
  });

  scenario("C30: a replaced client stops", async (s, device) => {
    await s.openSurvey();
    device.log.length = 0;
    await s.replaceConnection();
    await device.waitForState("closed");
    assert.equal((await device.next("hide")).id, s.survey);
  });
});
