/**
 * Draws a payload where it is put, as a person would see it: for those who write one. It tells no server, takes no focus, and begins again at its end.
 */
import { createPanel } from "./frame/panel.ts";
import { canDraw, placeOf } from "./content/payload.ts";
import { createSpeech, languages } from "./content/speech.ts";
import { createView } from "./views.ts";
import type { Subject } from "./frame/view.ts";

/** How to preview. */
export interface PreviewOptions {
  /** The language to show it in. By default the page's, else the browser's. */
  readonly lang?: string;
  /** Is told each answer, as the server would be. */
  readonly onAnswer?: (data: unknown) => void;
}

/** Draws `payload` inside `element`. What can't be drawn (yet) leaves it empty. */
export function preview(element: Element, payload: unknown, options: PreviewOptions = {}): { stop(): void } {
  let stop = (): void => {};

  const begin = (): void => {
    if (!canDraw(payload)) return;
    const said = (data?: unknown): Promise<never> => {
      options.onAnswer?.(data);
      return new Promise(() => {});
    };
    const subject: Subject = { payload, data: null, nextStep: 1, steps: 100, settleOn: "completed", step: (_, data) => said(data), complete: said, dismiss: said };
    const speech = createSpeech(payload, languages(options.lang));
    const panel = createPanel(payload.kind === "tour" ? "tour" : placeOf(payload), speech, true, () => {});
    // A link must not take the author away from their work.
    const cancelLink = (event: Event) => (event.target as Element).closest("a") && event.preventDefault();
    panel.element.addEventListener("click", cancelLink, { capture: true });
    const over = (): void => {
      panel.close();
      begin();
    };
    createView({ subject, panel, isPreview: true, speech: () => speech, over, look() {}, announce() {} }).draw();
    panel.open(element);
    stop = panel.close;
  };

  begin();
  return { stop: () => stop() };
}
