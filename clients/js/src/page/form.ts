/**
 * Shows a delivery in the built-in survey view.
 */
import type { Confirmed, Delivery } from "../types.ts";
import type { DraftStore } from "../ui/drafts/draft.ts";
import type { Question, Survey } from "../ui/content/payload.ts";
import { createSurvey, type SurveyView } from "../ui/surveys/survey.ts";
import type { Subject } from "../ui/frame/view.ts";
import { type FirstAnswer, fitAnswer } from "./first-answer.ts";
import type { Screen } from "./screen.ts";
import type { TabStore } from "./tab-store.ts";

export interface FormOptions {
  readonly screen: Screen;
  readonly store: TabStore;
  readonly drafts: DraftStore;
  /** It replaces an earlier answer to the first question. */
  readonly answer: FirstAnswer;
  onComplete(confirmation: Promise<Confirmed>): void;
}

/** Takes over a draft from the page of 0.5.0 or earlier. */
function migrateDraft({ window }: Delivery, store: TabStore, drafts: DraftStore): void {
  const key = `draft\n${window}`;
  const input = JSON.parse(store.getItem(key) || "null");
  if (!input) return;
  drafts.write({ input });
  store.setItem(key, "");
}

export function showForm(delivery: Delivery, { screen, store, drafts, answer, onComplete }: FormOptions): void {
  const survey = (): Survey => delivery.payload as Survey;
  let speech = screen.adopt(survey());
  const chosen = fitAnswer(survey().questions[0] as Question, speech, answer);
  migrateDraft(delivery, store, drafts);

  const subject: Subject = {
    // The page has no close button, so leaving it never dismisses the survey.
    get payload() {
      return { ...survey(), closable: false };
    },
    get data() {
      return delivery.data;
    },
    get nextStep() {
      return delivery.nextStep;
    },
    steps: delivery.steps,
    settleOn: delivery.settleOn,
    markStarted: delivery.markStarted,
    step: delivery.step,
    dismiss: delivery.dismiss,
    complete(data) {
      const confirmation = delivery.complete(data);
      onComplete(confirmation);
      return confirmation;
    },
  };

  let answerFirst: SurveyView["answerFirst"] | undefined;
  screen.showCard((panel) => {
    const stage = { subject, panel, isPreview: false, drafts, speech: () => speech, over() {}, look() {}, announce() {} };
    const view = createSurvey(stage);
    view.draw();
    answerFirst = view.answerFirst;
    delivery.on("progress", () => view.progress?.());
    delivery.on("update", () => {
      speech = screen.adopt(survey());
      view.draw();
    });
  });
  // A survey that settles when it is shown would end without its answers.
  if (delivery.settleOn === "completed") void delivery.shown();
  if (chosen) answerFirst?.(chosen);
}
