/**
 * The server merges a device's offline answers with those of another device, and the stored answers win.
 */
import assert from "node:assert/strict";
import { afterEach, beforeEach, test } from "node:test";
import type { Delivery } from "@engage/client";
import { type Client, World } from "./lib/setup.ts";

const OWN = { a: 9, b: "phone", c: "phone" };
const MERGED = { a: 9, b: "laptop" };

let world: World;
let client: Client;
let delivery: Delivery;
/** The latest ack or dismissal. The fake server does not get them, so that each test can respond itself. */
let sent: { ref: number };
let receive: (messages: object[]) => void;

beforeEach(async () => {
  world = new World();
  world.server.publish("ann", { id: "nps", steps: 4, settle_on: "completed" });
  class Intercepted extends world.server.environment.WebSocket {
    override send(text: string): void {
      receive = (messages) => this.onmessage?.({ data: JSON.stringify(messages) } as never);
      const word = [JSON.parse(text)].flat().find(({ type }) => type === "ack" || type === "dismiss");
      if (word) sent = word;
      else super.send(text);
    }
  }
  client = world.connect({ environment: { WebSocket: Intercepted } });
  delivery = await client.offered("nps");
});
afterEach(() => world.end());

const key = () => ({ id: "nps", window: delivery.window });
const confirm = (step: number) => ({ type: "confirm", ...key(), step, steps: 4, state: "in_progress", yours: false, settled: false, stored: false, at: 1, ref: sent.ref });
const progress = (step: number) => ({ type: "progress", ...key(), step, data: MERGED });
const offer = () => ({ type: "offer", ...key(), scope: "user", offer: 2, step: 3, steps: 4, settle_on: "completed", data: MERGED, payload: {}, priority: 0, expires_in_ms: 60_000, at: world.clock.now });

for (const step of [3, 2]) {
  for (const first of ["confirm", "progress"]) {
    test(`merged answers at step ${step} replace those of step 3, if the ${first} comes first`, async () => {
      delivery.step(3, OWN).catch(() => {});
      await world.clock.settle();
      receive(first === "confirm" ? [confirm(step), progress(step)] : [progress(step), confirm(step)]);
      await world.clock.settle();
      assert.deepEqual([delivery.nextStep, delivery.data], [step + 1, MERGED]);
      assert.ok(client.told.includes(`progress nps ${step + 1}`));
      assert.equal(client.engage.pending, 0);
    });
  }
}

test("progress at a lower step does not replace answers that are in flight", async () => {
  delivery.step(3, OWN).catch(() => {});
  await world.clock.settle();
  receive([progress(2)]);
  await world.clock.settle();
  assert.deepEqual([delivery.nextStep, delivery.data], [4, OWN]);
});

for (const action of ["complete", "dismiss"] as const) {
  test(`a survey returns with the stored answers if ${action} settles nothing`, async () => {
    delivery[action](OWN).catch(() => {});
    await world.clock.settle();
    receive([confirm(2), progress(2), offer()]);
    await world.until(() => client.offers.length === 2);
    assert.deepEqual(client.engage.deliveries.map(({ nextStep, data }) => [nextStep, data]), [[3, MERGED]]);
    assert.equal(client.engage.pending, 0);
  });
}
