// Finds a topic's keywords in a comment. The rules match those in src/ledger/responses/topics.rs.

import type { Topic } from "./topics";

export type Keywords = Pick<Topic, "keywords" | "match">;

/** A keyword of up to this many letters must be a whole word. */
const SHORT_LETTERS_MAX = 3;
const SCRIPTS = {
  latin: "[A-\u02af\u1e00-\u1eff\u2c60-\u2c7f\ua720-\ua7ff\uff21-\uff5a]",
  greek: "[\u0370-\u03ff\u1f00-\u1fff]",
  cyrillic: "[\u0400-\u052f]",
};
const MARK = "[\u0300-\u036f]";
const LETTERS = Object.values(SCRIPTS).map((script) => `(?:(?=\\p{L})${script}${MARK}*)`);

/** Returns a form of the text that is the same in any letter case, as the node's `fold_case` does. */
export function foldCase(text: string): string {
  const lowercase = text.normalize().toLowerCase().toUpperCase().toLowerCase().replaceAll("\u0307", "");
  return lowercase.replace(/[’ςάέήίόύώ]/g, (letter) => "'σαεηιουω".charAt("’ςάέήίόύώ".indexOf(letter)));
}

/** Returns a pattern that finds the keyword in text from `foldCase`. */
export function patternOf(keyword: string, match: Topic["match"]): RegExp {
  const folded = foldCase(keyword);
  const literal = folded.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
  const letter = match === "words" && LETTERS.find((letter) => new RegExp(`^${letter}`, "u").test(folded));
  if (!letter) return new RegExp(literal, "gu");
  const isShort = new RegExp(`^${letter}{1,${SHORT_LETTERS_MAX}}$`, "u").test(folded);
  return new RegExp(`${literal}(?<!${letter}${literal})${isShort ? `(?!${letter}|${MARK})` : ""}`, "gu");
}

/** An answer that is only an email address or a URL has no topic. */
export const isAddress = (text: string): boolean => /^[!-~]+$/.test(text.trim()) && /^[^@]*@.*\.|:\/\//.test(text);

/** Splits the text so that the parts with an odd index are the keywords. */
export function splitAtKeywords(text: string, topics: Keywords[]): string[] {
  const letters = text.normalize().match(/\P{M}\p{M}*|\p{M}+/gu) ?? [];
  // Folding can change a letter's length, as from `ß` to `ss`.
  const foldedLetters = letters.map(foldCase);
  const folded = foldedLetters.join("");
  const isMatched = new Uint8Array(folded.length);
  // A team can have 900 keywords, and a pattern is slow to compile.
  const patterns = topics.flatMap(({ keywords, match }) =>
    keywords.filter((word) => folded.includes(foldCase(word))).map((word) => patternOf(word, match)),
  );
  for (const pattern of patterns)
    for (const { index, 0: found } of folded.matchAll(pattern)) isMatched.fill(1, index, index + found.length);
  const parts = [""];
  let start = 0;
  for (const [index, { length }] of foldedLetters.entries()) {
    const isKeyword = isMatched.subarray(start, start + length).includes(1);
    if (isKeyword !== (parts.length % 2 === 0)) parts.push("");
    parts[parts.length - 1] += letters[index] ?? "";
    start += length;
  }
  return parts;
}
