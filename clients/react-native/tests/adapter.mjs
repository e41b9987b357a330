// Connects the built SDK's headless API to the conformance suite in tests/conformance. React Native's own modules load
// only in Metro or Jest, so this file replaces the few that the provider uses.

import { createRequire } from "node:module";
import { observe, serve } from "../../../tests/conformance/js-adapter.mjs";

const require = createRequire(import.meta.url);
const listeners = new Set();
const AppState = {
  currentState: "active",
  addEventListener(_, listener) {
    listeners.add(listener);
    return { remove: () => listeners.delete(listener) };
  },
};
const replacements = {
  "react-native": { AppState, Platform: { OS: "android" }, StyleSheet: { create: (styles) => styles } },
  "@react-native-community/netinfo": { addEventListener: () => () => {} },
  "react-native-safe-area-context": {},
  "react-native-webview": {},
};
for (const [name, exports] of Object.entries(replacements)) require.cache[require.resolve(name)] = { exports, loaded: true };

globalThis.IS_REACT_ACT_ENVIRONMENT = false;
const { createElement, useEffect } = require("react");
const { create } = require("react-test-renderer");
const { EngageProvider, useEngage } = require("../dist/index.js");

let root;
let onClient;

function Observer() {
  const engage = useEngage();
  useEffect(() => {
    // The placeholder has no URL.
    if (engage.state.url === "") return;
    observe(engage);
    onClient();
  }, [engage]);
  return null;
}

function setAppState(state) {
  AppState.currentState = state;
  for (const listener of listeners) listener(state);
}

await serve({
  signIn: (props) =>
    new Promise((resolve) => {
      onClient = resolve;
      const tree = createElement(EngageProvider, props, createElement(Observer));
      if (root) root.update(tree);
      else root = create(tree);
    }),
  background: () => setAppState("background"),
  foreground: () => setAppState("active"),
});
