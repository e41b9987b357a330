/**
 * One question on a form: its title, help text, controls and error.
 */
import type { Answer, Answers } from "../drafts/answers.ts";
import { icon, make } from "../frame/dom.ts";
import { limitEdit } from "./field-limit.ts";
import type { Question } from "../content/payload.ts";
import { controls, fault, helpOf, maxLengthOf, read } from "./questions.ts";
import type { Speech } from "../content/speech.ts";
import { button, content, headline, paragraph, picture } from "../frame/view.ts";

export interface FieldOptions {
  readonly question: Question;
  readonly speech: Speech;
  /** The controls' initial values. */
  readonly values: Answers;
  /** Makes the names and IDs of the elements unique. It is empty for a form's first question. */
  readonly suffix: string;
  /** Whether the page has other questions. If not, the form places the error and the link itself. */
  readonly isShared: boolean;
  /** Whether the server accepts the response with this input. While the user types, other questions need room too. */
  hasRoom(input: Answers, isTyping: boolean): boolean;
}

export interface Field {
  readonly question: Question;
  /** Fires `input` after every change. */
  readonly element: HTMLElement;
  readonly title: HTMLElement;
  readonly error: HTMLElement;
  /** Returns what is typed or selected. */
  input(): Answers;
  answer(): Answer;
  /** Returns what is wrong with the input, or an empty string. */
  fault(): string;
  setError(message: string): void;
  /** Focuses the control that needs input next. Returns false if the question has none. */
  focus(): boolean;
}

const UNDO = "M9 14L4 9l5-5M4 9h10a5.5 5.5 0 0 1 0 11h-3";

export const isLink = ({ type, href }: Question): boolean => type === "info" && !!href;

export const linkButton = ({ button: label, href }: Question, speech: Speech, look: string, click: () => void): HTMLElement =>
  button(content(speech, label) || speech.word("open"), look, "link", click, href, true);

export function createField({ question, speech, values, suffix, isShared, hasRoom }: FieldOptions): Field {
  const { id, type, optional } = question;
  const maxLength = maxLengthOf(question);
  const hasLink = isShared && isLink(question);
  const canClear = !!optional && (type === "rating" || type === "one");
  let isClicked = hasLink && values[id] === "clicked";

  const find = (selector: string): HTMLInputElement | null => element.querySelector(selector);
  const input = (): Answers => (isClicked ? { [id]: "clicked" } : read(question, element));
  const answer = (): Answer => input()[id] ?? null;
  const notify = (target: Element): void => void target.dispatchEvent(new Event("input", { bubbles: true }));
  const limitMessage = (length: number): string => `${speech.word("full")} ${speech.word("limit", length)}`;
  const fits = (text: string, isTyping: boolean): boolean =>
    text.length <= maxLength && hasRoom({ ...input(), [type === "text" ? id : `${id}.other`]: text }, isTyping);

  const findFault = (): string => {
    // Text can exceed its limit after an edit of the survey, or once the user has made an earlier answer longer.
    const text = find(".field:not([hidden])")?.value ?? "";
    let room = text.length;
    while (room && !fits(text.slice(0, room), false)) room--;
    return room < text.length ? limitMessage(room) : fault(question, speech, element, answer());
  };

  const setError = (message: string): void => {
    // Setting the same text again would repeat its announcement for every key.
    if (error.textContent !== message) error.textContent = message;
    const isInvalid = !!message && !!findFault();
    const isAboutText = type === "text" || !!find(".own:invalid") || message.startsWith(speech.word("full"));
    for (const control of element.querySelectorAll("[role=radiogroup],[type=checkbox],.field")) {
      control.setAttribute("aria-invalid", `${isInvalid && control.matches(".field") === isAboutText}`);
    }
    // An error beside the buttons takes its room from the controls, and could hide the focused one.
    if (message) for (const shown of [find(":focus"), error]) shown?.scrollIntoView({ block: "nearest" });
  };

  const edited = (event: InputEvent): void => {
    const control = event.composedPath()[0] as HTMLInputElement;
    element.classList.toggle("answered", answer() !== null);
    if (event.isComposing) return;
    if (control.matches(".field") && limitEdit(control, maxLength, () => fits(control.value, true))) {
      // A character of two code units may not fit, so the length can be below the limit.
      setError(limitMessage(fits(control.value.padEnd(maxLength), true) ? maxLength : control.value.length));
    } else setError(type === "some" && [answer()].flat().length > Number(question.max) ? speech.word("most", question.max) : "");
  };

  const clear = (): void => {
    const selected = find(":checked");
    if (!selected) return;
    selected.checked = false;
    // The button disappears.
    selected.focus({ preventScroll: true });
    notify(selected);
  };

  const clearOnDelete = (event: KeyboardEvent): void => {
    if (/^(Delete|Backspace)$/.test(event.key) && (event.composedPath()[0] as Element).matches("[type=radio]")) clear();
  };

  const followLink = (): void => {
    isClicked = true;
    notify(element);
  };

  const title = headline(speech, question.title);
  title.id += suffix;
  const error = make("p", { class: "fault", id: `fault${suffix}`, role: "alert" });
  // A question that has its own page has the Skip button instead.
  const mark = isShared && !!optional && type !== "info" && make("span", {}, speech.hint("optional"));
  const clearButton = canClear && button(speech.hint("clear"), "bare", `clear${suffix}`, clear);
  if (clearButton) clearButton.setAttribute("aria-describedby", title.id);
  if (clearButton && !clearButton.textContent) {
    clearButton.setAttribute("aria-label", speech.word("clear"));
    clearButton.append(icon(UNDO));
  }
  const optionalRow = (mark || clearButton) && make("div", { class: "optional" }, mark, clearButton);
  const help = paragraph(speech, helpOf(question, speech), { id: `help${suffix}` });
  const element = make(
    "div",
    { class: "question", input: edited, compositionend: edited, keydown: canClear && clearOnDelete },
    make("div", {}, title, help, picture(speech, question.image), isShared && optionalRow),
    controls(question, speech, values, suffix),
    hasLink && linkButton(question, speech, "quiet", followLink),
    isShared ? error : optionalRow,
  );
  element.classList.toggle("answered", answer() !== null);

  return {
    question,
    element,
    title,
    error,
    input,
    answer,
    fault: findFault,
    setError,
    focus() {
      const control = find(".field:invalid") ?? find(":checked") ?? find("input,textarea,[name=link]");
      if (control) element.scrollIntoView({ block: "nearest" });
      control?.focus();
      return !!control;
    },
  };
}
