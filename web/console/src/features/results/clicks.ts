// Counts the clicks on a message's buttons. Only a click is a response, so a rate needs the users who were shown it.

import { formatList } from "@/lib/format";
import type { Choice, Choices, ResultQuestion } from "./questions/model";
import { countOf, countsOf, type Group } from "./questions/view";
import type { Clicks } from "./rates";

export const buttonsOf = (questions: ResultQuestion[]): Choices | undefined =>
  questions.find((question): question is Choices => question.type === "buttons");

/** A button such as "Not now" is no success, unless the message has no other kind. */
function declines({ choices }: Choices): Choice[] {
  return choices.every(({ dismisses }) => dismisses) ? [] : choices.filter(({ dismisses }) => dismisses);
}

export function countClicks(buttons: Choices, group: Group | undefined): Clicks {
  const counts = countsOf(group, buttons);
  const keys = declines(buttons).map(({ key }) => key);
  return { clicks: counts.count - countOf(counts, keys), declines: countOf(counts, keys) };
}

/** Names the buttons whose clicks are declines, as in `Without “Not now”`. */
export function describeDeclines(buttons: Choices): string | null {
  const texts = declines(buttons).map(({ text }) => `“${text}”`);
  return texts.length > 0 ? `Without ${formatList(texts)}` : null;
}
