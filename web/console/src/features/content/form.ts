import type { Engagement } from "@/api/types";
import { plural } from "@/lib/format";
import { isObject, isSameJson, parseWrittenJson } from "@/lib/json";
import type { Problem } from "@/ui/Field";
import { checkTheme } from "./appearance/theme";
import { at, bindPayload, optionalObject, PAYLOAD_PATH, patch } from "./binding";
import { checkDisplay, errorIf, warningIf } from "./checks";
import { completeIds } from "./ids";
import { inspectView } from "./kinds";
import { checkCountryCodes, checkTexts, languagesOf } from "./languages";
import type { Sources } from "./outdated";
import { asBuiltIn, isKind, isMessage, type MessageButton, type Payload } from "./payload";
import { defaultSettleOn, defaultSteps, type SettleOn } from "./settling";

/** The state of the Content step. It is JSON, and opaque to the editor except for `lang`. */
export interface ContentForm {
  /** A built-in payload, or the text of the JSON field. */
  content: Payload | string;
  /** The translation that is being edited. */
  lang?: string;
  /** The languages to translate into. The payload has no record of a language without texts. */
  translations?: string[];
  /** The originals that the translations were written for, as far as the edits in this form show. */
  sources?: Sources;
  /** The number of steps of a custom payload. */
  steps: number;
  settleOn?: SettleOn;
}

export function toContentForm({ payload, steps, settle_on }: Engagement): ContentForm {
  const view = asBuiltIn(payload);
  const content = view ?? JSON.stringify(payload ?? null, null, 2);
  return { content, steps: steps ?? defaultSteps(view), settleOn: settle_on ?? undefined };
}

export function parseContent({ content }: ContentForm): { payload?: unknown; error?: string } {
  try {
    return { payload: typeof content === "string" ? parseWrittenJson(content) : content };
  } catch (error) {
    return { error: `The payload is not valid JSON: ${error instanceof Error ? error.message : error}` };
  }
}

/** Returns `base` with the form's payload, `steps` and `settle_on`. `isLocked`: the campaign has been offered. */
export function applyContent(
  form: ContentForm,
  base: Engagement,
  isLocked: boolean,
): { engagement: Engagement; problems: Problem[] } {
  const { payload, error } = parseContent(form);
  if (error) return { engagement: base, problems: [{ path: PAYLOAD_PATH, message: error }] };
  const [view, saved] = [asBuiltIn(payload), asBuiltIn(base.payload)];
  const savedForm = toContentForm(base);
  const steps = isLocked ? savedForm.steps : view ? defaultSteps(view) : form.steps;
  const settleOn = isLocked ? resolveSettleOn(savedForm, saved) : resolveSettleOn(form, view);
  const engagement = patch(base, {
    payload: view ? completeIds(view, saved) : payload,
    steps: omitDefault(steps, defaultSteps(view), base.steps),
    settle_on: omitDefault(settleOn, defaultSettleOn(view, steps), base.settle_on),
  });
  if (!view) {
    const message = "A field of this built-in view is missing or has the wrong type. Saving reports which one.";
    return { engagement, problems: warningIf(isObject(payload) && isKind(payload.kind), PAYLOAD_PATH, message) };
  }
  const binding = bindPayload(view);
  const inspection = inspectView(binding);
  const problems = [
    ...checkTexts(inspection.texts, languagesOf(view, form.translations)),
    ...checkCountryCodes(languagesOf(view)),
    ...inspection.problems,
    ...checkDisplay(binding),
    ...checkTheme(optionalObject(at(binding, "theme"))),
    ...checkSteps(view, steps),
    ...checkClickCounts(buttonsOf(view), isLocked ? buttonsOf(saved) : [], settleOn),
  ];
  return { engagement, problems };
}

/** Returns the `settle_on` that applies, including its default. */
export function resolveSettleOn(form: ContentForm, view: Payload | null): SettleOn {
  return view && !isMessage(view) ? "completed" : (form.settleOn ?? defaultSettleOn(view, form.steps));
}

function checkSteps(view: Payload, steps: number): Problem[] {
  const isSurvey = view.kind === "survey";
  const kept = isSurvey ? `at least ${plural(steps, "question")}` : `its ${plural(steps, "step")}`;
  const message = `The campaign must keep ${kept} in every variant, and once users have received it.`;
  return errorIf(isSurvey ? defaultSteps(view) < steps : defaultSteps(view) !== steps, PAYLOAD_PATH, message);
}

function omitDefault<T>(value: T, fallback: T, saved: T | null | undefined): T | null | undefined {
  if (value === (saved ?? fallback)) return saved;
  return value === fallback ? undefined : value;
}

function buttonsOf(view: Payload | null): MessageButton[] {
  return view && isMessage(view) ? (view.buttons ?? []) : [];
}

function checkClickCounts(buttons: MessageButton[], offered: MessageButton[], settleOn: SettleOn): Problem[] {
  return buttons.flatMap(({ id }, index) => {
    const path = `${PAYLOAD_PATH}.buttons[${index}].does`;
    // The node pairs a button that has no ID by its text, or else by its position.
    const earlier = offered[index];
    const inheritsClicks = id && earlier && !earlier.id && !buttons.some(({ text }) => isSameJson(text, earlier.text));
    return [
      ...warningIf(settleOn === "shown", path, "Clicks are not counted, because this message is shown only once."),
      ...warningIf(inheritsClicks, path, "This button takes over the clicks of the button that it replaces."),
    ];
  });
}
