// An app with the built SDK, for tests with the renderer in Chromium and a real node. Importing this file registers the
// hooks that give each test its own app and network.

import NetInfo from "@react-native-community/netinfo";
import { useEffect } from "react";
import { AppState, BackHandler, DeviceEventEmitter, Keyboard, KeyboardAvoidingView, Platform, StyleSheet, TextInput } from "react-native";
import { SafeAreaInsetsContext } from "react-native-safe-area-context";
import { create } from "react-test-renderer";
import { EngageProvider, EngageViews, useDeliveries, useEngage } from "../dist/index.js";
import { chromium } from "./chromium-webview.js";

jest.mock("@react-native-community/netinfo", () => ({ listeners: new Set(), addEventListener: jest.fn() }));
jest.mock("react-native-safe-area-context", () => ({ SafeAreaInsetsContext: require("react").createContext(null) }));

// Jest's loader cannot load the harness, which consists of ES modules. Only the `process` outside Jest's sandbox
// returns the loader of Node.js.
const load = require("node:vm").runInThisContext("process").getBuiltinModule("node:module").createRequire(__filename);
const { startFaultProxy } = load("../../../tests/browser/lib/fault-proxy.mjs");
const { startNode } = load("../../../tests/browser/lib/node.mjs");
export const { token } = load("../../../tests/browser/lib/tokens.mjs");
export const { until } = load("../../../tests/browser/lib/wait.mjs");

export let node;
export let proxy;
export let app;
let userCount = 0;
let focusOwner;
const appStateListeners = new Set();

beforeAll(async () => {
  // Updates come from sockets and pages, as in an app.
  globalThis.IS_REACT_ACT_ENVIRONMENT = false;
  // React Native's WebSocket sends the server's own origin. The package `ws` is one of React Native's dependencies.
  globalThis.WebSocket = class extends load("ws") {
    constructor(url, protocols) {
      super(url, protocols, { origin: new URL(url.replace("ws", "http")).origin });
    }
  };
  const subscribe = (listeners, listener) => listeners.add(listener) && (() => listeners.delete(listener));
  AppState.addEventListener.mockImplementation((_, listener) => ({ remove: subscribe(appStateListeners, listener) }));
  NetInfo.addEventListener.mockImplementation((listener) => {
    listener({ type: "wifi", isConnected: true });
    return subscribe(NetInfo.listeners, listener);
  });
  TextInput.State = { currentlyFocusedInput: () => (focusOwner === "app" ? {} : null) };
  Keyboard.dismiss = () => setKeyboard(null);
  node = await startNode({ settings: { "views.link_schemes": "acme", "limits.heartbeat": "5m" } });
  chromium.browser = await load("playwright-core").chromium.launch({ executablePath: process.env.CHROMIUM ?? "/usr/bin/chromium" });
});

afterAll(async () => {
  await chromium.browser?.close();
  await node?.remove();
});

beforeEach(async () => {
  AppState.currentState = "active";
  Platform.OS = "android";
  setKeyboard(null);
  chromium.isCrashing = false;
  proxy = await startFaultProxy(node.url);
  app = new App(`user-${++userCount}`);
});

afterEach(async () => {
  const webViews = [...chromium.mounted];
  await app.stop();
  await Promise.all(webViews.map(({ pending }) => pending));
  await proxy.close();
  expect(app.errors).toEqual([]);
});

export function setAppState(state) {
  AppState.currentState = state;
  for (const listener of appStateListeners) listener(state);
}

export function changeNetwork(type) {
  for (const listener of NetInfo.listeners) listener({ type, isConnected: type !== "none" });
}

/** Opens the keyboard for a field of the "app" or the "view", or closes it. */
export function setKeyboard(owner) {
  focusOwner = owner;
  DeviceEventEmitter.emit(owner ? "keyboardDidShow" : "keyboardDidHide", { endCoordinates: { screenX: 0, screenY: 500, width: 390, height: 344 } });
}

/** Moves the focus to a field of the app while the keyboard stays open, which fires no event on Android. */
export function focusAppField() {
  focusOwner = "app";
}

/** Returns whether the SDK handled the button. */
export function pressBack() {
  const exit = jest.spyOn(BackHandler, "exitApp").mockClear().mockImplementation(() => {});
  DeviceEventEmitter.emit("hardwareBackPress");
  return exit.mock.calls.length === 0;
}

class App {
  errors = [];
  /** An MMKV instance. */
  stored = new Map();
  storage = { getString: (key) => this.stored.get(key), set: (key, value) => void this.stored.set(key, value) };
  props = {};
  renderCount = 0;

  constructor(user) {
    this.user = user;
  }

  /** Renders the app with these props in addition to the earlier ones. */
  render(props) {
    this.props = { user: this.user, ...this.props, ...props };
    const { views, ...provider } = this.props;
    const tree = (
      <SafeAreaInsetsContext.Provider value={{ top: 47, right: 0, bottom: 34, left: 0 }}>
        <EngageProvider
          url={proxy.url}
          getToken={() => token(provider.user, { tags: { user: this.user } })}
          storage={this.storage}
          onError={(error) => this.errors.push(error.code)}
          {...provider}
        >
          <this.Probe />
          {views !== false && <EngageViews {...views} />}
        </EngageProvider>
      </SafeAreaInsetsContext.Provider>
    );
    if (this.root) this.root.update(tree);
    else this.root = create(tree);
  }

  Probe = () => {
    this.engage = useEngage();
    this.deliveries = useDeliveries();
    useEffect(() => {
      this.renderCount += 1;
    });
    return null;
  };

  async stop() {
    this.root?.unmount();
    this.root = undefined;
    await until("the SDK has stopped", () => appStateListeners.size + NetInfo.listeners.size + chromium.mounted.size === 0);
  }

  /** Waits until a WebView shows this text, and returns its page. */
  showing(text) {
    return until(`a view with "${text}"`, async () => {
      const [{ page } = {}, second] = chromium.mounted;
      expect(second).toBeUndefined();
      // The page closes if its WebView is replaced meanwhile.
      return (await page?.getByText(text).isVisible().catch(() => false)) && page;
    });
  }

  showingNothing() {
    return until("no WebView is mounted", () => chromium.mounted.size === 0);
  }

  /** The style of the WebView's container. */
  frame() {
    return StyleSheet.flatten(this.root.root.findByProps({ testID: "engage-view" }).props.style);
  }

  isViewHidden() {
    const { style, pointerEvents } = this.root.root.findByType(KeyboardAvoidingView).props;
    return StyleSheet.flatten(style).opacity === 0 && pointerEvents === "none";
  }

  /** Returns the keys whose value contains this text. */
  keysWith(text) {
    return [...this.stored].filter(([, value]) => value.includes(text)).map(([key]) => key);
  }

  /** Creates a campaign for this app's user, with the user's ID. */
  async putCampaign(engagement, fields) {
    const body = { engagement, audience: { tags: { user: [this.user] } }, ...fields };
    expect(await node.api.call("PUT", `/v1/campaigns/${this.user}`, { body })).toMatchObject({ body: { id: this.user } });
  }

  publish(id, payload, fields) {
    return node.api.publish(this.user, { id, payload, ...fields });
  }

  waitForDelivery(state, id = this.user) {
    return until(`${id} is ${state}`, async () => {
      const delivery = await node.api.delivery(this.user, id);
      return delivery?.state === state && delivery;
    });
  }

  waitForState(name) {
    return until(`the client is ${name}`, () => this.engage?.state.name === name);
  }
}

export const tap = (page, name) => page.getByRole("button", { name }).or(page.getByRole("link", { name })).last().tap();
