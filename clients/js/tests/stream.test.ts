/**
 * Server-sent events and posts, where WebSockets can't be had.
 */
import assert from "node:assert/strict";
import { afterEach, beforeEach, test } from "node:test";
import type { Environment } from "@engage/client";
import { store } from "./lib/browser.ts";
import { outcome, World } from "./lib/setup.ts";

let world: World;
beforeEach(() => {
  world = new World();
});
afterEach(() => world.end());

const survey = { id: "nps", steps: 3 };

test("a stream does all that a WebSocket does", async () => {
  world.server.publish("ann", survey);
  const client = world.connect({ transport: "stream" });
  const delivery = await client.offered("nps");
  assert.equal((await delivery.step(1, { q1: 9 })).step, 1);
  world.server.loseNextConfirm();
  const answer = outcome(delivery.step(2));
  await world.clock.pass(500);
  world.server.cut();
  await world.until(() => answer.isSettled);
  assert.equal(answer.value?.step, 2);
  assert.deepEqual(client.ids, ["nps"]);
  world.server.withdraw("ann", "nps");
  await world.until(() => delivery.signal.aborted);
});

test("where WebSockets are blocked the client finds the stream, and remembers it", async () => {
  const storage = store();
  world.server.blockWebSockets();
  const first = await world.connect({ storage }).open();
  assert.equal(first.engage.state.name === "open" && first.engage.state.transport, "stream");
  await first.engage.close();
  const states: string[] = [];
  const second = world.connect({ storage });
  second.engage.on("state", (state) => "transport" in state && states.push(`${state.name} ${state.transport}`));
  await second.open();
  assert.deepEqual(states, ["connecting stream", "open stream"]);
  await second.engage.close();
  world.server.blockWebSockets(false);
  await world.clock.pass(3_600_000);
  const third = await world.connect({ storage }).open();
  assert.equal(third.engage.state.name === "open" && third.engage.state.transport, "websocket", "an hour later it tries again");
});

test("a platform without WebSocket uses the stream at once", async () => {
  const client = await world.connect({ environment: { WebSocket: undefined } }).open();
  assert.equal(client.engage.state.name === "open" && client.engage.state.transport, "stream");
  assert.equal(world.heard("hello").length, 1);
});

test("a platform without streams, like React Native, stays with WebSockets", async () => {
  const client = world.connect({ environment: { fetch: undefined } });
  world.server.blockWebSockets();
  await world.clock.pass(60_000);
  world.server.blockWebSockets(false);
  await client.open();
  assert.equal(client.engage.state.name === "open" && client.engage.state.transport, "websocket");
});

/** A `fetch` that gives these answers, and notes what it was asked. */
function answering(...answers: (() => Response | Promise<Response>)[]): { fetch: Environment["fetch"]; asked: { path: string; body: string }[] } {
  const asked: { path: string; body: string }[] = [];
  const fetch: Environment["fetch"] = (input, init) => {
    asked.push({ path: new URL(String(input)).pathname, body: String(init?.body) });
    return Promise.resolve((answers.shift() ?? (() => new Response(null, { status: 503 })))());
  };
  return { fetch, asked };
}

test("a status that says why is taken at its word", async () => {
  const codes: Record<number, string> = { 401: "unauthorized", 403: "forbidden", 503: "unavailable" };
  const problem = (status: number) => () => new Response(JSON.stringify({ code: codes[status] }), { status });
  const forbidden = answering(problem(403));
  const client = world.connect({ transport: "stream", environment: { fetch: forbidden.fetch } });
  await world.until(() => client.engage.state.name === "closed");
  assert.equal(client.engage.state.name === "closed" && client.engage.state.code, "forbidden");
  const refused: string[] = [];
  const unauthorized = answering(problem(401), problem(503), problem(503));
  world.connect({ transport: "stream", environment: { fetch: unauthorized.fetch }, getToken: (why) => (refused.push(why), world.server.token("ann")) });
  await world.until(() => unauthorized.asked.length >= 3);
  assert.deepEqual(refused, ["start", "refused"], "503 says nothing about the token");
});

test("why a token is refused is told in the node's own words, with its hint", async () => {
  const detail = "the token's exp is in ms; hint: exp, nbf and iat are in seconds since the epoch";
  const problem = { type: "about:blank", title: "The token is not valid.", status: 401, detail, code: "unauthorized" };
  const { fetch } = answering(() => new Response(JSON.stringify(problem), { status: 401 }));
  const client = world.connect({ transport: "stream", environment: { fetch }, getToken: undefined, token: world.server.token("ann", { exp: 2e12 }) });
  await world.until(() => client.engage.state.name === "closed");
  assert.deepEqual(client.engage.state, { name: "closed", code: "unauthorized", reason: detail });
});

test("a no of something in between is none of the node", async () => {
  const proxy = answering(...["<h1>403 Forbidden</h1>", '{"code":"blocked"}'].map((body) => () => new Response(body, { status: 403 })));
  const client = world.connect({ transport: "stream", environment: { fetch: proxy.fetch } });
  await world.until(() => proxy.asked.length >= 3);
  assert.ok(!client.told.includes("closed"));
});

test("a stream has no connection while nobody looks, and what is said then is recorded all the same", async () => {
  world.server.publish("ann", { id: "nps", steps: 3 });
  const client = world.connect({ transport: "stream" });
  const delivery = await client.offered("nps");
  client.engage.setVisible(false);
  await world.until(() => !world.server.connections.length);
  assert.ok(client.isOpen);
  assert.equal((await Promise.all([delivery.step(1), world.until(() => delivery.confirmed === 1)]))[0].step, 1);
  await world.until(() => !world.server.connections.length);
  client.engage.setVisible(true);
  await world.until(() => world.server.connections.length === 1);
  assert.deepEqual(client.ids, ["nps"]);
});

test("what is said while nobody looks is recorded on a page without beacons, too", async (t) => {
  const before = Object.getOwnPropertyDescriptor(globalThis, "navigator");
  t.after(() => {
    for (const name of ["document", "navigator"]) Reflect.deleteProperty(globalThis, name);
    if (before) Object.defineProperty(globalThis, "navigator", before);
  });
  Object.defineProperty(globalThis, "navigator", { value: {}, configurable: true });
  Object.defineProperty(globalThis, "document", { value: Object.assign(new EventTarget(), { visibilityState: "visible" }), configurable: true });
  Reflect.deleteProperty(world.server.environment, "sendBeacon");
  world.server.publish("ann", survey);
  const client = world.connect({ transport: "stream", environment: { window: new EventTarget() as Environment["window"], BroadcastChannel: undefined } });
  const delivery = await client.offered("nps");
  client.engage.setVisible(false);
  await world.until(() => !world.server.connections.length);
  assert.equal((await Promise.all([delivery.step(1), world.until(() => delivery.confirmed === 1)]))[0].step, 1);
});

test("that nobody looks is said before a stream rests: what it showed comes up elsewhere at once", async () => {
  world.server.publish("ann", survey);
  const laptop = world.connect({ device: "laptop", transport: "stream" });
  await laptop.offered("nps");
  const phone = await world.connect().open();
  laptop.engage.setVisible(false);
  await world.clock.settle();
  assert.deepEqual([phone.ids, world.server.connections.map(({ device }) => device)], [["nps"], ["phone"]]);
});

test("a stream that rests is not missed, whatever its token says, and comes back with a new one", async () => {
  const asked: string[] = [];
  const getToken = (why: string): string => (asked.push(why), world.server.token("ann", { exp: Math.ceil(world.clock.now / 1_000) + 600 }));
  const client = await world.connect({ transport: "stream", getToken }).open();
  client.engage.setVisible(false);
  await world.until(() => !world.server.connections.length);
  await world.clock.pass(3_600_000);
  assert.deepEqual([world.heard("hello").length, asked, client.told], [1, ["start"], ["connecting", "open"]]);
  client.engage.setVisible(true);
  await world.until(() => world.server.connections.length);
  assert.deepEqual(asked, ["start", "expiring"]);
});

test("what came while nobody looked is shown when the stream is back, unless it was done elsewhere meanwhile", async () => {
  for (const id of ["done", "left"]) world.server.publish("ann", { id, targets: "all" });
  const laptop = await world.connect({ device: "laptop", transport: "stream", visible: false }).open();
  await world.until(() => !world.server.connections.length);
  const phone = world.connect();
  await (await phone.offered("done")).complete();
  await phone.engage.close();
  laptop.engage.setVisible(true);
  await laptop.offered("left");
  assert.deepEqual(laptop.ids, ["left"]);
});

/** The server's own `fetch`, but that the next post of each of these types is answered as while the user's shard has no owner. */
const withoutOwner = (types: Set<string>): Environment["fetch"] => {
  const { fetch } = world.environment as Environment;
  return async (input, init) => {
    if (!String(input).endsWith("/v1/messages")) return fetch(input, init);
    const { messages, ...who } = JSON.parse(String(init?.body)) as { messages: { type: string }[] };
    const taken = messages.filter(({ type }) => !types.delete(type));
    const answers = (await (await fetch(input, { ...init, body: JSON.stringify({ ...who, messages: taken }) })).json()) as object[];
    const refusal = { type: "error", code: "unavailable", message: "the user's shard can't be reached now; hint: send it again in a second", retry: true };
    return new Response(JSON.stringify([...messages.slice(taken.length).map(() => refusal), ...answers]));
  };
};

test("a change of visibility is repeated until the node has taken it", async () => {
  const types = new Set<string>();
  world.server.publish("ann", survey);
  const client = world.connect({ transport: "stream", environment: { fetch: withoutOwner(types) } });
  const delivery = await client.offered("nps");
  // As long as something is to be said, the stream stays.
  world.server.refuseNext("unavailable", true);
  const answer = outcome(delivery.step(1));
  await world.clock.settle();
  types.add("visible");
  client.engage.setVisible(false);
  await world.clock.pass(1_000);
  assert.deepEqual([types.size, world.heard("visible").length], [0, 0], "not at once");
  await world.until(() => world.heard("visible").length === 1 && answer.isSettled, 5_000);
  assert.equal(world.heard("hello").length, 1);
});

test("a newer token is said until the node has taken it", async () => {
  const types = new Set(["token"]);
  const getToken = (): string => world.server.token("ann", { exp: Math.ceil(world.clock.now / 1_000) + 20 });
  await world.connect({ transport: "stream", environment: { fetch: withoutOwner(types) }, getToken }).open();
  await world.until(() => !types.size, 20_000);
  assert.equal(world.heard("token").length, 0);
  await world.until(() => world.heard("token").length, 5_000);
  assert.equal(world.heard("hello").length, 1);
});

test("what is said right before the client is closed is recorded", async () => {
  world.server.publish("ann", survey);
  const client = world.connect({ transport: "stream" });
  void (await client.offered("nps")).complete();
  await client.engage.close();
  await world.clock.settle();
  assert.deepEqual([world.server.delivery("ann", "nps")?.state, world.server.connections.length], ["completed", 0]);
});

test("an answer that is late takes back nothing that another device has done since", async () => {
  const { fetch, setTimeout } = world.environment as Environment;
  const slow: Environment["fetch"] = async (input, init) => {
    const answer = await fetch(input, init);
    if (String(input).endsWith("/v1/messages")) await new Promise<void>((resolve) => setTimeout(resolve, 300));
    return answer;
  };
  world.server.publish("ann", { ...survey, targets: "all" });
  const here = await world.connect({ device: "laptop", transport: "stream", environment: { fetch: slow } }).offered("nps");
  const there = await world.connect().offered("nps");
  const answer = outcome(here.step(1, { q1: 9 }));
  await world.clock.settle();
  await there.step(2, { q1: 9, q2: 1 });
  await world.until(() => answer.isSettled);
  assert.deepEqual([here.confirmed, here.nextStep, here.data], [2, 3, { q1: 9, q2: 1 }]);
});

test("a post that is never answered keeps nothing back for long", async () => {
  const { fetch } = world.environment as Environment;
  let hangs = false;
  const hanging: Environment["fetch"] = (input, init) => {
    if (!hangs || !String(input).endsWith("/v1/messages")) return fetch(input, init);
    hangs = false;
    return new Promise(() => {});
  };
  world.server.publish("ann", survey);
  const client = world.connect({ transport: "stream", environment: { fetch: hanging } });
  const delivery = await client.offered("nps");
  hangs = true;
  void delivery.step(1);
  await world.clock.settle();
  const answer = outcome(delivery.complete());
  await world.until(() => answer.isSettled, 15_000);
  assert.equal(answer.value?.state, "completed");
});

test("posts that are never answered keep a closed client alive for as long as one of them, and no longer", async () => {
  const { fetch } = world.environment as Environment;
  const hanging: Environment["fetch"] = (input, init) => {
    if (!String(input).endsWith("/v1/messages")) return fetch(input, init);
    const signal = init?.signal as AbortSignal;
    return new Promise((_, reject) => {
      if (signal.aborted) reject(signal.reason);
      signal.addEventListener("abort", () => reject(signal.reason));
    });
  };
  world.server.publish("ann", { id: "nps", steps: 9 });
  const client = world.connect({ transport: "stream", environment: { fetch: hanging } });
  const delivery = await client.offered("nps");
  for (let step = 1; step <= 5; step++) void delivery.step(step);
  await client.engage.close();
  await world.clock.pass(10_000);
  assert.deepEqual([world.clock.pending, world.server.connections.length], [0, 0]);
});

test("that nobody looked is not said any more on a newer stream, which knows better", async () => {
  const { fetch, setTimeout } = world.environment as Environment;
  let isSlow = false;
  const slow: Environment["fetch"] = async (input, init) => {
    const answer = await fetch(input, init);
    if (isSlow && String(input).endsWith("/v1/messages")) {
      isSlow = false;
      await new Promise<void>((resolve) => setTimeout(resolve, 4_000));
    }
    return answer;
  };
  world.server.publish("ann", survey);
  const client = world.connect({ transport: "stream", environment: { fetch: slow } });
  const delivery = await client.offered("nps");
  isSlow = true;
  void delivery.step(1);
  await world.clock.pass(500);
  client.engage.setVisible(false);
  await world.clock.pass(500);
  client.engage.reconnect();
  client.engage.setVisible(true);
  await world.clock.pass(10_000);
  assert.deepEqual(world.server.connections.map(({ visible }) => visible), [true]);
});

test("a stream that says nothing any more is left, however many posts are answered", async () => {
  world.server.publish("ann", { id: "nps", steps: 90 });
  const client = world.connect({ transport: "stream" });
  const delivery = await client.offered("nps");
  for (let step = 1; step <= 10; step++) {
    await delivery.step(step);
    await world.clock.pass(6_000);
  }
  assert.equal(world.heard("hello").length, 2);
});

const welcome = { type: "welcome", user: "ann", device: "phone", connection: "c", node: "n", window: { id: "w", opened_at: 0, closes_at: 1 }, server_time: 0, heartbeat_ms: 25_000, max_in_flight: 16, acks: [], dismissals: [], features: [] };

test("a platform that can't read a token, like an older React Native, connects all the same", async (t) => {
  const before = Object.getOwnPropertyDescriptor(globalThis, "atob") as PropertyDescriptor;
  const getToken = ((token) => () => token)(world.server.token("ann"));
  t.after(() => Object.defineProperty(globalThis, "atob", before));
  Reflect.deleteProperty(globalThis, "atob");
  const body = new ReadableStream({
    start: (controller) => controller.enqueue(new TextEncoder().encode(`data: ${JSON.stringify([welcome, { type: "caught_up" }])}\n\n`)),
  });
  const client = await world.connect({ transport: "stream", getToken, environment: { fetch: answering(() => new Response(body)).fetch } }).open();
  assert.equal(typeof atob, "undefined");
  await client.engage.close();
});

test("events that come in pieces, in any cut, are put together", async () => {
  const offer = { type: "offer", id: "tür", window: "w", scope: "user", offer: 1, step: 1, steps: 2, settle_on: "completed", data: null, payload: "€", priority: 0, expires_in_ms: 1, at: 0 };
  const bytes = new TextEncoder().encode(`:\n\ndata: ${JSON.stringify(welcome)}\n\n:\n\ndata:${JSON.stringify([offer, { type: "caught_up" }])}\n\n`);
  for (const size of [1, 2, 3, 7, 64, 10_000]) {
    const pieces = Array.from({ length: Math.ceil(bytes.length / size) }, (_, n) => bytes.slice(n * size, (n + 1) * size));
    const body = new ReadableStream<Uint8Array>({
      pull(controller) {
        const piece = pieces.shift();
        if (piece) controller.enqueue(piece);
      },
    });
    const client = world.connect({ transport: "stream", environment: { fetch: answering(() => new Response(body)).fetch } });
    assert.equal((await client.offered("tür")).payload, "€", `in pieces of ${size}`);
    await client.engage.close();
  }
});

test("a stream that makes no sense is left", async () => {
  const nonsense = answering(() => new Response("data: {nonsense\n\n"));
  const client = world.connect({ transport: "stream", environment: { fetch: nonsense.fetch } });
  await world.until(() => client.engage.state.name === "waiting");
  assert.equal(client.engage.state.name === "waiting" && client.engage.state.code, "lost");
});

test("posts go one after the other, under the device and token of the stream", async () => {
  world.server.publish("ann", survey);
  let open = 0;
  const { fetch } = world.environment as Environment;
  const bodies: { token: string; device: string }[] = [];
  const counting: Environment["fetch"] = async (input, init) => {
    if (!String(input).endsWith("/v1/messages")) return fetch(input, init);
    bodies.push(JSON.parse(String(init?.body)) as { token: string; device: string });
    assert.equal(++open, 1, "one at a time");
    await world.clock.settle();
    const answer = await fetch(input, init);
    open--;
    return answer;
  };
  const client = world.connect({ transport: "stream", environment: { fetch: counting } });
  const delivery = await client.offered("nps");
  await Promise.all([delivery.shown(), delivery.step(1), delivery.step(2)]);
  assert.ok(bodies.length > 0 && bodies.every(({ token, device }) => token === world.server.token("ann") && device === "phone"));
});
