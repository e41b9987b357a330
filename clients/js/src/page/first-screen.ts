/**
 * The screen before the click. It looks like the survey's first question, but sends nothing.
 */
import { hasInput } from "../ui/answers.ts";
import { make } from "../ui/dom.ts";
import type { Question, Survey } from "../ui/payload.ts";
import { controls, read } from "../ui/questions.ts";
import { button, headline, logo, overline, paragraph, picture } from "../ui/view.ts";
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

function shuffled(question: Question): Question {
  if (!question.shuffle || !question.choices) return question;
  const keyed = question.choices.map((choice) => ({ choice, key: Math.random() }));
  return { ...question, choices: keyed.sort((one, other) => one.key - other.key).map(({ choice }) => choice) };
}

/** `answer` is the address's. */
export function showFirstScreen(screen: Screen, survey: Survey, answer: string | undefined, start: Start): void {
  const speech = screen.adopt(survey);
  const [question] = survey.questions;
  if (!question) {
    screen.showMessage(welcome(answer, start));
    return;
  }

  const { text, lang, dir } = screen.phrases();
  // The controls are described by the element with this ID.
  const hint = make("p", { class: "first", id: "fault" });
  const action = button("", "", "action", undefined);
  const describeAction = (): void => {
    const isAnswered = hasInput(read(question, form));
    hint.textContent = isAnswered && answer ? text("chosen") : "";
    action.textContent = text(isAnswered ? "confirm" : "start");
  };
  const submit = (event: Event): void => {
    event.preventDefault();
    start(read(question, form));
  };
  const form = make(
    "form",
    { novalidate: true, submit, input: describeAction },
    make(
      "div",
      { class: "body" },
      logo(survey),
      overline(speech, survey.title),
      paragraph(speech, survey.text, { class: "lead" }),
      headline(speech, question.title),
      paragraph(speech, question.text),
      picture(speech, question.image),
      controls(shuffled(question), speech, fitAnswer(question, speech, answer) ?? {}),
    ),
    make("div", { class: "foot end", lang, dir }, hint, action),
  );
  describeAction();
  screen.showCard(({ element }) => element.append(form));
}
