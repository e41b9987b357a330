/**
 * Replaces the SDK in an app's unit tests. It needs no native module, provider or server.
 */
import type { Engage, Welcome } from "../../js/src/types.ts";
import { NOBODY } from "../../js/src/bindings/use-client.ts";
import type * as sdk from "./index.ts";

export { useShown } from "../../js/src/hooks.ts";
export { isRenderable } from "../../js/src/webview/bridge.ts";

const OPEN: Welcome = {
  name: "open",
  user: "user",
  device: "device",
  node: "node",
  connection: "connection",
  url: "",
  transport: "websocket",
  window: { id: "window", openedAt: 0, closesAt: Infinity },
  serverTime: 0,
};

/** The client behind all hooks. Spy on its methods, or set `deliveries` or `state` before you render. */
export const engage: { -readonly [Name in keyof Engage]: Engage[Name] } = {
  ...NOBODY,
  state: OPEN,
  user: OPEN.user,
  device: OPEN.device,
  ready: async () => OPEN,
  track: async () => {},
  request: async () => "unavailable",
};

const track: Engage["track"] = (...call) => engage.track(...call);

export const EngageProvider: typeof sdk.EngageProvider = ({ children }) => children;
export const EngageViews: typeof sdk.EngageViews = () => null;
export const useEngage: typeof sdk.useEngage = () => engage;
export const useEngageState: typeof sdk.useEngageState = () => engage.state;
export const useDeliveries: typeof sdk.useDeliveries = () => engage.deliveries;
export const useNotices: typeof sdk.useNotices = () => {};
export const useTrack: typeof sdk.useTrack = () => track;
