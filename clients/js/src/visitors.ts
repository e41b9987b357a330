/**
 * The entry `@engage/client/visitors`: a `connect` that also serves people who are not signed in.
 */
import { findEnvironment } from "./platform/environment.ts";
import { connect as connectClient } from "./index.ts";
import { claimsOf } from "./protocol/token.ts";
import type { Delivery, Engage, Options, TokenReason } from "./types.ts";
import { createVisitorApi } from "./users/visitor-api.ts";
import { openVisitorHistory } from "./users/visitor-history.ts";
import { openVisitorStore } from "./users/visitor-store.ts";

/** Another process of the browser sees a write to localStorage only after a moment. The lock is held for that long. */
const SETTLE_MS = 200;

/** The options of the main entry's `connect`, for which a token is optional here. */
export interface VisitorOptions extends Options {
  /**
   * Connects as a visitor if there is no user token. If no campaign for visitors is running, the client closes without
   * opening a connection or storing anything.
   */
  visitors?: boolean | undefined;
  /**
   * Merges this browser's visitor into the first user who signs in, and then removes the visitor from the browser. Leave
   * it off if your users share computers.
   */
  mergeVisitor?: boolean | undefined;
}

/**
 * Creates a client. If it closes with the code `merged` or `other_user`, the visitor was replaced or a user has signed
 * in, so call this again.
 */
export function connect({ visitors, mergeVisitor, ...options }: VisitorOptions): Engage {
  const environment = findEnvironment(options.environment);
  const { locks, now, setTimeout } = environment;
  const store = openVisitorStore(environment);
  const url = [options.url].flat()[0]?.replace(/\/+$/, "");
  const visitorKey = `engage:visitor:${url}`;
  const history = openVisitorHistory(store, `engage:settled:${url}`, now);
  const api = createVisitorApi(options, environment, store, history.recordConfirm);
  /** The token of the visitor that this client is connected as. */
  let visitor: string | undefined;
  /** The visitor that is ready to be merged, and the key under which it waits. */
  let merge: { readonly key: string; readonly token: string } | undefined;
  let mergeInHello: typeof merge;

  const dropVisitor = (): void => {
    if (visitor && store.read(visitorKey) === visitor) store.write(visitorKey);
    visitor = undefined;
  };

  const readOrCreate = async (): Promise<string | undefined> => {
    const created = store.read(visitorKey) ? undefined : await api.createVisitor();
    // Without Web Locks, another tab may have been faster.
    if (created && !store.read(visitorKey)) store.write(visitorKey, created);
    return store.read(visitorKey);
  };

  /** Tabs take turns, so that those that open together get the same visitor. */
  const readOrCreateInTurn = (): Promise<string | undefined> =>
    new Promise((resolve, reject) => {
      const run = (): Promise<unknown> => readOrCreate().then(resolve, reject).then(() => new Promise<void>((done) => setTimeout(done, SETTLE_MS)));
      // A browser that blocks storage also rejects locks.
      void (locks?.request(visitorKey, {}, run).catch(run) ?? run());
    });

  const getVisitorToken = async (why: TokenReason): Promise<string | undefined> => {
    if (why === "refused") dropVisitor();
    const stored = store.read(visitorKey);
    if (visitor || (await api.isActive())) visitor = stored ?? (await readOrCreateInTurn());
    // The server keeps answers that arrive after their campaign has ended.
    else if (stored) void api.sendUnconfirmed(stored);
    if (visitor) history.recordVisit();
    return visitor;
  };

  /** The merge comes after the visitor's unconfirmed answers, so that the user is not asked the same again. */
  const prepareMerge = async (userToken: string): Promise<void> => {
    const { sub } = claimsOf(userToken);
    if (!mergeVisitor || !sub) return;
    // The visitor moves to this user's key first, so that no later user can get it if the merge is delayed.
    const key = `${visitorKey}\n${sub}`;
    if (!store.read(key) && store.read(visitorKey)) {
      store.write(key, store.read(visitorKey));
      store.write(visitorKey);
    }
    const token = store.read(key);
    merge = token && (await api.sendUnconfirmed(token)) ? { key, token } : undefined;
    if (token) history.recordMerge();
  };

  const getToken = async (why: TokenReason): Promise<string | undefined> => {
    const token = await options.getToken?.(why);
    if (!token) return visitors ? getVisitorToken(why) : undefined;
    await prepareMerge(token);
    return token;
  };

  // A hidden offer is deferred and never acked, so it has no response, and holds neither its group nor the cap.
  const whenVisitor = (delivery: Delivery): boolean => !history.hides(delivery) && (!options.when || options.when(delivery));

  if (options.token) void prepareMerge(options.token);
  const engage = connectClient({
    ...options,
    ...(!options.token && { token: undefined, getToken }),
    get visitorToken() {
      mergeInHello = merge;
      return merge?.token ?? options.visitorToken;
    },
    // Any `when` raises the default of `maxInFlight`, which only visitors need.
    get when() {
      return visitor ? whenVisitor : options.when;
    },
  });
  // An `offer` listener would count as the app's, and take offers that nothing draws.
  const recorded = new WeakSet<Delivery>();
  engage.on("change", () => {
    for (const delivery of engage.deliveries) {
      if (visitor && !recorded.has(delivery)) history.recordOffer(delivery);
      recorded.add(delivery);
    }
  });
  engage.on("confirm", (confirm) => visitor && history.recordConfirm(confirm));
  engage.on("state", (state) => {
    if (state.name === "closed" && state.code === "merged" && visitor) {
      history.recordMerge();
      dropVisitor();
    }
    // Only the tab that has the connection has sent a hello.
    if (state.name !== "open" || !mergeInHello) return;
    store.write(mergeInHello.key);
    merge = mergeInHello = undefined;
  });
  return engage;
}
