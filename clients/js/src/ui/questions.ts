/**
 * One question as controls of a form, and what a person has said with them. Ratings and choices are native radios of one name, so that keys and screen readers work as everywhere.
 */
import type { Answer, Answers } from "./answers.ts";
import { icon, make } from "./dom.ts";
import { parseNumber, suggestNumbers } from "./numbers.ts";
import type { Question } from "./payload.ts";
import type { Speech } from "./speech.ts";

const STAR = "M12 3.2l2.7 5.6 6.1.8-4.5 4.3 1.1 6.1-5.4-3-5.4 3 1.1-6.1L3.2 9.6l6.1-.8z";

/** A face, from -1 (sad) to 1 (glad). */
const face = (mood: number): string => `M21 12a9 9 0 1 1-18 0a9 9 0 1 1 18 0M9 9.5v.6M15 9.5v.6M8 ${15 - mood}Q12 ${15 + mood * 3.4} 16 ${15 - mood}`;

const SCORES: Readonly<Record<string, readonly [number, number]>> = { nps: [0, 10], csat: [1, 5], ces: [1, 7] };

const within = (value: unknown, least: number, most: number, otherwise: number): number => (Number.isInteger(value) ? Math.min(Math.max(value as number, least), most) : otherwise);

/** What all radios or boxes of a question are called, and what their own words are. */
const [ANSWER, OWN] = ["answer", "own"];

/** Returns a rating's lowest and highest value. */
export const rangeOf = ({ score, from, to }: Question): readonly [number, number] => SCORES[score as string] ?? [within(from, 0, 1, 1), within(to, 2, 10, 5)];

function rating(question: Question, speech: Speech, answer: Answer, suffix: string): HTMLElement {
  const { look, low, high } = question;
  const [from, to] = rangeOf(question);
  const ends = [speech.text(low), speech.text(high)];
  const isDrawn = look === "stars" || look === "faces";
  const light = (value: number): void => marks.forEach((mark, at) => mark.classList.toggle("on", look === "stars" && value >= from + at));
  const marks: HTMLElement[] = [];
  const labels = Array.from({ length: to - from + 1 }, (_, at) => {
    const value = from + at;
    const mark = make("span", {}, isDrawn ? icon(look === "stars" ? STAR : face((2 * at) / (to - from) - 1)) : `${value}`);
    marks.push(mark);
    // What the ends mean is read with them.
    const name = [value, value === from ? ends[0] : value === to && ends[1]].filter((part) => part !== "" && part !== false).join(", ");
    return make("label", {}, make("input", { type: "radio", name: ANSWER + suffix, value, required: !question.optional, checked: answer === value, "aria-label": name, change: () => light(value) }), mark);
  });
  light(typeof answer === "number" ? answer : -1);
  const scale = make("div", { class: `scale ${isDrawn ? look : "numbers"}`, part: "scale" }, ...labels);
  return make("div", {}, scale, ends.some(Boolean) && make("div", { class: "ends", "aria-hidden": "true" }, ...ends.map((end) => make("span", {}, end))));
}

function choices({ type, choices = [], other, optional }: Question, speech: Speech, answer: Answer, own: Answer | undefined, suffix: string): HTMLElement {
  const chosen = [answer].flat();
  const words = make("input", { class: "field own", part: "field", name: OWN + suffix, maxlength: 500, value: (own as string) ?? "", "aria-label": speech.word("other"), hidden: !chosen.includes("other") });
  const all = other ? [...choices, { id: "other", text: speech.word("other") }] : choices;
  const changed = (): void => {
    words.hidden = !list.querySelector<HTMLInputElement>("[value=other]")?.checked;
  };
  const list = make(
    "div",
    { change: changed },
    ...all.map(({ id, text }) =>
      make(
        "label",
        { class: "choice", part: "choice" },
        make("input", { type: type === "one" ? "radio" : "checkbox", name: ANSWER + suffix, value: id, required: type === "one" && !optional, checked: chosen.includes(id) }),
        make("span", {}, speech.text(text)),
      ),
    ),
    !!other && words,
  );
  return list;
}

function text({ input = "text", max, optional }: Question, answer: Answer, suffix: string): HTMLElement {
  const most = within(max, 1, 1000, 500);
  const common = { class: "field", part: "field", name: ANSWER + suffix, maxlength: most, required: !optional, "aria-labelledby": `title${suffix}` };
  if (input === "text" && most > 100) return make("textarea", { ...common, rows: 3 }, (answer as string) ?? "");
  if (input === "number") {
    // The decimal keypad of an iPhone has no minus key. A length limit would silently cut off digits.
    const inputmode = !/iPhone/.test(navigator.userAgent) && "decimal";
    return make("input", { ...common, type: "text", inputmode, maxlength: false, autocomplete: "off", value: (answer as string) ?? "" });
  }
  // Nobody types `https://`, and a browser would insist on it.
  const type = /^(email|tel)$/.test(input) ? input : "text";
  return make("input", { ...common, type, inputmode: input === "url" && "url", autocomplete: /^(email|tel|url)$/.test(input) && input, value: (answer as string) ?? "" });
}

/** Returns a question's controls, unless its type is `info`. `suffix` distinguishes the questions of one form. */
export function controls(question: Question, speech: Speech, { [question.id]: answer = null, [`${question.id}.other`]: own }: Answers, suffix = ""): HTMLElement | false {
  const { type } = question;
  if (type === "info") return false;
  const control = type === "rating" ? rating(question, speech, answer, suffix) : type === "text" ? text(question, answer, suffix) : choices(question, speech, answer, own, suffix);
  const role = type === "text" ? undefined : type === "some" ? "group" : "radiogroup";
  return make("div", { class: "ask", role, "aria-labelledby": role && `title${suffix}`, "aria-describedby": `fault${suffix}` }, control);
}

/** What the controls say now. */
export function read({ id, type }: Question, form: HTMLFormElement, suffix = ""): Answers {
  const data = new FormData(form);
  const all = data.getAll(ANSWER + suffix) as string[];
  const [first] = all;
  const own = all.includes("other") && data.get(OWN + suffix);
  const answer = !first ? null : type === "rating" ? Number(first) : type === "some" ? all : first;
  return { [id]: answer, ...(own ? { [`${id}.other`]: own as string } : {}) };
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
  const { type, optional, min, max } = question;
  const wrong = container.querySelector<HTMLInputElement>("input:invalid,textarea:invalid");
  if (wrong?.validity.typeMismatch) return `${speech.word("format")} (name@example.com)`;
  if (wrong) return speech.word(wrong.validity.tooLong ? "full" : "required");
  if (asksNumber(question) && typeof answer === "string" && !parseNumber(answer, numberLangs(speech))) {
    return `${speech.word("format")} (${suggestNumbers(answer, speech.lang).join(" / ")})`;
  }
  const count = Array.isArray(answer) ? answer.length : 0;
  const least = Math.max(Number(min) || 0, optional ? 0 : 1);
  if (type !== "some" || (optional && !count)) return "";
  return count < least ? speech.word("least", least) : count > (Number(max) || Infinity) ? speech.word("most", max) : "";
}
