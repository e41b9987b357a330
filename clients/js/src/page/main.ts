/**
 * The survey page at `/s`. Mail scanners open every link, so it connects only after the user clicks.
 */
import { claimsOf } from "../protocol/token.ts";
import { openDraft } from "../ui/drafts/draft-storage.ts";
import { type Address, formatAddress, readAddress } from "./address.ts";
import type { FirstAnswer } from "./first-answer.ts";
import { showFirstScreen, welcome } from "./first-screen.ts";
import { createInvitation } from "./invitation.ts";
import { loadPreview } from "./preview.ts";
import { createScreen, type Screen } from "./screen.ts";
import { startVisit } from "./visit.ts";

/** `url` is the node's, without a trailing slash. */
async function openSurvey(url: string, address: Address, screen: Screen): Promise<void> {
  const setAddress = (next: Address): void => history.replaceState(null, "", `${url}/s${formatAddress(next)}`);
  // A short token names no campaign, so a click has to wait for the preview.
  let campaign = "campaign" in address ? address.campaign : (claimsOf(address.token) as { campaign?: string }).campaign;
  let firstAnswer: FirstAnswer;
  let isClicked = false;

  // Neither a reload nor another visit may give the answer again.
  const takeAnswer = (): FirstAnswer => {
    const taken = firstAnswer;
    firstAnswer = undefined;
    setAddress({ ...address, answer: undefined });
    return taken;
  };

  const start = (answer: FirstAnswer): void => {
    firstAnswer = answer;
    isClicked = true;
    if (campaign === undefined) screen.showMessage({ title: "loading" });
    else startVisit(createInvitation(url, campaign, address), screen, takeAnswer);
  };

  if ("token" in address) setAddress(address);
  screen.showMessage({ ...welcome(address.answer, start), isProvisional: true });
  const preview = await loadPreview(url, address, (status) => isClicked && campaign === undefined && screen.setStatus(status));
  if (isClicked && campaign !== undefined) return;
  screen.setStatus();
  if (typeof preview === "string") return screen.showMessage({ title: preview });
  campaign = preview.campaign;
  // The user is not known yet, so the draft belongs to the link. It is removed once a user connects.
  const drafts = openDraft("", `${campaign} ${address.answer} ${"token" in address && address.token.slice(-16)}`);
  if (isClicked) start(firstAnswer);
  else showFirstScreen(screen, preview.survey, address.answer, drafts, start);
}

const root = new URL("../..", (document.currentScript as HTMLScriptElement).src);
const screen = createScreen(document.querySelector("main") as HTMLElement);
const address = readAddress(`${location.pathname}${location.search}${location.hash}`.slice(`${root.pathname}s`.length));
if (address) void openSurvey(root.href.slice(0, -1), address, screen);
else screen.showMessage({ title: "invalid" });
// Opening another link in this tab changes only the fragment.
addEventListener("hashchange", () => location.reload());
