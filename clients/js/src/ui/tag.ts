/**
 * Finds the script tag by the URL of its module, and starts the views with its settings. Errors are logged, not thrown.
 */
import { fetchToken } from "../users/fetch-token.ts";
import type { Engage } from "../types.ts";
import { complain } from "../platform/complain.ts";
import { trackPageEvents } from "./page-events.ts";
import { start } from "./start.ts";

/** The name by which a node serves the kit. */
const KIT = "/engage-ui.js";

/** The settings that the script's query may carry. A token may not, because URLs end up in logs and caches. */
const QUERY_SETTINGS = { "token-url": "tokenUrl", url: "url", lang: "lang", device: "device", visitors: "visitors", "merge-visitor": "mergeVisitor" };

/** A client that a tag has started. Other versions of the script on the page read these properties by name. */
interface Running {
  /** The tag's settings as JSON. */
  readonly settings: string;
  isClosed?: boolean;
  stop?(): void;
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

function startWithSettings(settings: DOMStringMap, tag: HTMLElement | undefined, running: Running): void {
  const { tokenUrl, token, url, device, lang } = settings;
  const { stop } = start({
    url: url as string,
    token,
    getToken: tokenUrl ? () => fetchToken(tokenUrl) : undefined,
    device,
    visitors: isOn(settings.visitors),
    mergeVisitor: isOn(settings.mergeVisitor),
    views: { lang },
    onClient(engage) {
      running.isClosed = false;
      engage.on("state", ({ name }) => {
        if (name === "closed") running.isClosed = true;
      });
      (tag?.isConnected ? tag : document).dispatchEvent(new CustomEvent<Engage>("engage", { detail: engage, bubbles: true }));
      trackPageEvents(engage);
    },
  });
  running.stop = stop;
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
  if (previous?.settings === running.settings && !previous.isClosed) return;
  previous?.stop?.();
  // An app changes its address without a new page: what is relative means the one where it began.
  startWithSettings({ ...given, url, tokenUrl: tokenUrl && new URL(tokenUrl, document.baseURI).href }, tag, running);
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
