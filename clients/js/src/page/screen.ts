/**
 * Draws the page: one card with a message or the survey, and a line about the connection.
 */
import { heading, icon, make, STEP_EVENT } from "../ui/frame/dom.ts";
import { createPanel, type Panel } from "../ui/frame/panel.ts";
import type { Survey } from "../ui/content/payload.ts";
import { createSpeech, type Speech } from "../ui/content/speech.ts";
import { sheet } from "../ui/frame/styles.ts";
import { applyTheme } from "../ui/frame/theme.ts";
import { builtIn, button, headline, logo } from "../ui/frame/view.ts";
import { type Phrase, type Phrases, phrasesFor } from "./phrases.ts";

export interface Message {
  readonly title: Phrase;
  readonly detail?: string;
  readonly action?: readonly [label: Phrase, run: () => void];
  /** It fades in after a moment, because another card usually replaces it first. */
  readonly isProvisional?: boolean;
}

export interface Screen {
  /** Adopts the survey's language and theme for the rest of the visit. */
  adopt(survey: Survey): Speech;
  phrases(): Phrases;
  /** Replaces the card with an empty one, which `draw` fills. */
  showCard(draw: (panel: Panel) => void): void;
  showMessage(message: Message): void;
  /** Sets the line below the card, or clears it. */
  setStatus(phrase?: "offline" | "busy"): void;
}

const TICK = "M5 12.5l4.5 4.5L19 7.5";

/** The card is larger than in an app, because it has the page to itself. */
const CARD_RULES = [
  ":host([inline]) .panel { width: 100%; font-size: 16px; box-shadow: 0 1px 2px rgb(16 20 40 / .05), 0 8px 32px rgb(16 20 40 / .08); }",
  ":host([inline]) :is(h2, .lead) { padding-inline-end: 0; }",
  ".center h2 { font-size: clamp(20px, 4.2cqi, 24px); }",
  ".center .lead { font-size: 15px; }",
  ".center .body { padding: clamp(24px, 6.5cqi, 40px) clamp(16px, 6.5cqi, 40px) 4px; }",
  ".center .foot { gap: 12px 8px; padding: 24px clamp(16px, 6.5cqi, 40px) clamp(24px, 6.5cqi, 40px); }",
  ".center .foot p { font-size: 14px; }",
  ".center .logo { width: 180px; height: 36px; margin-bottom: 24px; }",
  ".center .ask { margin-top: 20px; }",
  ".body > :is(.question, .grid) + * { margin-top: 36px; }",
  ".center .scale span { height: 48px; font-size: clamp(14px, 3cqi, 16px); }",
  ".center .first { margin-inline-end: auto; }",
  ".panel .button { min-height: 48px; padding-inline: 22px; }",
  ".panel .optional .button { min-height: 32px; padding-inline: 10px; }",
  "@container (max-width: 480px) { .button[name=action] { width: 100%; } .foot p:empty { display: none; } }",
  // Logos are drawn for a light page, unless the theme has its own colours.
  "@media (prefers-color-scheme: dark) { .adaptive .logo img { padding: 4px 8px; border-radius: 6px; background: #fff; } }",
  ".message { text-align: center; }",
  ".message .foot { justify-content: center; }",
  ".message .foot:empty { padding-top: 0; }",
  ".message .logo, .message .logo img { margin-inline: auto; }",
  ".message svg { width: 48px; height: 48px; margin: 0 auto 16px; padding: 10px; border-radius: 50%; background: var(--accent); color: var(--on-accent); stroke-width: 2.5; }",
  ".chosen { margin-top: 8px; font-size: 40px; font-weight: 650; line-height: 1.2; color: var(--text); }",
  ":host([inline]) .provisional { animation: fade .2s .4s backwards; }",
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
    // After a long page of questions, the next one would start out of sight.
    panel.element.addEventListener(STEP_EVENT, () => scrollTo(0, 0));
    draw(panel);
    panel.open(slot);
    // The focus makes a screen reader announce the new card.
    if (previous) heading(panel.element)?.focus();
    panel.element.classList.toggle("adaptive", !survey.theme?.background && !survey.theme?.text);
  };

  const showMessage = ({ title: phrase, detail, action, isProvisional }: Message): void =>
    showCard(({ element }) => {
      const isOwnText = phrase === "thanks" && !!speech.text(survey.thanks);
      const { lang, dir } = isOwnText ? speech : phrases;
      const text = isOwnText ? headline(speech, survey.thanks, true) : headline(speech, builtIn(speech, phrases.text(phrase)));
      Object.assign(element, { lang, dir });
      element.classList.add("message");
      element.classList.toggle("provisional", !!isProvisional);
      element.append(
        make("div", { class: "body" }, logo(survey), phrase === "thanks" && icon(TICK), text, detail && make("p", { class: "chosen" }, detail)),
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
      applyTheme(document.documentElement, survey.theme);
      return speech;
    },
    phrases: () => phrases,
    showCard,
    showMessage,
    setStatus(phrase) {
      const text = phrase ? phrases.text(phrase) : "";
      // Setting the same text again would repeat the announcement.
      if (status.textContent !== text) status.textContent = text;
    },
  };
}
