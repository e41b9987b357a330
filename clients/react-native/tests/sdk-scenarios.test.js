// The shared screen scenarios, run against the built SDK and its scheduler in virtual time. The server and the renderer
// are scripted. tests/conformance/README.md describes the steps. If SCREEN_STORIES names a file, random
// stories are recorded there for the Android library.

import { writeFileSync } from "node:fs";
import { AppState, DeviceEventEmitter, TextInput } from "react-native";
import { act, create } from "react-test-renderer";
import scenarios from "../../../tests/conformance/screen-scenarios.json";
import { EngageProvider, EngageViews, useEngage } from "../dist/index.js";
import { randomStory, TICK_MS } from "./screen-stories.js";

jest.mock("@react-native-community/netinfo", () => ({ addEventListener: () => () => {} }));
jest.mock("react-native-safe-area-context", () => ({ SafeAreaInsetsContext: require("react").createContext(null) }));
jest.mock("react-native-webview", () => ({ WebView: mockRenderer() }));

const TOKEN = `e30.${Buffer.from('{"sub":"ann"}').toString("base64url")}.test`;
const STORY_COUNT = Number(process.env.SCREEN_STORY_COUNT ?? 300);
const SLOTS = { banner: "top", toast: "bottom", modal: "center", survey: "corner" };
const QUESTIONS = ["one", "two"].map((id) => ({ id, type: "text", title: id }));

/** The renderer's side of the bridge. `current` is the mounted one. */
function mockRenderer() {
  return class Renderer extends require("react").Component {
    static current;

    componentDidMount() {
      Renderer.current = this;
      this.post({ type: "ready", version: 1 });
    }

    componentWillUnmount() {
      if (Renderer.current === this) Renderer.current = undefined;
    }

    post(message) {
      this.props.onMessage({ nativeEvent: { data: JSON.stringify(message) } });
    }

    injectJavaScript(script) {
      const message = JSON.parse(JSON.parse(/\((.*)\)/.exec(script)[1]));
      if (message.type === "lock" || message.type === "unlock") this.isLocked = message.type === "lock";
      if (message.type !== "offer") return;
      Object.assign(this, { offer: message, isLocked: !!message.locked, text: message.draft?.input.one ?? "" });
      Promise.resolve().then(() => {
        this.post({ type: "size", slot: SLOTS[message.payload.kind], height: 100, closable: true });
        this.post({ type: "shown", title: message.id });
        if (message.draft) this.post({ type: "draft", draft: message.draft });
      });
    }

    use(action) {
      const { steps, step, payload } = this.offer;
      if (action === "tap" || action === "key") {
        if (this.isLocked) this.post({ type: "input", kind: action });
      } else if (action === "text") {
        if (this.offer.urgent) this.post({ type: "input", kind: "key", text: true });
      } else if (action === "type") {
        this.text += "text";
        this.post({ type: "draft", draft: { step, data: null, input: { one: this.text } } });
      } else if (!this.isLocked) {
        if (!this.isThanking) this.post(action === "answer" ? { type: "complete", step: steps } : { type: "dismiss", step: step - 1 });
        this.isThanking = action === "answer" && payload.kind === "survey";
        if (!this.isThanking) this.post({ type: "closed" });
      }
    }

    render() {
      return null;
    }
  };
}

const { WebView: Renderer } = require("react-native-webview");

class Server {
  aheadMs = 0;
  isReachable = true;
  offers = new Map();
  acked = new Set();
  pings = [];

  constructor() {
    const server = this;
    globalThis.fetch = async (_, { body }) => {
      for (const message of JSON.parse(body).messages) server.noteShown(message);
      return { text: async () => "[]" };
    };
    globalThis.WebSocket = class {
      constructor() {
        Promise.resolve().then(() => (server.isReachable ? this.onopen?.() : this.onclose?.({ code: 1006, reason: "" })));
      }

      send(text) {
        server.socket = this;
        for (const message of [JSON.parse(text)].flat()) server.receive(message);
      }

      close() {}
    };
  }

  get now() {
    return Date.now() + this.aheadMs;
  }

  send(...messages) {
    const { socket } = this;
    Promise.resolve().then(() => socket.onmessage?.({ data: JSON.stringify(messages) }));
  }

  noteShown({ type, id, step }) {
    if (type === "seen" || (type === "ack" && step === 0)) this.acked.add(id);
  }

  confirm(message) {
    this.noteShown(message);
    const { id, window, step = 0, ref } = message;
    const offer = this.offers.get(id);
    const isCompleted = message.type === "ack" && (offer.settle_on === "shown" || step === offer.steps);
    offer.final ??= (isCompleted && "completed") || (message.type === "dismiss" && "dismissed") || undefined;
    const state = offer.final ?? "shown";
    return { type: "confirm", id, window, ref, state, step: state === "completed" ? offer.steps : step, steps: offer.steps, yours: true, settled: !!offer.final, at: this.now };
  }

  receive(message) {
    if (message.type === "hello") {
      this.isReachable = false;
      const acks = message.acks.map((ack) => this.confirm({ ...ack, type: "ack" }));
      const dismissals = (message.dismissals ?? []).map((dismissal) => this.confirm({ ...dismissal, type: "dismiss" }));
      const window = { id: "w", opened_at: 0, closes_at: 0 };
      this.send({ type: "welcome", user: "ann", window, server_time: this.now, heartbeat_ms: 3_600_000, acks, dismissals, features: ["dismissals", "request"] }, { type: "caught_up" });
    } else if (message.type === "ack" || message.type === "dismiss") this.send(this.confirm(message));
    else if (message.type === "request") this.send({ type: "requested", id: message.id, ref: message.ref, result: "offered" });
    else if (message.type === "ping" && !message.ref) this.send({ type: "pong", server_time: this.now });
    else if (message.type === "ping") this.pings.push(message.ref);
    else this.noteShown(message);
  }

  message(type, { kind, where, except, delay, age_ms = 0, ...fields }) {
    const isSurvey = kind === "survey";
    const payload = { kind, where, except, delay, title: fields.id, ...(isSurvey && { questions: QUESTIONS }) };
    if (type === "notice") return { type, id: fields.id, payload, at: this.now - age_ms };
    const defaults = { window: "w", offer: 1, step: 1, steps: isSurvey ? 2 : 1, settle_on: isSurvey ? "completed" : "shown", data: null };
    const offer = { type, ...defaults, priority: fields.urgent ? 100 : 0, expires_in_ms: 86_400_000, payload, at: this.now - age_ms, ...fields };
    this.offers.set(offer.id, { ...offer });
    return offer;
  }
}

let engage;

function Probe() {
  engage = useEngage();
  return null;
}

/** Plays the steps that `story` returns, and returns them. React renders every `tickMs`. */
async function play(story, tickMs = 100) {
  const server = new Server();
  const appStateListeners = new Set();
  AppState.currentState = "active";
  AppState.addEventListener.mockImplementation((_, listener) => {
    appStateListeners.add(listener);
    return { remove: () => appStateListeners.delete(listener) };
  });
  const setKeyboard = (isOpen) => {
    TextInput.State = { currentlyFocusedInput: () => (isOpen ? {} : null), blurTextInput() {} };
    DeviceEventEmitter.emit(isOpen ? "keyboardDidShow" : "keyboardDidHide", { endCoordinates: {} });
  };
  setKeyboard(false);

  const stored = new Map();
  const storage = { getString: (key) => stored.get(key), set: (key, value) => void stored.set(key, value) };
  let heldBack = [];
  let token = TOKEN;
  const app = (screen) => (
    <EngageProvider url="http://engage.test" user="ann" getToken={() => token} storage={storage} screen={screen} when={({ id }) => !heldBack.includes(id)} onError={() => {}}>
      <Probe />
      <EngageViews />
    </EngageProvider>
  );
  /** Lets React render between the timers. */
  const wait = async (ms) => {
    for (let leftMs = ms; leftMs > 0; leftMs -= tickMs) await act(() => jest.advanceTimersByTimeAsync(Math.min(leftMs, tickMs)));
  };
  const settle = async () => {
    for (let round = 0; round < 3; round++) await act(() => jest.advanceTimersByTimeAsync(0));
  };
  const root = await act(async () => create(app("home")));

  const actions = {
    offer: (fields) => server.send(server.message("offer", fields)),
    notice: (fields) => server.send(server.message("notice", fields)),
    withdraw: (id) => server.send({ type: "withdraw", id, window: "w", reason: "withdrawn" }),
    sleep: (ms) => jest.setSystemTime(Date.now() + ms),
    set_clock(ms) {
      jest.setSystemTime(Date.now() + ms);
      server.aheadMs -= ms;
    },
    pong: (which) => server.send({ type: "pong", server_time: server.now, ref: which === "current" ? server.pings.at(-1) : -1 }),
    connection(state) {
      server.isReachable = state === "open";
      if (server.isReachable) engage.reconnect();
      else server.socket.onclose?.({ code: 1006, reason: "" });
    },
    session() {
      token = null;
      server.send({ type: "bye", code: "unauthorized", reason: "the user was signed out", after_ms: 0 });
      Promise.resolve().then(() => server.socket.onclose?.({ code: 4401, reason: "unauthorized" }));
    },
    app(state) {
      server.isReachable = false;
      AppState.currentState = state === "foreground" ? "active" : "background";
      for (const listener of [...appStateListeners]) listener(AppState.currentState);
    },
    keyboard: (state) => setKeyboard(state === "open"),
    screen: (name) => root.update(app(name)),
    hold_back(ids) {
      heldBack = ids;
      engage.look();
    },
    user: (action) => Renderer.current?.use(action),
    request: (id) => engage.request(id),
    button: (campaign) => Renderer.current.post({ type: "request", campaign }),
  };
  const look = () => {
    const view = Renderer.current;
    return { view: view?.offer?.id ?? null, locked: !!view?.isLocked, has_input: !!view?.text, acked: [...server.acked] };
  };
  const played = [];

  try {
    await settle();
    for (const step of story(look)) {
      const index = played.push(step) - 1;
      const [[name, value]] = Object.entries(step);
      if (name === "expect") {
        expect({ index, ...look() }).toMatchObject({ index, ...value });
        continue;
      }
      if (name === "wait") await wait(value);
      else await act(async () => void actions[name](value));
      await settle();
    }
    return played;
  } finally {
    await act(async () => root.unmount());
  }
}

beforeEach(() => jest.useFakeTimers({ doNotFake: ["setImmediate", "nextTick", "queueMicrotask"] }));
afterEach(() => jest.useRealTimers());

for (const { name, steps } of scenarios) test(name, () => play(() => steps));

if (process.env.SCREEN_STORIES) {
  test("random stories are recorded", async () => {
    const stories = [];
    for (let seed = 1; seed <= STORY_COUNT; seed++) {
      stories.push({ name: `story ${seed}`, steps: await play((look) => randomStory(seed, look), TICK_MS) });
    }
    writeFileSync(process.env.SCREEN_STORIES, JSON.stringify(stories));
  });
}
