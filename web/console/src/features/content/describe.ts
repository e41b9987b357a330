// Describes a payload. It lists every field that it finds, so a new field needs at most a label.

import { fieldLabel, TEXT_FIELDS, valueLabel } from "@/features/history/labels";
import { formatList, humanize, plural } from "@/lib/format";
import { isObject } from "@/lib/json";
import { languagesOf } from "./languages";
import {
  asBuiltIn,
  CHECKLIST,
  kindLabel,
  languageName,
  type Payload,
  SLOT_LABELS,
  slotOf,
  type Texts,
  textOf,
} from "./payload";

const POSITIONS = { ...SLOT_LABELS, checklist: "The other bottom corner, beside surveys and toasts" };

export const ALL_PAGES = "All pages";

/** Describes what kind of view users get, and where. */
export function describePlacement(payload: unknown): Record<string, string> {
  const view = asBuiltIn(payload);
  if (!view) return { Type: "Custom content, which your app displays" };
  const [original, ...translations] = languagesOf(view).map(languageName);
  const { where, except = [], delay } = view;
  const hasStopPages = view.kind === "tour" && view.stops.some((stop) => stop.where);
  const excluded = except.length > 0 ? `, except ${formatList(except, "and", Infinity)}` : "";
  const pages = (where ? `Only on pages that match ${where}` : ALL_PAGES) + excluded;
  const side = view.kind === CHECKLIST && view.side;
  const firstPage = view.kind === "tour" && view.stops[0]?.where;
  const stopPages = firstPage ? `Starts on pages that match ${firstPage}` : "Some stops have their own pages";
  return {
    Type: kindLabel(view.kind),
    Pages: hasStopPages ? [...(where || excluded || !firstPage ? [pages] : []), stopPages].join(". ") : pages,
    ...(delay ? { Delay: `After ${plural(delay, "second")} on a matching page` } : {}),
    ...(view.kind !== "tour" && { Position: side ? `Bottom ${side} corner` : POSITIONS[slotOf(view)] }),
    ...((view.lang || translations.length > 0) && {
      Language:
        translations.length > 0
          ? `${original}, translated into ${formatList(translations, "and", Infinity)}`
          : original,
    }),
  };
}

/** Describes the fields that `describePlacement` leaves out. Texts are in the original language. */
export function describeContent(payload: unknown): Record<string, string> {
  const view = asBuiltIn(payload);
  if (!view) return { JSON: JSON.stringify(payload) };
  const fields = fieldsOf(view).filter(
    ([name]) => !["kind", "where", "except", "delay", "slot", "side", "lang"].includes(name),
  );
  return Object.fromEntries(
    fields.flatMap(([name, value]) =>
      Array.isArray(value)
        ? value.map((item, index) => [`${fieldLabel(name)} ${index + 1}`, describeField(view, name, item)])
        : [[fieldLabel(name), describeField(view, name, value)]],
    ),
  );
}

/** Returns the title and the text first. Users never see the IDs. */
function fieldsOf(value: object): [string, unknown][] {
  const rank = (name: string): number => ["text", "title"].indexOf(name);
  return Object.entries(value)
    .filter(([name, item]) => name !== "id" && item !== undefined)
    .sort(([a], [b]) => rank(b) - rank(a));
}

function describeField(view: Payload, name: string, value: unknown): string {
  if (typeof value === "boolean") return value ? "Yes" : "No";
  if (Array.isArray(value)) return value.map((item) => describeField(view, name, item)).join("; ");
  if (TEXT_FIELDS.has(name)) return `“${textOf(value as Texts, languagesOf(view)[0])}”`;
  if (!isObject(value)) return describeWord(view, name, String(value));
  const parts = fieldsOf(value).map(([key, item], index) => {
    if (name === "theme") return `${key === "text" ? "Text colour" : fieldLabel(key)}: ${item}`;
    const text = describeField(view, key, item);
    if (index === 0 && ["title", "text"].includes(key)) return text;
    return `${name === "next" && key === "to" ? "Go to" : fieldLabel(key)}: ${text}`;
  });
  return parts.join(name === "next" ? ", " : " · ");
}

/** Replaces the IDs in a branching rule with what the user sees. */
function describeWord(view: Payload, name: string, word: string): string {
  const questions = view.kind === "survey" ? view.questions : [];
  const target = name === "to" ? questions.findIndex(({ id }) => id === word) : -1;
  if (target >= 0) return `question ${target + 1}`;
  const choices = questions.flatMap((question) => ("choices" in question ? question.choices : []));
  const texts = new Set(choices.flatMap(({ id, text }) => (id === word ? describeField(view, "text", text) : [])));
  // Questions can share a choice's ID.
  if (name === "is" && texts.size === 1) return [...texts].join();
  return name === "format" ? humanize(word) : valueLabel(name, word);
}
