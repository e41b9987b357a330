/**
 * The screen before the click. It looks like the survey's first question, but sends nothing.
 */
import { hasInput } from "../ui/drafts/answers.ts";
import { make } from "../ui/frame/dom.ts";
import type { DraftStore } from "../ui/drafts/draft.ts";
import type { Survey } from "../ui/content/payload.ts";
import { shuffled } from "../ui/surveys/questions.ts";
import { createField } from "../ui/surveys/survey-field.ts";
import { button, logo, overline, paragraph } from "../ui/frame/view.ts";
import { type FirstAnswer, fitAnswer } from "./first-answer.ts";
import type { Message, Screen } from "./screen.ts";

type Start = (answer: FirstAnswer) => void;

/** Returns the first screen for a survey whose question is not known. */
export function welcome(answer: string | undefined, start: Start): Message {
  const run = (): void => start(answer);
  if (!answer) return { title: "welcome", action: ["start", run] };
  // Only a rating is shown. A choice's ID means nothing to the user, and anyone can put text in a URL.
  return { title: "chosen", detail: /^(\d|10)$/.test(answer) ? answer : undefined, action: ["confirm", run] };
}

/** `answer` is the address's. */
export function showFirstScreen(screen: Screen, survey: Survey, answer: string | undefined, drafts: DraftStore, start: Start): void {
  const speech = screen.adopt(survey);
  const [question] = survey.questions;
  if (!question) {
    screen.showMessage(welcome(answer, start));
    return;
  }

  const { text, lang, dir } = screen.phrases();
  const values = fitAnswer(question, speech, drafts.read()?.input ?? answer) ?? {};
  const field = createField({ question: shuffled(question), speech, values, suffix: "", isShared: false, hasRoom: () => true });
  const hint = make("p", { class: "first", id: "hint" });
  field.element.querySelector(".ask")?.setAttribute("aria-describedby", "help hint fault");
  const action = button("", "", "action", undefined);
  const describeAction = (): void => {
    const isAnswered = hasInput(field.input());
    hint.textContent = isAnswered && answer ? text("chosen") : "";
    action.textContent = text(isAnswered ? "confirm" : "start");
  };
  const edited = (): void => {
    describeAction();
    drafts.write({ input: field.input() });
  };
  const submit = (event: Event): void => {
    event.preventDefault();
    start(field.input());
  };
  const form = make(
    "form",
    { novalidate: true, submit, input: edited },
    make(
      "div",
      { class: "body" },
      logo(survey),
      overline(speech, survey.title),
      paragraph(speech, survey.text, { class: "lead" }),
      field.element,
    ),
    make("div", { class: "foot end", lang, dir }, field.error, hint, action),
  );
  describeAction();
  screen.showCard(({ element }) => element.append(form));
}
