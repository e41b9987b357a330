/**
 * The script tag that needs no other code: it finds itself by the address of its module, connects to where that came from, and shows. Whatever is wrong with it is said in the console, and
 * harms no page.
 */
import type { Engage } from "../types.ts";
import { watchUser } from "../user-watch.ts";
import { connect } from "../visitors.ts";
import { withCalls } from "../with-calls.ts";
import { complain } from "./complain.ts";
import { trackPageEvents } from "./page-events.ts";
import { show } from "./show.ts";
import { tokenFrom } from "./token-url.ts";

/** The first pause before a new client takes the place of one whose user is another one now. Each is twice as long as the last, until one of them has stood for a while. */
const PAUSE_MS = 1000;
const STOOD_MS = 60_000;

/** The name by which a node serves the kit. */
const KIT = "/engage-ui.js";

/** The settings that the script's query may carry. A token may not, because URLs end up in logs and caches. */
const QUERY_SETTINGS = { "token-url": "tokenUrl", url: "url", lang: "lang", device: "device", visitors: "visitors", "merge-visitor": "mergeVisitor" };

/** A client that a tag has started. Other versions of the script on the page read these properties by name. */
interface Running {
  /** The tag's settings as JSON. */
  readonly settings: string;
  isClosed?: boolean;
  /** The name of `isClosed` in the minified `engage-ui.js` of 0.4.0. */
  P?: boolean;
  stop?(): void;
}

function setClosed(running: Running, isClosed: boolean): void {
  running.isClosed = isClosed;
  running.P = isClosed;
}

/** Returns the running clients by node URL. All copies of the script on a page share them. */
function runningClients(): Map<string, Running> {
  const shared = globalThis as unknown as Record<symbol, Map<string, Running> | undefined>;
  const key = Symbol.for("engage.tags");
  shared[key] ??= new Map();
  return shared[key];
}

/** Whether a setting without a value, such as `data-visitors`, is on. */
const isOn = (setting: string | undefined): boolean => setting !== undefined && setting !== "false";

function start(settings: DOMStringMap, tag: HTMLElement | undefined, running: Running): void {
  const { tokenUrl, token, url, device, lang } = settings;
  const visitors = isOn(settings.visitors);
  /** Whether a new client could get another token. */
  const canRestart = tokenUrl || (visitors && !token);
  let client: Engage;
  let stopClient: (() => void) | undefined;

  const restart = (pauseMs = PAUSE_MS): void => {
    stopClient?.();
    const identity = watch ? { getToken: watch.getToken } : { token };
    const mergeVisitor = isOn(settings.mergeVisitor);
    client = connect({ url: url as string, device, maxInFlight: 256, visitors, mergeVisitor, ...identity });
    const engage = watch ? withCalls(client, watch) : client;
    const showing = show(engage, { lang });
    let openedAt = 0;
    let timer: ReturnType<typeof setTimeout> | undefined;
    setClosed(running, false);
    stopClient = () => {
      stop();
      clearTimeout(timer);
      showing.stop();
      void engage.close();
    };

    const stop = engage.on("state", (state) => {
      if (state.name === "open") openedAt ||= Date.now();
      // A page of an origin that the node doesn't know hears no more than this.
      if (state.name === "waiting" && state.code === "lost" && !openedAt) {
        complain(`cannot connect to ${url}; hint: check data-url, that the node's http.allowed_origins includes ${location.origin}, and this page's Content Security Policy`);
      }
      if (state.name === "waiting" && state.code === "no_token" && !tokenUrl) complain(state.reason.replace(/^Error: /, ""));
      if (state.name !== "closed") return;
      stop();
      setClosed(running, true);
      // The page has closed it itself.
      if (state.code === "closed") return;
      // Nobody is signed in. The watch notices the next sign-in.
      if (canRestart && state.reason === "there is no token") return;
      if (canRestart && /^(merged|other_user)$/.test(state.code)) {
        const waitMs = openedAt && Date.now() - openedAt > STOOD_MS ? PAUSE_MS : pauseMs;
        timer = setTimeout(() => restart(waitMs * 2), waitMs);
      } else complain(`${url} rejected the connection: ${state.code}, ${state.reason}`);
    });
    (tag?.isConnected ? tag : document).dispatchEvent(new CustomEvent<Engage>("engage", { detail: engage, bubbles: true }));
    trackPageEvents(engage);
  };

  const getToken = async (): Promise<string> => {
    try {
      return tokenUrl ? await tokenFrom(tokenUrl) : "";
    } catch (error) {
      if (navigator.onLine) complain(error);
      throw error;
    }
  };
  const watch = canRestart ? watchUser(getToken, () => client, restart) : undefined;
  running.stop = () => {
    watch?.stop();
    stopClient?.();
  };
  restart();
}

/** Reads the settings from the query of the script's URL and from the tag's attributes, which take precedence. */
function settingsOf(address: string, tag: HTMLScriptElement | undefined): DOMStringMap {
  const query = new URL(address).searchParams;
  const settings: DOMStringMap = {};
  for (const [parameter, name] of Object.entries(QUERY_SETTINGS)) settings[name] = query.get(parameter) ?? query.get(`data-${parameter}`) ?? undefined;
  return { ...settings, ...tag?.dataset };
}

const hasToken = ({ tokenUrl, token, visitors }: DOMStringMap): boolean => tokenUrl !== undefined || token !== undefined || isOn(visitors);

/** Finds the tag that loaded the module at `address`, preferring the last tag with a token setting. */
function findTag(address: string): HTMLScriptElement | undefined {
  const tags = [...document.querySelectorAll<HTMLScriptElement>("script[type=module]")];
  const exact = tags.filter(({ src }) => src === address);
  // After a redirect, if only to https, the module has another address than its tag.
  const matches = exact.length ? exact : tags.filter(({ src }) => src.includes(KIT) && address.includes(KIT));
  return matches.filter(({ dataset }) => hasToken(dataset)).pop() ?? matches[0];
}

/** Starts one client per node. A second tag is ignored if its settings are the same, and otherwise takes over. */
function startOnce(address: string, tag: HTMLScriptElement | undefined, given: DOMStringMap): void {
  const { tokenUrl, token, url = new URL(address).origin, device, lang, visitors, mergeVisitor } = given;
  if (!tokenUrl && !token && !isOn(visitors)) throw new Error("data-token-url is empty; hint: set it to your endpoint that returns the signed-in user's token");
  const running = { settings: JSON.stringify([tokenUrl, token, device, lang, visitors, mergeVisitor]) };
  const previous = runningClients().get(url);
  if (previous?.settings === running.settings && !previous.isClosed && !previous.P) return;
  previous?.stop?.();
  // An app changes its address without a new page: what is relative means the one where it began.
  start({ ...given, url, tokenUrl: tokenUrl && new URL(tokenUrl, document.baseURI).href }, tag, running);
  runningClients().set(url, running);
}

/** Starts the views for `engage-ui.js`, loaded from `address`. `classicTag` is its tag if it is a classic script. */
export function startScript(address: string, classicTag?: HTMLScriptElement): void {
  if (typeof document === "undefined") return;
  try {
    if (!address) throw new Error("engage-ui.js cannot run inline; hint: load it with <script src>");
    const tag = classicTag ?? findTag(address);
    // A redirect may drop the query.
    const settings = settingsOf(tag?.src ?? address, tag);
    if (hasToken(settings)) startOnce(address, tag, settings);
    // Without a tag, the page has imported the module and calls it itself.
    else if (tag && !runningClients().size) {
      throw new Error("the script tag has no data-token-url; hint: if a tag manager removes attributes, add ?token-url=/your-endpoint to the script's URL");
    }
  } catch (error) {
    complain(error);
  }
}

/** Starts the views for the npm entry, if a tag with a token setting loaded it. The tag may be the app's own bundle. */
export function startTag(address: string | undefined): void {
  if (typeof document !== "undefined" && address && hasToken(findTag(address)?.dataset ?? {})) startScript(address);
}
