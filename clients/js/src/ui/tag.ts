/**
 * The script tag that needs no other code: it finds itself by the address of its module, connects to where that came from, and shows. Whatever is wrong with it is said in the console, and
 * harms no page.
 */
import { connect } from "../index.ts";
import { isToken } from "../token.ts";
import type { Engage } from "../types.ts";
import { show } from "./show.ts";

/** The first pause before a new client takes the place of one whose user is another one now. Each is twice as long as the last, until one of them has stood for a while. */
const PAUSE_MS = 1000;
const STOOD_MS = 60_000;

/** The name by which a node serves the kit. */
const KIT = "/engage-ui.js";

interface Tag extends HTMLScriptElement {
  isStarted?: boolean;
}

const said = new Set<string>();

/** Once: what is tried again and again fails again and again. */
const complain = (error: unknown): void => {
  const words = error instanceof Error ? error.message : `${error}`;
  if (!said.has(words)) console.error(`engage: ${words}`);
  said.add(words);
};

/** Asks the app's own server, which answers with text or with JSON that has a `token`. Empty: nobody is signed in. */
async function tokenFrom(address: string): Promise<string> {
  const answer = await fetch(address, { credentials: "same-origin", cache: "no-store" });
  if (answer.status === 401 || answer.status === 403) return "";
  const text = (await answer.text()).trim();
  let token: unknown = text;
  if (/^[{"n]/.test(text)) {
    const body = JSON.parse(text) as { token?: unknown } | string | null;
    token = body && typeof body === "object" ? body.token : body;
  }
  if (answer.ok && (token === null || token === "")) return "";
  // Some servers answer every address with a page.
  if (answer.ok && typeof token === "string" && isToken(token)) return token;
  throw new Error(`${address} returned ${answer.status} without a token`);
}

function start({ tokenUrl, token, url, device, lang }: DOMStringMap, tag: HTMLElement, pauseMs = PAUSE_MS): void {
  /** Where the page was when the token was asked for. */
  let { href } = location;
  let openedAt = 0;
  const getToken = async (): Promise<string> => {
    href = location.href;
    try {
      return await tokenFrom(tokenUrl as string);
    } catch (error) {
      complain(error);
      throw error;
    }
  };
  const engage = connect({ url: url as string, device, maxInFlight: 256, ...(tokenUrl ? { getToken } : { token }) });
  const showing = show(engage, { lang });

  const again = (nextMs?: number): void => {
    showing.stop();
    void engage.close();
    start({ tokenUrl, token, url, device, lang }, tag, nextMs);
  };

  const stop = engage.on("state", (state) => {
    if (state.name === "open") openedAt ||= Date.now();
    // A page of an origin that the node doesn't know hears no more than this.
    if (state.name === "waiting" && state.code === "lost" && !openedAt) {
      complain(`cannot connect to ${url}; hint: check data-url, that the node's http.allowed_origins includes ${location.origin}, and this page's Content Security Policy`);
    }
    if (state.name !== "closed") return;
    stop();
    // The page has closed it itself.
    if (state.code === "closed") return;
    // Another tab may have asked for the token: only the client's words tell that there is none.
    if (tokenUrl && state.reason === "there is no token") {
      // Who signs in without a new page is taken to another address by that.
      const timer = setInterval(() => {
        if (location.href === href) return;
        clearInterval(timer);
        again();
      }, PAUSE_MS);
    } else if (tokenUrl && /^(merged|other_user)$/.test(state.code)) {
      const waitMs = openedAt && Date.now() - openedAt > STOOD_MS ? PAUSE_MS : pauseMs;
      setTimeout(() => again(waitMs * 2), waitMs);
    } else complain(`${url} rejected the connection: ${state.code}, ${state.reason}`);
  });
  tag.dispatchEvent(new CustomEvent<Engage>("engage", { detail: engage, bubbles: true }));
}

/** Starts the tag whose module has this address, if there is one that says where a token is. */
export function startTag(address: string | undefined): void {
  if (typeof document === "undefined" || !address) return;
  const tags = [...document.querySelectorAll<Tag>("script[type=module]")];
  // After a redirect, if only to https, the module has another address than its tag.
  const isMoved = ({ src, isStarted }: Tag): boolean => !isStarted && src.includes(KIT) && address.includes(KIT);
  const tag = tags.find(({ src }) => src === address) ?? tags.find(isMoved);
  const { tokenUrl, token } = tag?.dataset ?? {};
  if (!tag || (tokenUrl === undefined && token === undefined)) return;
  try {
    if (!tokenUrl && !token) throw new Error("data-token-url is empty; hint: set it to your endpoint that returns the signed-in user's token");
    tag.isStarted = true;
    // An app changes its address without a new page: what is relative means the one where it began.
    start({ url: new URL(address).origin, ...tag.dataset, tokenUrl: tokenUrl && new URL(tokenUrl, document.baseURI).href }, tag);
  } catch (error) {
    complain(error);
  }
}
