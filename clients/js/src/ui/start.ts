/**
 * Runs a client and the views for the signed-in user, and replaces both when the user changes. The script tag uses this.
 */
import type { Engage, RequestResult, State } from "../types.ts";
import { type GetToken, watchUser } from "../users/user-watch.ts";
import { connect, type VisitorOptions } from "../visitors.ts";
import { withCalls } from "../users/with-calls.ts";
import { complain } from "../platform/complain.ts";
import { clearDrafts } from "./drafts/draft-storage.ts";
import { show, type ShowOptions } from "./show.ts";

/** The pause before replacing a client that closed as `merged` or `other_user`. It doubles each time. */
const PAUSE_MS = 1000;
/** A client that has run for this long resets the pause. */
const STABLE_MS = 60_000;

/** Options for {@link start}. `maxInFlight` defaults to 256, so that offers for other pages do not block the rest. */
export interface StartOptions extends VisitorOptions {
  /** Options for the built-in views: `lang`, `path`, `other` and `navigate`. */
  views?: ShowOptions | undefined;
  /** Called with each new client, the first time before `start` returns. Add your listeners here. */
  onClient?: ((client: Engage) => void) | undefined;
}

/** The result of {@link start}. It stays valid when the user changes. */
export interface EngageHandle {
  /** The connection state of the current client. */
  readonly state: State;
  /** Calls {@link Engage.track} for the signed-in user. */
  track(event: string, properties?: object): Promise<void>;
  /** Calls {@link Engage.request} for the signed-in user. */
  request(id: string): Promise<RequestResult>;
  /**
   * Closes the user's client, and removes their views and drafts immediately. Call it after your server has ended the
   * session. The next user who signs in gets a new client.
   */
  signOut(): Promise<void>;
  /** Closes the client, removes the views and stops following the user. Drafts are kept. */
  stop(): Promise<void>;
}

/**
 * Connects and shows the built-in views, as the script tag does. Calls `getToken` after navigation, on input while a view
 * is open, and before an answer or a request. Replaces the client if the user has changed. Call it once, in the browser.
 */
export function start(options: StartOptions): EngageHandle {
  const { views, onClient, getToken, token, maxInFlight = 256, ...shared } = options;
  const { url, visitors } = shared;
  let client: Engage;
  let stopClient: (() => Promise<void>) | undefined;

  const closeClient = async (): Promise<void> => {
    const stop = stopClient;
    stopClient = undefined;
    await stop?.();
  };

  const restart = (pauseMs = PAUSE_MS): void => {
    void closeClient();
    client = connect({ ...shared, maxInFlight, ...(watch ? watch.clientOptions : { token }) });
    const engage = watch ? withCalls(client, watch) : client;
    const showing = show(engage, views);
    let openedAt = 0;
    let timer: ReturnType<typeof setTimeout> | undefined;
    stopClient = () => {
      stopListening();
      clearTimeout(timer);
      showing.stop();
      return engage.close();
    };

    const stopListening = engage.on("state", (state) => {
      if (state.name === "open") openedAt ||= Date.now();
      // The browser does not reveal why a connection was rejected.
      if (state.name === "waiting" && state.code === "lost" && !openedAt) {
        const origins = `that the node's http.allowed_origins includes ${location.origin}`;
        complain(`cannot connect to ${url}; hint: check data-url or url, ${origins}, and this page's Content Security Policy`);
      }
      if (state.name === "waiting" && state.code === "no_token" && !getToken) complain(state.reason.replace(/^Error: /, ""));
      if (state.name !== "closed") return;
      stopListening();
      // The app has closed the client.
      if (state.code === "closed") return;
      // The watch notices the next sign-in.
      if (watch && state.reason === "there is no token") return;
      if (watch && /^(merged|other_user)$/.test(state.code)) {
        const waitMs = openedAt && Date.now() - openedAt > STABLE_MS ? PAUSE_MS : pauseMs;
        timer = setTimeout(() => restart(waitMs * 2), waitMs);
      } else complain(`${url} rejected the connection: ${state.code}, ${state.reason}`);
    });
    onClient?.(engage);
  };

  const getTokenOrLog: GetToken = async (why) => {
    try {
      return await getToken?.(why);
    } catch (error) {
      if (navigator.onLine) complain(error);
      throw error;
    }
  };
  const canChangeUser = getToken || (visitors && !token);
  const watch = canChangeUser ? watchUser(getTokenOrLog, () => client, restart) : undefined;
  restart();

  return {
    get state() {
      return client.state;
    },
    track: (...call) => (watch ?? client).track(...call),
    request: (id) => (watch ?? client).request(id),
    signOut() {
      const isRunning = !!stopClient;
      const closed = closeClient();
      // The next client would remove the drafts too, but the token route may fail, or the page may unload first.
      clearDrafts();
      if (watch && isRunning) restart();
      return closed;
    },
    stop() {
      watch?.stop();
      return closeClient();
    },
  };
}
