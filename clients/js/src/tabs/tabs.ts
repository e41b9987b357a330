/**
 * Which device a page talks to: its own, or, where tabs of one browser act as one, that of the tab that leads. Each tab has a device; only the leader's connects.
 *
 * Without Web Locks and BroadcastChannel each tab uses its own, under an id of its own.
 */
import { createDevice } from "../device/device.ts";
import type { Found } from "../platform/environment.ts";
import { createGroup, type Group, type GroupEvents } from "./group.ts";
import { ALL, type FromTab, type Presence, type QueuedEvent, type Rejection, type ToTab, UNKNOWN_CLAIMS } from "../protocol/hub.ts";
import type { PageState } from "../platform/life-cycle.ts";
import { INVALID_TOKEN, isToken } from "../protocol/token.ts";
import { createTabToken, type TabToken } from "./tab-token.ts";
import type { Options } from "../types.ts";

export interface PageEvents extends Pick<GroupEvents, "isPageVisible" | "isFrozen" | "isClosed"> {
  pageState(): PageState;
  told(message: ToTab): void;
  presence(whole?: boolean): Presence;
}

export interface Tabs {
  readonly token: TabToken;
  post(message: FromTab): void;
  /** Passes a tracked event to the device. */
  submit(event: QueuedEvent): void;
  /** Sends all unconfirmed messages by beacon, because the page might not run again. */
  flush(): void;
  /** Call this when the page's visibility has changed. */
  updateVisibility(): void;
  disconnect(): void;
  /** The page goes, perhaps to come back. */
  leave(): void;
  back(): void;
  close(): Promise<void>;
}

/** Where a tab that is a device of its own keeps its id for the next page. */
const TAB = "engage:tab";

export function createTabs(given: Options, environment: Found, page: PageEvents): Tabs {
  const { pageState, presence } = page;
  // The user of an unreadable token is unknown, so the client must not share data with any other client.
  const options: Options = given.token && !isToken(given.token) ? { ...given, storage: "memory", tabs: false } : given;
  const { locks, BroadcastChannel, sessionStorage, random } = environment;
  let isShared = options.tabs !== false && locks && BroadcastChannel;
  const newId = (): string => random().toString(36).slice(2);
  const me = newId();
  /** Of a tab that is a device of its own. */
  let own: string | undefined;
  let group: Group | undefined;
  /** The group of a page that goes, and was led: its last words go there. */
  let left: Group | undefined;
  let inheritedClaims: string | undefined;

  const report = (fields?: Partial<Presence>): void => {
    if (!page.isClosed()) post({ ...presence(), isBeat: true, ...fields });
  };

  const token = createTabToken(options, environment.now, () => device.user(), (changed) => {
    if (changed) device.accept(changed);
    report();
  });

  /** If this fails, the device asks again. */
  const sendFreshToken = async (rejection?: Rejection): Promise<void> => {
    // The app may announce a change just before it updates what `getToken` returns.
    await undefined;
    const isRejected = !!rejection && token.isLatest(rejection.token);
    if (isRejected && options.token) return device.line.finish(rejection.code, rejection.reason);
    try {
      const fresh = isRejected ? await token.fetchOwn("refused") : (token.recent() ?? (await token.fetchOwn("expiring")));
      if (!fresh) return device.line.noToken("there is no token", true);
      if (!isToken(fresh)) throw INVALID_TOKEN;
      if (!device.accept(fresh)) return device.line.finish("other_user", "");
      // The app may have announced another change meanwhile.
      if (token.claims() === UNKNOWN_CLAIMS) return await sendFreshToken();
      report({ token: fresh });
    } catch (thrown) {
      page.told({ type: "error", code: "no_token", message: `${thrown}`, retry: true });
    }
  };

  const told = (message: ToTab): void => {
    if (message.type === "status" && message.status.claims) inheritedClaims = isLed() ? message.status.claims : undefined;
    if (message.type === "token") void sendFreshToken(message.rejection);
    else page.told(message);
  };

  /** Another tab leads. */
  const isLed = (): boolean => !!group && !group.isLeader();

  /** A follower sends its own messages, because the leader may be frozen. */
  const flush = (): void => device.flush(isLed() ? presence(true) : undefined);

  const part = (isReplaced?: boolean): void => {
    left = isLed() ? group : undefined;
    group?.end();
    group = undefined;
    device.stepDown(isReplaced);
  };

  const device = createDevice(options, environment, {
    isCached: () => pageState() === "cached",
    presence,
    fetchOwn: token.fetchOwn,
    inheritedClaims: () => inheritedClaims,
    async ownId(id) {
      if (isShared || !sessionStorage) return id;
      // It survives reloads. While the page is there it has the id alone: a copy of the tab gets a copy of what is kept.
      try {
        own ||= (await sessionStorage.getItem(TAB)) as string;
      } catch {}
      own ||= newId();
      keep("");
      return id + "." + own;
    },
    async lead(name) {
      // A page that has left must not request a lock. If it is restored, it starts again.
      if (pageState() !== "live") await new Promise(() => {});
      if (isShared) {
        try {
          group = createGroup(name, me, environment, {
            ...page,
            told,
            asked: device.receive,
            lost() {
              part(true);
              device.wake();
            },
          });
          await group.lead();
          // What was said before it was known who leads has its answer by now, or is among the words that follow.
          device.forget();
        } catch {
          // A page that may keep nothing has no locks, either.
          isShared = group = undefined;
        }
      }
      left = undefined;
      device.receive(me, presence(true));
      return () => {
        // The device has read the store by now, and can tell which of this page's deliveries are outdated.
        device.receive(me, { ...presence(true), isBeat: true, words: [], events: [] });
        return group?.gather();
      };
    },
    tell(tab, message) {
      // A tab that is led speaks through its leader, but for its own mishaps.
      if (isLed() && message.type !== "error") return;
      if (tab === ALL || tab === me) told(message);
      if (tab !== me && message.type !== "message") group?.tell(tab, message);
    },
    resign() {
      part();
      // The page stays, and its later presences must not reach the leader.
      left = undefined;
    },
    forward: (notice) => post({ ...presence(), isBeat: true, notice }),
  });

  const keep = (id: string): void => {
    try {
      void sessionStorage?.setItem(TAB, id);
    } catch {}
  };

  const post = (message: FromTab): void => {
    (isLed() ? group : left)?.ask(message);
    // A leader that is frozen never hears the last word of a page: that goes out by itself, too.
    if (!isLed()) device.receive(me, message);
  };

  void device.line.start();
  return {
    token,
    post,
    submit(event) {
      (isLed() ? group : left)?.ask({ ...presence(), isBeat: true, events: [event] });
      if (!isLed()) device.submit(event);
    },
    flush,
    updateVisibility: () => group?.updateVisibility(),
    disconnect() {
      if (isShared) return;
      flush();
      device.line.pause();
    },
    leave() {
      flush();
      part();
      if (own) keep(own);
    },
    back() {
      // The leader has heard what was said since: here it would be said again, at any time.
      if (left) device.forget();
      left = undefined;
      device.wake();
    },
    async close() {
      // Unlike after a page load, the user is not expected back.
      if (isLed()) group?.ask({ ...presence(), isBeat: true });
      else device.release(me);
      flush();
      // First: the others go on.
      part();
      await device.close();
    },
  };
}
