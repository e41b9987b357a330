/**
 * A capped offer that no listener accepts stays deferred in the client.
 */
import assert from "node:assert/strict";
import { afterEach, beforeEach, test } from "node:test";
import type { Engage } from "@engage/client";
import { accepting } from "../src/deliveries/view-gate.ts";
import { World } from "./lib/setup.ts";

let world: World;
let engage: Engage;
let drawn: string[];

beforeEach(() => {
  world = new World();
  drawn = [];
  // The fake server has no cap, so the socket marks the offers of the ID `capped`.
  class CappingSocket extends world.server.environment.WebSocket {
    constructor(url: string, protocols: string[]) {
      super(url, protocols);
      let listener: (event: { data: string }) => void;
      Object.defineProperty(this, "onmessage", {
        get: () => (event: { data: string }) => listener?.({ data: event.data.replace('"offer","id":"capped"', '$&,"capped":true') }),
        set: (next) => (listener = next),
      });
    }
  }
  ({ engage } = world.connect({ environment: { WebSocket: CappingSocket } }, false));
  engage.on("offer", accepting((payload) => payload === "banner", ({ id }) => void drawn.push(id)));
});
afterEach(() => world.end());

const deferrals = (): unknown[] => world.heard("defer").map(({ id, deferred }) => [id, deferred]);

async function publishCustom(id: string): Promise<void> {
  world.server.publish("ann", { id, payload: "custom", group: id });
  await world.clock.pass(10_000);
}

test("a custom payload is deferred once, and resumes for a later listener", async () => {
  await publishCustom("capped");
  engage.look();
  await world.clock.pass(60_000);
  assert.deepEqual([deferrals(), engage.deliveries], [[["capped", true]], []]);
  engage.on("offer", () => {});
  await world.until(() => engage.deliveries[0]?.capped);
  assert.deepEqual(deferrals(), [["capped", true], ["capped", false]]);
});

test("a custom payload resumes after an edit that the views can draw", async () => {
  await publishCustom("capped");
  assert.deepEqual(drawn, []);
  world.server.update("ann", "capped", "banner");
  await world.until(() => drawn.length);
});

test("a custom payload that is only grouped is not deferred", async () => {
  await publishCustom("grouped");
  assert.deepEqual([deferrals(), drawn], [[], ["grouped"]]);
});
