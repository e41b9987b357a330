/**
 * Keeps the connection in step with the app: closed in the background, and reopened in the foreground and on a new
 * network.
 */
import { addEventListener as onNetworkChange } from "@react-native-community/netinfo";
import { AppState, Keyboard } from "react-native";
import type { ViewClient } from "../../js/src/deliveries/for-views.ts";
import type { State } from "../../js/src/types.ts";

/** Returns a function that stops following the app. */
export function followLifecycle(engage: ViewClient): () => void {
  // iOS also reports "inactive", for example during Face ID. That is too brief to justify a new connection.
  const isInBackground = (): boolean => AppState.currentState === "background";
  const isDisconnected = (): boolean => engage.state.name === "waiting" && engage.state.code === "hidden";
  let network: string | undefined;

  const appState = AppState.addEventListener("change", () => {
    if (isInBackground()) engage.disconnect();
    else if (isDisconnected()) engage.reconnect();
  });

  // An app that starts in the background gets one attempt to send its stored outbox.
  const onState = ({ name }: State): void => {
    if (isInBackground() && (name === "open" || name === "waiting") && !isDisconnected()) engage.disconnect();
  };
  const stopState = engage.on("state", onState);
  // The attempt may have ended before React ran this effect.
  onState(engage.state);

  // NetInfo first reports the current network. After a change, the socket is dead but may not fail for a minute.
  const stopNetwork = onNetworkChange(({ type, isConnected }) => {
    const previous = network;
    network = `${type} ${isConnected}`;
    const hasChanged = previous !== undefined && previous !== network;
    if (hasChanged && isConnected && !isInBackground() && engage.state.name !== "closed") engage.reconnect();
  });

  // React Native has no event for the app's touches. An opening keyboard is the nearest sign of use.
  const keyboard = Keyboard.addListener("keyboardDidShow", () => engage.noteInput?.());

  return () => {
    appState.remove();
    keyboard.remove();
    stopState();
    stopNetwork();
  };
}
