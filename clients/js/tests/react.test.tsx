/**
 * The hooks, drawn into a string and, with a small stand-in for a page, by the client renderer.
 */
import assert from "node:assert/strict";
import { afterEach, beforeEach, test } from "node:test";
import { connect, type Delivery } from "@engage/client";
import { EngageProvider, useConnect, useDeliveries, useDelivery, useEngage, useEngageState, useNotices, useTrack } from "@engage/client/react";
import { act, type ReactNode, StrictMode, useEffect, useLayoutEffect, useState } from "react";
import { renderToString } from "react-dom/server";
import { claimsOf } from "../src/protocol/token.ts";
import { create } from "./lib/render.ts";
import { World } from "./lib/setup.ts";

let world: World;
beforeEach(() => {
  world = new World();
  (globalThis as { IS_REACT_ACT_ENVIRONMENT?: boolean }).IS_REACT_ACT_ENVIRONMENT = true;
});
afterEach(() => world.end());

const start = (show?: number) => connect({ url: world.server.url, getToken: () => world.server.token("ann"), device: "phone", show, environment: world.environment });

test("on a server nothing is drawn, and nothing fails", () => {
  const engage = start();
  const List = (): ReactNode => useDeliveries().map(({ id }) => <p key={id}>{id}</p>);
  const State = (): ReactNode => useEngageState().name;
  const text = renderToString(
    <EngageProvider engage={engage}>
      <List />
      <State />
    </EngageProvider>,
  );
  assert.equal(text, "connecting");
  return engage.close();
});

test("the page takes over what the server rendered, also when its client is further by then", async () => {
  const engage = start();
  await world.until(() => (engage.on("state", () => {}), engage.state.name === "open"));
  const State = (): ReactNode => JSON.stringify(useEngageState());
  const tree = (client: typeof engage): ReactNode => (
    <EngageProvider engage={client}>
      <State />
    </EngageProvider>
  );
  assert.equal(renderToString(tree(engage)), renderToString(tree(start())));
  await engage.close();
});

test("a client that is made while something is rendered takes nothing from anybody", async () => {
  world.server.publish("ann", { id: "nps" });
  let made = 0;
  const Maker = (): ReactNode => {
    const [engage] = useState(() => (made++, start()));
    return <EngageProvider engage={engage}>{null}</EngageProvider>;
  };
  for (let request = 0; request < 10; request++) renderToString(<Maker />);
  const view = await create(
    <StrictMode>
      <Maker />
    </StrictMode>,
  );
  await world.clock.pass(10_000);
  assert.deepEqual([made >= 12, world.server.received, world.server.delivery("ann", "nps")?.offers], [true, [], 0]);
  await view.unmount();
});

test("a component owns the client of the person who is signed in", async () => {
  for (const user of ["ann", "bob"]) world.server.publish(user, { id: `for ${user}`, steps: 2 });
  const Offers = (): ReactNode => useDeliveries().map(({ id }) => id).join();
  const App = ({ user }: { user: string | null }): ReactNode => {
    const engage = useConnect({ user, url: world.server.url, getToken: () => world.server.token(String(user)), device: "phone", environment: world.environment });
    return (
      <EngageProvider engage={engage}>
        <Offers />
      </EngageProvider>
    );
  };
  assert.equal(renderToString(<App user="ann" />), "");
  const draw = (user: string | null): ReactNode => (
    <StrictMode>
      <App user={user} />
    </StrictMode>
  );
  const view = await create(draw("ann"));
  await act(() => world.until(() => view.text() === "for ann"));
  await view.draw(draw("ann"));
  await view.draw(draw("bob"));
  await act(() => world.until(() => view.text() === "for bob"));
  assert.deepEqual(world.server.connections.map(({ user }) => user), ["bob"]);
  await view.draw(draw(null));
  await act(() => world.clock.pass(1_000));
  assert.deepEqual([view.text(), world.server.connections], ["", []]);
  await view.draw(draw("ann"));
  await act(() => world.until(() => view.text() === "for ann"));
  await view.unmount();
  await world.until(() => !world.server.connections.length);
});

test("refreshToken in a layout effect uses the new getToken, and precedes a child's event", async () => {
  let select = (_workspace: string): void => {};
  const Page = ({ workspace }: { workspace: string }): ReactNode => {
    const track = useTrack();
    useEffect(() => void track("opened"), [track, workspace]);
    return null;
  };
  const App = (): ReactNode => {
    const [workspace, setWorkspace] = useState("acme");
    select = setWorkspace;
    const getToken = (): string => world.server.token("ann", { tags: { workspace } });
    const engage = useConnect({ url: world.server.url, getToken, device: "phone", environment: world.environment });
    useLayoutEffect(() => {
      engage.refreshToken();
      // After a slow commit, React yields before it runs the other effects.
      const endsAt = performance.now() + 10;
      while (performance.now() < endsAt);
    }, [workspace]);
    return (
      <EngageProvider engage={engage}>
        <Page workspace={workspace} />
      </EngageProvider>
    );
  };
  const view = await create(<App />);
  await act(() => world.until(() => world.heard("track").length === 1));
  // `act` would run all effects before the next microtask.
  (globalThis as { IS_REACT_ACT_ENVIRONMENT?: boolean }).IS_REACT_ACT_ENVIRONMENT = false;
  select("bigco");
  await world.until(() => world.heard("track").length === 2);
  (globalThis as { IS_REACT_ACT_ENVIRONMENT?: boolean }).IS_REACT_ACT_ENVIRONMENT = true;
  const sent = world.server.received.filter(({ type }) => /^(hello|token|track)$/.test(type as string));
  assert.deepEqual(sent.map(({ type, token }) => (token ? claimsOf(token as string).tags?.workspace : type)), ["acme", "track", "bigco", "track"]);
  await view.unmount();
});

test("a component without a provider is told what is missing", () => {
  const Lost = (): ReactNode => useEngage().state.name;
  assert.throws(() => renderToString(<Lost />), /EngageProvider/);
});

test("what is to be shown is drawn, says that it is shown, and goes when it is over", async () => {
  world.server.publish("ann", { id: "nps", payload: "Two questions", steps: 2 });
  const engage = start(1);
  let current: Delivery | undefined;
  const Survey = (): ReactNode => {
    current = useDelivery();
    return current ? `${String(current.payload)}: ${current.nextStep} of ${current.steps}, ${current.state}` : "nothing";
  };
  const view = await create(
    <StrictMode>
      <EngageProvider engage={engage}>
        <Survey />
      </EngageProvider>
    </StrictMode>,
  );
  await act(() => world.until(() => world.server.delivery("ann", "nps")?.state === "shown"));
  await act(() => world.clock.settle());
  assert.equal(view.text(), "Two questions: 1 of 2, shown");
  await act(async () => {
    await current?.step(1, { q1: 9 });
  });
  assert.equal(view.text(), "Two questions: 2 of 2, in_progress");
  await act(async () => {
    await current?.complete();
  });
  assert.equal(view.text(), "nothing");
  await view.unmount();
  await engage.close();
});

test("an edit is drawn by itself", async () => {
  world.server.publish("ann", { id: "nps", payload: "Tow questions", steps: 2 });
  const engage = start(1);
  const Survey = (): ReactNode => String(useDelivery()?.payload);
  const view = await create(
    <EngageProvider engage={engage}>
      <Survey />
    </EngageProvider>,
  );
  await act(() => world.until(() => world.server.delivery("ann", "nps")?.state === "shown"));
  assert.equal(view.text(), "Tow questions");
  await act(async () => {
    world.server.update("ann", "nps", "Two questions");
    await world.clock.settle();
  });
  assert.equal(view.text(), "Two questions");
  assert.equal(world.heard("ack").length, 1, "it is not shown anew");
  await view.unmount();
  await engage.close();
});

test("notices call the latest listener", async () => {
  const engage = start();
  const seen: string[] = [];
  const Listener = ({ prefix }: { prefix: string }): ReactNode => {
    useNotices(({ id }) => seen.push(prefix + id));
    return null;
  };
  const tree = (prefix: string): ReactNode => (
    <EngageProvider engage={engage}>
      <Listener prefix={prefix} />
    </EngageProvider>
  );
  const view = await create(tree("a "));
  await act(() => world.until(() => engage.state.name === "open"));
  await view.draw(tree("b "));
  world.server.notice("ann", "flash");
  await act(() => world.clock.settle());
  assert.deepEqual(seen, ["b flash"]);
  await view.unmount();
  world.server.notice("ann", "again");
  await world.clock.settle();
  assert.deepEqual(seen, ["b flash"]);
  await engage.close();
});

test("useTrack in a mount effect tracks once for each signed-in user", async () => {
  const Page = (): ReactNode => {
    const track = useTrack();
    useEffect(() => void track("viewed"), [track]);
    return null;
  };
  const App = ({ user }: { user: string | null }): ReactNode => (
    <EngageProvider engage={useConnect({ user, url: world.server.url, getToken: () => world.server.token(user ?? ""), environment: world.environment })}>
      <Page />
    </EngageProvider>
  );
  const view = await create(<App user={null} />);
  for (const user of ["ann", "bob"]) {
    await view.draw(<App user={user} />);
    await act(() => world.clock.pass(1_000));
  }
  assert.deepEqual(["ann", "bob"].map((user) => world.server.events(user).length), [1, 1]);
  await view.unmount();
});

for (const kind of ["token", "getToken"]) {
  test(`useConnect logs a rejected ${kind} once`, async (context) => {
    const token = world.server.token("ann");
    world.server.revoke(token);
    const identity = kind === "token" ? { token } : { getToken: () => token };
    const App = (): ReactNode => useConnect({ url: world.server.url, environment: world.environment, ...identity }).user;
    const logged: string[] = [];
    context.mock.method(console, "error", (line: string) => logged.push(line));
    const view = await create(<App />);
    await act(() => world.clock.pass(120_000));
    assert.equal(logged.filter((line) => /^engage: .* rejected/.test(line)).length, 1);
    await view.unmount();
  });
}

test("useConnect logs nothing if a renewal replaces an expired token", async (context) => {
  const getToken = (why: string): string => world.server.token("ann", why === "refused" ? {} : { exp: 1 });
  const App = (): ReactNode => useConnect({ url: world.server.url, environment: world.environment, getToken }).user;
  const logged: string[] = [];
  context.mock.method(console, "error", (line: string) => logged.push(line));
  const view = await create(<App />);
  await act(() => world.until(() => world.server.connections.length));
  assert.deepEqual(logged.filter((line) => line.startsWith("engage:")), []);
  await view.unmount();
});
