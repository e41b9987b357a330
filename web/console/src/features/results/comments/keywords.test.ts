import { expect, test } from "vitest";
import { isAddress, splitAtKeywords } from "./keywords";

/** Removes the brackets from `text`, and puts them around each match. */
function mark(text: string, keywords: string[], match?: "words"): string {
  const parts = splitAtKeywords(text.replace(/[[\]]/g, ""), [{ keywords, match }]);
  return parts.map((part, index) => (index % 2 === 1 ? `[${part}]` : part)).join("");
}

test.each([
  ["ai", "[AI] said: aim, Thai, éai, [ai]2, gen-[AI]'s, 生成[AI]が, [ai]ы"],
  ["ai", "q\u0301ai ai\u0332m"],
  ["pric", "👍 [Pric]ing is overpriced"],
  ["цен", "[ЦЕН], цена, сцен"],
  ["料金", "月額[料金]が"],
  ["c++", "[C++]x, abc++"],
  ["strasse", "Große [Straße]n"],
  ["κόστος", "[ΚΟΣΤΟΣ], [κόστος]"],
  ["iptal", "[İPTAL] et"],
  ["can't", "I [can’t]"],
  ["cafe\u0301", "[Café], cafe"],
])("the word %s is marked in %s", (keyword, text) => expect(mark(text, [keyword], "words")).toBe(text));

test("keywords match anywhere by default, and can overlap", () => {
  expect(mark("said overpriced", ["ai", "overp", "price"])).toBe("s[ai]d [overprice]d");
});

test("only a whole answer is an address", () => {
  expect([" ai@example.com ", "https://ai", "Ask ai@example.com", "@ai"].map(isAddress)).toEqual([
    true,
    true,
    false,
    false,
  ]);
});
