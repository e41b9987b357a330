// Finds the words that many comments share.

import { foldCase, patternOf } from "./keywords";
import { isStopWord } from "./stopWords";

const WORDS_MAX = 12;
/** Only the most frequent whole words are counted again as keywords. */
const CANDIDATES_MAX = 60;
/** Only the start of a longer comment is read, so that the page stays responsive. */
const TEXT_LENGTH_MAX = 400;
const ADDRESS = /https?:\/\/[!-~]+|[\w.+-]+@[\w.-]+/g;
const KOREAN_PARTICLE = /(?<=\p{sc=Hangul}{2})[이가은는을를]$/u;
const SCRIPT_RUN =
  /\p{sc=Han}{1,2}|[\p{sc=Katakana}ー]+|(?:(?![\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}])[\p{L}\p{M}\d])+/gu;

function wordSplitter(): (text: string) => string[] {
  // Firefox has no `Intl.Segmenter` before version 125.
  if (!Intl.Segmenter) return (text) => text.match(SCRIPT_RUN) ?? [];
  const segmenter = new Intl.Segmenter(undefined, { granularity: "word" });
  return (text) => Array.from(segmenter.segment(text), ({ segment }) => segment);
}

function isMeaningful(word: string): boolean {
  const lengthMin = /\p{sc=Han}/u.test(word) ? 1 : /\p{Ll}/u.test(word) ? 3 : 2;
  return word.length >= lengthMin && /\p{L}/u.test(word) && !isStopWord(word);
}

function mostFrequent(counts: [string, number][], limit: number): string[] {
  return counts
    .filter(([word, count]) => count > 1 && isMeaningful(word))
    .sort((a, b) => b[1] - a[1])
    .slice(0, limit)
    .map(([word]) => word);
}

/** Returns the words that occur in several texts, ordered by the number of texts that a new topic would match. */
export function frequentWords(texts: string[]): string[] {
  const split = wordSplitter();
  const starts = texts.map((text) => text.slice(0, TEXT_LENGTH_MAX).replace(ADDRESS, " "));
  const counts = new Map<string, number>();
  for (const text of starts) {
    const words = split(text.normalize().replaceAll("İ", "i").toLowerCase().replace(/['’]/g, " "));
    for (const word of new Set(words.map((word) => word.replace(KOREAN_PARTICLE, ""))))
      counts.set(word, (counts.get(word) ?? 0) + 1);
  }
  const folded = starts.map(foldCase);
  const matches = mostFrequent([...counts], CANDIDATES_MAX).map((word): [string, number] => {
    const pattern = patternOf(word, "words");
    return [word, folded.filter((text) => text.search(pattern) >= 0).length];
  });
  return mostFrequent(matches, WORDS_MAX);
}
