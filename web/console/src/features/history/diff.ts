// Lists the differences between two definitions. A difference without a readable form is shown as JSON.

import type { Definition } from "@/api/types";
import { asBuiltIn, languageName, type Payload } from "@/features/content/payload";
import { describeSettings } from "@/features/targeting/describe";
import { isObject, isSameJson } from "@/lib/json";
import { fieldLabel, joinLabels, TEXT_FIELDS } from "./labels";
import { describeBranches, describeItem, display, toJson } from "./words";

/** An addition has no `before`, and a removal has no `after`. */
export interface Change {
  label: string;
  before?: string;
  after?: string;
}

type Fields = Record<string, unknown>;
/** The payloads before and after the change. */
type Views = [Payload, Payload];

export const LIST_FIELDS = new Set(["questions", "choices", "buttons", "stops", "items"]);

export const isList = (value: unknown): value is Fields[] => Array.isArray(value) && value.every(isObject);

export function diffDefinitions(before: Definition, after: Definition): Change[] {
  const statusOf = ({ draft }: Definition): string => (draft ? "Draft" : "Launched");
  return [
    ...diffValue("Name", before.name ?? undefined, after.name ?? undefined),
    ...diffValue("Status", statusOf(before), statusOf(after)),
    ...diffPayload(before.engagement.payload, after.engagement.payload),
    ...diffVariantContent(before, after),
    ...diffSettings(withoutVariantContent(before), withoutVariantContent(after)),
  ];
}

/** A variant that does not exist on one side, or has no content there, is compared with the main content. */
function diffVariantContent(before: Definition, after: Definition): Change[] {
  return (after.variants ?? []).flatMap(({ id, payload }) => {
    const old = before.variants?.find((variant) => variant.id === id)?.payload;
    const changes = diffPayload(old ?? after.engagement.payload, payload ?? after.engagement.payload);
    return changes.map((change) => ({ ...change, label: joinLabels(`Variant ${id}`, change.label) }));
  });
}

function withoutVariantContent({ variants, ...settings }: Definition): Definition {
  return { ...settings, variants: variants?.map((variant) => ({ ...variant, payload: variant.payload && {} })) };
}

/** Returns the name and both values of each field that differs. */
function changedFields(before: object, after: object): [string, unknown, unknown][] {
  const [old, current] = [new Map(Object.entries(before)), new Map(Object.entries(after))];
  return [...new Set([...old.keys(), ...current.keys()])]
    .filter((name) => !isSameJson(old.get(name), current.get(name)))
    .map((name) => [name, old.get(name), current.get(name)]);
}

function diffValue(label: string, before: unknown, after: unknown, field?: string): Change[] {
  if (isSameJson(before, after)) return [];
  const format = display(before, field) === display(after, field) ? toJson : display;
  return [{ label, before: format(before, field), after: format(after, field) }];
}

function diffSettings(before: Definition, after: Definition): Change[] {
  const sentences = describeSettings(after);
  const described = changedFields(describeSettings(before), sentences).flatMap((change) => diffValue(...change));
  // The sentences omit a difference if they stay the same when it is reverted.
  const isOmitted = (reverted: object): boolean =>
    described.length === 0 || isSameJson(describeSettings({ ...after, ...reverted }), sentences);
  // The steps of a built-in view follow from its payload, or from the launch.
  const content = asBuiltIn(after.engagement.payload) ? ["payload", "steps"] : ["payload"];
  const omitted = [
    ...changedFields(before, after).filter(
      ([name, old]) => !["name", "draft", "engagement"].includes(name) && isOmitted({ [name]: old }),
    ),
    ...changedFields(before.engagement, after.engagement).filter(
      ([name, old]) => !content.includes(name) && isOmitted({ engagement: { ...after.engagement, [name]: old } }),
    ),
  ];
  return [
    ...described,
    ...omitted.flatMap(([name, old, value]) => diffValue(fieldLabel(name), toJson(old), toJson(value))),
  ];
}

function diffPayload(before: unknown, after: unknown): Change[] {
  const [old, current] = [asBuiltIn(before), asBuiltIn(after)];
  if (old && current) return diffFields("", old, current, [old, current]);
  return isSameJson(before, after) ? [] : diffValue("Payload", toJson(before), toJson(after));
}

function diffFields(parent: string, before: object, after: object, views: Views): Change[] {
  return changedFields(before, after).flatMap(([name, old, value]) => {
    const label = joinLabels(parent, fieldLabel(name));
    const [oldItems, items] = [old ?? [], value ?? []];
    let changes: Change[] = [];
    if (LIST_FIELDS.has(name) && isList(oldItems) && isList(items)) changes = diffList(label, oldItems, items, views);
    if (["theme", "image"].includes(name)) changes = diffFields(label, old ?? {}, value ?? {}, views);
    if (TEXT_FIELDS.has(name) && (isObject(old) || isObject(value))) changes = diffTexts(label, old, value, views);
    if (name === "next")
      changes = diffValue(label, describeBranches(before, views[0]), describeBranches(after, views[1]));
    return changes.length > 0 ? changes : diffValue(label, old, value, name);
  });
}

function diffTexts(label: string, before: unknown, after: unknown, views: Views): Change[] {
  const [oldLang, newLang] = views.map(({ lang }) => lang);
  const byLanguage = (texts: unknown, lang = "en"): Fields => (isObject(texts) ? texts : { [lang]: texts });
  return changedFields(byLanguage(before, oldLang ?? newLang), byLanguage(after, newLang ?? oldLang)).flatMap(
    ([lang, old, text]) => diffValue(`${label} (${languageName(lang)})`, old, text),
  );
}

const haveSame =
  (name: string) =>
  (old: Fields, item: Fields): boolean =>
    old[name] !== undefined && isSameJson(old[name], item[name]);

/**
 * Returns the earlier index of each item, or -1 if it is new. Stops and some buttons have no ID, so they are matched by
 * content, and finally by position.
 */
export function matchItems(before: Fields[], after: Fields[]): number[] {
  const origins = after.map(() => -1);
  const haveSameIndex = (old: Fields, item: Fields): boolean => before.indexOf(old) === after.indexOf(item);
  for (const isMatch of [haveSame("id"), isSameJson, ...["title", "target", "text"].map(haveSame), haveSameIndex]) {
    for (const [index, item] of after.entries()) {
      if (origins[index] !== -1) continue;
      origins[index] = before.findIndex(
        (old, origin) => !origins.includes(origin) && (!old.id || !item.id || old.id === item.id) && isMatch(old, item),
      );
    }
  }
  return origins;
}

function diffList(noun: string, before: Fields[], after: Fields[], views: Views): Change[] {
  const origins = matchItems(before, after);
  const removed = before.flatMap((old, index) =>
    origins.includes(index) ? [] : diffValue(`${noun} ${index + 1}`, describeItem(old, views[0]), undefined),
  );
  const kept = origins.filter((origin) => origin >= 0);
  const isReordered = kept.some((origin, index) => origin < (kept[index - 1] ?? 0));
  const changed = after.flatMap((item, index) => {
    const [label, origin] = [`${noun} ${index + 1}`, origins[index] ?? -1];
    const old = before[origin];
    if (!old) return diffValue(label, undefined, describeItem(item, views[1]));
    const moved = isReordered ? diffValue(joinLabels(label, "Order"), origin + 1, index + 1) : [];
    return [...moved, ...diffFields(label, old, item, views)];
  });
  return [...removed, ...changed];
}
