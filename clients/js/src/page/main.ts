/**
 * The survey page at `/s`. Mail scanners open every link, so it sends nothing until the user clicks.
 */
import { type Invitation, readInvitation } from "./invitation.ts";
import { createScreen, type Message, type Screen } from "./screen.ts";
import { startVisit } from "./visit.ts";

const ANSWER = "answer";

/** Removes the answer from the URL, so that a reload cannot give it again. */
function takeAnswer(): string | null {
  const url = new URL(location.href);
  const answer = url.searchParams.get(ANSWER);
  url.searchParams.delete(ANSWER);
  history.replaceState(null, "", url);
  return answer;
}

/** Safari does not report the status. There, the page shows the same message after the click. */
function isNotFound(): boolean {
  const [navigation] = performance.getEntriesByType("navigation") as { responseStatus?: number }[];
  return navigation?.responseStatus === 404;
}

function firstMessage(invitation: Invitation | undefined, screen: Screen): Message {
  if (isNotFound()) return { title: "unavailable" };
  if (!invitation) return { title: "invalid" };
  const start = (): void => startVisit(invitation, screen, takeAnswer);
  const answer = new URLSearchParams(location.search).get(ANSWER);
  if (!answer) return { title: "welcome", action: ["start", start] };
  // Only a rating is shown. A choice's ID means nothing to the user, and anyone can put text in a URL.
  return { title: "chosen", detail: /^\d\d?$/.test(answer) ? answer : undefined, action: ["confirm", start] };
}

const root = new URL("../..", (document.currentScript as HTMLScriptElement).src);
const screen = createScreen(document.querySelector("main") as HTMLElement);
screen.showMessage(firstMessage(readInvitation(root), screen));
// Opening another link in this tab changes only the fragment.
addEventListener("hashchange", () => location.reload());
