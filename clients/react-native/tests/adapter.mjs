// Connects the built SDK's headless API to the conformance suite in tests/conformance. React Native's own modules load
// only in Metro or Jest, so this file replaces the few that the provider uses.

import { createRequire } from "node:module";
import { observe, report, serve } from "../../../tests/conformance/js-adapter.mjs";

const require = createRequire(import.meta.url);
const listeners = new Set();
const AppState = {
  currentState: "active",
  addEventListener(_, listener) {
    listeners.add(listener);
    return { remove: () => listeners.delete(listener) };
  },
};
const Keyboard = { addListener: () => ({ remove: () => {} }), isVisible: () => false };
const replacements = {
  "react-native": { AppState, Keyboard, Platform: { OS: "android" }, StyleSheet: { create: (styles) => styles } },
  "@react-native-community/netinfo": { addEventListener: () => () => {} },
  "react-native-safe-area-context": {},
  "react-native-webview": {},
};
for (const [name, exports] of Object.entries(replacements)) require.cache[require.resolve(name)] = { exports, loaded: true };

// Like React Native's WebSocket, and unlike that of Node.js, `ws` reveals the status of a rejected handshake.
globalThis.WebSocket = require("ws");
globalThis.IS_REACT_ACT_ENVIRONMENT = false;
const { createElement, useEffect } = require("react");
const { create } = require("react-test-renderer");
const { EngageProvider, useEngage } = require("../dist/index.js");

let root;
let props;

function Observer({ onRendered }) {
  const engage = useEngage();
  // The placeholder has no URL.
  const isClient = engage.state.url !== "";
  useEffect(() => void (isClient && observe(engage)), [engage, isClient]);
  useEffect(() => {
    if (!isClient) return;
    engage.look();
    onRendered();
  }, [engage, isClient, onRendered]);
  return null;
}

function setAppState(state) {
  AppState.currentState = state;
  for (const listener of listeners) listener(state);
}

/** Resolves once the effects of this render have run. */
function render(changes) {
  props = { ...props, ...changes };
  return new Promise((resolve) => {
    const tree = createElement(EngageProvider, props, createElement(Observer, { onRendered: resolve }));
    if (root) root.update(tree);
    else root = create(tree);
  });
}

await serve({
  extensions: ["notices", "hold_back", "errors", "requests", "events", "deferral"],
  signIn: (options) => render({ ...options, onError: report }),
  setWhen: (when) => render({ when }),
  background: () => setAppState("background"),
  foreground: () => setAppState("active"),
});
