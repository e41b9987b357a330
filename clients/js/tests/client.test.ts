/**
 * What the client promises to an app: offers, acks, confirms, the outbox, what leaves the screen and when. Against the built package and a server in memory.
 */
import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, test } from "node:test";
import { connect, type Environment, type SocketLike } from "@engage/client";
import { mortal, store } from "./lib/browser.ts";
import { outcome, World } from "./lib/setup.ts";

let world: World;
beforeEach(() => {
  world = new World();
});
afterEach(() => world.end());

const survey = { id: "nps", payload: { title: "Two questions" }, steps: 3 };

describe("an offer", () => {
  test("becomes a delivery with all that the app needs", async () => {
    world.server.publish("ann", { ...survey, priority: 3 });
    const delivery = await world.connect().offered("nps");
    const { id, window, scope, offer, nextStep, steps, settleOn, data, payload, priority, resumed, state, expiresInMs } = delivery;
    assert.deepEqual(
      { id, window, scope, offer, nextStep, steps, settleOn, data, payload, priority, resumed, state, expiresInMs },
      { id: "nps", window: "w-ann", scope: "user", offer: 1, nextStep: 1, steps: 3, settleOn: "completed", data: null, payload: survey.payload, priority: 3, resumed: false, state: "offered", expiresInMs: 86_400_000 },
    );
    assert.equal(delivery.signal.aborted, false);
  });

  test("waits until somebody listens", async () => {
    world.server.publish("ann", survey);
    const { engage } = world.connect({}, false);
    const heard: string[] = [];
    await world.until(() => engage.state.name === "open");
    engage.on("offer", ({ id }) => heard.push(id));
    await world.clock.settle();
    assert.deepEqual(heard, ["nps"]);
  });

  test("goes on where another device stopped", async () => {
    world.server.publish("ann", survey);
    const phone = world.connect();
    await (await phone.offered("nps")).step(1, { q1: 9 });
    await phone.engage.close();
    const delivery = await world.connect({ device: "laptop" }).offered("nps");
    assert.deepEqual([delivery.nextStep, delivery.data, delivery.resumed, delivery.offer], [2, { q1: 9 }, true, 2]);
  });
});

test("nothing connects before somebody listens", async () => {
  const made = connect({ url: world.server.url, getToken: () => assert.fail("nobody asked for anything"), environment: world.environment });
  made.look();
  made.setVisible(true);
  await world.clock.pass(60_000);
  assert.deepEqual([world.server.received, made.state.name], [[], "connecting"]);
  await made.close();
});

test("whether it can be seen is what the app says, or else the page", async () => {
  const document = Object.assign(new EventTarget(), { visibilityState: "hidden" });
  const { engage } = world.connect({ visible: true, environment: { document } });
  assert.equal(engage.isVisible(), true);
  engage.setVisible("page");
  await world.until(() => engage.state.name === "open");
  assert.equal(engage.isVisible(), false);
  document.visibilityState = "visible";
  assert.equal(engage.isVisible(), true);
});

test("what nobody listens to any more is left to another device", async () => {
  world.server.publish("ann", survey);
  const phone = connect({ url: world.server.url, token: world.server.token("ann"), device: "phone", environment: world.environment });
  const stop = phone.on("offer", () => {});
  await world.until(() => phone.deliveries.length);
  const laptop = await world.connect({ device: "laptop" }).open();
  assert.deepEqual(laptop.ids, []);
  stop();
  await laptop.offered("nps");
  await phone.close();
});

test("a forgotten user begins anew", async () => {
  world.server.publish("ann", survey);
  const client = world.connect();
  const before = await client.offered("nps");
  await before.step(1);
  world.server.forget("ann");
  await world.until(() => before.signal.aborted && client.isOpen);
  world.server.publish("ann", survey);
  await world.until(() => client.offers.length === 2);
  assert.deepEqual([client.offers[1]?.nextStep, client.told.includes("closed")], [1, false]);
});

describe("an ack", () => {
  test("resolves with the server's confirm, never before", async () => {
    world.server.publish("ann", { id: "banner" });
    const client = world.connect();
    const delivery = await client.offered("banner");
    world.server.loseNextConfirm();
    const answer = outcome(delivery.shown());
    await world.clock.pass(3_000);
    assert.equal(world.server.delivery("ann", "banner")?.state, "completed", "it is recorded");
    assert.equal(answer.isSettled, false, "but nobody has said so");
    world.server.cut();
    await world.until(() => answer.isSettled);
    assert.equal(answer.value?.yours, true);
    assert.equal(answer.value?.settled, true);
    assert.equal(client.engage.pending, 0);
  });

  test("that can't be sent is kept, and sent in the next hello", async () => {
    world.server.publish("ann", survey);
    const client = world.connect();
    const delivery = await client.offered("nps");
    world.server.stop();
    const answer = outcome(delivery.step(1, { q1: 9 }));
    await world.clock.pass(10_000);
    assert.equal(client.engage.pending, 1);
    world.server.start();
    await world.until(() => answer.isSettled);
    const hello = world.heard("hello").at(-1);
    assert.deepEqual(hello?.acks, [{ id: "nps", window: "w-ann", step: 1, data: { q1: 9 } }]);
    assert.deepEqual(hello?.open, [{ id: "nps", window: "w-ann" }]);
    assert.deepEqual(client.ids, ["nps"], "what is on the screen is not offered again");
  });

  test("of a step lets the person go on at once, and says what the server knows", async () => {
    world.server.publish("ann", survey);
    const client = world.connect();
    const delivery = await client.offered("nps");
    world.server.stop();
    const before = client.engage.deliveries;
    void delivery.step(1, { q1: 9 });
    assert.deepEqual([delivery.nextStep, delivery.data, delivery.confirmed], [2, { q1: 9 }, 0]);
    assert.notEqual(client.engage.deliveries, before, "views that compare draw it anew");
    void delivery.step(2);
    assert.deepEqual([delivery.nextStep, delivery.data, delivery.confirmed], [3, { q1: 9 }, 0]);
    world.server.start();
    await world.until(() => delivery.confirmed === 2);
    assert.equal(delivery.nextStep, 3);
  });

  test("of a draft goes with the survey, and does no step", async () => {
    world.server.publish("ann", survey);
    const phone = world.connect();
    const delivery = await phone.offered("nps");
    await delivery.step(1, { q1: 9 });
    await delivery.draft({ q1: 9, q2: "half an ans" });
    assert.equal(delivery.nextStep, 2);
    await phone.engage.close();
    const there = await world.connect({ device: "laptop" }).offered("nps");
    assert.deepEqual([there.nextStep, there.data], [2, { q1: 9, q2: "half an ans" }]);
  });

  test("of a later step takes the place of one that was not sent, and keeps its data", async () => {
    world.server.publish("ann", survey);
    const client = world.connect();
    const delivery = await client.offered("nps");
    world.server.stop();
    const answers = [outcome(delivery.shown()), outcome(delivery.step(1, { q1: 9 })), outcome(delivery.step(2))];
    await world.clock.pass(2_000);
    assert.equal(client.engage.pending, 1);
    world.server.start();
    await world.until(() => answers.every(({ isSettled }) => isSettled));
    assert.deepEqual(world.heard("hello").at(-1)?.acks, [{ id: "nps", window: "w-ann", step: 2, data: { q1: 9 } }]);
    assert.deepEqual(
      answers.map(({ value }) => value?.step),
      [2, 2, 2],
    );
  });

  test("that is refused for good rejects with its code, and is not sent again", async () => {
    world.server.publish("ann", survey);
    const client = world.connect();
    const delivery = await client.offered("nps");
    world.server.refuseNext("unknown_delivery");
    await assert.rejects(delivery.step(1), { name: "EngageError", code: "unknown_delivery", retry: false });
    assert.ok(client.told.includes("error unknown_delivery"));
    world.server.cut();
    await world.clock.pass(5_000);
    assert.deepEqual(world.heard("hello").at(-1)?.acks, []);
  });

  test("that is refused for a while is sent again by itself", async () => {
    world.server.publish("ann", survey);
    const delivery = await world.connect().offered("nps");
    world.server.refuseNext("unavailable", true);
    world.server.refuseNext("unavailable", true);
    const answer = outcome(delivery.step(1));
    await world.clock.pass(500);
    assert.equal(world.heard("ack").length, 1, "not at once");
    await world.until(() => answer.isSettled);
    assert.equal(answer.value?.step, 1);
    assert.equal(world.heard("ack").length, 3);
  });

  test("of a step that there is not, or with data that is too large, is refused here", async () => {
    world.server.publish("ann", survey);
    const delivery = await world.connect().offered("nps");
    await assert.rejects(delivery.step(4), { code: "step_out_of_range" });
    await assert.rejects(delivery.step(NaN), { code: "step_out_of_range" });
    await assert.rejects(delivery.step(1, "ä".repeat(2_048)), { code: "too_large" });
    assert.equal(world.heard("ack").length, 0);
    assert.equal((await delivery.step(1, "ä".repeat(2_047))).step, 1);
  });

  test("that nobody looks at does not end the process when it fails", async () => {
    world.server.publish("ann", survey);
    const delivery = await world.connect().offered("nps");
    world.server.refuseNext("unknown_delivery");
    void delivery.shown();
    void delivery.step(17);
    await world.clock.pass(100);
  });

  test("a full outbox says so at once, and keeps what it has", async () => {
    const deliveries = Array.from({ length: 257 }, (_, n) => ({ id: `e${n}`, steps: 2 }));
    const client = world.connect({ maxInFlight: 256 });
    for (const one of deliveries.slice(0, 256)) world.server.publish("ann", one);
    await world.until(() => client.offers.length === 256);
    world.server.stop();
    for (const delivery of client.offers) void delivery.step(1);
    assert.equal(client.engage.pending, 256);
    const last = outcome(client.offers[0]?.dismiss() ?? Promise.reject());
    await world.clock.settle();
    assert.equal(last.code, "outbox_full");
    world.server.start();
    await world.until(() => client.engage.pending === 0);
    assert.ok(world.server.deliveries("ann").every(({ step }) => step === 1));
  });

  test("many of them leave no faster than a node takes them, and in frames of its size", async () => {
    const client = world.connect({ maxInFlight: 256 });
    let burst = 0;
    for (let n = 0; n < 256; n++) world.server.publish("ann", { id: `e${n}`, steps: 2 });
    await world.until(() => client.offers.length === 256);
    world.server.stop();
    for (const delivery of client.offers) void delivery.step(1, "x".repeat(4_000));
    world.server.start();
    await client.open();
    client.engage.on("message", ({ direction, message }) => {
      if (direction === "out" && message.type === "ack") burst++;
    });
    const hello = world.heard("hello").at(-1);
    assert.ok(JSON.stringify(hello).length < 65_536, "the hello fits into a frame");
    await world.until(() => client.engage.pending === 0);
    assert.ok(burst > 200, `${burst} acks came after the hello`);
    assert.ok(world.server.deliveries("ann").every(({ step }) => step === 1));
  });
});

describe("the screen", () => {
  test("a survey leaves it when it is completed, a banner stays until it is closed", async () => {
    world.server.publish("ann", survey);
    world.server.publish("ann", { id: "banner" });
    const client = world.connect();
    const [nps, banner] = [await client.offered("nps"), await client.offered("banner")];
    await banner.shown();
    assert.deepEqual(client.engage.deliveries, [nps, banner]);
    assert.equal(banner.state, "completed");
    await nps.complete();
    assert.deepEqual(client.engage.deliveries, [banner]);
    banner.close();
    assert.deepEqual(client.engage.deliveries, []);
  });

  test("what is dismissed leaves it at once, also without a connection", async () => {
    world.server.publish("ann", survey);
    const client = world.connect();
    const delivery = await client.offered("nps");
    world.server.stop();
    const answer = outcome(delivery.dismiss());
    assert.deepEqual(client.engage.deliveries, []);
    world.server.start();
    await world.until(() => answer.isSettled);
    assert.equal(answer.value?.state, "dismissed");
    assert.deepEqual(client.ids, ["nps"], "and is not offered again on the way");
  });

  test("a dismissal may say why, and an event is no reason", async () => {
    const client = world.connect();
    for (const id of ["why", "click"]) world.server.publish("ann", { ...survey, id });
    const [why, click] = [await client.offered("why"), await client.offered("click")];
    await why.dismiss({ why: "later" });
    // As `onClick={delivery.dismiss}` does.
    await click.dismiss({ preventDefault() {} });
    assert.deepEqual(world.heard("dismiss").map(({ id, data }) => [id, data]), [["why", { why: "later" }], ["click", undefined]]);
    assert.deepEqual(world.server.delivery("ann", "why")?.data, { why: "later" });
  });

  test("a banner that was shown is dismissed without another word to the server", async () => {
    world.server.publish("ann", { id: "banner" });
    const client = world.connect();
    const banner = await client.offered("banner");
    await banner.shown();
    assert.equal((await banner.dismiss()).state, "completed");
    assert.deepEqual([world.heard("dismiss"), client.engage.deliveries], [[], []]);
  });

  test("what is withdrawn leaves it, and says why in every way", async () => {
    world.server.publish("ann", survey);
    const client = world.connect();
    const delivery = await client.offered("nps");
    const own: string[] = [];
    delivery.on("withdraw", (reason) => own.push(reason));
    world.server.withdraw("ann", "nps");
    await world.until(() => delivery.signal.aborted);
    assert.equal(delivery.signal.reason, "withdrawn");
    assert.deepEqual(own, ["withdrawn"]);
    assert.ok(client.told.includes("withdraw nps withdrawn"));
    assert.deepEqual(client.engage.deliveries, []);
  });

  test("what expires says that as well", async () => {
    world.server.publish("ann", survey);
    const client = world.connect();
    const delivery = await client.offered("nps");
    let expired = 0;
    delivery.on("expire", () => expired++);
    world.server.expire("ann", "nps");
    await world.until(() => delivery.signal.aborted);
    assert.equal(expired, 1);
    assert.ok(client.told.includes("expire nps") && client.told.includes("withdraw nps expired"));
  });

  test("what a person works on is not taken away when its time is over, and what waits is", async () => {
    const client = world.connect({ maxInFlight: 1 });
    world.server.publish("ann", survey);
    world.server.publish("ann", { id: "later" });
    const delivery = await client.offered("nps");
    await delivery.step(1);
    for (const id of ["nps", "later"]) world.server.endTime("ann", id);
    assert.equal(world.server.delivery("ann", "later")?.state, "expired");
    assert.equal(delivery.signal.aborted, false);
    assert.deepEqual([(await delivery.complete()).state, client.ids], ["completed", ["nps"]]);
  });

  test("past its time it moves to no other device, and ends with the one that shows it", async () => {
    const laptop = await world.connect({ device: "laptop", visible: false }).open();
    const phone = world.connect();
    world.server.publish("ann", survey);
    const delivery = await phone.offered("nps");
    await delivery.shown();
    world.server.endTime("ann", "nps");
    laptop.engage.setVisible(true);
    phone.engage.setVisible(false);
    await world.clock.settle();
    assert.deepEqual([delivery.signal.aborted, laptop.ids], [false, []]);
    world.server.endLease("ann", "phone");
    await world.until(() => delivery.signal.aborted);
    assert.deepEqual([delivery.signal.reason, laptop.ids], ["expired", []]);
  });

  test("past its time it goes on as long again at most, and with a ttl not at all", async () => {
    const client = world.connect();
    world.server.publish("ann", survey);
    world.server.publish("ann", { ...survey, id: "sale", ttl: "2m" });
    const [nps, sale] = [await client.offered("nps"), await client.offered("sale")];
    await Promise.all([nps.shown(), sale.shown()]);
    for (const id of ["nps", "sale"]) world.server.endTime("ann", id);
    await world.until(() => sale.signal.aborted);
    assert.equal(nps.signal.aborted, false);
    world.server.endTime("ann", "nps");
    await world.until(() => nps.signal.aborted);
    assert.equal(nps.signal.reason, "expired");
  });

  test("an id is taken until its time is over, for ever if it was published so, and free after a reset", async () => {
    const { server } = world;
    const client = world.connect();
    server.publish("ann", { id: "news" });
    server.publish("ann", { id: "terms", window: "forever" });
    const [news, terms] = [await client.offered("news"), await client.offered("terms")];
    assert.deepEqual([news.expiresInMs, terms.expiresInMs], [86_400_000, 366 * 86_400_000]);
    await Promise.all([news.shown(), terms.shown()]);
    assert.equal(server.publish("ann", { id: "news" }), "duplicate");
    for (const id of ["news", "terms"]) server.endTime("ann", id);
    assert.deepEqual([server.publish("ann", { id: "news" }), server.publish("ann", { id: "terms" })], ["queued", "duplicate"]);
    server.reset("ann", "terms");
    assert.equal(server.publish("ann", { id: "terms" }), "queued");
    await world.until(() => client.ids.length === 4);
    assert.equal(new Set(client.offers.map(({ id, window }) => id + window)).size, 4);
  });

  test("what ended while the line was down leaves it at the next welcome", async () => {
    world.server.publish("ann", survey);
    const client = world.connect();
    const delivery = await client.offered("nps");
    world.server.stop();
    world.server.withdraw("ann", "nps");
    world.server.start();
    await world.until(() => delivery.signal.aborted);
    assert.equal(delivery.signal.reason, "withdrawn");
  });

  test("an ack of what ended elsewhere is answered, and takes it off the screen", async () => {
    world.server.publish("ann", survey);
    const client = world.connect();
    const delivery = await client.offered("nps");
    world.server.stop();
    world.server.expire("ann", "nps");
    const answer = outcome(delivery.step(1));
    world.server.start();
    await world.until(() => answer.isSettled);
    assert.deepEqual([answer.value?.state, answer.value?.yours], ["expired", false]);
    assert.equal(delivery.signal.reason, "expired");
    assert.deepEqual(client.engage.deliveries, []);
  });

  test("shows the progress of other devices", async () => {
    world.server.publish("ann", { ...survey, targets: "all" });
    const [phone, laptop] = [world.connect(), world.connect({ device: "laptop" })];
    const [here, there] = [await phone.offered("nps"), await laptop.offered("nps")];
    await there.step(1, { q1: 9 });
    await world.until(() => here.nextStep === 2);
    assert.deepEqual([here.data, here.resumed], [{ q1: 9 }, false]);
    assert.ok(phone.told.includes("progress nps 2"));
    assert.ok(!laptop.told.includes("progress nps 2"), "who did it is not told");
    await there.complete();
    await world.until(() => here.signal.aborted);
    assert.equal(here.signal.reason, "done_elsewhere");
  });

  test("goes on where another device brought it while the line was down", async () => {
    world.server.publish("ann", survey);
    const here = await world.connect().offered("nps");
    const laptop = await world.connect({ device: "laptop" }).open();
    world.server.cut("phone");
    world.server.endLease("ann", "phone");
    await (await laptop.offered("nps")).step(2, { q1: 9 });
    await laptop.engage.close();
    await world.until(() => here.nextStep === 3, 5_000);
    assert.deepEqual([here.confirmed, here.data], [2, { q1: 9 }]);
  });

  test("what is snoozed comes again as a new delivery", async () => {
    world.server.publish("ann", { ...survey, snooze: "4h" });
    const client = world.connect();
    const first = await client.offered("nps");
    const answer = await first.dismiss();
    assert.deepEqual([answer.settled, answer.yours], [false, false]);
    world.server.wake("ann");
    await world.until(() => client.offers.length === 2);
    assert.notEqual(client.offers[1], first);
    assert.equal(client.offers[1]?.offer, 2);
  });
});

describe("what does not belong on this page", () => {
  test("waits, keeps nothing else waiting, and comes when it does", async () => {
    let path = "/home";
    for (let n = 0; n < 20; n++) world.server.publish("ann", { id: `tour${n}`, payload: "/reports", steps: 2, priority: 1 });
    world.server.publish("ann", { id: "banner", payload: "/home" });
    const client = world.connect({ show: 1, when: ({ payload }) => payload === path });
    const banner = await client.offered("banner");
    path = "/reports";
    await world.clock.settle();
    assert.deepEqual([client.ids, client.engage.deliveries], [["banner"], [banner]]);
    banner.close();
    await world.until(() => client.ids.length === 2);
    assert.equal(client.offers[1]?.priority, 1);
  });

  test("`when` does not count the delivery that it is asked about", async () => {
    world.server.publish("ann", { id: "survey", steps: 2 });
    const client = world.connect({ when: (): boolean => client.engage.deliveries.length === 0 });
    const survey = await client.offered("survey");
    assert.deepEqual([client.engage.allows(survey), client.engage.deliveries], [true, [survey]]);
  });

  test("look fires change only for a delivery that allows no longer holds back", async () => {
    let isPaying = false;
    world.server.publish("ann", { id: "survey", steps: 2 });
    const client = world.connect({ when: () => !isPaying });
    const survey = await client.offered("survey");
    const results: boolean[] = [];
    client.engage.on("change", () => {
      if (results.push(client.engage.allows(survey)) < 10) client.engage.look();
    });
    client.engage.look();
    isPaying = true;
    assert.equal(client.engage.allows(survey), false);
    client.engage.look();
    isPaying = false;
    client.engage.look();
    assert.deepEqual(results, [true]);
  });

  test("look in a change listener keeps the limit of one message per page", async () => {
    const offered: string[] = [];
    let hasShown = false;
    for (const id of ["one", "two", "three"]) world.server.publish("ann", { id, steps: 2 });
    const client = world.connect({ when: () => !hasShown });
    client.engage.on("change", () => client.engage.look());
    client.engage.on("offer", ({ id }) => {
      hasShown = true;
      offered.push(id);
    });
    await client.offered("one");
    assert.deepEqual(offered, ["one"]);
  });

  test("is asked about again when the app says so, and when its payload changes", async () => {
    let isThere = false;
    for (const id of ["one", "two"]) world.server.publish("ann", { id, steps: 2, payload: "old" });
    const client = await world.connect({ when: ({ payload }) => isThere || payload === "new" }).open();
    world.server.update("ann", "one", "new");
    await client.offered("one");
    isThere = true;
    client.engage.look();
    assert.deepEqual(client.ids, ["one", "two"]);
  });

  test("gives back its place, and comes again after the next look, where it was", async () => {
    for (const id of ["tour", "banner"]) world.server.publish("ann", { id, steps: 2 });
    const client = world.connect({ show: 1 });
    const tour = await client.offered("tour");
    await tour.step(1);
    tour.release();
    assert.deepEqual([client.ids, tour.signal.aborted], [["tour", "banner"], false]);
    client.offers[1]?.close();
    await world.clock.pass(5_000);
    assert.equal(client.offers.length, 2, "not by itself");
    client.engage.look();
    assert.deepEqual([client.offers[2]?.id, client.offers[2]?.nextStep, client.offers[2]?.resumed], ["tour", 2, true]);
    assert.equal((await client.offers[2]?.complete())?.yours, true);
  });

  test("is not shown while nobody looks, and what was released comes when somebody is back", async () => {
    for (const id of ["tour", "banner"]) world.server.publish("ann", { id, steps: 2 });
    const client = world.connect({ show: 1 });
    (await client.offered("tour")).release();
    const banner = await client.offered("banner");
    client.engage.setVisible(false);
    banner.close();
    client.engage.look();
    await world.clock.pass(5_000);
    assert.deepEqual(client.ids, ["tour", "banner"]);
    client.engage.setVisible(true);
    await world.clock.settle();
    assert.deepEqual(client.ids, ["tour", "banner", "tour"]);
  });

  test("what was released and is done all the same does not come again", async () => {
    for (const id of ["done", "later"]) world.server.publish("ann", { id, steps: 2, snooze: "4h" });
    const client = world.connect();
    const [done, later] = [await client.offered("done"), await client.offered("later")];
    for (const delivery of [done, later]) delivery.release();
    await Promise.all([done.complete(), later.dismiss()]);
    client.engage.look();
    await world.clock.settle();
    assert.equal(client.offers.length, 2);
    world.server.wake("ann");
    await world.until(() => client.offers.length === 3);
    assert.equal(client.offers[2]?.id, "later");
  });
});

describe("an edit", () => {
  const old = { title: "Tow questions" };
  const better = { title: "Two questions" };

  test("changes the payload where it is shown, and nothing else", async () => {
    world.server.publish("ann", { ...survey, payload: old });
    const client = world.connect();
    const delivery = await client.offered("nps");
    await delivery.step(1, { q1: 9 });
    const before = client.engage.deliveries;
    const drawn: unknown[] = [];
    delivery.on("update", () => drawn.push(delivery.payload));
    world.server.update("ann", "nps", better);
    await world.until(() => drawn.length);
    assert.deepEqual([drawn, delivery.revision, delivery.nextStep, delivery.data, delivery.state], [[better], 1, 2, { q1: 9 }, "in_progress"]);
    assert.deepEqual([client.ids, client.told.includes("update nps 1")], [["nps"], true]);
    assert.notEqual(client.engage.deliveries, before, "views that compare draw it anew");
    assert.equal((await delivery.complete()).yours, true);
  });

  test("reaches what waits for room, which is then shown as it is now", async () => {
    for (const id of ["one", "two"]) world.server.publish("ann", { id, payload: old, steps: 2 });
    const client = world.connect({ show: 1 });
    const one = await client.offered("one");
    world.server.update("ann", "two", better);
    await world.clock.settle();
    await one.dismiss();
    assert.deepEqual((await client.offered("two")).payload, better);
    assert.ok(!client.told.some((what) => what.startsWith("update")), "nobody had seen the old one");
  });

  test("while the line was down comes after the next welcome, once", async () => {
    world.server.publish("ann", { ...survey, payload: old });
    const client = world.connect();
    const delivery = await client.offered("nps");
    for (const revision of [1, 2]) {
      world.server.stop();
      world.server.update("ann", "nps", { revision });
      world.server.start();
      await world.until(() => delivery.revision === revision);
      assert.deepEqual(delivery.payload, { revision });
    }
    world.server.cut();
    await world.until(() => world.heard("hello").length === 4);
    await client.open();
    const named = world.heard("hello").map(({ open }) => (open as { revision?: number }[]).map(({ revision }) => revision));
    assert.deepEqual(named, [[], [undefined], [1], [2]]);
    assert.deepEqual(client.told.filter((what) => what.startsWith("update")), ["update nps 1", "update nps 2"]);
  });

  test("before the offer comes with it", async () => {
    world.server.publish("ann", { ...survey, payload: old });
    world.server.update("ann", "nps", better);
    const delivery = await world.connect().offered("nps");
    assert.deepEqual([delivery.payload, delivery.revision], [better, 1]);
    world.server.cut();
    await world.until(() => world.heard("hello").length === 2);
    assert.deepEqual(world.heard("hello").at(-1)?.open, [{ id: "nps", window: "w-ann", revision: 1 }]);
  });

  test("is passed over where it is old, or of something that is not held", async () => {
    const { WebSocket } = world.server.environment;
    let socket: SocketLike | undefined;
    const Heard = class extends WebSocket {
      constructor(url: string, protocols: string[]) {
        super(url, protocols);
        socket = this;
      }
    };
    const say = (message: object): void => socket?.onmessage?.({ data: JSON.stringify(message) });
    const key = { id: "nps", window: "w-ann" };
    world.server.publish("ann", survey);
    world.server.publish("ann", { id: "banner", payload: old });
    const client = world.connect({ environment: { WebSocket: Heard } });
    const [delivery, banner] = [await client.offered("nps"), await client.offered("banner")];
    await banner.shown();
    for (const revision of [3, 3, 2]) say({ type: "update", ...key, payload: revision, revision });
    for (const other of [{ id: "tour" }, { window: "w-else" }, { id: "banner" }]) say({ type: "update", ...key, ...other, payload: better, revision: 9 });
    await world.clock.settle();
    assert.deepEqual([delivery.payload, banner.payload], [3, old], "the banner is settled: what the person saw is what was confirmed");
    assert.deepEqual(client.told.filter((what) => what.startsWith("update")), ["update nps 3"]);
    // Offered again, it is told like any other edit.
    const offer = { type: "offer", ...key, scope: "user", offer: 2, step: 1, steps: 3, settle_on: "completed", data: null, priority: 0, expires_in_ms: 1, at: 1 };
    say({ ...offer, payload: 4, revision: 4 });
    await world.clock.settle();
    assert.deepEqual([delivery.payload, client.ids, client.told.includes("update nps 4")], [4, ["nps", "banner"], true]);
    assert.deepEqual([delivery.confirmed, delivery.nextStep], [0, 1], "no step was done");
  });

  test("leaves what is settled as it was, and reaches devices that come later", async () => {
    world.server.publish("ann", { id: "banner", payload: old, scope: "device" });
    const phone = await world.connect().offered("banner");
    await phone.shown();
    world.server.update("ann", "banner", better);
    const laptop = await world.connect({ device: "laptop" }).offered("banner");
    assert.deepEqual([phone.payload, laptop.payload], [old, better]);
    assert.deepEqual(world.server.deliveries("ann").map(({ engagement, state }) => [engagement.payload, state]), [[old, "completed"], [better, "offered"]]);
    world.server.cut("phone");
    await world.until(() => world.heard("hello").length === 3);
    assert.equal(world.server.deliveries("ann").length, 2, "the phone is not asked again");
  });
});

describe("claim", () => {
  test("says to show it, when this device has it", async () => {
    world.server.publish("ann", { id: "banner", targets: "all" });
    const [phone, laptop] = [world.connect(), world.connect({ device: "laptop" })];
    const [here, there] = [await phone.offered("banner"), await laptop.offered("banner")];
    const claims = await Promise.all([here.claim(), there.claim()]);
    assert.deepEqual(claims.map(({ show }) => show).sort(), [false, true], "one of two");
  });

  test("still says so, when the first confirm was lost", async () => {
    world.server.publish("ann", { id: "banner" });
    const delivery = await world.connect().offered("banner");
    world.server.loseNextConfirm();
    const claim = outcome(delivery.claim());
    await world.clock.pass(1_000);
    world.server.cut();
    await world.until(() => claim.isSettled);
    assert.equal(claim.value?.show, true);
  });

  test("of a survey says so, as long as it is not over", async () => {
    world.server.publish("ann", survey);
    const delivery = await world.connect().offered("nps");
    assert.deepEqual(await delivery.claim().then(({ show, settled }) => ({ show, settled })), { show: true, settled: false });
  });
});

describe("one at a time", () => {
  test("the most important first, the next one when there is room", async () => {
    for (const [id, priority] of [["low", -5], ["first", 0], ["second", 0], ["high", 5]] as const) world.server.publish("ann", { id, priority, steps: 2 });
    const client = world.connect({ show: 1 });
    for (const id of ["high", "first", "second", "low"]) {
      const delivery = await client.offered(id);
      assert.deepEqual(client.engage.deliveries, [delivery]);
      await delivery.complete();
    }
    assert.deepEqual(client.ids, ["high", "first", "second", "low"]);
  });

  test("a banner keeps its place until the app closes it", async () => {
    world.server.publish("ann", { id: "one" });
    world.server.publish("ann", { id: "two" });
    const client = world.connect({ show: 1 });
    const one = await client.offered("one");
    await one.shown();
    await world.clock.pass(5_000);
    assert.deepEqual(client.ids, ["one"]);
    one.close();
    await client.offered("two");
  });

  test("what waits here is held, not offered again, and not shown when it is withdrawn meanwhile", async () => {
    for (const id of ["one", "two", "three"]) world.server.publish("ann", { id, steps: 2 });
    const client = world.connect({ show: 1 });
    const one = await client.offered("one");
    world.server.cut();
    await world.clock.pass(2_000);
    assert.deepEqual(world.heard("hello").at(-1)?.open, ["one", "two", "three"].map((id) => ({ id, window: "w-ann" })));
    world.server.withdraw("ann", "two");
    await world.clock.settle();
    assert.deepEqual(client.told.filter((what) => what.startsWith("withdraw")), []);
    await one.dismiss();
    await client.offered("three");
    assert.ok(!client.ids.includes("two"));
    assert.equal(world.server.delivery("ann", "three")?.offers, 1);
  });

  test("n at a time are n", async () => {
    for (let n = 0; n < 5; n++) world.server.publish("ann", { id: `e${n}`, steps: 2 });
    const client = world.connect({ show: 2 });
    await world.clock.pass(1_000);
    assert.equal(client.offers.length, 2);
  });
});

describe("the outbox survives", () => {
  test("a reload: what was not confirmed goes out in the next page's hello, and is not shown again", async () => {
    const storage = store();
    world.server.publish("ann", { id: "banner" });
    world.server.publish("ann", survey);
    const before = world.connect({ storage });
    const [banner, nps] = [await before.offered("banner"), await before.offered("nps")];
    world.server.stop();
    const answers = [outcome(banner.shown()), outcome(nps.step(2, { q2: 1 }))];
    await world.clock.pass(100);
    await before.engage.close();
    assert.deepEqual(
      answers.map(({ code }) => code),
      ["closed", "closed"],
    );
    world.server.start();
    const after = world.connect({ storage });
    const again = await after.offered("nps");
    assert.deepEqual(after.ids, ["nps"], "the banner was seen");
    assert.deepEqual([again.nextStep, again.data], [3, { q2: 1 }]);
    assert.deepEqual(world.heard("hello").at(-1)?.open, [], "after a reload nothing is on the screen");
    assert.equal(after.engage.pending, 0);
    assert.equal(storage.all.get("engage:outbox:ann\nphone"), "[]");
  });

  test("a reload with a dismissal: it is sent before anything is shown", async () => {
    const storage = store();
    world.server.publish("ann", survey);
    const before = world.connect({ storage });
    const delivery = await before.offered("nps");
    world.server.stop();
    void delivery.dismiss();
    await before.engage.close();
    world.server.start();
    const after = await world.connect({ storage }).open();
    await world.until(() => world.server.delivery("ann", "nps")?.state === "dismissed");
    assert.deepEqual(after.ids, []);
  });

  test("a killed tab, which says nothing at all", async () => {
    const storage = store();
    world.server.publish("ann", { id: "banner" });
    const before = world.connect({ storage });
    const delivery = await before.offered("banner");
    world.server.stop();
    void delivery.shown();
    await world.clock.settle();
    const copy = store();
    for (const [key, value] of storage.all) copy.setItem(key, value);
    world.server.start();
    const after = await world.connect({ storage: copy, device: "phone" }).open();
    await world.until(() => world.server.delivery("ann", "banner")?.state === "completed");
    assert.deepEqual(after.ids, []);
  });

  test("another user: acks of one are never sent for the other", async () => {
    const storage = store();
    world.server.publish("ann", survey);
    const ann = world.connect({ storage });
    const delivery = await ann.offered("nps");
    world.server.stop();
    void delivery.step(1);
    await ann.engage.close();
    world.server.start();
    const bob = await world.connect({ storage, getToken: () => world.server.token("bob") }).open();
    assert.deepEqual([world.heard("hello").at(-1)?.acks, bob.engage.user, bob.engage.pending], [[], "bob", 0]);
    await bob.engage.close();
    const again = await world.connect({ storage }).offered("nps");
    assert.equal(again.nextStep, 2);
  });

  test("a client whose token becomes another user's is closed, and shows nothing more", async () => {
    let user = "ann";
    world.server.publish("ann", survey);
    const client = world.connect({ getToken: () => world.server.token(user) });
    const delivery = await client.offered("nps");
    user = "bob";
    world.server.revoke(world.server.token("ann"));
    await world.until(() => client.engage.state.name === "closed");
    assert.equal(client.engage.state.name === "closed" && client.engage.state.code, "other_user");
    assert.equal(delivery.signal.reason, "closed");
    assert.equal(world.server.connections.length, 0);
  });

  test("a store that fails: the client says so, and goes on", async () => {
    const storage = {
      getItem: () => Promise.reject(new Error("the disk is gone")),
      setItem: () => {
        throw new Error("the disk is full");
      },
    };
    world.server.publish("ann", { id: "banner" });
    const client = world.connect({ storage });
    await (await client.offered("banner")).shown();
    assert.ok(client.told.includes("error storage"));
  });

  test("a store that never answers", async () => {
    const client = world.connect({ storage: { getItem: () => new Promise(() => {}), setItem: () => new Promise(() => {}) } });
    await client.open();
    assert.ok(client.told.includes("error storage"));
  });

  test("a store that holds nonsense", async () => {
    const storage = store();
    storage.setItem("engage:outbox:ann\nphone", "{nonsense");
    await world.connect({ storage }).open();
  });
});

describe("the rest", () => {
  test("ready resolves with the welcome, and rejects when the client is closed", async () => {
    const { engage } = world.connect();
    const ready = engage.ready();
    await world.clock.pass(100);
    const welcome = await ready;
    assert.deepEqual([welcome.user, welcome.device, welcome.node, welcome.window.id, welcome.transport], ["ann", "phone", "fake", "w-ann", "websocket"]);
    assert.equal(await engage.ready(), welcome);
    await engage.close();
    await assert.rejects(engage.ready(), { code: "closed" });
  });

  test("a closed client refuses what is said, and stays closed", async () => {
    world.server.publish("ann", survey);
    const client = world.connect();
    const delivery = await client.offered("nps");
    await client.engage.close();
    await assert.rejects(delivery.step(1), { code: "closed" });
    assert.equal(delivery.signal.reason, "closed");
    client.engage.reconnect();
    await world.clock.pass(60_000);
    assert.equal(client.engage.state.name, "closed");
    assert.equal(world.server.connections.length, 0);
  });

  test("a device that is replaced closes, and may come back when the app says so", async () => {
    const first = await world.connect().open();
    const second = await world.connect().open();
    await world.until(() => first.engage.state.name === "closed");
    assert.equal(first.engage.state.name === "closed" && first.engage.state.code, "replaced");
    await world.clock.pass(60_000);
    assert.ok(second.isOpen);
    first.engage.reconnect();
    await first.open();
    assert.equal(second.engage.state.name, "closed");
  });

  test("a device that is replaced closes, also when it could not connect shortly before", async () => {
    const first = await world.connect({ environment: { random: () => 0.1 } }).open();
    world.server.stop();
    await world.clock.pass(200);
    world.server.start();
    await first.open();
    const second = await world.connect().open();
    await world.clock.pass(5_000);
    assert.deepEqual([first.engage.state.name, second.engage.state.name], ["closed", "open"]);
  });

  test("a line that died is noticed, however often the person comes back to the window", async () => {
    const { WebSocket, die } = mortal(world.environment.WebSocket as Environment["WebSocket"]);
    const window = new EventTarget();
    const client = await world.connect({ environment: { WebSocket, window: window as Environment["window"] } }).open();
    die();
    world.server.publish("ann", survey);
    for (let turn = 0; turn < 5; turn++) {
      window.dispatchEvent(new Event("focus"));
      await world.clock.pass(4_000);
    }
    assert.deepEqual(client.ids, ["nps"]);
  });

  test("a refused token is replaced by the app's next one", async () => {
    const asked: string[] = [];
    let revision = 0;
    const client = world.connect({
      getToken: (why) => {
        asked.push(why);
        return world.server.token("ann", { exp: world.clock.now / 1000 + 3600 + revision++ });
      },
    });
    await client.open();
    world.server.revoke(world.server.token("ann", { exp: world.clock.now / 1000 + 3600 }));
    await world.clock.settle();
    assert.ok(!client.isOpen);
    await client.open();
    assert.deepEqual(asked, ["start", "refused"]);
  });

  for (const when of ["start", "expiring"]) {
    test(`an error page instead of a token is no other user, and the app is asked again: ${when}`, async () => {
      const storage = store();
      const asked: string[] = [];
      const client = world.connect({
        storage,
        getToken(why) {
          const isBroken = why === when && !asked.includes(why);
          asked.push(why);
          return isBroken ? "<h1>502</h1>" : world.server.token("ann", { exp: Math.floor(world.clock.now / 1000) + 600 });
        },
      });
      await client.open();
      await world.clock.pass(900_000);
      assert.ok(client.isOpen && !client.told.includes("closed") && client.told.includes("error no_token"), client.told.join());
      assert.equal(asked.filter((why) => why === when).length > 1, true);
      assert.deepEqual([...storage.all.keys()].filter((key) => key.includes("outbox")), ["engage:outbox:ann\nphone"]);
    });
  }

  test("a token is renewed before it ends, and the connection stays", async () => {
    const asked: string[] = [];
    const client = world.connect({
      getToken: (why) => {
        asked.push(why);
        return world.server.token("ann", { exp: Math.floor(world.clock.now / 1000) + 600 });
      },
    });
    await client.open();
    await world.clock.pass(1_900_000);
    assert.deepEqual(asked, ["start", "expiring", "expiring", "expiring"]);
    assert.equal(world.heard("hello").length, 1);
  });

  test("notices are told, and what was seen is said", async () => {
    const client = await world.connect().open();
    client.engage.on("notice", (notice) => notice.seen());
    assert.equal(world.server.notice("ann", "flash", { text: "now" }), 1);
    await world.until(() => world.heard("seen").length);
    assert.deepEqual(world.heard("seen"), [{ type: "seen", id: "flash" }]);
    assert.ok(client.told.includes("notice flash"));
  });

  test("a repeated notice is ignored for a minute after the first", async () => {
    const client = await world.connect().open();
    const counts = [];
    for (let round = 0; round < 3; round++) {
      world.server.notice("ann", "flash", { text: "now" });
      await world.clock.pass(40_000);
      counts.push(client.told.filter((event) => event === "notice flash").length);
    }
    assert.deepEqual(counts, [1, 1, 2]);
  });

  test("visibility is said when it changes, and in the hello", async () => {
    const client = await world.connect({ visible: false }).open();
    world.server.publish("ann", survey);
    await world.clock.pass(1_000);
    assert.equal(world.heard("hello")[0]?.visible, false);
    assert.deepEqual(client.ids, []);
    client.engage.setVisible(true);
    await client.offered("nps");
    client.engage.setVisible(false);
    await world.until(() => world.heard("visible").length === 2);
    assert.deepEqual(
      world.heard("visible").map(({ visible }) => visible),
      [true, false],
    );
  });

  test("every message is told, without the token", async () => {
    const seen: string[] = [];
    const client = world.connect();
    client.engage.on("message", ({ direction, message }) => seen.push(`${direction} ${JSON.stringify(message)}`));
    await client.open();
    assert.match(seen[0] ?? "", /^out \{"type":"hello","token":"…"/);
    assert.match(seen[1] ?? "", /^in \{"type":"welcome"/);
    assert.ok(!seen.join().includes(world.server.token("ann")));
  });

  test("deliveries are a new list at every change, for views that compare", async () => {
    const client = world.connect();
    let changes = 0;
    client.engage.on("change", () => changes++);
    world.server.publish("ann", survey);
    const delivery = await client.offered("nps");
    const before = client.engage.deliveries;
    await delivery.step(1);
    assert.notEqual(client.engage.deliveries, before);
    assert.ok(changes > 0);
  });
});
