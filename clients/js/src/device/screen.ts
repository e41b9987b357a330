/**
 * What this device holds, and which of its tabs shows it. It sends the tabs their offers.
 */
import type { Visibility } from "./attention.ts";
import type { DeviceEvents } from "./device-types.ts";
import { createNoticeFilter, type NoticeFilter } from "./notices.ts";
import { isDismissal, type Outbox, type Word } from "../protocol/outbox.ts";
import { advanced, afterConfirm, changed, type ConfirmedMessage, type DeferMessage, followsTags, type Key, KEYS_MAX, keyOf, type OfferMessage, type ProgressMessage, type Revised, type UpdateMessage } from "../protocol/wire.ts";

interface Held {
  /** As offered, with the progress confirmed since, and the newest payload. */
  offer: OfferMessage;
  /** The tab that has it; none while it is not to be shown. */
  tab?: string;
  /** It is on the screen there. */
  isShown?: boolean;
  /** The tab's latest request to defer or resume it. */
  request?: DeferMessage;
  /** It moved between tabs while deferred, and the new tab has not sent its own request yet. */
  wasDeferred?: boolean;
}

/** Whether a tab can be seen, and when the person used it last. */
interface Sight {
  readonly visible: boolean;
  readonly usedAt: number;
  readonly isReleased?: boolean;
  readonly doubt?: number;
  readonly claims?: string;
}

export interface Screen {
  readonly tabs: Map<string, Sight>;
  /** What a hello says is on the screen. */
  open(): Revised[];
  /** Whether the device holds an offer that is not on a screen. */
  hasWaitingOffer(): boolean;
  isVisible(): boolean;
  visibility(): Visibility;
  readonly isNewNotice: NoticeFilter;
  /** The visible tab that was used last; where none is visible, the one that was last. */
  active(): string | undefined;
  /** The server hands out a delivery. A tab that has it already gets the offer too. A settled delivery is ignored. */
  hold(offer: OfferMessage): void;
  /**
   * Takes over a delivery that a tab has, or withdraws it from that tab. Returns whether the server must
   * check the device's deliveries again.
   */
  adopt(offer: OfferMessage, tab: string): boolean;
  /** Records which of a tab's deliveries are waiting rather than on screen, by key, and its requests to defer or resume. */
  setTabState(tab: string, waiting: readonly string[], requests: readonly DeferMessage[]): void;
  /** Returns the current requests, each with its offer, highest priority first. */
  requests(): [DeferMessage, OfferMessage][];
  /** Returns whether that is news of something held. */
  change(message: ProgressMessage | UpdateMessage): boolean;
  /** `word` is the confirmed ack or dismissal, unless a later one has replaced it. */
  confirmed(confirm: ConfirmedMessage, word: Word | undefined): void;
  /** Whether it was there. */
  release(key: Key): boolean;
  /** What has no tab, one that is hidden while another is visible, or one that doesn't show it, gets the active one. So does the campaign `requestedId`. */
  place(requestedId?: string | false): void;
}

export function createScreen(outbox: Outbox, tell: DeviceEvents["tell"]): Screen {
  const tabs = new Map<string, Sight>();
  const held = new Map<string, Held>();
  /** The keys that were settled last. What may still come for them was under way. */
  const settled = new Set<string>();

  const withdraw = ({ id, window }: Key, tab: string): void => tell(tab, { type: "withdraw", id, window, reason: "moved" });

  const isSeen = (tab: string): boolean => !!tabs.get(tab)?.visible;

  const active = (): string | undefined => {
    const all = [...tabs].sort(([, one], [, other]) => one.usedAt - other.usedAt).map(([tab]) => tab);
    return all.filter(isSeen).pop() ?? all.pop();
  };

  /** An offer with what the outbox knows beyond the server; none, if the person is done with it. */
  const ahead = (offer: OfferMessage): OfferMessage | undefined => {
    const { step = -1, data } = outbox.ack(offer) ?? {};
    const isDone = outbox.dismissal(offer) || step >= (offer.settle_on === "shown" ? 0 : offer.steps);
    return isDone ? undefined : advanced(offer, step, data);
  };

  const change = (message: ProgressMessage | UpdateMessage): boolean => {
    const known = held.get(keyOf(message));
    const before = known?.offer;
    if (known) known.offer = changed(known.offer, message);
    return before !== known?.offer;
  };

  return {
    tabs,
    hasWaitingOffer: () => [...held.values()].some(({ isShown }) => !isShown),
    isVisible: () => [...tabs.keys()].some(isSeen),
    visibility() {
      const last = tabs.get(active() as string);
      if (last?.visible) return "visible";
      return last?.isReleased ? "released" : "hidden";
    },
    isNewNotice: createNoticeFilter(),
    active,
    change,
    // Deferred deliveries come last: after a lease has expired, the first delivery of a group in this list takes its turn.
    // A requested delivery comes first, because it may exceed `max_in_flight`, and the list is limited.
    open: () =>
      [...held.values()]
        .sort((one, other) => +!!one.request - +!!other.request || +!!other.offer.requested - +!!one.offer.requested)
        .slice(0, KEYS_MAX)
        // A replacement after a change of tags may have been lost. Without a revision, the server sends the payload again.
        .map(({ offer }) => ({ id: offer.id, window: offer.window, revision: followsTags(offer) ? undefined : offer.revision })),
    setTabState(tab, waiting, requests) {
      for (const [key, known] of held) {
        if (known.tab !== tab) continue;
        known.isShown = !waiting.includes(key);
        known.request = requests.find((request) => keyOf(request) === key);
        known.wasDeferred &&= !known.request;
      }
    },
    requests: () =>
      [...held.values()]
        .sort((one, other) => other.offer.priority - one.offer.priority)
        .flatMap(({ request, offer }) => (request ? [[request, offer] as [DeferMessage, OfferMessage]] : [])),
    hold(offer) {
      const key = keyOf(offer);
      if (settled.has(key)) return;
      const known = held.get(key);
      held.set(key, { ...known, offer });
      if (known?.tab) tell(known.tab, offer);
    },
    adopt(offer, tab) {
      const key = keyOf(offer);
      const known = held.get(key);
      // It went to another tab while this one was away.
      const isElsewhere = (known?.tab ?? tab) !== tab;
      // The user continued it in another page, and the server may not know that yet.
      const isStale = !isElsewhere && (!!outbox.dismissal(offer) || (outbox.ack(offer)?.step ?? 0) >= offer.step);
      if (isStale) held.delete(key);
      else if (!known?.tab) held.set(key, { ...known, offer, tab });
      if (isElsewhere || isStale) withdraw(offer, tab);
      return isStale || !known;
    },
    confirmed(confirm, word) {
      const key = keyOf(confirm);
      if (confirm.settled) settled.add(key);
      if (settled.size > KEYS_MAX) settled.delete([...settled][0] as string);
      const known = held.get(key);
      if (!known) return;
      // After a dismissal or a completion that settles nothing, the server offers the delivery again.
      if (settled.has(key) || (word && isDismissal(word))) held.delete(key);
      else if (known.tab && confirm.isOverruled && word?.step === confirm.steps) {
        held.delete(key);
        withdraw(confirm, known.tab);
      } else known.offer = afterConfirm(known.offer, confirm);
    },
    release: (key) => held.delete(keyOf(key)),
    place(requestedId) {
      const to = active();
      for (const known of held.values()) {
        const from = tabs.has(known.tab as string) ? known.tab : undefined;
        // The server does not offer a requested delivery again if this device already holds it.
        if (known.offer.id === requestedId) known.offer = { ...known.offer, requested: true };
        else if (from && (from === to || !isSeen(to as string) || (known.isShown && isSeen(from)))) continue;
        const offer = ahead(known.offer);
        if (!to || !offer) continue;
        const moved = !!known.tab && known.tab !== to;
        known.tab = to;
        known.isShown &&= from === to;
        known.wasDeferred ||= !!known.request;
        known.request = undefined;
        if (from && from !== to) withdraw(offer, from);
        tell(to, { ...offer, ...(known.wasDeferred && { deferred: true }), ...(moved && { moved }) });
      }
    },
  };
}
