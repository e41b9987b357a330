/**
 * Which view draws which kind.
 */
import { createChecklist } from "./checklists/checklist.ts";
import { createMessage } from "./frame/message.ts";
import { createSurvey } from "./surveys/survey.ts";
import { createTour } from "./tours/tour.ts";
import type { Stage, View } from "./frame/view.ts";

const KINDS: Readonly<Record<string, (stage: Stage) => View>> = { survey: createSurvey, tour: createTour, "engage.checklist": createChecklist };

export function createView(stage: Stage): View {
  const { subject, panel } = stage;
  /** Asked at each draw: the page may speak another language by then, and the panel says which one stands in it. */
  const speech: Stage["speech"] = (payload) => {
    const found = stage.speech(payload);
    [panel.element.lang, panel.element.dir] = [found.lang, found.dir];
    panel.setTheme(payload.theme);
    return found;
  };
  return (KINDS[(subject.payload as { kind: string }).kind] ?? createMessage)({ ...stage, speech });
}
