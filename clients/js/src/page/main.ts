/**
 * The survey page at `/s`. Mail scanners open every link, so it sends nothing until the user clicks.
 */
import { readInvitation } from "./invitation.ts";
import { createScreen } from "./screen.ts";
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

function start(): void {
  const screen = createScreen(document.querySelector("main") as HTMLElement);
  const invitation = readInvitation(new URL("../..", (document.currentScript as HTMLScriptElement).src));
  if (isNotFound()) return screen.showMessage({ title: "unavailable" });
  if (!invitation) return screen.showMessage({ title: "invalid" });
  const begin = (): void => startVisit(invitation, screen, takeAnswer);
  const answer = new URLSearchParams(location.search).get(ANSWER);
  if (!answer) return screen.showMessage({ title: "welcome", action: ["start", begin] });
  // Only a rating is shown. A choice's ID means nothing to the user, and anyone can put text in a URL.
  const detail = /^\d\d?$/.test(answer) ? answer : undefined;
  screen.showMessage({ title: "chosen", detail, action: ["confirm", begin] });
}

// Opening another link in this tab changes only the fragment.
addEventListener("hashchange", () => location.reload());
start();
