// The state of the Experiment step, and its conversion to and from a definition.

import type { Definition, Engagement } from "@/api/types";
import { PAYLOAD_PATH, patch } from "@/features/content/binding";
import { errorIf, warningIf } from "@/features/content/checks";
import { applyContent, type ContentForm, parseContent, toContentForm } from "@/features/content/form";
import { asBuiltIn } from "@/features/content/payload";
import { buildCondition, type ConditionForm, toConditionForm } from "@/features/targeting/rules/condition";
import { parseDuration, parseInteger, tryParse } from "@/features/targeting/values";
import { isSameJson } from "@/lib/json";
import type { Problem } from "@/ui/Field";
import { inherit } from "./inherit";
import type { Goal, Variant } from "./variants";

export interface VariantForm {
  id: string;
  weight: string;
  shows: "main" | "own" | "nothing";
  /** The variant's content, and the main payload at the time of its last edit. */
  edited?: { form: ContentForm; main: unknown };
}

export interface ExperimentForm {
  variants: VariantForm[];
  goal: { event: string; within: string; match: ConditionForm };
}

export function toExperimentForm({ variants, goal, engagement }: Definition): ExperimentForm {
  return {
    variants: (variants ?? []).map(({ id, weight, control, payload }) => {
      if (payload == null) return { id, weight: String(weight), shows: control ? "nothing" : "main" };
      const edited = { form: toContentForm({ ...engagement, payload }), main: engagement.payload };
      return { id, weight: String(weight), shows: "own", edited };
    }),
    goal: { event: goal?.event ?? "", within: goal?.within ?? "d", match: toConditionForm(goal?.match ?? {}) },
  };
}

/** Returns a variant's content, with the later edits of the main content. */
export function contentOf({ edited }: VariantForm, main: ContentForm): ContentForm {
  if (!edited) return main;
  const form = { ...edited.form, steps: main.steps, settleOn: main.settleOn };
  const [before, after, own] = [edited.main, parseContent(main).payload, parseContent(form).payload].map(asBuiltIn);
  if (!before || !after || !own || isSameJson(before, after)) return form;
  return { ...form, content: asBuiltIn(inherit(before, after, own)) ?? own };
}

/** Returns the index of the variant whose content has `path`, or else -1, and the path that its input has. */
export function splitVariantPath(path: string): { variant: number; path: string } {
  const [prefix, index] = /^variants\[(\d+)\]\.payload/.exec(path) ?? [];
  return prefix ? { variant: Number(index), path: path.replace(prefix, PAYLOAD_PATH) } : { variant: -1, path };
}

/** Returns `base` with the variants and the goal. `base` must already have the main content. */
export function applyExperiment(
  form: ExperimentForm,
  main: ContentForm,
  base: Definition,
): { definition: Definition; problems: Problem[] } {
  const problems: Problem[] = [];
  const ids = form.variants.map(({ id }) => id.trim());
  const variants = form.variants.map((variant, index) => {
    const [id, path] = [variant.id.trim(), `variants[${index}]`];
    problems.push(...errorIf(!id || ids.indexOf(id) < index, `${path}.id`, "Give each variant its own name."));
    const weight = tryParse(problems, `${path}.weight`, () => parseInteger(variant.weight || "0", 1, 10_000)) ?? 0;
    const payload =
      variant.shows === "own" ? buildPayload(contentOf(variant, main), base.engagement, path, problems) : undefined;
    const stored = base.variants?.find((other) => other.id === id);
    return patch<Variant>({ ...stored, id, weight }, { payload, control: variant.shows === "nothing" || undefined });
  });
  const isGoalUntouched = isSameJson(form.goal, toExperimentForm(base).goal);
  const goal = isGoalUntouched ? base.goal : buildGoal(form.goal, base.goal, problems);
  const needsGoal = !goal && variants.some(({ control }) => control);
  problems.push(...warningIf(needsGoal, "goal.event", "Without a goal, the control group cannot be compared."));
  return { definition: patch(base, { variants: variants.length > 0 ? variants : undefined, goal }), problems };
}

function buildPayload(content: ContentForm, main: Engagement, path: string, problems: Problem[]): unknown {
  const { engagement, problems: found } = applyContent(content, main, true);
  const isCopy = !parseContent(content).error && isSameJson(engagement.payload, main.payload);
  for (const problem of isCopy ? warningIf(true, PAYLOAD_PATH, "It is the same as the main content.") : found)
    problems.push({ ...problem, path: problem.path.replace(PAYLOAD_PATH, `${path}.payload`) });
  return engagement.payload;
}

function buildGoal(form: ExperimentForm["goal"], base: Definition["goal"], problems: Problem[]): Goal | undefined {
  const event = form.event.trim();
  if (event === "") return undefined;
  const match = buildCondition(form.match, "goal.match", problems);
  const within = tryParse(problems, "goal.within", () => parseDuration(form.within, { max: "365d" }));
  return { ...base, event, match: isSameJson(match, {}) ? undefined : match, within };
}

/** Adds a variant. A control group starts with 10 %, and the other variants share the rest equally. */
export function addVariant(variants: VariantForm[], shows: "own" | "nothing"): VariantForm[] {
  const earlier: VariantForm[] = variants.length > 0 ? variants : [{ id: "a", weight: "", shows: "main" }];
  const names = [...(shows === "nothing" ? ["control"] : []), ..."abcdefgh"];
  const id = names.find((name) => earlier.every((variant) => variant.id !== name)) ?? "";
  const all = [...earlier, { id, weight: "10", shows }];
  const control = all.find((variant) => variant.shows === "nothing");
  const share = (100 - (Number(control?.weight) || 0)) / (all.length - (control ? 1 : 0));
  const weight = String(Math.max(1, Math.floor(share)));
  return all.map((variant) => (variant === control ? variant : { ...variant, weight }));
}
