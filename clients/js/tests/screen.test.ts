/**
 * The client's part of the screen guarantees, one situation at a time, on the simulated devices of person.test.ts.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { dice } from "./lib/clock.ts";
import { Device } from "./lib/person/device.ts";
import { type Engagement, Server } from "./lib/person/server.ts";
import { Timeline } from "./lib/person/timeline.ts";
import type { Response } from "./lib/person/views.ts";
import { World } from "./lib/setup.ts";

const HOUR_MS = 3_600_000;
/** Enough to connect, and less than the second after which a message counts as seen. */
const MOMENT_MS = 400;

const TOAST: Engagement = { id: "toast", payload: { kind: "toast" }, settleOn: "shown" };
const SURVEY: Engagement = { id: "survey", payload: { kind: "survey" }, settleOn: "completed" };
const PROMPT: Engagement = { id: "prompt", payload: { kind: "modal" }, settleOn: "completed", priority: 100, windowMs: 120_000 };

class Scene {
  readonly time = new Timeline();
  readonly server = new Server(this.time);
  readonly laptop = new Device("laptop", "slots", this.time, this.server, dice(1));
  readonly phone = new Device("phone", "single", this.time, this.server, dice(2));

  async load(device: Device, type?: "reload"): Promise<void> {
    await device.load("/", type);
    await this.time.pass(MOMENT_MS);
  }

  async publish(engagement: Engagement): Promise<void> {
    this.server.publish(engagement);
    await this.time.pass(MOMENT_MS);
  }

  async type(device: Device): Promise<void> {
    await device.input("keydown");
    await this.time.pass(MOMENT_MS);
  }

  async respond(device: Device, response: Response): Promise<void> {
    await device.run(({ views }) => views.respond(views.open()[0] ?? assert.fail("no view is open"), response));
    await this.time.pass(MOMENT_MS);
  }

  async sleep(device: Device, durationMs: number): Promise<void> {
    device.sleep();
    await this.time.pass(durationMs);
    device.wake();
  }

  /** Returns the IDs of the views that are open on a device at any time from now on. */
  record(device: Device): Set<string> {
    const ids = new Set<string>();
    this.time.onEvent = () => {
      for (const id of screenOf(device)) ids.add(id);
    };
    return ids;
  }
}

const screenOf = ({ page }: Device): string[] => page?.views.open().map(({ delivery }) => delivery.id) ?? [];

const sentBy = ({ network }: Device, type: string) => network.sent.filter((message) => message.type === type);

/** Runs a test that starts with a page on the laptop. */
function scenario(name: string, body: (scene: Scene) => Promise<void>): void {
  test(name, () => {
    const scene = new Scene();
    return scene.time.control(async () => {
      await scene.load(scene.laptop);
      await body(scene);
    });
  });
}

scenario("S1: input causes no message while the user has one connection", async (scene) => {
  const { laptop } = scene;
  for (let count = 0; count < 10; count++) await scene.type(laptop);
  assert.deepEqual(laptop.network.sent.map(({ type }) => type), ["hello"]);
});

scenario("S1: a device reports one use after the other device was used", async (scene) => {
  const { laptop, phone } = scene;
  await scene.load(phone);
  assert.equal(sentBy(laptop, "used").length, 0);
  await scene.type(laptop);
  await scene.type(laptop);
  assert.equal(sentBy(laptop, "used").length, 1);
  await scene.publish(TOAST);
  assert.deepEqual([screenOf(laptop), screenOf(phone)], [["toast"], []]);
});

scenario("S1: a finished step is reported as a use before its ack, and an automatic ack is no use", async (scene) => {
  const { laptop, phone } = scene;
  await scene.publish(SURVEY);
  await scene.publish({ ...TOAST, payload: { kind: "banner" } });
  await scene.load(phone);
  await scene.time.pass(1000);
  assert.equal(scene.server.deliveries.get("toast")?.state, "completed");
  assert.equal(sentBy(laptop, "used").length, 0);
  await scene.respond(laptop, "continue");
  assert.deepEqual(laptop.network.sent.slice(-2).map(({ type }) => type), ["used", "ack"]);
});

for (const [name, clockChangeMs] of [["", 0], [", also after the clock was set back", -HOUR_MS]] as const) {
  scenario(`S1: a reconnect and a reload keep the device's place${name}`, async (scene) => {
    const { laptop, phone } = scene;
    await scene.time.pass(20_000);
    await scene.load(phone);
    laptop.clockAheadMs += clockChangeMs;
    scene.server.drain();
    await scene.time.pass(2000);
    await laptop.unload();
    await scene.load(laptop, "reload");
    const idleSeconds = sentBy(laptop, "hello").map((hello) => Math.floor(Number(hello.idle_ms) / 1000));
    assert.deepEqual(idleSeconds, [0, 21, 22]);
    await scene.publish(TOAST);
    assert.deepEqual([screenOf(laptop), screenOf(phone)], [[], ["toast"]]);
  });
}

for (const call of ["close", "setVisible"] as const) {
  scenario(`S1: ${call} releases the device, but hiding the page does not`, async (scene) => {
    const { laptop, phone } = scene;
    await scene.load(phone);
    await scene.publish(SURVEY);
    await phone.hide();
    await scene.time.pass(2000);
    assert.deepEqual(screenOf(laptop), []);
    await phone.run(({ engage }) => void (call === "close" ? engage.close() : engage.setVisible(false)));
    await scene.time.pass(MOMENT_MS);
    assert.deepEqual(sentBy(phone, "visible").map(({ release }) => release), [undefined, true]);
    assert.deepEqual(screenOf(laptop), ["survey"]);
  });
}

scenario("S2: a sleep interrupts the second after which a message is acked", async (scene) => {
  const { laptop } = scene;
  await scene.publish(TOAST);
  await scene.sleep(laptop, 10_000);
  await scene.time.pass(950);
  assert.equal(sentBy(laptop, "ack").length, 0);
  await scene.time.pass(1500);
  assert.equal(sentBy(laptop, "ack").length, 1);
});

scenario("S2: acks are sent after the clock was set back", async (scene) => {
  scene.laptop.clockAheadMs -= HOUR_MS;
  await scene.publish(TOAST);
  await scene.time.pass(1500);
  assert.equal(scene.server.deliveries.get("toast")?.state, "completed");
});

scenario("S3: only the pong to the latest ping confirms a view", async (scene) => {
  const { laptop, server } = scene;
  await scene.publish(PROMPT);
  server.answersPings = false;
  await scene.sleep(laptop, 10_000);
  await scene.time.pass(1100);
  const ref = Number(sentBy(laptop, "ping").at(-1)?.ref);
  const sendPong = async (pongRef: number | undefined): Promise<void> => {
    laptop.network.socket?.connection.send({ type: "pong", ref: pongRef, server_time: scene.time.now });
    await scene.time.pass(MOMENT_MS);
  };
  await sendPong(undefined);
  await sendPong(ref + 1);
  assert.deepEqual(screenOf(laptop), []);
  await sendPong(ref);
  assert.deepEqual(screenOf(laptop), ["prompt"]);
});

scenario("S3: an offer and a pong that have waited in the socket during a sleep open nothing", async (scene) => {
  const { laptop, server } = scene;
  const opened = scene.record(laptop);
  laptop.sleep();
  server.publish(SURVEY);
  laptop.network.socket?.connection.send({ type: "pong", server_time: scene.time.now });
  laptop.network.socket?.die();
  server.end("survey", "withdrawn");
  await scene.time.pass(2 * HOUR_MS);
  laptop.wake();
  await scene.time.pass(MOMENT_MS);
  await scene.publish(TOAST);
  await scene.time.pass(7000);
  assert.deepEqual([...opened], ["toast"]);
});

scenario("S3: a waiting view does not open when the views notice the page's return before the client", async (scene) => {
  const { laptop, server } = scene;
  await scene.publish({ ...SURVEY, payload: { kind: "survey", where: "/reports" } });
  await laptop.hide();
  await scene.time.pass(MOMENT_MS);
  const opened = scene.record(laptop);
  laptop.network.set("down");
  server.end("survey", "withdrawn");
  await laptop.run((page) => Object.assign(page, { path: "/reports" }));
  await laptop.show();
  await scene.time.pass(2000);
  assert.deepEqual([...opened], []);
});

for (const [name, clockChangeMs] of [["", 0], [", also after the clock was set back", -HOUR_MS]] as const) {
  scenario(`S3: a page that is restored offline drops a survey that a later page has answered${name}`, async (scene) => {
    const { laptop } = scene;
    await scene.publish(SURVEY);
    await scene.respond(laptop, "continue");
    await laptop.unload(true);
    laptop.clockAheadMs += clockChangeMs;
    await scene.load(laptop);
    await scene.respond(laptop, "dismiss");
    laptop.network.set("down");
    await laptop.unload();
    const opened = scene.record(laptop);
    await laptop.restore();
    await scene.time.pass(2000);
    assert.deepEqual([...opened], []);
  });
}

scenario("S3: a page that is restored offline continues a survey that the user has begun", async (scene) => {
  const { laptop } = scene;
  await scene.publish(SURVEY);
  await scene.respond(laptop, "continue");
  await laptop.unload(true);
  await scene.load(laptop);
  laptop.network.set("down");
  await laptop.unload();
  await laptop.restore();
  await scene.time.pass(2000);
  assert.deepEqual(screenOf(laptop), ["survey"]);
});

test("S4: the fake server marks an offer as urgent if it has priority 100 and at most five minutes", async () => {
  const world = new World();
  const client = await world.connect().open();
  world.server.publish("ann", { id: "window", priority: 100, window: "5m" });
  world.server.publish("ann", { id: "ttl", priority: 100, ttl: "30s" });
  world.server.publish("ann", { id: "long", priority: 100, window: "6m" });
  world.server.publish("ann", { id: "low", priority: 99, ttl: "30s" });
  await client.offered("low");
  assert.deepEqual(client.offers.filter(({ urgent }) => urgent).map(({ id }) => id), ["window", "ttl"]);
  await world.clock.pass(60_000);
  assert.equal(client.engage.deliveries.length, 4, "nothing expires automatically");
  await world.end();
});

for (const [name, clockChangeMs] of [["offline", 0], ["offline after the clock was set back", -HOUR_MS]] as const) {
  scenario(`S5: a ttl removes a settled toast ${name}`, async (scene) => {
    const { laptop } = scene;
    await scene.publish({ ...TOAST, ttlMs: 30_000 });
    await scene.time.pass(2000);
    laptop.network.set("down");
    laptop.clockAheadMs += clockChangeMs;
    await scene.time.pass(27_000);
    assert.deepEqual(screenOf(laptop), ["toast"]);
    await scene.time.pass(1000);
    assert.deepEqual(screenOf(laptop), []);
  });
}

scenario("S5: a delivery expires, also if its view notices the end before the client's timer does", async (scene) => {
  const { laptop } = scene;
  await scene.publish({ ...SURVEY, ttlMs: 10_000 });
  const [view] = laptop.page?.views.open() ?? [];
  laptop.network.set("down");
  await scene.time.pass(8000);
  // This ends the ttl before the timer fires. A jump of three seconds would count as a sleep.
  laptop.clockAheadMs += 2000;
  await scene.time.pass(MOMENT_MS);
  assert.deepEqual([screenOf(laptop), view?.delivery.signal.reason], [[], "expired"]);
});

scenario("S5: a waiting view still opens after the clock was set forward", async (scene) => {
  const { laptop } = scene;
  await scene.publish({ ...TOAST, payload: { kind: "toast", delay: 3 }, windowMs: 60_000 });
  laptop.clockAheadMs += HOUR_MS;
  await scene.time.pass(4000);
  assert.deepEqual(screenOf(laptop), ["toast"]);
});

scenario("S5: a sleep counts towards the ttl", async (scene) => {
  const { laptop } = scene;
  await scene.publish({ ...TOAST, ttlMs: 30_000 });
  laptop.network.set("down");
  await scene.sleep(laptop, 60_000);
  await scene.time.pass(1100);
  assert.deepEqual(screenOf(laptop), []);
});

scenario("S5: a survey that the user has begun outlasts its ttl only while offline", async (scene) => {
  const { laptop } = scene;
  await scene.publish({ ...SURVEY, ttlMs: 10_000 });
  await scene.respond(laptop, "type");
  laptop.network.set("down");
  await scene.time.pass(20_000);
  assert.deepEqual(screenOf(laptop), ["survey"]);
  laptop.network.set("up");
  await scene.time.pass(60_000);
  assert.deepEqual(screenOf(laptop), []);
});
