/**
 * Draws the page: one card with a message or the survey, and a line about the connection.
 */
import { heading, make, STEP_EVENT } from "../ui/dom.ts";
import { createPanel, type Panel } from "../ui/panel.ts";
import type { Survey } from "../ui/payload.ts";
import { createSpeech, type Speech } from "../ui/speech.ts";
import { sheet } from "../ui/styles.ts";
import { button, headline, logo } from "../ui/view.ts";
import { type Phrase, type Phrases, phrasesFor } from "./phrases.ts";

export interface Message {
  readonly title: Phrase;
  readonly detail?: string;
  readonly action?: readonly [label: Phrase, run: () => void];
}

export interface Screen {
  /** Adopts the survey's language and theme for the rest of the visit. */
  adopt(survey: Survey): Speech;
  /** Replaces the card with an empty one, which `draw` fills. */
  showCard(draw: (panel: Panel) => void): void;
  showMessage(message: Message): void;
  /** Sets the line below the card, or clears it. */
  setStatus(phrase?: "offline" | "busy"): void;
}

const CARD_RULES = [
  ":host([inline]) .panel { width: 100%; }",
  ":host([inline]) h2 { padding-inline-end: 0; }",
  ".message { text-align: center; }",
  ".message .foot { justify-content: center; }",
  ".message .foot:empty { padding-top: 0; }",
  ".message .logo, .message .logo img { margin-inline: auto; }",
  ".chosen { margin-top: 8px; font-size: 40px; font-weight: 650; line-height: 1.2; color: var(--text); }",
];

/** Ignores the second click of a double click, which would otherwise land on the next question. */
function guardDoubleClicks(element: HTMLElement): void {
  let isNew = true;
  element.addEventListener(STEP_EVENT, () => {
    isNew = true;
  });
  const onClick = (event: MouseEvent): void => {
    isNew &&= event.detail > 1;
    if (!isNew) return;
    event.preventDefault();
    event.stopPropagation();
  };
  element.addEventListener("click", onClick, { capture: true });
}

export function createScreen(main: HTMLElement): Screen {
  const title = make("h1", {});
  const slot = make("div", {});
  const status = make("p", { role: "status" });
  let survey: Survey = { kind: "survey", questions: [] };
  let speech: Speech;
  let phrases: Phrases;
  let panel: Panel | undefined;

  const setLanguage = (preferred: readonly string[]): void => {
    phrases = phrasesFor(preferred);
    title.textContent = phrases.text("survey");
    document.title = speech.text(survey.title) || phrases.text("survey");
    Object.assign(document.documentElement, { lang: phrases.lang, dir: phrases.dir });
  };

  const showCard: Screen["showCard"] = (draw) => {
    const previous = panel;
    previous?.close();
    panel = createPanel("center", speech, true, () => {});
    panel.setTheme(survey.theme);
    guardDoubleClicks(panel.element);
    draw(panel);
    panel.open(slot);
    // The focus makes a screen reader announce the new card.
    if (previous) heading(panel.element)?.focus();
    if (!survey.theme?.background && !survey.theme?.text) return;
    const { backgroundColor, color } = getComputedStyle(panel.element);
    Object.assign(document.documentElement.style, { backgroundColor, color });
  };

  const showMessage = ({ title: phrase, detail, action }: Message): void =>
    showCard(({ element }) => {
      const isOwnText = phrase === "thanks" && !!speech.text(survey.thanks);
      const { lang, dir } = isOwnText ? speech : phrases;
      const text = isOwnText ? headline(speech, survey.thanks, true) : headline(speech, phrases.text(phrase));
      Object.assign(element, { lang, dir });
      element.classList.add("message");
      element.append(
        make("div", { class: "body" }, logo(survey), text, detail && make("p", { class: "chosen" }, detail)),
        make("div", { class: "foot" }, action && button(phrases.text(action[0]), "", "action", action[1])),
      );
    });

  for (const rule of CARD_RULES) sheet().insertRule(rule, sheet().cssRules.length);
  speech = createSpeech(survey, navigator.languages);
  setLanguage(navigator.languages);
  main.replaceChildren(title, slot, status);

  return {
    adopt(next) {
      survey = next;
      speech = createSpeech(survey, navigator.languages);
      setLanguage([speech.lang, ...navigator.languages]);
      panel?.setTheme(survey.theme);
      return speech;
    },
    showCard,
    showMessage,
    setStatus(phrase) {
      const text = phrase ? phrases.text(phrase) : "";
      // Setting the same text again would repeat the announcement.
      if (status.textContent !== text) status.textContent = text;
    },
  };
}
