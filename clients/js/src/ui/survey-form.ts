/**
 * Draws one page of a survey as a form, and validates its input.
 */
import type { Answer, Answers } from "./answers.ts";
import { make } from "./dom.ts";
import { limitEdit } from "./field-limit.ts";
import type { Question } from "./payload.ts";
import { controls, fault, read, stored } from "./questions.ts";
import type { Speech } from "./speech.ts";
import { shareScale } from "./survey-pages.ts";
import { button, headline, paragraph, picture } from "./view.ts";

export interface FormOptions {
  readonly page: readonly Question[];
  readonly speech: Speech;
  /** The controls' initial values. */
  readonly values: Answers;
  /** The content above the first question. */
  readonly header: readonly (Node | false)[];
  readonly isLast: boolean;
  /** Whether the server accepts the response with this input. `typingIn` also reserves room for the other open questions. */
  hasRoom(input: Answers, typingIn?: Question): boolean;
  onInput(): void;
  /** Gets an answer for every question of the page. */
  onSend(answers: Answers): void;
  /** Absent on the first page. */
  readonly onBack: (() => void) | undefined;
}

export interface SurveyForm {
  readonly element: HTMLFormElement;
  /** Returns what is typed or selected. */
  input(): Answers;
  /** Returns the valid ratings and choices, without any text. */
  selections(): Answers;
  /** Returns the answers to the first `count` questions, or shows the first error. */
  validate(count: number): Answers | undefined;
}

/** One question on the form. */
interface Field {
  readonly question: Question;
  /** Makes the names and IDs of its elements unique. It is empty for the first question. */
  readonly suffix: string;
  readonly element: HTMLElement;
  readonly error: HTMLElement;
  /** Whether the user has followed the link of an `info` question. */
  isClicked: boolean;
}

const isLink = ({ type, href }: Question): boolean => type === "info" && !!href;

/** Puts adjacent ratings of one scale into a grid. Each row stays a radio group, for the keyboard and screen readers. */
function arrange(fields: readonly Field[], speech: Speech): HTMLElement[] {
  const endsOf = ({ low, high }: Question): string => `${speech.text(low)}\n${speech.text(high)}`;
  const blocks: HTMLElement[] = [];
  fields.forEach(({ question, element }, index) => {
    const next = fields[index + 1]?.question;
    if (shareScale(fields[index - 1]?.question, question)) blocks[blocks.length - 1]?.append(element);
    else blocks.push(shareScale(question, next) ? make("div", { class: "grid", part: "grid" }, element) : element);
    if (next && endsOf(question) === endsOf(next) && shareScale(question, next)) element.classList.add("shares-ends");
  });
  return blocks;
}

export function createForm({ page, speech, values, header, isLast, hasRoom, onInput, onSend, onBack }: FormOptions): SurveyForm {
  const isShared = page.length > 1;
  const last = page[page.length - 1] as Question;

  const linkButton = ({ button: label, href }: Question, click: () => void): HTMLElement =>
    button(speech.text(label) || speech.word("open"), isShared ? "quiet" : "", "link", click, href, true);

  const fields = page.map((question, index): Field => {
    const suffix = index ? `-${question.id.replace(/\s/g, "_")}` : "";
    const title = headline(speech, question.title);
    title.id += suffix;
    const error = make("p", { class: "fault", id: `fault${suffix}`, role: "alert" });
    const followLink = (): void => {
      field.isClicked = true;
    };
    const element = make(
      "div",
      { class: "question" },
      make("div", {}, title, paragraph(speech, question.text), picture(speech, question.image)),
      controls(question, speech, values, suffix),
      isShared && isLink(question) && linkButton(question, followLink),
      isShared && error,
    );
    const field = { question, suffix, element, error, isClicked: isShared && isLink(question) && values[question.id] === "clicked" };
    return field;
  });

  const inputOf = ({ question, suffix, isClicked }: Field): Answers => (isClicked ? { [question.id]: "clicked" } : read(question, form, suffix));
  const answerOf = (field: Field): Answer => inputOf(field)[field.question.id] ?? null;
  const faultOf = (field: Field): string => fault(field.question, speech, field.element, answerOf(field));
  const input = (): Answers => Object.assign({}, ...fields.map(inputOf));
  const fieldAt = (target: Element): Field | undefined => fields.find(({ element }) => element.contains(target));

  const validate = (count: number): Answers | undefined => {
    // Text that consists only of white space is not an answer.
    for (const control of form.querySelectorAll<HTMLInputElement>(".field")) {
      const text = control.value.trim();
      if (text !== control.value) control.value = text;
    }
    for (const { error } of fields) error.textContent = "";
    const answers: Answers = {};
    for (const field of fields.slice(0, count)) {
      const { question, element, error } = field;
      // The text may have been typed before the user went back and made another answer longer.
      const isTooLong = !!element.querySelector<HTMLInputElement>(".field:not([hidden])")?.value && !hasRoom(input());
      error.textContent = isTooLong ? speech.word("full") : faultOf(field);
      if (error.textContent) {
        (element.querySelector<HTMLElement>("input:invalid,textarea:invalid") ?? element.querySelector<HTMLElement>("input,textarea"))?.focus();
        error.scrollIntoView({ block: "nearest" });
        return undefined;
      }
      const isRead = question.type === "info" && !isLink(question);
      Object.assign(answers, isRead ? { [question.id]: "clicked" } : stored(question, speech, inputOf(field)));
    }
    return answers;
  };

  const submit = (event?: Event): void => {
    event?.preventDefault();
    const answers = validate(page.length);
    if (answers) onSend(answers);
  };

  /** Only the page's last question advances, and only if no question above it is still open. */
  const advanceOnClick = (event: MouseEvent): void => {
    const radio = (event.composedPath()[0] as Element).closest("label")?.querySelector<HTMLInputElement>("[type=radio]");
    // Arrow keys click every radio that they pass, but without a click count. A label repeats its click on the radio.
    if (last.advance !== "click" || !event.detail || !radio?.isConnected || radio.value === "other") return;
    if (fieldAt(radio)?.question !== last) return;
    radio.checked = true;
    if (fields.every((field) => field.question.type === "info" || answerOf(field) !== null)) submit();
  };

  /** Rejects input that the server would not accept. */
  const edited = (event: InputEvent): void => {
    const control = event.composedPath()[0] as HTMLInputElement;
    const field = fieldAt(control);
    onInput();
    if (event.isComposing || !field) return;
    const isFull = control.matches(".field") && limitEdit(control, () => hasRoom(input(), field.question));
    field.error.textContent = isFull ? speech.word("full") : "";
  };

  const skip = (): void => onSend(Object.fromEntries(page.map(({ id }) => [id, null])));
  const endsWithLink = !isShared && isLink(last);
  const ownLabel = last.type === "info" && !isLink(last) && speech.text(last.button);
  const form = make(
    "form",
    { novalidate: true, submit, click: advanceOnClick, input: edited, compositionend: edited },
    make("div", { class: "body" }, ...header, ...arrange(fields, speech)),
    make(
      "div",
      { class: "foot end" },
      // Below a long list of choices, the error would be out of sight.
      !isShared && fields[0]?.error,
      onBack && button(speech.word("back"), "bare first", "back", onBack),
      page.every(({ optional }) => optional) && button(speech.word("skip"), "bare", "skip", skip),
      endsWithLink && linkButton(last, () => onSend({ [last.id]: "clicked" })),
      button(ownLabel || speech.word(isLast ? "send" : "next"), endsWithLink ? "quiet" : "", "next", undefined),
    ),
  );

  return {
    element: form,
    input,
    validate,
    selections() {
      const selected = fields.filter((field) => field.question.type !== "text" && answerOf(field) !== null && !faultOf(field));
      return Object.fromEntries(selected.map((field) => [field.question.id, answerOf(field)]));
    },
  };
}
