/**
 * One delivery, as an app holds it. It says what the person does with it, and changes as the server says.
 */
import { createEmitter } from "../platform/emitter.ts";
import type { Deadlines, ViewDelivery } from "./for-views.ts";
import { failure, quiet } from "../platform/error.ts";
import type { Word } from "../protocol/outbox.ts";
import type { Confirmed, DeliveryEvents, WithdrawReason } from "../types.ts";
import { advanced, afterConfirm, changed, type ConfirmedMessage, DATA_MAX_BYTES, followsTags, isBegun, type OfferMessage, type ProgressMessage, sizeOf, type UpdateMessage } from "../protocol/wire.ts";
import { confirmedOf, offeredOf } from "../protocol/words.ts";

/** What a delivery needs of the page that shows it. */
export interface Shower {
  now(): number;
  /** Rejects only for good. `onSaved` is called if the word is stored before it is confirmed. */
  say(word: Word, onSaved: () => void): Promise<Confirmed>;
  deadlines(): Deadlines;
  /** The user has acted on it. */
  acted(): void;
  /** It is off the screen; `isForNow`: it may come again. */
  left(isForNow?: boolean): void;
  /** It is on the screen now, or no longer, and nobody is done with it. */
  stands(): void;
  defer(missing?: number): void;
  /** Returns whether the delivery may be shown now. */
  resume(missing?: number): boolean;
}

/** A delivery, and what its page knows and does beside. */
export interface Shown {
  readonly delivery: ViewDelivery;
  /** For another tab; none when it is settled. */
  offer(): OfferMessage | undefined;
  /** The time until the client must remove it. The server withdraws what the user has begun or finished. */
  endsInMs(): number;
  /** Whether the user has completed or dismissed it in this page. */
  isDone(): boolean;
  /** The server tells how far another device is, or a new payload. Returns whether that is news. */
  changed(message: ProgressMessage | UpdateMessage): boolean;
  /** Returns whether it leaves the screen by that: a survey does, and a banner of which the app has said that it is over. */
  confirmed(confirm: ConfirmedMessage): boolean;
  /** Returns the latest progress that was ignored, because this page had reached a later step. */
  ignoredProgress(): ProgressMessage | undefined;
  withdrawn(reason: WithdrawReason): void;
  /** The campaign's quota is filled. Returns whether the delivery stays, because the user has started it. */
  outlastsQuota(): boolean;
  /** The server has granted the request to resume. */
  granted(): void;
  markRequested(): void;
}

/** An app's dialog has closed this long after a withdrawal, also with an animation. */
const CLOSING_MS = 2000;

type Changing = { -readonly [Name in keyof ViewDelivery]: ViewDelivery[Name] };

export function createDelivery(message: OfferMessage, shower: Shower): Shown {
  const { id, window, step, steps, settle_on } = message;
  const abort = new AbortController();
  const { on, emit } = createEmitter<DeliveryEvents>();
  /** The server's last word, once it is settled. */
  let last: Confirmed | undefined;
  let isDone = false;
  let isWaiting = false;
  let isStarted = false;
  let calls = 0;
  let movedAt = -Infinity;
  let ignoredProgress: ProgressMessage | undefined;

  const take = (next: OfferMessage): void => {
    Object.assign(delivery, offeredOf((message = next)));
  };

  const hasInput = (): boolean => isStarted || isBegun(message);

  /** Over a stream, answers and news come on two ways, and the older may be the later. */
  const reach = (step: number): void => void (delivery.confirmed = Math.max(step, delivery.confirmed));

  const tell = async (step: number | undefined, data: unknown): Promise<Confirmed> => {
    // The server keeps late data, unless the delivery was completed.
    if (last && (data === undefined || last.state === "completed")) return last;
    const call = ++calls;
    delivery.saved = false;
    const onSaved = (): void => {
      if (call < calls || delivery.saved) return;
      delivery.saved = true;
      emit("saved");
    };
    // One that is refused must not take the place of one that is not, nor may one be kept for ever that fits into no frame.
    if (step !== undefined && !(step >= 0 && step <= steps)) throw failure("step_out_of_range");
    if (sizeOf(JSON.stringify([data])) > DATA_MAX_BYTES + 2) throw failure("too_large");
    // Views repeat a step by themselves, for example to record that a tour's stop has appeared.
    if (step === undefined || step >= message.step) shower.acted();
    if (step !== undefined) take(advanced(message, step, data));
    const finished = step === undefined && data !== undefined ? message.step - 1 : undefined;
    const confirmed = await shower.say({ id, window, step, finished, data, revision: message.revision }, onSaved);
    delivery.state = confirmed.state;
    onSaved();
    return confirmed;
  };

  const say = (step: number | undefined, data?: unknown): Promise<Confirmed> => quiet(tell(step, data));

  const leaving = (step: number | undefined, data?: unknown): Promise<Confirmed> => {
    isDone = true;
    if (last || step === undefined) shower.left();
    // `onClick={delivery.dismiss}` brings an event, which is no answer.
    return say(step, (data as Event | undefined)?.preventDefault ? undefined : data);
  };

  /**
   * Many dialogs report being closed by `signal` as a dismissal. That would end a delivery that has only moved, on the
   * device that shows it now. So such a dismissal is not sent, and its data is saved as a draft.
   */
  const dismiss = (data?: unknown): Promise<Confirmed> => {
    if (last || shower.now() - movedAt > CLOSING_MS) return leaving(undefined, data);
    const hasData = data !== undefined && !(data as Event | null)?.preventDefault;
    if (hasData && settle_on === "completed" && message.step <= steps) return say(message.step - 1, data);
    return Promise.resolve({ id, window, steps, state: delivery.state, step: delivery.confirmed, yours: false, settled: false, at: message.at });
  };

  const delivery: Changing = {
    ...offeredOf(message),
    confirmed: step - 1,
    resumed: step > 1 || message.data !== null,
    state: "offered",
    saved: true,
    signal: abort.signal,
    on,
    shown: () => say(0),
    step: (step, data) => (step === steps ? leaving : say)(step, data),
    draft(data) {
      shower.acted();
      return say(message.step - 1, data);
    },
    hasInput,
    followsTags: () => followsTags(message),
    isStarted: () => isStarted,
    isCompleted: () => isDone && message.step > steps,
    isWaiting: () => isWaiting,
    deadlines: shower.deadlines,
    markStarted() {
      isStarted = true;
    },
    complete: (data) => leaving(steps, data),
    dismiss,
    claim: () => quiet(say(0).then((confirmed) => ({ ...confirmed, show: !abort.signal.aborted && (confirmed.yours || !confirmed.settled) }))),
    close: () => shower.left(),
    release: () => shower.left(true),
    defer: (reason?: { missing?: number }) => void (last || shower.defer(reason?.missing)),
    resume: (reason?: { missing?: number }) => !!last || shower.resume(reason?.missing),
    setVisible(visible) {
      if (visible !== isWaiting) return;
      isWaiting = !visible;
      shower.stands();
    },
  };

  return {
    delivery,
    offer: () => (last ? undefined : message),
    isDone: () => isDone,
    endsInMs: () => (isDone || (!last && hasInput()) ? Infinity : shower.deadlines().ttlLeftMs),
    granted: () => emit("resume"),
    markRequested: () => take({ ...message, requested: true }),
    changed(news) {
      // An offer that is told as an edit has a step too, but the next one.
      if (news.type === "progress") reach(news.step);
      const next = changed(message, news);
      if (news.type === "progress") ignoredProgress = next === message ? news : undefined;
      if (next === message) return false;
      take(next);
      emit(news.type);
      return true;
    },
    ignoredProgress: () => ignoredProgress,
    confirmed(confirm) {
      const confirmed = confirmedOf(confirm);
      // Stored data is newer than any progress that came before its confirm.
      if (confirm.stored) ignoredProgress = undefined;
      delivery.state = confirmed.state;
      reach(confirmed.step);
      take(afterConfirm(message, confirm));
      if (confirmed.settled) last = confirmed;
      emit("confirm", confirmed);
      return confirmed.settled && (isDone || settle_on === "completed");
    },
    outlastsQuota() {
      // The device no longer holds it, so a request to resume would get no grant.
      take({ ...message, resume: undefined });
      return hasInput();
    },
    withdrawn(reason) {
      if (reason === "moved") movedAt = shower.now();
      abort.abort(reason);
      if (reason === "expired") emit("expire");
      emit("withdraw", reason);
    },
  };
}
