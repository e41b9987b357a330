/**
 * The tabs of one user in one browser, seen from one of them: who leads, who lives, and how they talk. The leader holds a Web Lock; every tab holds one of its own, by
 * which the others notice its end, also that of a crash.
 *
 * A tab in use takes the lead from a hidden tab (`takeover.ts`), and from a visible one that has stopped responding.
 * A frozen leader learns that its lock is gone only when it resumes. So a new leader's `who` also ends the previous
 * leader's turn, and the other tabs ignore that leader from then on.
 */
import type { Found } from "../platform/environment.ts";
import { ALL, type FromTab, type Presence, type ToTab } from "../protocol/hub.ts";
import { createTakeoverTimer } from "./takeover.ts";
import type { Environment, LocksLike } from "../types.ts";

/** How long a new leader waits for the others to say what they show. */
const GATHER_MS = 150;

/** How often a tab that can be seen asks whether the leader is there. */
const BEAT_MS = 5_000;

interface LeaderLetter {
  readonly to: string;
  readonly message: ToTab;
  /** The sender's ID. */
  readonly leader?: string;
  /** Whether the sender's page is visible. */
  readonly isVisible?: boolean;
}

type Letter = { readonly from: string; readonly message: FromTab } | LeaderLetter;

export interface GroupEvents {
  /** To the leader. */
  asked(from: string, message: FromTab): void;
  /** To the others. */
  told(message: ToTab): void;
  /** How this tab is; `whole`: with all that it shows and waits for. */
  presence(whole?: boolean): Presence;
  /** Whether the browser shows the page, whatever the app has set with `setVisible`. */
  isPageVisible(): boolean;
  isFrozen(): boolean;
  /** Whether the device has closed. Only the app may open it again. */
  isClosed(): boolean;
  /** Another tab has taken the lead from this one, or is about to. */
  lost(): void;
}

export interface Group {
  isLeader(): boolean;
  /** Resolves when this tab leads; never, if it ends before. Rejects where the browser gives no locks. */
  lead(): Promise<void>;
  /** Asks the others what they show; resolves when they have had time to say it. Whether there may be any. */
  gather(): Promise<boolean>;
  /** Says something to the leader, also after the end: a page that goes has a last word. */
  ask(message: FromTab): void;
  /** Says something as the leader. */
  tell(to: string, message: ToTab): void;
  /** Call this when the page's visibility has changed. */
  updateVisibility(): void;
  end(): void;
}

export function createGroup(name: string, me: string, environment: Found, events: GroupEvents): Group {
  const { setTimeout } = environment;
  const locks = environment.locks as Environment["locks"];
  const openChannel = () => new (environment.BroadcastChannel as Environment["BroadcastChannel"])(name);
  const channel = openChannel();
  const frees: (() => void)[] = [];
  const known = new Set<string>();
  /** Cancels the waiting lock requests. A cached page would be granted the lock, and could never release it. */
  const waiting = new AbortController();
  let isLeader = false;
  let isOver = false;
  let hasOthers = false;
  let isHeard = true;
  /** The latest `who`. Its sender is the leader. */
  let announcement: LeaderLetter | undefined;
  let isLeaderVisible: boolean | undefined;
  let win: () => void;
  const won = new Promise<void>((resolve) => (win = resolve));

  const post = (letter: Letter): void => {
    if (!isOver) channel.postMessage(letter);
  };
  const ask = (message: FromTab): void => post({ from: me, message });
  const tell = (to: string, message: ToTab): void => post({ to, message, leader: me, isVisible: events.isPageVisible() });

  /** Resolves when the lock is granted, or can't be had now. What fails after that was taken away. */
  const request = (lock: string, how: Parameters<LocksLike["request"]>[1], run: (lock: unknown) => unknown): Promise<void> =>
    new Promise((resolve, reject) => {
      const held = locks.request(lock, how, (granted) => {
        resolve();
        return isOver ? undefined : run(granted);
      });
      held.catch((thrown) => {
        if (isOver) return;
        if (thrown.name === "AbortError") events.lost();
        else reject(thrown);
      });
    });

  const keep = (): Promise<void> => new Promise((free) => frees.push(free));

  const grant = (lock: unknown): unknown => {
    if (!lock || isLeader) return undefined;
    isLeader = true;
    updateTakeover();
    win();
    return keep();
  };

  const takeOver = (): void => void request(name, { steal: true }, grant);
  const takeover = createTakeoverTimer(environment, takeOver);
  const updateTakeover = (): void =>
    takeover.update(hasOthers && !isOver && !isLeader && !isLeaderVisible && events.isPageVisible() && !events.isClosed());

  const beat = (): void => {
    if (isOver || isLeader) return;
    const here = events.presence();
    if (here.visible) {
      if (!isHeard) takeOver();
      ask({ ...here, isBeat: true });
    }
    isHeard = !here.visible;
    setTimeout(beat, BEAT_MS);
  };

  /** Its lock is granted when the tab has gone. */
  const watch = (tab: string): void => {
    known.add(tab);
    void request(name + "\n" + tab, { signal: waiting.signal }, () => {
      known.delete(tab);
      events.asked(tab, { type: "gone" });
    });
  };

  const receiveAsLeader = (letter: Letter): void => {
    // Chromium runs this in a frozen page too. A write from there would block IndexedDB for all tabs.
    if (events.isFrozen() || letter.message.type === "who") return events.lost();
    if (!("from" in letter)) return;
    if (!known.has(letter.from)) watch(letter.from);
    events.asked(letter.from, letter.message);
  };

  const receiveAsFollower = (letter: LeaderLetter): void => {
    if (letter.message.type === "who") announcement = letter;
    if (announcement && letter.leader !== announcement.leader) return;
    isLeaderVisible = letter.isVisible;
    if (letter.to === ALL || letter.to === me) {
      isHeard = true;
      if (letter.message.type === "who") ask(events.presence(true));
      else events.told(letter.message);
    }
    updateTakeover();
  };

  channel.onmessage = ({ data }) => {
    const letter = data as Letter;
    if (isLeader) receiveAsLeader(letter);
    else if ("to" in letter) receiveAsFollower(letter);
  };

  return {
    ask(message) {
      if (!isOver) return ask(message);
      const late = openChannel();
      late.postMessage({ from: me, message });
      late.close();
    },
    isLeader: () => isLeader,
    tell,
    updateVisibility() {
      // A visible leader confirms this in its response to the page's presence.
      isLeaderVisible = false;
      if (isLeader) tell(ALL, { type: "visibility" });
      updateTakeover();
    },
    async lead() {
      await request(name + "\n" + me, {}, keep);
      await request(name, { ifAvailable: true }, grant);
      hasOthers = !isLeader;
      if (isLeader) return;
      ask(events.presence(true));
      setTimeout(beat, BEAT_MS);
      updateTakeover();
      void request(name, { signal: waiting.signal }, grant);
      await won;
    },
    async gather() {
      // A frozen tab may not be waiting for the lock, but must still learn who leads.
      tell(ALL, { type: "who" });
      if (!hasOthers) return false;
      await new Promise<void>((resolve) => setTimeout(resolve, GATHER_MS));
      if (isOver) await new Promise(() => {});
      return true;
    },
    end() {
      // The lock may pass to a frozen tab, which sends nothing.
      if (isLeader) post({ to: ALL, message: { type: "visibility" }, leader: me, isVisible: false });
      else ask({ type: "gone" });
      isOver = true;
      isLeader = false;
      updateTakeover();
      channel.close();
      waiting.abort();
      for (const free of frees) free();
    },
  };
}
