/**
 * The device's user, token and ID, and the keys under which their unconfirmed messages are stored. A tab reads and
 * writes those keys only while it leads.
 */
import type { DeviceEvents } from "./device-types.ts";
import { EVENTS_KEY } from "./event-queue.ts";
import { KEPT } from "../protocol/outbox.ts";
import type { Kept } from "../storage/storage.ts";
import { claimsOf } from "../protocol/token.ts";
import type { Options } from "../types.ts";

export const DEVICE_KEY = "engage:device";

export interface SessionOptions extends Options {
  /** Holds the events until a token names the user. The React Native SDK sets it, because it knows the user sooner. */
  readonly earlyEventsKey?: string | undefined;
}

export interface Session {
  userId: string | undefined;
  bearer: string;
  deviceId: string;
  /** Undefined until this tab leads and has read the store. */
  outboxKeys: string[] | undefined;
  /** Takes a token for use. Returns false if it belongs to another user than the earlier tokens. */
  accept(token: string): boolean;
  /** Waits for the lead and reads the store, unless that is done. Returns true once if another tab led before. */
  load(): Promise<unknown>;
  /** Lets the next `load` start again. */
  unload(): void;
  /** Notes the number of a tab's latest ack or dismissal, so that the tab is told when it is saved. */
  markUnsaved(tab: string, n: number): void;
  saveOutbox(words: () => unknown[]): void;
}

/** `restore` gets the stored acks and dismissals, the stored events, and the events' keys. */
export function createSession(
  options: SessionOptions,
  random: () => number,
  store: Kept,
  { ownId, lead, tell }: DeviceEvents,
  restore: (words: unknown[], events: unknown[], eventKeys: string[]) => void,
): Session {
  const unsaved = new Map<string, number>();
  let loading: Promise<unknown> | false | undefined;
  let unloads = 0;
  /** Read once, so that a later storage failure cannot change the device ID. */
  let browserIds: Promise<string[]> | undefined;
  const earlyKey = options.earlyEventsKey;
  const earlyRead = earlyKey && store.readLists([earlyKey]).then((events) => restore([], events, [earlyKey]));

  /** Returns the generated IDs, the one to use first. A page that could not read one store left its own in the other. */
  const readBrowserIds = async (): Promise<string[]> => {
    const stored = await store.read(DEVICE_KEY);
    const id = stored.find((one) => one) || random().toString(36).slice(2);
    if (stored.some((one) => !one)) store.setItem(DEVICE_KEY, id);
    return [...new Set([id, ...stored.map((one) => one || id)])];
  };

  const leadAndRead = async (): Promise<unknown> => {
    const startedAt = unloads;
    const fixed = options.device ?? claimsOf(session.bearer).device;
    const gather = await lead(`engage:${[[options.url].flat()[0], session.userId, fixed].join("\n")}`);
    if (!fixed) browserIds ??= readBrowserIds();
    const ids = fixed ? [fixed] : ((await browserIds) as string[]);
    session.deviceId = fixed ?? (await ownId(ids[0] as string));
    // Tabs that are separate devices share these keys, so that a new tab sends what a killed tab left.
    const keysOf = (prefix: string): string[] => ids.map((id) => prefix + [session.userId, id].join("\n"));
    const [words, events] = await Promise.all([store.readLists(keysOf(KEPT)), store.readLists(keysOf(EVENTS_KEY)), earlyRead]);
    // The tab gave up the lead during a slow read, so it must neither write nor connect.
    if (unloads > startedAt) return new Promise(() => {});
    session.outboxKeys = keysOf(KEPT);
    restore(words, events, keysOf(EVENTS_KEY));
    if (earlyKey) store.setItem(earlyKey, "[]");
    return gather();
  };

  const reportSaved = (): void => {
    if (!session.outboxKeys) return;
    for (const [tab, n] of unsaved) {
      unsaved.delete(tab);
      tell(tab, { type: "saved", n });
    }
  };

  const session: Session = {
    userId: undefined,
    bearer: "",
    deviceId: "",
    outboxKeys: undefined,
    accept(token) {
      const { sub } = claimsOf(token);
      if (session.userId && sub !== session.userId) return false;
      session.userId = sub;
      // The leader's token is chosen among those of all tabs.
      if (!session.outboxKeys) session.bearer = token;
      return true;
    },
    async load() {
      loading ??= leadAndRead();
      const hadLeader = await loading;
      loading &&= false;
      return hadLeader;
    },
    unload() {
      unloads++;
      unsaved.clear();
      session.outboxKeys = loading = undefined;
    },
    markUnsaved: (tab, n) => void unsaved.set(tab, n),
    saveOutbox: (words) => store.writeLists(session.outboxKeys ?? [], words, reportSaved),
  };
  return session;
}
