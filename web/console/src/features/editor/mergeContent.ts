// Combines two concurrent edits of a campaign's content, field by field.

import { isList, LIST_FIELDS, matchItems } from "@/features/history/diff";
import { own } from "@/features/results/questions/model";
import { isObject, isSameJson } from "@/lib/json";

type Fields = Record<string, unknown>;

interface Versions<Value> {
  before: Value;
  mine: Value;
  theirs: Value;
}

/** Collects the paths that both edits changed to different values. Mine win there. */
type Conflicts = string[];

/** The lists whose items can be merged. */
const LISTS = new Set([...LIST_FIELDS, "variants"]);

/** The lists of names, whose order has no meaning. */
const SETS = ["remember", "personalize"];

/** `path` is the value's path in the definition. */
export function mergeValues(path: string, versions: Versions<unknown>, conflicts: Conflicts): unknown {
  const { before, mine, theirs } = versions;
  if (isSameJson(before, mine)) return theirs;
  if (isSameJson(before, theirs) || isSameJson(mine, theirs)) return mine;

  let merged: unknown;
  if (SETS.includes(path)) merged = mergeSets(versions as Versions<string[] | undefined>);
  else if (isObject(before) && isObject(mine) && isObject(theirs)) {
    merged = mergeObjects(path, { before, mine, theirs }, conflicts);
  } else if (LISTS.has(path.slice(path.lastIndexOf(".") + 1)) && isList(before) && isList(mine) && isList(theirs)) {
    merged = mergeLists(path, { before, mine, theirs }, conflicts);
  }
  if (merged === undefined) conflicts.push(path);
  return merged ?? mine;
}

function mergeSets({ before = [], mine = [], theirs = [] }: Versions<string[] | undefined>): string[] {
  const isRemoved = (name: string): boolean => before.includes(name) && !(mine.includes(name) && theirs.includes(name));
  return [...new Set([...mine, ...theirs])].filter((name) => !isRemoved(name));
}

/** Returns nothing if the edits differ in the view's kind or the question's type, whose fields do not mix. */
function mergeObjects(path: string, versions: Versions<Fields>, conflicts: Conflicts): Fields | undefined {
  const { before, mine, theirs } = versions;
  if (mine.kind !== theirs.kind || mine.type !== theirs.type) return undefined;
  const fields = Object.keys({ ...mine, ...theirs }).map((name) => {
    const values = { before: own(before, name), mine: own(mine, name), theirs: own(theirs, name) };
    return [name, mergeValues(`${path}.${name}`, values, conflicts)];
  });
  return Object.fromEntries(fields.filter(([, value]) => value !== undefined));
}

/** Returns nothing if both edits add, remove or move items, or one removes an item that the other has changed. */
function mergeLists(path: string, versions: Versions<Fields[]>, conflicts: Conflicts): Fields[] | undefined {
  const { before, mine, theirs } = versions;
  const keepsItems = (list: Fields[]): boolean => isSameJson(matchItems(before, list), [...before.keys()]);
  const hasMyOrder = keepsItems(theirs);
  if (!hasMyOrder && !keepsItems(mine)) return undefined;

  const ordered = hasMyOrder ? mine : theirs;
  const other = hasMyOrder ? theirs : mine;
  const origins = matchItems(before, ordered);
  const losesChange = before.some((item, index) => !origins.includes(index) && !isSameJson(item, other[index]));
  if (losesChange) return undefined;
  return ordered.map((item, index) => {
    const origin = origins[index] ?? -1;
    if (origin < 0) return item;
    const items = hasMyOrder ? { mine: item, theirs: other[origin] } : { mine: other[origin], theirs: item };
    return mergeValues(`${path}[${index}]`, { before: before[origin], ...items }, conflicts) as Fields;
  });
}
