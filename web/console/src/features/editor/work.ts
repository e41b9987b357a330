// The editor's state. It is JSON, so that it can be stored.

import type { Definition } from "@/api/types";
import { applyContent, type ContentForm, toContentForm } from "@/features/content/form";
import { applyExperiment, type ExperimentForm, toExperimentForm } from "@/features/experiments/form";
import type { StoredCampaign } from "@/features/history/stored";
import { applyTargeting, type TargetingForm, toTargetingForm } from "@/features/targeting/form";
import { isSameJson } from "@/lib/json";
import { campaignPath } from "@/lib/paths";
import type { Problem } from "@/ui/Field";
import { applyUserData, toUserDataForm, type UserDataForm } from "./userData";

export interface Form {
  name: string;
  /** The ID that the user typed. Without it, the ID is derived from the name. */
  id?: string;
  content: ContentForm;
  targeting: TargetingForm;
  experiment: ExperimentForm;
  userData: UserDataForm;
  again: boolean;
  /** Whether reworded choices keep their answers. */
  keepsAnswers?: boolean;
}

export interface SaveAttempt {
  id: string;
  definition: Definition;
  form: Form;
}

export interface Work {
  /** The route that opens the work, which also identifies it in storage. */
  key: string;
  /** The definition that the form was created from. It supplies the settings that have no field. */
  base: Definition;
  form: Form;
  /** The form as it was opened or last saved. */
  cleanForm: Form;
  /** The version that the next save replaces, or null before the first save. */
  saved: StoredCampaign | null;
  /** A save without a response, which the node may have applied. */
  attempt?: SaveAttempt;
  /** Advice that is shown until the first save. */
  note?: string;
  /** The original of a copy, if some users may get both. */
  original?: { id: string; hasHistory: boolean };
}

export interface Source {
  kind: "campaign" | "copy" | "template";
  id: string;
}

export const workKey = ({ kind, id }: Source): string =>
  kind === "campaign" ? `${campaignPath(id)}/edit` : `/new?${new URLSearchParams({ [kind]: id })}`;
export const isLaunched = ({ saved }: Work): boolean => saved !== null && !saved.definition.draft;

export function startWork(key: string, base: Definition, saved: StoredCampaign | null = null): Work {
  const content = toContentForm(base.engagement);
  const userData = toUserDataForm(base, content);
  // A new campaign remembers the default answers.
  if (!saved && !base.remember?.length) userData.remember = {};
  const form = {
    name: base.name ?? "",
    content,
    targeting: toTargetingForm(base),
    experiment: toExperimentForm(base),
    userData,
    again: false,
  };
  return { key, base, form, cleanForm: form, saved };
}

export function applyForm(work: Work, isLocked = false): { definition: Definition; problems: Problem[] } {
  const { form, base, saved } = work;
  // The saved content determines which IDs and steps are fixed.
  const { payload, steps, settle_on } = (saved?.definition ?? base).engagement;
  const { engagement, problems } = applyContent(
    form.content,
    { ...base.engagement, payload, steps, settle_on },
    isLocked,
  );
  const targeted = applyTargeting(form.targeting, { ...base, name: form.name.trim() || undefined, engagement });
  const result = applyExperiment(form.experiment, form.content, targeted.definition);
  if (result.definition.visitors && result.definition.variants?.length) {
    const message = "A campaign for signed-out visitors cannot have variants. Remove them, or leave out visitors.";
    problems.push({ path: "visitors", message });
  }
  return {
    definition: applyUserData(form.userData, form.content, result.definition),
    problems: [...problems, ...targeted.problems, ...result.problems],
  };
}

/** Compares the forms' results, because a form also holds view state, such as the selected language. */
export function hasChanges(work: Work): boolean {
  if (work.attempt || work.form.again || work.form.id !== work.cleanForm.id) return true;
  return !isSameJson(applyForm(work), applyForm({ ...work, form: work.cleanForm }));
}

/** Records that `cleanForm` was saved. Anything that was typed in the meantime stays in the form. */
export function markSaved({ base, form, original }: Work, cleanForm: Form, saved: StoredCampaign): Work {
  const key = workKey({ kind: "campaign", id: saved.campaign.id });
  return { key, base, form: { ...form, again: form.again && !cleanForm.again }, cleanForm, saved, original };
}

/** Continues on top of a colleague's version. `merged` has the changes of both. */
export function rebaseWork({ key, form }: Work, merged: Definition, theirs: StoredCampaign): Work {
  const work = startWork(key, merged, theirs);
  return {
    ...work,
    form: { ...work.form, content: { ...work.form.content, sources: form.content.sources }, again: form.again },
    cleanForm: startWork(key, theirs.definition, theirs).form,
  };
}

export function deriveId(name: string, takenIds: readonly string[]): string {
  const plain = name
    .normalize("NFKD")
    .toLowerCase()
    .replace(/[\p{M}'’]/gu, "")
    .replaceAll("ß", "ss");
  const stem =
    plain
      .slice(0, 60)
      .match(/[a-z0-9]+/g)
      ?.join("-") ?? "campaign";
  let id = stem;
  for (let suffix = 2; takenIds.includes(id); suffix += 1) id = `${stem}-${suffix}`;
  return id;
}
