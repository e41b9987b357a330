/**
 * Notices a sign-in or sign-out without a page load, for `start` and `<Engage>`. It checks the token after
 * navigation, when the tab becomes visible, on the event `engage-user-change`, and before a request. An app may give
 * none of these signs, so it also checks on input while a view is open, and before an answer is sent.
 * The client gets each token, so that it also notices a switch of workspace.
 *
 * A page from the back/forward cache still has its previous user's views. If a later page of the tab has seen another
 * user or none, the client is replaced before the page is painted. Otherwise nothing is sent before a check.
 */
import type { AnswerGate, OwnerOptions } from "../deliveries/for-owners.ts";
import type { ViewClient, ViewDelivery } from "../deliveries/for-views.ts";
import { findEnvironment } from "../platform/environment.ts";
import { failure, quiet } from "../platform/error.ts";
import { INPUT_EVENTS, isFromUser } from "../platform/life-cycle.ts";
import { readFromTab, writeToTab } from "../platform/tab-storage.ts";
import { claimsOf, INVALID_TOKEN, isToken } from "../protocol/token.ts";
import type { Engage, Options } from "../types.ts";
import { complain } from "../platform/complain.ts";
import { createHeldAnswers } from "./held-answers.ts";
import { createHeldViews, yieldsToHeld } from "./held-views.ts";
import type { Calls } from "./with-calls.ts";

/** The history is polled, because `pushState` fires no event. */
const POLL_MS = 250;
/** The least time between two background checks. It doubles after each failure. */
const SPACING_MS = 1000;
const SPACING_MAX_MS = 30_000;
/** The least time between two checks on input. A survey shows what the user has typed, and is open only briefly. */
const SURVEY_SPACING_MS = 5000;
const VIEW_SPACING_MS = 30_000;
const TIMEOUT_MS = 10_000;
/** The most events that wait for a check. */
const HELD_MAX = 256;
const USER_CHANGE = "engage-user-change";
/** The user of the tab's latest token. */
const TAB_USER_KEY = "engage:user";

export type GetToken = NonNullable<Options["getToken"]>;

/** Its `track` and `request` reach the client of the user who is signed in now. */
export interface UserWatch extends Calls {
  /** The options that the watched clients must use. */
  readonly clientOptions: OwnerOptions & { readonly getToken: GetToken };
  stop(): void;
}

/** Returns an empty string if no user is signed in. */
async function callGetToken(getToken: GetToken): Promise<string> {
  let timer: ReturnType<typeof setTimeout> | undefined;
  try {
    const token = await new Promise<Awaited<ReturnType<GetToken>>>((resolve, reject) => {
      timer = setTimeout(() => reject(new Error(`there was no token within ${TIMEOUT_MS / 1000} s`)), TIMEOUT_MS);
      Promise.resolve(getToken("start")).then(resolve, reject);
    });
    if (token && !isToken(token)) throw new Error(INVALID_TOKEN);
    return token ?? "";
  } finally {
    clearTimeout(timer);
  }
}

/** The caller may change an event's properties while the event waits. */
function copyOf(properties: object | undefined): object | undefined {
  try {
    return properties && JSON.parse(JSON.stringify(properties));
  } catch {
    // The client's `track` reports the error.
    return properties;
  }
}

const userOf = (token: string | null | undefined): string | undefined => (token ? claimsOf(token).sub : "");

const readTabUser = (): unknown => readFromTab(findEnvironment(), TAB_USER_KEY) ?? "";

function recordTabUser(token: string | null | undefined): void {
  const user = userOf(token);
  // A tab that has never had a user stores nothing. A text that is no token says nothing about the user.
  if (user !== undefined && user !== readTabUser()) writeToTab(findEnvironment(), TAB_USER_KEY, user);
}

/** A navigation to the same URL changes only the history's length or state. */
const historyEntry = (): unknown[] => [location.href, history.length, history.state];

/** Returns `Infinity` if no view is open. */
function inputSpacingMs({ deliveries }: Engage): number {
  const open = deliveries.filter((delivery: ViewDelivery) => !delivery.isWaiting?.());
  const isSurvey = (payload: unknown): boolean => (payload as { kind?: unknown } | null)?.kind === "survey";
  return Math.min(...open.map(({ payload }) => (isSurvey(payload) ? SURVEY_SPACING_MS : VIEW_SPACING_MS)));
}

/** `client` returns the current client. `replaceClient` must close it and create the next one before it returns. */
export function watchUser(getToken: GetToken, client: () => ViewClient, replaceClient: () => void): UserWatch {
  /** The user of each client's first token, or an empty string if nobody was signed in. */
  const users = new WeakMap<Engage, string | undefined>();
  /** The token of the latest check, which saves the new client a round trip. */
  let firstToken: string | undefined;
  let entry = historyEntry();
  /** Counts navigations, returns to the tab and changes that the app announces. */
  let changes = 0;
  let checkedChanges = 0;
  /** Whether there was input since the latest check started. Signing in takes input. */
  let hasNewInput = false;
  let checkStartedAt = performance.now();
  let failures = 0;
  let nextCheckAt = 0;
  let inFlight: Promise<void> | undefined;
  let queued: Promise<void> | undefined;
  const heldEvents = new Set<() => void>();
  const heldAnswers = createHeldAnswers();
  /** A hidden or unloading page may not run again, so it must not keep events or answers in memory. */
  let isLeaving = false;
  let tabUserAtUnload: unknown;
  /** The value of `changes` after the page last came from the back/forward cache. */
  let restoredAt = 0;
  const listening = new AbortController();
  const { signal } = listening;

  /** A client that the page has closed stays closed. */
  const isActive = (): boolean => {
    const { state } = client();
    return !signal.aborted && !(state.name === "closed" && state.code === "closed");
  };

  const countChanges = (): number => {
    const previous = entry;
    entry = historyEntry();
    if (entry.some((part, index) => !Object.is(part, previous[index]))) changes++;
    return changes;
  };

  const isStale = (): boolean => countChanges() > checkedChanges && isActive();

  const heldViews = createHeldViews(countChanges);

  const needsNewClient = (token: string, wasStale: boolean): boolean => {
    const { state } = client();
    const user = users.get(client());
    // A visitor needs no token, so each navigation gets another attempt. A request does not, because an app may send
    // one for each new client.
    if (state.name === "closed" && ["unauthorized", "other_user"].includes(state.code)) return !!token || wasStale;
    // A client without a token is still asking for one itself.
    return user !== undefined && user !== userOf(token);
  };

  const runCheck = async (): Promise<void> => {
    if (!isActive()) return;
    const wasStale = isStale();
    const startedAt = changes;
    const checked = client();
    const passToken = checked.expectToken?.();
    const answers = heldAnswers.list();
    hasNewInput = false;
    checkStartedAt = performance.now();
    try {
      const token = await callGetToken(getToken);
      recordTabUser(token);
      const wasRestored = restoredAt > checkedChanges;
      checkedChanges = startedAt;
      failures = 0;
      // A client that was created meanwhile gets a newer token. This token may predate a sign-out.
      if (isActive() && client() === checked && needsNewClient(token, wasStale)) {
        firstToken = token;
        // An app may sign its user out right after an answer, and a visitor may sign in. Those answers are kept.
        // On a restored page, the sign-out came first.
        if ((token || wasRestored) && users.get(checked)) heldAnswers.discard(replaceClient);
        else replaceClient();
      } else if (isActive()) {
        // These answers were given under the previous claims.
        heldAnswers.release(answers);
        passToken?.(token);
      }
    } catch (error) {
      failures++;
      if (isActive() && navigator.onLine) complain(error);
    }
    heldAnswers.release(answers);
    nextCheckAt = performance.now() + Math.min(SPACING_MAX_MS, SPACING_MS * 2 ** failures);
    heldViews.release(startedAt);
  };

  /** Resolves after a check that starts now or later, because the one in flight may predate a sign-in. */
  const check = (): Promise<void> => {
    queued ??= Promise.resolve(inFlight).then(async () => {
      inFlight = queued;
      queued = undefined;
      await runCheck();
      inFlight = undefined;
    });
    return queued;
  };

  const isInputCheckDue = (): boolean =>
    hasNewInput && navigator.onLine && performance.now() - checkStartedAt >= inputSpacingMs(client());

  const checkIfDue = (): void => {
    const isDue = isStale() || heldAnswers.list().length > 0 || isInputCheckDue();
    if (isDue && !inFlight && performance.now() >= nextCheckAt) void check();
  };

  const timer = setInterval(checkIfDue, POLL_MS);
  const onInput = (event: Event): void => {
    hasNewInput ||= isFromUser(event);
  };
  // These listeners precede those of the views, which stop the input inside them.
  for (const type of [...INPUT_EVENTS, "input"]) addEventListener(type, onInput, { capture: true, passive: true, signal });
  const onPageEvent = ({ type }: Event): void => {
    isLeaving = type === "pagehide" || document.hidden;
    if (isLeaving) {
      heldAnswers.release();
      for (const send of heldEvents) send();
    } else if (type === "visibilitychange") changes++;
  };
  for (const type of ["visibilitychange", "pagehide", "pageshow"]) {
    addEventListener(type, onPageEvent, { capture: true, signal });
  }
  const onPageShow = ({ persisted }: PageTransitionEvent): void => {
    if (!persisted) return;
    restoredAt = ++changes;
    if (isActive() && users.get(client()) && readTabUser() !== tabUserAtUnload) replaceClient();
  };
  addEventListener("pagehide", () => (tabUserAtUnload = readTabUser()), { capture: true, signal });
  addEventListener("pageshow", onPageShow, { capture: true, signal });
  addEventListener(USER_CHANGE, () => changes++, { capture: true, signal });

  /** Waits until the user is known. If the check fails, as it does offline, the last known user gets the event. */
  const holdEvent: Engage["track"] = (event, properties) =>
    new Promise((resolve, reject) => {
      const copy = copyOf(properties);
      if (heldEvents.size >= HELD_MAX) {
        const error = failure("outbox_full", `track: ${HELD_MAX} events are waiting for a token`, true);
        complain(error);
        return reject(error);
      }
      const send = (): void => {
        if (heldEvents.delete(send)) resolve(client().track(event, copy));
      };
      heldEvents.add(send);
      void Promise.resolve(inFlight)
        .then(() => (isStale() ? check() : undefined))
        .then(send);
    });

  const answerGate: AnswerGate = {
    pass({ data }, isFinal, send) {
      // Without input since a finished check, the user is the same. Offline, nobody can have signed in.
      const isInDoubt = (hasNewInput || !!inFlight || isStale()) && navigator.onLine;
      const needsCheck = (data !== undefined || restoredAt > checkedChanges) && isInDoubt && !isLeaving && isActive();
      // A message without data also waits behind a held answer, to keep their order.
      if (!needsCheck && !heldAnswers.list().length) return send();
      heldAnswers.add(send);
      // The user waits only for the final answer. Drafts may come with every key, so their checks are spaced.
      if (isFinal) void check();
      else checkIfDue();
    },
    flush() {
      heldAnswers.release();
      // An app closes the client to sign out, and may leave the page before the next token arrives.
      recordTabUser(null);
    },
  };

  const getClientToken: GetToken = async (why) => {
    const asking = client();
    const known = firstToken;
    firstToken = undefined;
    const token = known ?? (await getToken(why));
    recordTabUser(token);
    users.set(asking, users.get(asking) ?? userOf(token));
    return token;
  };

  return {
    clientOptions: { getToken: getClientToken, answerGate, awaitsCheck: heldViews.hold, yieldsToHeld },
    track: (...call) => (isStale() && !isLeaving ? quiet(holdEvent(...call)) : client().track(...call)),
    async request(id) {
      await check();
      // The answers could be stored under the previous user's ID.
      if (failures && isStale()) throw failure("no_token", "request: cannot check who is signed in", true);
      return client().request(id);
    },
    stop() {
      clearInterval(timer);
      heldViews.stop();
      listening.abort();
    },
  };
}
