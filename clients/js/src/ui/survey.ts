/**
 * A survey: one question at a time, each a step. What was answered is said with every step, so that another device can go on with it.
 */
import { type Answer, type Answers, fits, fitted, following, hasInput, wayFrom } from "./answers.ts";
import { make, redraw } from "./dom.ts";
import { limitEdit } from "./field-limit.ts";
import { formatNumber } from "./numbers.ts";
import type { Question, Survey } from "./payload.ts";
import { asksNumber, controls, fault, numberLangs, read, stored } from "./questions.ts";
import type { Speech } from "./speech.ts";
import { button, cross, headline, logo, onPages, overline, paragraph, picture, type Stage, type View } from "./view.ts";

/** So many bytes each question that is still to come can count on. */
const SPARE_BYTES = 48;

/** The last question stays for this long while its answer is being saved. Then the view reports that it is not sent. */
const SAVE_WAIT_MS = 1000;

const copyOf = (answers: unknown): Answers => Object.assign(Object.create(null), answers);

export interface SurveyView extends View {
  /** Sends a new answer to the first question, and continues at the first open question of its branch. */
  answerFirst(answer: Answers): void;
}

export function createSurvey({ subject, panel, speech: speechOf, isPreview, draft, over }: Stage): SurveyView {
  const { element } = panel;
  /** What was answered or skipped, also in a branch that was left. */
  let given: Answers;
  /** The same with what was typed since, and not sent: this stands in the fields. */
  let known: Answers;
  /** The questions as they were drawn last: those of the payload may be others since. */
  let drawn: readonly Question[];
  /** The questions that led to this one, by index. */
  let trail: number[];
  let at: number;
  /** Steps never go back. */
  let highest: number;
  let isDone = false;
  const orders = new Map<string, Question["choices"]>();

  const payload = (): Survey => subject.payload as Survey;
  const questions = (): readonly Question[] => payload().questions;

  const begin = (): void => {
    given = copyOf(subject.data);
    known = copyOf(given);
    highest = Math.min(subject.nextStep, questions().length) - 1;
    seek();
    if (draft && hasInput(draft)) subject.markStarted?.();
    if (draft && (questions()[at] as Question).id in draft) take(draft, known);
  };

  /** Goes to the first question that has no answer. */
  const seek = (): void => {
    trail = wayFrom(0, questions(), given);
    at = trail.pop() as number;
    // All of them have an answer, and nobody has sent it: the publisher has changed the ways meanwhile.
    if (!questions()[at]) at = trail.pop() as number;
  };

  /** Takes over answers; a choice that has no words of their own has none any more. */
  const take = (answers: Answers, ...places: readonly Answers[]): void => {
    for (const all of places) {
      for (const id in answers) delete all[`${id}.other`];
      Object.assign(all, answers);
    }
  };

  /** What the question on the screen is answered with now. */
  const typed = (): Answers => {
    const form = element.querySelector("form");
    const question = drawn[at];
    return form && question ? read(question, form) : {};
  };

  /** Of the questions on the way here, and, for who has gone back, of those that they have answered further along it; of no others. */
  const answers = (speech: Speech): Answers => {
    const all: Answers = {};
    const way = [...trail];
    for (let index = at, one; (one = questions()[index]); index = following(questions(), index, given[one.id] as Answer)) if (one.id in given) way.push(index);
    for (const index of way) {
      const { id } = questions()[index] as Question;
      all[id] = given[id] ?? null;
      const own = given[`${id}.other`];
      if (own) all[`${id}.other`] = own;
    }
    return { ...all, $lang: speech.lang };
  };

  /** Users take a clicked rating or choice for an answer. Text counts only once it is sent. */
  const takeSelection = (speech: Speech): void => {
    const question = questions()[at] as Question;
    const { id, type } = question;
    const selected = typed()[id] ?? null;
    if (type === "text" || selected === null || fault(question, speech, element.querySelector("form") as HTMLFormElement, selected)) return;
    if ([selected].flat().includes("other")) given[id] = selected;
    else take({ [id]: selected }, given);
  };

  const close = (): void => {
    if (isDone) return over();
    if (payload().closable === false) return;
    const speech = speechOf(payload());
    takeSelection(speech);
    const said = answers(speech);
    // There is more in it than the language.
    void subject.dismiss(Object.keys(said).length > 1 ? fitted(said) : undefined);
    over();
  };

  /** Thanks the user, but only once the answers cannot be lost. */
  const finish = (): void => {
    if (subject.saved === false) {
      const timer = setTimeout(() => draw(true), SAVE_WAIT_MS);
      subject.on?.("saved", () => {
        clearTimeout(timer);
        finish();
      });
    } else if (speechOf(payload()).text(payload().thanks)) draw(true);
    else over();
  };

  const goOn = (speech: Speech, answer: Answers): void => {
    if (isDone) return;
    const { id } = questions()[at] as Question;
    subject.markStarted?.();
    take(answer, given, known);
    trail.push(at);
    at = following(questions(), at, answer[id] as Answer);
    const data = fitted(answers(speech));
    if (at >= questions().length) {
      isDone = true;
      void subject.complete(data);
      finish();
    } else {
      highest = Math.max(highest, at);
      // One that ends by being shown would end with its first answer: that is kept, until all are there.
      if (subject.settleOn === "completed" && subject.steps > 1) void subject.step(Math.min(highest, subject.steps - 1), data);
      draw(true);
    }
  };

  const drawThanks = (speech: Speech): Node[] => [
    make("div", { class: "body" }, logo(payload()), headline(speech, subject.saved === false ? speech.word("unsent") : payload().thanks, true)),
    make("div", { class: "foot" }, button(speech.word("close"), "quiet", "close", close)),
  ];

  /** In another order for each person, and in the same as long as it is on the screen. */
  const shuffled = (question: Question): Question => {
    const { id, shuffle, choices } = question;
    if (!shuffle || isPreview || !choices) return question;
    const order = orders.get(id) ?? [...choices].map((choice) => [Math.random(), choice] as const).sort(([one], [other]) => one - other).map(([, choice]) => choice);
    orders.set(id, order);
    return { ...question, choices: [...choices].sort((one, other) => order.findIndex((it) => it.id === one.id) - order.findIndex((it) => it.id === other.id)) };
  };

  const drawQuestion = (speech: Speech): Node[] => {
    const question = questions()[at] as Question;
    const { type, optional, href, id } = question;
    const isLast = at === questions().length - 1;
    const error = make("p", { class: "fault", id: "fault", role: "alert" });
    const isLink = type === "info" && !!href;
    const skip = (): void => goOn(speech, { [id]: null });
    const clicked = (): void => goOn(speech, { [id]: "clicked" });
    const label = speech.text(question.button);
    const forward = speech.word(isLast ? "send" : "next");
    const hasRoom = (spareBytes?: number): boolean => {
      const all = answers(speech);
      take(read(question, form), all);
      return fits(all, spareBytes);
    };
    const submit = (event: Event): void => {
      event.preventDefault();
      // Blanks around a text say nothing, and are no answer.
      for (const field of form.querySelectorAll<HTMLInputElement>(".field")) {
        const words = field.value.trim();
        if (words !== field.value) field.value = words;
      }
      const answer = type === "info" ? { [id]: isLink ? null : "clicked" } : read(question, form);
      // The text may have been typed before the user went back and made another answer longer.
      const isTooLong = !!form.querySelector<HTMLInputElement>(".field:not([hidden])")?.value && !hasRoom();
      error.textContent = isTooLong ? speech.word("full") : fault(question, speech, form, answer[id] as Answer);
      if (!error.textContent) return goOn(speech, stored(question, speech, answer));
      (form.querySelector<HTMLElement>("input:invalid,textarea:invalid") ?? form.querySelector<HTMLElement>("input,textarea"))?.focus();
      // On a low screen all of it scrolls.
      error.scrollIntoView({ block: "nearest" });
    };
    const advanceOnClick = (event: MouseEvent): void => {
      const radio = (event.composedPath()[0] as Element).closest("label")?.querySelector<HTMLInputElement>("[type=radio]");
      // Arrow keys click every radio that they pass, but without a click count. A label repeats its click on the radio.
      if (question.advance !== "click" || !event.detail || !radio?.isConnected || radio.value === "other") return;
      radio.checked = true;
      goOn(speech, read(question, form));
    };
    /** Rejects input that the server would not accept. */
    const edited = (event: InputEvent): void => {
      const field = event.composedPath()[0] as HTMLInputElement;
      subject.markStarted?.();
      if (event.isComposing) return;
      const earlier = answers(speech);
      const later = questions().filter((one, index) => index > at && !(one.id in earlier));
      const spareBytes = later.reduce((sum, one) => sum + one.id.length + SPARE_BYTES, 0);
      const isFull = field.matches(".field") && limitEdit(field, () => hasRoom(spareBytes));
      error.textContent = isFull ? speech.word("full") : "";
    };
    const back = (): void => {
      take(typed(), known);
      at = trail.pop() as number;
      draw(true);
    };
    // A stored number has a decimal point, which may mean thousands in the user's language.
    const isStoredNumber = asksNumber(question) && typeof given[id] === "string" && known[id] === given[id];
    const values = isStoredNumber ? { [id]: formatNumber(given[id] as string, numberLangs(speech)) } : known;
    const form = make(
      "form",
      { novalidate: true, submit, click: advanceOnClick, input: edited, compositionend: edited },
      make(
        "div",
        { class: "body" },
        logo(payload()),
        !trail.length && overline(speech, payload().title),
        !trail.length && paragraph(speech, payload().text, { class: "lead" }),
        headline(speech, question.title),
        paragraph(speech, question.text),
        picture(speech, question.image),
        controls(shuffled(question), speech, values),
      ),
      make(
        "div",
        { class: "foot end" },
        // Below a long list nobody would see it.
        error,
        !!trail.length && button(speech.word("back"), "bare first", "back", back),
        !!optional && button(speech.word("skip"), "bare", "skip", skip),
        isLink && button(label || speech.word("open"), "", "link", clicked, href, true),
        button((!isLink && type === "info" && label) || forward, isLink ? "quiet" : "", "next", undefined),
      ),
    );
    const bar = make("i", {});
    bar.style.width = `${((at + 1) / (questions().length + 1)) * 100}%`;
    return [make("div", { class: "bar", "aria-hidden": "true", hidden: questions().length === 1 }, bar), form];
  };

  const draw = (isNew = false): void => {
    const speech = speechOf(payload());
    // The publisher changed it: what was typed stays, and so does the question, if it is still there.
    if (!isNew && !isDone && drawn) {
      take(typed(), known);
      const [now = -1, ...way] = [at, ...trail].map((index) => questions().findIndex(({ id }) => id === drawn[index]?.id));
      [at, trail] = [now, way.filter((index) => index >= 0)];
      if ((isNew = at < 0)) seek();
    }
    drawn = questions();
    const content = isDone ? drawThanks(speech) : drawQuestion(speech);
    const canClose = isDone || payload().closable !== false;
    redraw(element, isNew, ...content, ...(canClose ? [cross(speech, close)] : []));
  };

  begin();
  return {
    draw,
    close,
    draft: typed,
    spot: onPages(subject),
    answerFirst(answer) {
      take(answer, known);
      [at, trail] = [0, []];
      draw(true);
      element.querySelector("form")?.requestSubmit();
      // An invalid answer stays on the screen with its error.
      if (isDone || !at) return;
      seek();
      draw(true);
    },
    progress() {
      if (isDone) return;
      // An earlier answer was corrected there.
      if (subject.nextStep - 1 <= highest) return take(subject.data as Answers, given, known);
      begin();
      draw(true);
    },
    get isDone() {
      return isDone;
    },
  };
}
