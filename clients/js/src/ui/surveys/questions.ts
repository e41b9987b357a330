/**
 * One question as controls of a form, and what a person has said with them. Ratings and choices are native radios of one name, so that keys and screen readers work as everywhere.
 */
import { type Answer, type Answers, isMasked, MAX_BYTES } from "../drafts/answers.ts";
import { icon, make } from "../frame/dom.ts";
import { parseNumber, suggestNumbers } from "./numbers.ts";
import type { Choice, Question, Texts } from "../content/payload.ts";
import type { Speech } from "../content/speech.ts";
import { builtIn, content } from "../frame/view.ts";

const STAR = "M12 3.2l2.7 5.6 6.1.8-4.5 4.3 1.1 6.1-5.4-3-5.4 3 1.1-6.1L3.2 9.6l6.1-.8z";

/** A face, from -1 (sad) to 1 (glad). */
const face = (mood: number): string => `M21 12a9 9 0 1 1-18 0a9 9 0 1 1 18 0M9 9.5v.6M15 9.5v.6M8 ${15 - mood}Q12 ${15 + mood * 3.4} 16 ${15 - mood}`;

const SCORES: Readonly<Record<string, readonly [number, number]>> = { nps: [0, 10], csat: [1, 5], ces: [1, 7] };

const within = (value: unknown, least: number, most: number, otherwise: number): number => (Number.isInteger(value) ? Math.min(Math.max(value as number, least), most) : otherwise);

/** What all radios or boxes of a question are called, and what their own words are. */
const [ANSWER, OWN] = ["answer", "own"];

/** Returns a rating's lowest and highest value. */
export const rangeOf = ({ score, from, to }: Question): readonly [number, number] => SCORES[score as string] ?? [within(from, 0, 1, 1), within(to, 2, 10, 5)];

/** Returns the limit of a question's text or write-in. A number has none of its own, because it must not lose digits. */
export const maxLengthOf = (question: Question): number =>
  asksNumber(question) ? MAX_BYTES : within(question.type === "text" && question.max, 1, 1000, 500);

const isExclusive = ({ type, choices }: Question, id: unknown): boolean =>
  type === "some" && !!choices?.some((choice) => choice.id === id && choice.exclusive === true);

/** Shuffles the choices, except the exclusive ones. `ranks` keeps the order between calls. */
export function shuffled(question: Question, ranks = new Map<string, number>()): Question {
  const { id, shuffle, choices } = question;
  if (!shuffle || !choices) return question;
  const rankOf = (choice: Choice): number => {
    const key = `${id} ${choice.id}`;
    if (!ranks.has(key)) ranks.set(key, Math.random());
    return ranks.get(key) as number;
  };
  const movable = choices.filter((choice) => !isExclusive(question, choice.id)).sort((one, other) => rankOf(one) - rankOf(other));
  return { ...question, choices: choices.map((choice) => (isExclusive(question, choice.id) ? choice : (movable.shift() as Choice))) };
}

/** Like a browser's rule for an email field, but with the letters of every script. */
const EMAIL = /^[^\s@,;:<>()[\]\\"]+@[\p{L}\p{M}\p{N}-]+(\.[\p{L}\p{M}\p{N}-]+)*$/u;

/** A masked text is the placeholder of an empty field, so that typing replaces all of it. */
const splitMask = (answer: Answer | undefined): { value: string; placeholder: string | false } =>
  isMasked(answer) ? { value: "", placeholder: answer as string } : { value: (answer as string) ?? "", placeholder: false };

const textOf = (control: HTMLInputElement | null): string => control?.value || control?.placeholder || "";

function rating(question: Question, speech: Speech, answer: Answer, suffix: string): HTMLElement {
  const { look, low, high } = question;
  const [from, to] = rangeOf(question);
  const ends = [speech.text(low), speech.text(high)];
  const isDrawn = look === "stars" || look === "faces";
  const light = (value: number): void => marks.forEach((mark, at) => mark.classList.toggle("on", look === "stars" && value >= from + at));
  const marks: HTMLElement[] = [];
  const labels = Array.from({ length: to - from + 1 }, (_, at) => {
    const value = from + at;
    const mark = make("span", { "aria-hidden": "true" }, isDrawn ? icon(look === "stars" ? STAR : face((2 * at) / (to - from) - 1)) : `${value}`);
    marks.push(mark);
    // What the ends mean is read with them.
    const name = [value, value === from ? ends[0] : value === to && ends[1]].filter((part) => part !== "" && part !== false).join(", ");
    return make("label", {}, make("input", { type: "radio", name: ANSWER + suffix, value, required: !question.optional, checked: answer === value, "aria-label": name }), mark);
  });
  light(typeof answer === "number" ? answer : -1);
  const changed = (): void => light(Number(scale.querySelector<HTMLInputElement>(":checked")?.value));
  const scale = make("div", { class: `scale ${isDrawn ? look : "numbers"}`, part: "scale", input: changed }, ...labels);
  return make("div", {}, scale, ends.some(Boolean) && make("div", { class: "ends", "aria-hidden": "true" }, ...[low, high].map((end) => make("span", {}, content(speech, end)))));
}

function choices(question: Question, speech: Speech, answer: Answer, own: Answer | undefined, suffix: string): HTMLElement {
  const { type, choices = [], other, optional } = question;
  // A released view, or an edit of the survey, can leave an exclusive choice beside others.
  const chosen = [answer].flat().filter((id, _, ids) => ids.length === 1 || !isExclusive(question, id));
  const words = make("input", { class: "field own", part: "field", name: OWN + suffix, ...splitMask(own), "aria-label": speech.word("other"), "aria-describedby": `fault${suffix}` });
  const all = [...choices];
  // "None of these" also refers to Other, so it stays last.
  const otherIndex = choices.map(({ id }) => isExclusive(question, id)).lastIndexOf(false) + 1;
  if (other) all.splice(otherIndex, 0, { id: "other", text: builtIn(speech, speech.word("other")) });
  const showWriteIn = (): void => {
    words.hidden = !list.querySelector("[value=other]:checked");
    words.required = !words.hidden && !isMasked(own);
  };
  const changed = (event: Event): void => {
    const control = event.target as HTMLInputElement;
    for (const box of control.checked ? list.querySelectorAll<HTMLInputElement>(":checked") : []) {
      box.checked = box === control || !(isExclusive(question, control.value) || isExclusive(question, box.value));
    }
    showWriteIn();
    if (!control.matches("[value=other]:checked")) return;
    // Arrow keys select each choice that they pass, so they keep the focus.
    if (!control.matches(":focus-visible")) words.focus({ preventScroll: true });
    words.scrollIntoView({ block: "nearest" });
  };
  const list = make(
    "div",
    { input: changed },
    ...all.map(({ id, text }) =>
      make(
        "label",
        { class: "choice", part: "choice" },
        make("input", { type: type === "one" ? "radio" : "checkbox", name: ANSWER + suffix, value: id, required: type === "one" && !optional, checked: chosen.includes(id) }),
        make("span", {}, content(speech, text)),
      ),
    ),
  );
  if (other) list.children[otherIndex]?.after(words);
  showWriteIn();
  return list;
}

/** Returns a question's help text. Without one, a multiple-choice question states its limits. */
export function helpOf({ type, text, min, max, choices = [], other }: Question, speech: Speech): Texts | undefined {
  if (speech.text(text) || type !== "some") return text;
  const count = choices.filter(({ exclusive }) => !exclusive).length + (other ? 1 : 0);
  const [least, most] = [within(min, 1, count, 1), within(max, 1, count, count)];
  return least > 1 || most < count ? builtIn(speech, speech.hint("choose", least < most ? `${least}–${most}` : least)) : undefined;
}

/** Returns the attributes that give a control or group its question's title, help text and error. */
const ariaOf = (suffix: string): Record<string, string> => ({ "aria-labelledby": `title${suffix}`, "aria-describedby": `help${suffix} fault${suffix}` });

/** The field has no `maxlength`, with which a browser would cut pasted text silently. */
function text(question: Question, answer: Answer, suffix: string): HTMLElement {
  const { input = "text", optional } = question;
  const { value, placeholder } = splitMask(answer);
  const common = { class: "field", part: "field", name: ANSWER + suffix, placeholder, required: !optional && !placeholder, dir: input !== "text" && "ltr", ...ariaOf(suffix) };
  if (input === "text" && maxLengthOf(question) > 100) return make("textarea", { ...common, rows: 3 }, value);
  if (input === "number") {
    // The decimal keypad of an iPhone has no minus key.
    const inputmode = !/iPhone/.test(navigator.userAgent) && "decimal";
    return make("input", { ...common, type: "text", inputmode, autocomplete: "off", value });
  }
  // A field of type `url` would insist on `https://`. One of type `email` would convert `müller.de` to punycode.
  const address = /^(email|url)$/.test(input) && { inputmode: input, autocapitalize: "off", autocorrect: "off", spellcheck: "false" };
  return make("input", { ...common, ...address, type: input === "tel" ? input : "text", autocomplete: /^(email|tel|url)$/.test(input) && input, value });
}

/** Returns a question's controls, unless its type is `info`. `suffix` distinguishes the questions of one form. */
export function controls(question: Question, speech: Speech, { [question.id]: answer = null, [`${question.id}.other`]: own }: Answers, suffix = ""): HTMLElement | false {
  const { type } = question;
  if (type === "info") return false;
  const control = type === "rating" ? rating(question, speech, answer, suffix) : type === "text" ? text(question, answer, suffix) : choices(question, speech, answer, own, suffix);
  const role = type === "text" ? undefined : type === "some" ? "group" : "radiogroup";
  return make("div", { class: "ask", role, "aria-required": role === "radiogroup" && `${!question.optional}`, ...(role && ariaOf(suffix)) }, control);
}

/** Returns the input of a question. `container` has the controls of no other question. */
export function read({ id, type }: Question, container: Element): Answers {
  const all = [...container.querySelectorAll<HTMLInputElement>(type === "text" ? ".field" : ":checked")].map(textOf);
  const [first] = all;
  const own = all.includes("other") && textOf(container.querySelector(".own"));
  const answer = !first ? null : type === "rating" ? Number(first) : type === "some" ? all : first;
  return { [id]: answer, ...(own ? { [`${id}.other`]: own } : {}) };
}

export const asksNumber = ({ type, input }: Question): boolean => type === "text" && input === "number";

/** The languages whose number format the user may follow. */
export const numberLangs = (speech: Speech): readonly [string, string] => [speech.lang, navigator.language];

/** Converts valid input to the answer that is stored. */
export function stored(question: Question, speech: Speech, answers: Answers): Answers {
  const text = answers[question.id];
  if (!asksNumber(question) || typeof text !== "string") return answers;
  return { [question.id]: parseNumber(text, numberLangs(speech)) ?? text };
}

/** Returns what is wrong with the answer, or an empty string. The browser's own messages are in the wrong language. */
export function fault(question: Question, speech: Speech, container: Element, answer: Answer): string {
  const wrong = container.querySelector<HTMLInputElement>("input:invalid,textarea:invalid");
  if (wrong) return speech.word(wrong.matches(".own") ? "specify" : "required");
  if (question.input === "email" && typeof answer === "string" && !isMasked(answer) && !EMAIL.test(answer.trim())) {
    return `${speech.word("format")} (name@example.com)`;
  }
  if (asksNumber(question) && typeof answer === "string" && !isMasked(answer) && !parseNumber(answer, numberLangs(speech))) {
    return `${speech.word("format")} (${suggestNumbers(answer, speech.lang).join(" / ")})`;
  }
  return countFault(question, speech, answer);
}

/** Returns the error for too few or too many choices, or an empty string. */
export function countFault(question: Question, speech: Speech, answer: Answer): string {
  const { type, optional, min, max } = question;
  const count = Array.isArray(answer) ? answer.length : 0;
  const least = Math.max(Number(min) || 0, optional ? 0 : 1);
  if (type !== "some" || (optional && !count) || isExclusive(question, [answer].flat()[0])) return "";
  return count < least ? speech.word("least", least) : count > (Number(max) || Infinity) ? speech.word("most", max) : "";
}
