/**
 * A survey's state: the answers, the current page and the way to it. Each question is a step. Every ack has all answers
 * so far, so that another device can continue.
 */
import { type Answer, type Answers, applyAnswers, changedAnswers, copyOf, fits, fitted, following, wayFrom } from "../drafts/answers.ts";
import { make, redraw } from "../frame/dom.ts";
import { type Draft, mergeDraft, unsentInput } from "../drafts/draft.ts";
import { formatNumber } from "./numbers.ts";
import type { Question, Survey } from "../content/payload.ts";
import { asksNumber, numberLangs, shuffled } from "./questions.ts";
import { clearReshaped, shapesOf } from "./shapes.ts";
import type { Speech } from "../content/speech.ts";
import { createForm, type SurveyForm } from "./survey-form.ts";
import { pageAt, pageStart } from "./survey-pages.ts";
import { startTimer } from "../frame/timer.ts";
import { builtIn, button, cross, headline, logo, onPages, overline, paragraph, type Stage, type View } from "../frame/view.ts";

/** So many bytes each question that is still to come can count on. */
const SPARE_BYTES = 48;

/** The last question stays for this long while its answer is being saved. Then the view reports that it is not sent. */
const SAVE_WAIT_MS = 1000;

export interface SurveyView extends View {
  /** Sends a new answer to the first question, and continues at the first open question of its branch. A shared page stays open. */
  answerFirst(answer: Answers): void;
}

export function createSurvey({ subject, panel, speech: speechOf, isPreview, drafts, pageToRecord, over }: Stage): SurveyView {
  const { element } = panel;
  /** The answers of the finished pages, also on branches that the user has left. */
  let given: Answers;
  /** Those answers, with the unsent input applied. The controls start with these values. */
  let known: Answers;
  /** The questions as they were drawn last: those of the payload may be others since. */
  let drawn: readonly Question[];
  /** The questions that led to this one, by index. */
  let trail: number[];
  /** The index of the current page's first question. */
  let at: number;
  let form: SurveyForm | undefined;
  /** Steps never go back. */
  let highest = 0;
  /** The delivery's data when this view last sent or received it. */
  let acked: unknown;
  /** The draft starts with the first input. It outlasts the acks, which a page in the back/forward cache misses. */
  let hasDraft = false;
  let isDone = false;
  /** Keeps the order of shuffled choices between redraws. */
  const ranks = new Map<string, number>();
  /** The questions whose controls an edit has emptied. Their finished answers stay in `given`. */
  const reshaped = new Set<string>();

  const payload = (): Survey => subject.payload as Survey;
  const questions = (): readonly Question[] => payload().questions;
  const page = (): Question[] => pageAt(questions(), at);

  /** Empties the controls of the questions whose type or scale differs from `shapes`. */
  const dropReshapedInput = (shapes: Draft["shapes"] = {}): void => {
    const cleared = clearReshaped(shapes, questions());
    applyAnswers(cleared, known);
    for (const id in cleared) reshaped.add(id);
  };

  /** Continues from the delivery's data and a draft. */
  const resume = (draft?: Draft, data = subject.data): void => {
    const merged = mergeDraft(draft, data);
    given = merged.given;
    known = merged.known;
    dropReshapedInput(draft?.shapes);
    acked = data;
    highest = Math.max(highest, draft?.highest ?? 0);
    if (merged.isStarted) subject.markStarted?.();
    seek();
    const earlier = trail.find((index) => questions()[index]?.id === merged.page);
    if (earlier !== undefined) turnTo(earlier);
  };

  const toDraft = (): Draft => {
    const current = copyOf(known);
    applyAnswers(typed(), current);
    return { data: acked, highest, given: { ...given }, input: unsentInput(given, current), page: questions()[at]?.id, shapes: shapesOf(drawn ?? questions()) };
  };

  const saveDraft = (): void => {
    if (!isDone && (hasDraft || drafts?.read())) drafts?.write(toDraft());
  };

  const markStarted = (): void => {
    hasDraft = true;
    subject.markStarted?.();
  };

  /** Goes to the page that has the question `index`, and drops the rest of the trail. */
  const turnTo = (index: number): void => {
    at = pageStart(questions(), index);
    trail = trail.filter((earlier) => earlier < at);
  };

  /** A snooze stores Other without its write-in. */
  const lacksWriteIn = ({ id, other }: Question): boolean => !!other && [given[id]].flat().includes("other") && !given[`${id}.other`];

  /** Goes to the first question that has no complete answer, or whose ID is in `unsent`. */
  const seek = (unsent: readonly string[] = []): void => {
    trail = wayFrom(0, questions(), given).filter((index) => questions()[index]);
    const isOpen = (question: Question): boolean => lacksWriteIn(question) || unsent.includes(question.id);
    // After an edit, every question may have an answer although the response is not completed.
    turnTo(trail.find((index) => isOpen(questions()[index] as Question)) ?? Math.max(...trail));
  };

  const typed = (): Answers => (form && !isDone ? form.input() : {});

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

  /** Returns the data of an ack. `$page` is the page on which the user first answered, also if that was on another device. */
  const response = (speech: Speech): Answers => {
    if (payload().record_page !== true) return fitted(answers(speech));
    given.$page ??= pageToRecord?.() ?? null;
    return fitted({ ...answers(speech), ...(given.$page && { $page: given.$page }) });
  };

  /** Users take a clicked rating or choice for an answer. Text counts only once it is sent. */
  const takeSelections = (): void => {
    for (const [id, selected] of Object.entries(form?.selections() ?? {})) {
      const wasChosen = id in given && !reshaped.has(id) && page().some((question) => question.id === id && question.type !== "info");
      if ([selected].flat().includes("other")) given[id] = selected;
      else if (selected !== null || wasChosen) applyAnswers({ [id]: selected }, given);
    }
  };

  const close = (): void => {
    if (isDone) return over();
    if (payload().closable === false) return;
    const speech = speechOf(payload());
    takeSelections();
    // There is more in it than the language.
    const data = Object.keys(answers(speech)).length > 1 ? response(speech) : undefined;
    // A snoozed survey returns with this data, and with the unsent text.
    acked = data ?? acked;
    saveDraft();
    void subject.dismiss(data);
    over();
  };

  /** Thanks the user, but only once the answers cannot be lost. */
  const finish = (): void => {
    if (subject.saved === false) {
      const cancelTimer = startTimer(SAVE_WAIT_MS, () => draw(true));
      subject.on?.("saved", () => {
        cancelTimer();
        finish();
      });
      return;
    }
    drafts?.write();
    if (speechOf(payload()).text(payload().thanks)) draw(true);
    else over();
  };

  /** Acks the first `count` questions. The last step would complete the survey, and there may be more questions than steps. */
  const save = (speech: Speech, count: number): void => {
    highest = Math.max(highest, count, subject.nextStep - 1);
    const data = response(speech);
    // A survey that settles when it is shown would end with its first ack, so its answers wait for the completion.
    if (subject.settleOn === "completed") void subject.step(Math.min(highest, subject.steps - 1), data);
    acked = subject.data;
  };

  const goOn = (speech: Speech, pageAnswers: Answers): void => {
    if (isDone) return;
    markStarted();
    applyAnswers(pageAnswers, given, known);
    for (const { id } of page()) {
      reshaped.delete(id);
      trail.push(at);
      at = following(questions(), at, pageAnswers[id] as Answer);
    }
    if (at >= questions().length) {
      isDone = true;
      void subject.complete(response(speech));
      finish();
    } else {
      save(speech, at);
      draw(true);
    }
  };

  const drawThanks = (speech: Speech): Node[] => [
    make("div", { class: "body" }, logo(payload()), headline(speech, subject.saved === false ? builtIn(speech, speech.word("unsent")) : payload().thanks, true)),
    make("div", { class: "foot" }, button(speech.word("close"), "quiet", "close", close)),
  ];

  /** `$page` does not count, because it is clipped to the room that the answers leave. */
  const hasRoom = (speech: Speech, input: Answers, typingIn?: Question): boolean => {
    const all = answers(speech);
    const open = questions().filter(({ id }, index) => typingIn && index >= at && id !== typingIn.id && !(id in all) && (input[id] ?? null) === null);
    applyAnswers(input, all);
    return fits(all, open.reduce((sum, { id }) => sum + id.length + SPARE_BYTES, 0));
  };

  const back = (): void => {
    applyAnswers(typed(), known);
    turnTo(trail[trail.length - 1] as number);
    draw(true);
  };

  const drawPage = (speech: Speech): Node[] => {
    const current = page();
    const end = at + current.length;
    const values = copyOf(known);
    for (const { id } of current.filter(asksNumber)) {
      // A stored number has a decimal point, which may mean thousands in the user's language.
      if (typeof given[id] === "string" && known[id] === given[id]) values[id] = formatNumber(given[id] as string, numberLangs(speech));
    }
    form = createForm({
      page: isPreview ? current : current.map((question) => shuffled(question, ranks)),
      speech,
      values,
      header: [logo(payload()), (!trail.length || current.length > 1) && overline(speech, payload().title)],
      intro: !trail.length && paragraph(speech, payload().text, { class: "lead" }),
      isClosable: payload().closable !== false,
      endsWith: (answer) => following(questions(), end - 1, answer) >= questions().length,
      hasRoom: (input, typingIn) => hasRoom(speech, input, typingIn),
      onInput() {
        markStarted();
        saveDraft();
      },
      onSend: (pageAnswers) => goOn(speech, pageAnswers),
      onBack: trail.length ? back : undefined,
    });
    const bar = make("i", {});
    bar.style.width = `${(end / (questions().length + 1)) * 100}%`;
    return [make("div", { class: "bar", "aria-hidden": "true", hidden: current.length === questions().length }, bar), form.element];
  };

  /** Keeps the input and the page after an edit. Returns false if none of the page's questions is left. */
  const followEdit = (): boolean => {
    const indexesOf = (earlier: readonly (Question | undefined)[]): number[] =>
      earlier.map((one) => questions().findIndex(({ id }) => id === one?.id)).filter((index) => index >= 0);
    applyAnswers(typed(), known);
    dropReshapedInput(shapesOf(drawn));
    const [now] = indexesOf(pageAt(drawn, at));
    trail = indexesOf(trail.map((index) => drawn[index]));
    if (now === undefined) seek();
    else turnTo(now);
    return now !== undefined;
  };

  const draw = (isNew = false): void => {
    const speech = speechOf(payload());
    if (!isNew && !isDone && drawn) isNew = !followEdit();
    drawn = questions();
    const content = isDone ? drawThanks(speech) : drawPage(speech);
    const canClose = isDone || payload().closable !== false;
    redraw(element, isNew, ...content, ...(canClose ? [cross(speech, close)] : []));
    element.classList.toggle("wide", !!element.querySelector(".grid"));
    saveDraft();
  };

  resume(drafts?.read());
  return {
    draw,
    close,
    reload() {
      if (isDone) return;
      // The delivery's data dates from before the page was cached, so the draft's copy is the newer one.
      const draft = drafts?.read();
      hasDraft = !!draft;
      resume(draft, draft?.data);
      draw(true);
    },
    spot: onPages(subject),
    answerFirst(answer) {
      const first = questions()[0] as Question;
      // An introduction has no answer to replace, so the survey resumes where it was.
      if (first.type === "info" && first.id in given) return;
      markStarted();
      applyAnswers(answer, known);
      [at, trail] = [0, []];
      draw(true);
      const valid = form?.validate(1);
      // An invalid answer stays on the screen with its error.
      if (!valid) return;
      const speech = speechOf(payload());
      if (page().length > 1) {
        applyAnswers(valid, given);
        save(speech, 1);
        return saveDraft();
      }
      goOn(speech, valid);
      if (isDone) return;
      seek(Object.keys(changedAnswers(given, known)));
      draw(true);
    },
    progress() {
      const newer = changedAnswers(copyOf(acked), copyOf(subject.data));
      if (isDone || !Object.keys(newer).length) return;
      const before = at;
      resume(toDraft());
      if (at !== before || page().some(({ id }) => id in newer)) draw(true);
      else saveDraft();
    },
    get isDone() {
      return isDone;
    },
  };
}
