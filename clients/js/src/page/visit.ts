/**
 * One connection: it requests the survey, shows it, and ends with a message.
 */
import { connect } from "../engage.ts";
import type { Confirmed, Delivery, EngageError, State, WithdrawReason } from "../types.ts";
import { linkSchemes } from "../ui/dom.ts";
import { canDraw } from "../ui/payload.ts";
import { showForm } from "./form.ts";
import type { Invitation } from "./invitation.ts";
import type { Phrase } from "./phrases.ts";
import type { Screen } from "./screen.ts";

/** The endings after which the user can start another visit, with the label of that button. */
const RETRIES: Partial<Record<Phrase, Phrase>> = { elsewhere: "resume", settled: "resume", failed: "retry" };

const WITHDRAWALS: Record<Exclude<WithdrawReason, "closed">, Phrase> = {
  moved: "elsewhere",
  done_elsewhere: "settled",
  withdrawn: "unavailable",
  expired: "unavailable",
};

function explainClose(code: string, { claims }: Invitation): Phrase {
  if (code === "replaced") return "elsewhere";
  if (!["unauthorized", "token_expired", "forbidden"].includes(code)) return "failed";
  if (!claims) return "unavailable";
  return code === "token_expired" ? "expired" : "invalid";
}

function explainConfirmation({ state, yours, stored }: Confirmed): Phrase {
  if (stored ?? (state === "completed" && yours)) return "thanks";
  return state === "completed" ? "answered" : "unavailable";
}

const isSurvey = ({ payload }: Delivery): boolean => canDraw(payload) && payload.kind === "survey";

/** `takeAnswer` returns the answer from the URL, and null once it has been used. */
export function startVisit(invitation: Invitation, screen: Screen, takeAnswer: () => string | null): void {
  const { campaign, store, access } = invitation;
  const engage = connect({
    ...access,
    storage: store,
    tabs: false,
    // A visitor is also offered the other campaigns for visitors.
    when: ({ id }) => id === campaign,
    environment: { localStorage: undefined, indexedDB: undefined },
  });
  let phase: "requesting" | "answering" | "sending" | "ended" = "requesting";
  let isRequestPending = false;

  const end = (title: Phrase): void => {
    if (phase === "ended") return;
    phase = "ended";
    void engage.close();
    const label = RETRIES[title];
    screen.setOffline(false);
    screen.showMessage({ title, action: label && [label, () => startVisit(invitation, screen, takeAnswer)] });
  };

  const fail = ({ code }: EngageError): void => end(explainClose(code, invitation));

  const request = async (): Promise<void> => {
    if (isRequestPending) return;
    isRequestPending = true;
    const result = await engage.request(campaign);
    isRequestPending = false;
    if (result !== "offered" && phase === "requesting") end(result === "completed" ? "answered" : "unavailable");
  };

  const onState = (state: State): void => {
    if (state.name === "closed") end(explainClose(state.code, invitation));
    if (phase === "ended" || state.name === "connecting") return;
    screen.setOffline(state.name === "waiting" && state.code !== "hidden");
    if (state.name !== "open") return;
    for (const scheme of state.linkSchemes ?? []) linkSchemes.add(scheme);
    // The connection can be lost between the request and its offer, so each new connection repeats the request.
    if (phase === "requesting") request().catch(fail);
  };

  const onComplete = (confirmation: Promise<Confirmed>): void => {
    phase = "sending";
    screen.showMessage({ title: "sending" });
    confirmation.then((confirmed) => end(explainConfirmation(confirmed)), fail);
  };

  const onOffer = (delivery: Delivery): void => {
    if (!isSurvey(delivery)) end("unavailable");
    if (phase !== "requesting") return;
    phase = "answering";
    delivery.on("update", () => isSurvey(delivery) || end("unavailable"));
    delivery.on("withdraw", (reason) => {
      // The server still confirms an answer that is in flight, and `onState` handles a closed client.
      if (phase === "answering" && reason !== "closed") end(WITHDRAWALS[reason]);
    });
    showForm(delivery, { screen, store, answer: takeAnswer(), onComplete });
  };

  screen.showMessage({ title: "loading" });
  engage.on("state", onState);
  engage.on("offer", onOffer);
}
