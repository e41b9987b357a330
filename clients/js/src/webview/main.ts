/**
 * The entry point of the WebView renderer. It shows one view at a time, and exchanges messages only with its host.
 */
import { linkSchemes } from "../ui/frame/dom.ts";
import { isolateViews } from "../ui/frame/events.ts";
import { slotOf } from "../ui/content/payload.ts";
import { requestNotice } from "../ui/queue/request-notice.ts";
import { keyOf } from "../protocol/wire.ts";
import { BRIDGE_VERSION, type Configure, type HostMessage, isRenderable, type Offer, type RendererMessage } from "./bridge.ts";
import { type OpenView, openView } from "./open-view.ts";
import { adaptStyles, setColorScheme, setTextScale } from "./styles.ts";

interface Channel {
  postMessage(text: string): void;
}

interface HostGlobals {
  /** An Android JavaScript interface, or a Flutter JavaScript channel. */
  readonly EngageHost?: Channel;
  readonly ReactNativeWebView?: Channel;
  readonly webkit?: { readonly messageHandlers?: { readonly EngageHost?: Channel } };
  engageRenderer?: { receive(message: HostMessage | string): void };
}

const globals = globalThis as HostGlobals;
let language: string | undefined;
let current: OpenView | undefined;

function post(message: RendererMessage): void {
  const channel = globals.EngageHost ?? globals.ReactNativeWebView ?? globals.webkit?.messageHandlers?.EngageHost;
  if (channel) channel.postMessage(JSON.stringify(message));
  else console.error("engage: the renderer has no host; hint: add a message channel named EngageHost before loading it");
}

function configure(settings: Configure): void {
  const { documentElement, body } = document;
  if (settings.color_scheme) setColorScheme(settings.color_scheme);
  if (settings.text_scale) setTextScale(settings.text_scale);
  for (const side of settings.insets ? (["top", "right", "bottom", "left"] as const) : []) {
    documentElement.style.setProperty(`--inset-${side}`, `${Number(settings.insets?.[side]) || 0}px`);
  }
  if (settings.style) body.removeAttribute("style");
  for (const [name, value] of Object.entries(settings.style ?? {})) {
    if (name.startsWith("--engage-")) body.style.setProperty(name, value);
  }
  for (const scheme of settings.link_schemes ?? []) linkSchemes.add(scheme);
  // Redrawing replaces the focused field, which closes the keyboard. Other settings therefore do not redraw.
  if (settings.language && settings.language !== language) {
    language = settings.language;
    current?.redraw();
  }
  current?.measure();
}

function open(offer: Offer): void {
  const { id, window, payload, step, steps } = offer;
  if (typeof id !== "string" || typeof window !== "string" || !(step >= 1 && steps >= 1)) {
    post({ type: "error", code: "bad_message", message: "an offer needs id, window, step, steps and payload" });
    return;
  }
  // A repeated offer replaces its view, so the host must not hear that the view has closed.
  current?.remove(keyOf(current.offer()) !== keyOf(offer));
  if (isRenderable(payload)) {
    const view = openView(offer, () => language, post, () => {
      if (current === view) current = undefined;
    });
    current = view;
  } else {
    post({ type: "error", code: "unsupported_payload", message: `the payload of ${id} is not a valid banner, toast, modal or survey` });
    post({ type: "closed", id, window });
  }
}

/** Views with the same layout can be redrawn in place. */
const layoutOf = (payload: unknown): string | false => isRenderable(payload) && `${payload.kind} ${slotOf(payload)}`;

function handle(message: HostMessage): void {
  const view = "id" in message && current && keyOf(message) === keyOf(current.offer()) ? current : undefined;
  switch (message.type) {
    case "configure":
      configure(message);
      break;
    case "offer":
      if (message.request_result) open({ ...message, payload: requestNotice(message.request_result, [language || navigator.languages].flat()).payload });
      else open(message);
      break;
    case "update":
      if (!view || view.isFinished()) break;
      if (layoutOf(message.payload) === layoutOf(view.offer().payload)) view.update(message);
      else open({ ...view.offer(), payload: message.payload, revision: message.revision, draft: view.draft() });
      break;
    case "progress":
      view?.progress(message);
      break;
    case "saved":
      view?.saved();
      break;
    case "lock":
    case "unlock":
      view?.setLocked(message.type === "lock");
      break;
    case "withdraw":
      if (view && !view.isFinished() && !(message.may_finish && view.isStarted())) view.remove(true);
      break;
    case "back":
      current?.dismiss();
      break;
  }
}

function receive(input: HostMessage | string): void {
  let message: HostMessage;
  try {
    message = typeof input === "string" ? JSON.parse(input) : input;
    if (typeof message?.type !== "string") throw new Error("a message must be an object with a type");
  } catch (error) {
    post({ type: "error", code: "bad_message", message: `${error}` });
    return;
  }
  try {
    handle(message);
  } catch (error) {
    post({ type: "error", code: "internal", message: `${error}` });
  }
}

addEventListener("error", ({ message }) => post({ type: "error", code: "internal", message }));
adaptStyles();
// These listeners come first, because input inside the views is stopped next.
addEventListener("keydown", (event) => current?.noteInput(event), { capture: true });
addEventListener("pointerdown", (event) => current?.noteInput(event), { capture: true });
isolateViews(new AbortController().signal);
globals.engageRenderer = { receive };
post({ type: "ready", version: BRIDGE_VERSION });
