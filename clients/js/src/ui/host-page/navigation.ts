/**
 * Lets the app's router follow the views' links, through the event `engage-navigate` or the option `navigate`.
 */
import { complain } from "../../platform/complain.ts";

const EVENT = "engage-navigate";

/** Whether a click on a link asks for a new tab, a new window or a download. */
export const isModified = (click: MouseEvent): boolean =>
  click.ctrlKey || click.metaKey || click.shiftKey || click.altKey;

/** Returns whether the app's router has opened the URL. */
export const askRouter = (url: string): boolean =>
  !document.dispatchEvent(new CustomEvent(EVENT, { detail: { url }, bubbles: true, cancelable: true }));

/** Offers a click on a link to the app, if the click would load a page of the app's origin in this tab. */
export function offerToRouter(click: MouseEvent, { protocol, host, pathname, search, hash, target }: HTMLAnchorElement): void {
  if (click.defaultPrevented || isModified(click) || target) return;
  // `origin` can be "null" for a file or an app shell's scheme.
  if (protocol !== location.protocol || host !== location.host) return;
  // The browser changes the fragment without a page load, and hash routers depend on its `hashchange` event.
  if (hash && pathname + search === location.pathname + location.search) return;
  if (/^#!?\//.test(hash) && pathname + search === location.pathname) {
    // A hash route keeps the page's query. Dropping that would load the page.
    click.preventDefault();
    location.hash = hash;
    return;
  }
  // A router would read a path that starts with two slashes as another host.
  if (!/^\/(?!\/)/.test(pathname)) return;
  if (askRouter(pathname + search + hash)) click.preventDefault();
}

/** Passes the offered links to `navigate` until `signal` aborts. If it throws, the browser follows the link. */
export function routeLinks(navigate: (url: string) => void, signal: AbortSignal): void {
  const route = (event: Event): void => {
    if (event.defaultPrevented) return;
    try {
      navigate((event as CustomEvent<{ url: string }>).detail.url);
      event.preventDefault();
    } catch (error) {
      complain(`navigate failed, so the browser loads the page: ${error}`);
    }
  };
  addEventListener(EVENT, route, { signal });
}
