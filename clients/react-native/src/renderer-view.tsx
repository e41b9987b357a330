/**
 * Hosts the WebView renderer for one view: lays it out, relays bridge messages, and replaces a WebView that has died.
 */
import { type ReactNode, useCallback, useContext, useEffect, useRef, useState } from "react";
import { AccessibilityInfo, BackHandler, KeyboardAvoidingView, Linking, Platform, StyleSheet, TextInput, useColorScheme, useWindowDimensions, View } from "react-native";
import { initialWindowMetrics, SafeAreaInsetsContext } from "react-native-safe-area-context";
import { WebView } from "react-native-webview";
import { failure } from "../../js/src/platform/error.ts";
import type { Configure, HostMessage, RendererMessage, ViewEvent } from "../../js/src/webview/bridge.ts";
import html from "../../webview/engage-webview.html";
import { useKeyboardOwner } from "./keyboard.ts";
import { ProviderContext } from "./provider.tsx";
import type { OpenView } from "./view-queue.ts";

/** The time that a WebView has to load the renderer and report the view's size. */
const START_MS = 15_000;
/** The time that the renderer has to close a view after the back button. */
const CLOSE_MS = 2_000;
/** The number of WebViews that may fail in a row, without any input from the user, before the view is abandoned. */
const FAILURES_MAX = 3;
const SOURCE = { html };
const NO_INSETS = { top: 0, right: 0, bottom: 0, left: 0 };

export interface RendererOptions {
  /** The user's language, such as `"pt-BR"`. Defaults to the device's language. */
  readonly language?: string | undefined;
  /** Defaults to React Native's `useColorScheme()`. */
  readonly colorScheme?: "light" | "dark" | undefined;
  /** The views' CSS custom properties, such as `{ "--engage-accent": "#0a7" }`. */
  readonly cssProperties?: Readonly<Record<`--engage-${string}`, string>> | undefined;
  /** The space to leave free at the bottom of the screen, such as a tab bar's height. It includes the safe-area inset. */
  readonly bottomOffset?: number | undefined;
  /** Opens a link. Defaults to `Linking.openURL`, which cannot open relative links such as `/settings`. */
  readonly onOpenUrl?: ((url: string) => unknown) | undefined;
}

type Size = Extract<ViewEvent, { type: "size" }>;

export function RendererView(props: RendererOptions & { readonly view: OpenView }): ReactNode {
  const { view, language, colorScheme, cssProperties, bottomOffset = 0, onOpenUrl } = props;
  const { report } = useContext(ProviderContext);
  const webView = useRef<WebView>(null);
  const failures = useRef(0);
  const isLocked = useRef(false);
  const [webViewKey, setWebViewKey] = useState(0);
  /** Replaced each time the renderer loads, because it then needs the settings and the offer again. */
  const [bridge, setBridge] = useState<{ send(message: HostMessage): void }>();
  const [size, setSize] = useState<Size>();

  const restart = useCallback(
    (cause: string): void => {
      if (++failures.current >= FAILURES_MAX || view.isFinished()) {
        if (!view.isFinished()) report(failure("renderer", `cannot show ${view.subject.id}: ${cause}`, true));
        view.abandon();
        return;
      }
      setBridge(undefined);
      setSize(undefined);
      setWebViewKey(webViewKey + 1);
    },
    [view, report, webViewKey],
  );

  useEffect(() => {
    // A user who has moved on to the app's field keeps typing there.
    if (view.takesFocus() && !TextInput.State.currentlyFocusedInput()) webView.current?.requestFocus?.();
  }, [view]);

  useEffect(() => {
    if (size) return undefined;
    const timer = setTimeout(() => restart("the WebView did not start"), START_MS);
    return () => clearTimeout(timer);
  }, [size, restart]);

  const systemScheme = useColorScheme();
  const insets = useContext(SafeAreaInsetsContext) ?? initialWindowMetrics?.insets ?? NO_INSETS;
  const { fontScale } = useWindowDimensions();
  const keyboardOwner = useKeyboardOwner();
  const slot = size?.slot;
  const offset = keyboardOwner || slot === "center" || !(bottomOffset > 0) ? 0 : bottomOffset;
  // As text, so that equal settings are not sent again.
  const settings = JSON.stringify({
    type: "configure",
    language,
    color_scheme: colorScheme ?? (systemScheme === "dark" ? "dark" : "light"),
    insets: { ...insets, bottom: keyboardOwner ? 0 : Math.max(0, insets.bottom - offset) },
    // Android's WebView applies the system's text size itself.
    text_scale: Platform.OS === "ios" ? fontScale : 1,
    link_schemes: view.linkSchemes,
    style: cssProperties ?? {},
  } satisfies Configure);
  useEffect(() => bridge?.send(JSON.parse(settings)), [bridge, settings]);

  useEffect(() => {
    if (!bridge) return undefined;
    const { subject } = view;
    const { id, window, payload, revision, nextStep: step, steps, settleOn: settle_on, data, urgent } = subject;
    bridge.send({ type: "offer", id, window, payload, revision, step, steps, settle_on, data, draft: view.draft(), reports_saved: true, urgent, locked: urgent });
    isLocked.current = !!urgent;
    view.onLockChange((next) => {
      isLocked.current = next;
      bridge.send({ type: next ? "lock" : "unlock", id, window });
    });
    let overrules: true | undefined;
    const stops = [
      subject.on("confirm", ({ stored }) => {
        overrules = stored === false || undefined;
      }),
      subject.on("update", () => bridge.send({ type: "update", id, window, payload: subject.payload, revision: subject.revision })),
      subject.on("progress", () => bridge.send({ type: "progress", id, window, step: subject.nextStep - 1, data: subject.data, overrules })),
    ];
    return () => {
      for (const stop of stops) stop();
    };
  }, [bridge, view]);

  const isClosable = size?.closable;
  useEffect(() => {
    if (!bridge || !isClosable) return undefined;
    let closeTimer: ReturnType<typeof setTimeout> | undefined;
    const back = BackHandler.addEventListener("hardwareBackPress", () => {
      if (isLocked.current) return true;
      bridge.send({ type: "back" });
      // A WebView that does not respond would keep every touch and the back button from the app.
      closeTimer ??= setTimeout(view.dismiss, CLOSE_MS);
      return true;
    });
    return () => {
      back.remove();
      clearTimeout(closeTimer);
    };
  }, [bridge, isClosable, view]);

  const openUrl = async (url: string): Promise<void> => {
    try {
      if (onOpenUrl) await onOpenUrl(url);
      else if (/^[a-z][a-z\d+.-]*:/i.test(url)) await Linking.openURL(url);
      else throw new Error("the link is relative; hint: pass onOpenUrl to EngageViews");
    } catch (error) {
      report(failure("open_url", `cannot open ${url}: ${error instanceof Error ? error.message : error}`));
    }
  };

  const reportSaved = (): void => {
    const { subject } = view;
    const send = (): void => bridge?.send({ type: "saved", id: subject.id, window: subject.window });
    if (subject.saved === false) subject.on("saved", send);
    else send();
  };

  const receive = (message: RendererMessage): void => {
    if (message.type === "ready") {
      // Encoding twice makes the message a string literal, so no payload can become code.
      const script = (sent: HostMessage): string => `engageRenderer.receive(${JSON.stringify(JSON.stringify(sent))}); true;`;
      if (view.isFinished()) view.abandon();
      else setBridge({ send: (sent) => webView.current?.injectJavaScript(script(sent)) });
    } else if (message.type === "error") report(failure("renderer", message.message));
    else if (message.type === "size") setSize(message);
    else {
      if (message.type === "draft") failures.current = 0;
      // A screen reader does not notice a view that leaves the focus where it is.
      if (message.type === "shown" && size?.slot !== "center") AccessibilityInfo.announceForAccessibility(message.title);
      view.apply(message);
      if (message.type === "complete") reportSaved();
      if (message.type === "open_url") void openUrl(message.url);
    }
  };

  const isAtBottom = slot === "bottom" || slot === "corner";
  // Above the keyboard, the view would cover the app's field. It cannot stay below it, because Android may shrink the window.
  const isHidden = isAtBottom && keyboardOwner === "app" && !view.subject.urgent;
  useEffect(() => view.setYielding(isHidden), [view, isHidden]);
  // Except for a modal, the WebView is only as large as the view, so that touches beside it reach the app.
  const frame = !size || slot === "center" ? styles.fill : [styles.fitted, slot === "corner" && styles.corner, { height: size.height, marginBottom: offset }];
  return (
    <KeyboardAvoidingView
      behavior="padding"
      pointerEvents={size && !isHidden ? "box-none" : "none"}
      aria-hidden={isHidden}
      accessibilityViewIsModal={slot === "center"}
      style={[StyleSheet.absoluteFill, isAtBottom && { justifyContent: "flex-end", paddingTop: insets.top }, isHidden && styles.hidden]}
    >
      <View style={frame} testID="engage-view">
        <WebView
          key={webViewKey}
          ref={webView}
          source={SOURCE}
          style={styles.transparent}
          onMessage={({ nativeEvent }) => receive(JSON.parse(nativeEvent.data))}
          onContentProcessDidTerminate={() => restart("the WebView's process ended")}
          onRenderProcessGone={() => restart("the WebView's process ended")}
          // Without the wildcard, react-native-webview would pass other URLs to the system instead of asking.
          originWhitelist={["*"]}
          onShouldStartLoadWithRequest={({ url }) => url === "about:blank"}
          allowsLinkPreview={false}
          automaticallyAdjustContentInsets={false}
          contentInsetAdjustmentBehavior="never"
          domStorageEnabled={false}
          hideKeyboardAccessoryView
          overScrollMode="never"
          scrollEnabled={false}
          setBuiltInZoomControls={false}
          setSupportMultipleWindows={false}
        />
      </View>
    </KeyboardAvoidingView>
  );
}

const styles = StyleSheet.create({
  fill: { flex: 1 },
  fitted: { flexShrink: 1, width: "100%" },
  corner: { alignSelf: "center", maxWidth: 480 },
  hidden: { opacity: 0 },
  transparent: { backgroundColor: "transparent" },
});
