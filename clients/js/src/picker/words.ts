/**
 * Finds names in a text as whole words, so that `userAnn` mentions `ann` and `banner` does not.
 */

/** Returns the words of a text with single spaces between them: `userAnn` becomes `user Ann`. */
function wordsOf(text: string): string {
  const words = text.split(/[^\p{L}\p{N}]+|(?<=\p{Ll})(?=\p{Lu})/u).filter(Boolean);
  return words.join(" ") || text;
}

/** Whether a text has a name as whole words in the same case. */
export const hasWords = (text: string, name: string): boolean => ` ${wordsOf(text)} `.includes(` ${wordsOf(name)} `);

/** Whether a text has a name as whole words in any case. */
export const mentions = (text: string, name: string): boolean =>
  ` ${wordsOf(text)} `.toLowerCase().includes(` ${wordsOf(name)} `.toLowerCase());

/**
 * Tests a text against many names, as `mentions` does for one. A table may have thousands of rows, each with a name and
 * with links to test, so the cost of a test must not grow with the number of names.
 */
export class NameIndex {
  readonly #names = new Set<string>();
  /** The number of words in the longest name. */
  readonly #wordCountMax: number = 0;

  constructor(names: readonly string[]) {
    for (const name of names) {
      const words = wordsOf(name).toLowerCase();
      this.#names.add(words);
      this.#wordCountMax = Math.max(this.#wordCountMax, words.split(" ").length);
    }
  }

  isMentionedIn(text: string): boolean {
    const words = wordsOf(text).toLowerCase().split(" ");
    for (let start = 0; start < words.length; start++) {
      const endMax = Math.min(words.length, start + this.#wordCountMax);
      for (let end = start + 1; end <= endMax; end++) {
        if (this.#names.has(words.slice(start, end).join(" "))) return true;
      }
    }
    return false;
  }
}
