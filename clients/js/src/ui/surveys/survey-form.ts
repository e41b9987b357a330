/**
 * Draws one page of a survey as a form, and validates its input.
 */
import { type Answer, type Answers, isMasked } from "../drafts/answers.ts";
import { make } from "../frame/dom.ts";
import type { Question } from "../content/payload.ts";
import { countFault, stored } from "./questions.ts";
import type { Speech } from "../content/speech.ts";
import { createField, type Field, isLink, linkButton } from "./survey-field.ts";
import { shareScale } from "./survey-pages.ts";
import { button, content } from "../frame/view.ts";

export interface FormOptions {
  readonly page: readonly Question[];
  readonly speech: Speech;
  /** The controls' initial values. */
  readonly values: Answers;
  /** The logo and the survey's title. */
  readonly header: readonly (Node | false)[];
  readonly intro: Node | false;
  readonly isClosable: boolean;
  /** Whether this answer to the page's last question ends the survey. */
  endsWith(answer: Answer): boolean;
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
  /** Returns the valid ratings and choices, without any text. An optional one may be null. */
  selections(): Answers;
  /** Returns the answers to the first `count` questions, or shows the first error. */
  validate(count: number): Answers | undefined;
}

/** A longer title scrolls with its choices, because it would leave them too little room on a phone. */
const MAX_PINNED_TITLE_LENGTH = 80;

/** Puts adjacent ratings of one scale into a grid. Each row stays a radio group, for the keyboard and screen readers. */
function arrange(fields: readonly Field[]): HTMLElement[] {
  const blocks: HTMLElement[] = [];
  fields.forEach(({ question, element }, index) => {
    const next = fields[index + 1]?.question;
    if (shareScale(fields[index - 1]?.question, question)) blocks[blocks.length - 1]?.append(element);
    else blocks.push(shareScale(question, next) ? make("div", { class: "grid", part: "grid" }, element) : element);
  });
  return blocks;
}

export function createForm({ page, speech, values, header, intro, isClosable, endsWith, hasRoom, onInput, onSend, onBack }: FormOptions): SurveyForm {
  const isShared = page.length > 1;
  const last = page[page.length - 1] as Question;

  const fields = page.map((question, index) =>
    createField({
      ...{ question, speech, values, isShared },
      suffix: index ? `-${question.id.replace(/\s/g, "_")}` : "",
      hasRoom: (own, isTyping): boolean => hasRoom({ ...input(), ...own }, isTyping ? question : undefined),
    }),
  );
  for (const { element } of fields.slice(0, -1)) element.querySelector("input.field")?.setAttribute("enterkeyhint", "next");

  const input = (): Answers => Object.assign({}, ...fields.map((field) => field.input()));
  const fieldAt = (target: Element): Field | undefined => fields.find(({ element }) => element.contains(target));

  const validate = (count: number): Answers | undefined => {
    // Text that consists only of white space is not an answer.
    for (const control of form.querySelectorAll<HTMLInputElement>(".field")) {
      const text = control.value.trim();
      if (text !== control.value) control.value = text;
    }
    for (const field of fields) field.setError("");
    const answers: Answers = {};
    for (const field of fields.slice(0, count)) {
      const { question } = field;
      const fault = field.fault();
      if (fault) {
        field.focus();
        field.setError(fault);
        return undefined;
      }
      const isRead = question.type === "info" && !isLink(question);
      Object.assign(answers, isRead ? { [question.id]: "clicked" } : stored(question, speech, field.input()));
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
    // A radio that is already checked fires no event of its own.
    radio.dispatchEvent(new Event("input", { bubbles: true }));
    if (fields.every((field) => field.question.type === "info" || field.answer() !== null)) submit();
  };

  /** Enter moves to the next question, and submits only from the last. An input method's Enter fires no `keypress`. */
  const moveOnEnter = (event: KeyboardEvent): void => {
    const control = event.composedPath()[0] as Element;
    const field = fieldAt(control);
    if (event.key !== "Enter" || !field || !control.matches("input")) return;
    const needsWriteIn = !control.matches(".own") && !!field.element.querySelector(".own:invalid");
    const targets = fields.slice(fields.indexOf(field) + (needsWriteIn ? 0 : 1));
    if (targets.length || event.repeat) event.preventDefault();
    if (targets.length && !event.repeat && !targets.some((target) => target.focus())) submitButton.focus();
  };

  const isRead = last.type === "info" && !isLink(last);
  const submitLabel = (): string => {
    const answer = isRead ? "clicked" : (input()[last.id] ?? null);
    // A required question cannot be skipped, and white space is not an answer.
    const sent = `${answer ?? ""}`.trim() ? answer : last.optional || isLink(last) ? null : "";
    return (isRead && speech.text(last.button)) || speech.word(endsWith(sent) ? "send" : "next");
  };

  const edited = (): void => {
    if (submitButton.textContent !== submitLabel()) submitButton.textContent = submitLabel();
    onInput();
  };

  /** The user cannot read a masked text, so skipping its question keeps it. */
  const skip = (): void => onSend(Object.fromEntries(page.map(({ id }) => [id, isMasked(values[id]) ? (values[id] as string) : null])));
  const endsWithLink = !isShared && isLink(last);
  const submitButton = button((isRead && content(speech, last.button)) || submitLabel(), endsWithLink ? "quiet" : "", "next", undefined);
  // The controls of a long page must not scroll under the close button, so that gets a row of its own.
  const hasHead = isClosable && (isShared || !!last.choices);
  const pinsTitle = !isShared && !intro && !header.some(Boolean) && speech.text(last.title).length <= MAX_PINNED_TITLE_LENGTH;
  const form = make(
    "form",
    { novalidate: true, submit, click: advanceOnClick, keypress: moveOnEnter, input: edited, compositionend: edited },
    hasHead && make("div", { class: "head" }, ...header, pinsTitle && fields[0]?.title),
    make("div", { class: "body" }, ...(hasHead ? [] : header), intro, ...arrange(fields)),
    make(
      "div",
      { class: "foot end" },
      // Below a long list of choices, the error would be out of sight.
      !isShared && fields[0]?.error,
      onBack && button(speech.word("back"), "bare first", "back", onBack),
      page.every(({ optional }) => optional) && button(speech.word("skip"), "bare", "skip", skip),
      endsWithLink && linkButton(last, speech, "", () => onSend({ [last.id]: "clicked" })),
      submitButton,
    ),
  );

  return {
    element: form,
    input,
    validate,
    selections() {
      // A missing or overlong write-in does not invalidate the choices.
      const valid = fields.filter(
        ({ question, answer, fault }) => question.type !== "text" && !(answer() === null ? fault() : countFault(question, speech, answer())),
      );
      return Object.fromEntries(valid.map((field) => [field.question.id, field.answer()]));
    },
  };
}
