// Combines two concurrent edits of a campaign, setting by setting.

import type { Definition } from "@/api/types";
import { fieldLabel, pathLabel } from "@/features/history/labels";
import { isSameJson } from "@/lib/json";
import { mergeValues } from "./mergeContent";

export interface Edit {
  before: Definition;
  after: Definition;
}

export interface Merge {
  /** Their version with my changes. Mine win in a conflict. */
  definition: Definition;
  /** The labels of the settings that the edits changed to different values. */
  conflicts: string[];
  /** Whether `definition` has a change of theirs that my version lacks. */
  keepsTheirs: boolean;
}

const NESTED = "engagement.";
/** These fields depend on the payload's steps, IDs and placeholders, so they are merged together with it. */
const CONTENT = ["engagement.payload", "engagement.steps", "engagement.settle_on", "remember", "personalize"];
const STEP_LISTS = /^engagement\.payload(\.(questions|stops|items|buttons))?$/;
/** Combining these from two edits could give a campaign that nothing opens. */
const OPENING = ["automatic", "on_request"];
const NOT_SETTINGS = ["draft", "again", "warnings"];

/** Returns the fields that have a value, by path. */
function flatten({ engagement, ...settings }: Definition): Map<string, unknown> {
  const nested = Object.entries(engagement).map(([name, value]): [string, unknown] => [NESTED + name, value]);
  const isSet = (path: string, value: unknown): boolean =>
    path === "engagement.payload" || (value != null && !isSameJson(value, []));
  return new Map([...Object.entries(settings), ...nested].filter(([path, value]) => isSet(path, value)));
}

function unflatten(fields: [string, unknown][]): Definition {
  const nested = fields.flatMap(([path, value]) =>
    path.startsWith(NESTED) ? [[path.slice(NESTED.length), value]] : [],
  );
  const settings = fields.filter(([path]) => !path.startsWith(NESTED));
  return { ...Object.fromEntries(settings), engagement: Object.fromEntries(nested) } as Definition;
}

/** Each edit has its own `before`, because the node normalizes a definition and the editor does not. */
export function mergeEdits(mine: Edit, theirs: Edit): Merge {
  const versions = [mine.before, mine.after, theirs.after];
  const hasVariantContent = versions.some(({ variants }) => variants?.some(({ payload }) => payload != null));
  function settingOf(path: string): string {
    if (OPENING.includes(path)) return "opening";
    return CONTENT.includes(path) || (path === "variants" && hasVariantContent) ? "content" : path;
  }
  function changedSettings({ before, after }: Edit): Set<string> {
    const [old, current] = [flatten(before), flatten(after)];
    const paths = [...old.keys(), ...current.keys()].filter((path) => !NOT_SETTINGS.includes(path));
    return new Set(paths.filter((path) => !isSameJson(old.get(path), current.get(path))).map(settingOf));
  }
  const changedByMe = changedSettings(mine);
  const different = changedSettings({ before: mine.after, after: theirs.after });
  const changedByThem = [...changedSettings(theirs)].filter((setting) => different.has(setting));
  const isMine = ([path]: [string, unknown]): boolean => changedByMe.has(settingOf(path));
  const fields = new Map([
    ...[...flatten(theirs.after)].filter((field) => !isMine(field)),
    ...[...flatten(mine.after)].filter(isMine),
  ]);
  const changedByBoth = changedByThem.filter((setting) => changedByMe.has(setting));
  const conflicts = changedByBoth
    .filter((setting) => setting !== "content")
    .map((setting) => fieldLabel(setting.replace(NESTED, "")));
  if (changedByBoth.includes("content")) {
    const paths = hasVariantContent ? [...CONTENT, "variants"] : CONTENT;
    conflicts.push(...mergeContent(paths, mine, theirs, fields));
  }
  const definition = unflatten([...fields].filter(([, value]) => value !== undefined));
  const taken = changedSettings({ before: mine.after, after: definition });
  return { definition, conflicts, keepsTheirs: changedByThem.some((setting) => taken.has(setting)) };
}

/** Merges the content's `paths` into `fields`, and returns the labels of the conflicts. */
function mergeContent(paths: string[], mine: Edit, theirs: Edit, fields: Map<string, unknown>): string[] {
  const before = flatten(theirs.before);
  const myFields = flatten(mine.after);
  const theirFields = flatten(theirs.after);
  const conflicts: string[] = [];
  for (const path of paths) {
    const versions = { before: before.get(path), mine: myFields.get(path), theirs: theirFields.get(path) };
    // The number of steps and the way of settling belong to the list of steps that won.
    const followsMySteps = conflicts.some((conflict) => STEP_LISTS.test(conflict)) && path.startsWith(NESTED);
    fields.set(path, followsMySteps ? versions.mine : mergeValues(path, versions, conflicts));
  }
  return conflicts.map((path) => (path === "engagement.payload" ? "Content" : pathLabel(path)));
}
