// The topics as the dialog edits them.

import type { Problem } from "@/ui/Field";
import type { Topic } from "./topics";

export const TOPICS_MAX = 30;
const KEYWORDS_MAX = 30;
const TEXT_MAX_BYTES = 64;
const TOO_LONG = `is too long. The limit is ${TEXT_MAX_BYTES} bytes, which is about 20 to 60 characters.`;
const SEPARATOR = /[,;，；、､،؛\t\r\n]/;
const PADDING = /^[\s"“”„«»「」]+|[\s"“”„«»「」]+$/g;

export interface TopicRow {
  key: number;
  name: string;
  keywords: string;
  /** Missing if the keywords match anywhere, as in the node's responses. */
  match: Topic["match"];
  /** Missing in a new row. */
  stored?: Topic;
}

let nextKey = 0;

export function rowOf({ name, keywords, match }: Topic, stored?: Topic): TopicRow {
  nextKey += 1;
  return { key: nextKey, name, keywords: keywords.join(", "), match, stored };
}

const isSame = (left: string, right: string): boolean => left.toLowerCase() === right.toLowerCase();
const isTooLong = (text: string): boolean => new TextEncoder().encode(text).length > TEXT_MAX_BYTES;
const unique = (texts: string[]): string[] => [...new Map(texts.map((text) => [text.toLowerCase(), text])).values()];

export const isFilled = ({ name, keywords }: TopicRow): boolean => (name + keywords).trim() !== "";

export function topicOf({ name, keywords, match, stored }: TopicRow): Topic {
  const typed = keywords.split(SEPARATOR).map((keyword) => keyword.replace(PADDING, ""));
  // A keyword from the API can contain a separator.
  const isUnchanged = stored?.keywords.join(", ") === keywords;
  return { name: name.trim(), keywords: isUnchanged ? stored.keywords : unique(typed.filter(Boolean)), match };
}

function checkName(name: string, earlier: TopicRow[]): string | null {
  if (name === "") return "Enter a name.";
  if (isTooLong(name)) return `The name ${TOO_LONG}`;
  return earlier.some((row) => isSame(row.name.trim(), name)) ? "Another topic has this name." : null;
}

function checkKeywords(keywords: string[]): string | null {
  if (keywords.length === 0) return "Enter at least one keyword.";
  if (keywords.length > KEYWORDS_MAX)
    return `Enter at most ${KEYWORDS_MAX} keywords. This topic has ${keywords.length}.`;
  const long = keywords.find(isTooLong);
  return long ? `“${long}” ${TOO_LONG}` : null;
}

/** The path of each problem is the row's key and the field, as in `3.name`. */
export function checkRows(rows: TopicRow[]): Problem[] {
  return rows.flatMap((row, index) => {
    const { name, keywords } = topicOf(row);
    const messages = { name: checkName(name, rows.slice(0, index)), keywords: checkKeywords(keywords) };
    return Object.entries(messages).flatMap(([field, message]) =>
      message ? { path: `${row.key}.${field}`, message } : [],
    );
  });
}

/** Applies a colleague's changes from `base` to `latest` to the rows. A change to a topic wins over its removal. */
export function mergeRows(rows: TopicRow[], base: Topic[], latest: Topic[]): TopicRow[] {
  const isInBase = ({ name, keywords, match }: Topic): boolean =>
    base.some(
      (topic) => topic.name === name && topic.match === match && topic.keywords.join("\n") === keywords.join("\n"),
    );
  const merged = rows.flatMap((row) => {
    const mine = topicOf(row);
    const theirs = latest.find(({ name }) => isSame(name, row.stored?.name ?? mine.name));
    if (isInBase(mine)) return theirs ? rowOf(theirs, theirs) : [];
    if (!theirs) return rowOf(mine);
    const isKept = (keyword: string): boolean =>
      !row.stored?.keywords.includes(keyword) || (mine.keywords.includes(keyword) && theirs.keywords.includes(keyword));
    const keywords = unique([...theirs.keywords, ...mine.keywords].filter(isKept));
    const { match } = row.stored && row.stored.match !== mine.match ? mine : theirs;
    return rowOf({ name: mine.name, keywords, match }, theirs);
  });
  const added = latest.filter((topic) => !isInBase(topic) && !merged.some(({ stored }) => stored === topic));
  return [...merged, ...added.map((topic) => rowOf(topic, topic))];
}
