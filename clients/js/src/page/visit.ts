/**
 * One connection: it requests the survey, shows it, and ends with a message.
 */
import { connect } from "../deliveries/engage.ts";
import type { Confirmed, Delivery, EngageError, State, Transport, WithdrawReason } from "../types.ts";
import { linkSchemes } from "../ui/frame/dom.ts";
import { draftOf, pruneDrafts } from "../ui/drafts/draft-storage.ts";
import { canDraw } from "../ui/content/payload.ts";
import type { FirstAnswer } from "./first-answer.ts";
import { showForm } from "./form.ts";
import type { Invitation } from "./invitation.ts";
import type { Phrase } from "./phrases.ts";
import type { Screen } from "./screen.ts";

/** The minimum wait after a `busy` response to a request, which has no retry time. The maximum is twice as long. */
const BUSY_RETRY_MS = 10_000;
/** The user is waiting, and some office proxies never respond to a WebSocket. */
const FALLBACK_AFTER_MS = 3_000;

/** The endings after which the user can start another visit, with the label of that button. */
const RETRIES: Partial<Record<Phrase, Phrase>> = { elsewhere: "resume", settled: "resume", failed: "retry" };

const WITHDRAWALS: Record<Exclude<WithdrawReason, "closed">, Phrase> = {
  moved: "elsewhere",
  done_elsewhere: "settled",
  withdrawn: "unavailable",
  expired: "unavailable",
};

function explainClose(code: string, { isPublic }: Invitation): Phrase {
  if (code === "replaced") return "elsewhere";
  if (!["unauthorized", "token_expired", "forbidden"].includes(code)) return "failed";
  if (isPublic) return "unavailable";
  return code === "token_expired" ? "expired" : "invalid";
}

function explainConfirmation({ state, yours, stored }: Confirmed): Phrase {
  if (stored ?? (state === "completed" && yours)) return "thanks";
  return state === "completed" ? "answered" : "unavailable";
}

const isSurvey = ({ payload }: Delivery): boolean => canDraw(payload) && payload.kind === "survey";

/** `takeAnswer` returns the answer that the user has confirmed, and undefined once it has been used. */
export function startVisit(invitation: Invitation, screen: Screen, takeAnswer: () => FirstAnswer): void {
  const { campaign, store, admission, access } = invitation;
  const engage = connect({
    ...access,
    storage: store,
    tabs: false,
    fallbackAfterMs: FALLBACK_AFTER_MS,
    // A visitor is also offered the other campaigns for visitors.
    when: ({ id }) => id === campaign,
    environment: { localStorage: undefined, indexedDB: undefined, fetch: admission.fetch },
  });
  let phase: "requesting" | "answering" | "sending" | "ended" = "requesting";
  let isRequestPending = false;
  let isRequestBusy = false;
  let requestTimer: ReturnType<typeof setTimeout> | undefined;
  let transport: Transport | undefined;
  /** The latest state other than `connecting`. */
  let lastOutcome: State | undefined;

  const end = (title: Phrase): void => {
    if (phase === "ended") return;
    phase = "ended";
    void engage.close();
    const label = RETRIES[title];
    screen.setStatus();
    screen.showMessage({ title, action: label && [label, () => startVisit(invitation, screen, takeAnswer)] });
  };

  const fail = ({ code }: EngageError): void => end(explainClose(code, invitation));

  const request = async (): Promise<void> => {
    clearTimeout(requestTimer);
    if (isRequestPending || phase !== "requesting" || engage.state.name !== "open") return;
    isRequestPending = true;
    const result = await engage.request(campaign);
    isRequestPending = false;
    if (result === "offered" || phase !== "requesting") return;
    if (!isRequestBusy) return end(result === "completed" ? "answered" : "unavailable");
    screen.setStatus("busy");
    requestTimer = setTimeout(() => request().catch(fail), BUSY_RETRY_MS * (1 + Math.random()));
  };

  const explainWait = async (state: Extract<State, { name: "waiting" }>): Promise<void> => {
    if (state.code === "hidden") return screen.setStatus();
    if (state.code === "rate_limited") return screen.setStatus("busy");
    if (state.code === "no_token" || transport === "stream") return screen.setStatus(admission.isBusy() ? "busy" : "offline");
    if (state.code === "timeout") return screen.setStatus("offline");
    // A browser hides the status of a rejected upgrade. If the node is reachable, the fallback to a stream gets it.
    const isReachable = await admission.isReachable();
    if (!isReachable && state === lastOutcome && phase !== "ended") screen.setStatus("offline");
  };

  const onState = (state: State): void => {
    if (state.name === "closed") end(explainClose(state.code, invitation));
    const isFirst = !lastOutcome;
    if (state.name === "connecting") transport = state.transport;
    else lastOutcome = state;
    if (phase === "ended") return;
    // The first timeout only ends the wait for a WebSocket.
    if (state.name === "waiting" && !(isFirst && state.code === "timeout")) void explainWait(state);
    if (state.name !== "open") return;
    screen.setStatus();
    for (const scheme of state.linkSchemes ?? []) linkSchemes.add(scheme);
    // The connection can be lost between the request and its offer, so each new connection repeats the request.
    request().catch(fail);
  };

  const onComplete = (confirmation: Promise<Confirmed>): void => {
    phase = "sending";
    screen.showMessage({ title: "sending" });
    // The survey stays open if answers from another device have led to further questions.
    confirmation.then((confirmed) => (confirmed.settled ? end(explainConfirmation(confirmed)) : request())).catch(fail);
  };

  const onOffer = (delivery: Delivery): void => {
    if (!isSurvey(delivery)) end("unavailable");
    if (phase !== "requesting") return;
    phase = "answering";
    screen.setStatus();
    delivery.on("update", () => isSurvey(delivery) || end("unavailable"));
    delivery.on("withdraw", (reason) => {
      // The server still confirms an answer that is in flight, and `onState` handles a closed client.
      if (phase === "answering" && reason !== "closed") end(WITHDRAWALS[reason]);
      if (phase === "sending" && reason === "moved") phase = "requesting";
    });
    showForm(delivery, { screen, store, drafts: draftOf(engage, delivery), answer: takeAnswer(), onComplete });
  };

  screen.showMessage({ title: "loading" });
  pruneDrafts(engage);
  engage.on("state", onState);
  engage.on("offer", onOffer);
  // `engage.request` returns only the result. This event has the whole response, and comes first.
  engage.on("message", ({ message }) => {
    if (message.type === "requested") isRequestBusy = message.busy === true;
  });
}
