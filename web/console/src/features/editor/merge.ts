// Combines two concurrent edits of a campaign, setting by setting.

import type { Definition } from "@/api/types";
import { fieldLabel } from "@/features/history/labels";
import { isSameJson } from "@/lib/json";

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
/** These fields depend on the payload's steps, IDs and placeholders, so together they are one setting. */
const CONTENT = ["engagement.payload", "engagement.steps", "engagement.settle_on", "remember", "personalize"];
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
  return {
    definition: unflatten([
      ...[...flatten(theirs.after)].filter((field) => !isMine(field)),
      ...[...flatten(mine.after)].filter(isMine),
    ]),
    conflicts: changedByThem
      .filter((setting) => changedByMe.has(setting))
      .map((setting) => fieldLabel(setting.replace(NESTED, ""))),
    keepsTheirs: changedByThem.some((setting) => !changedByMe.has(setting)),
  };
}
