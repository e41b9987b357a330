import { afterEach, expect, test, vi } from "vitest";
import { frequentWords } from "./words";

afterEach(() => vi.unstubAllGlobals());

const SAMPLES = [
  ["price", "The PRICE isn't what we'd like", "The price isn't for us, really, really"],
  ["oberfläche", "Die Oberfläche ist alt und grau", "Und die Oberfläche ist langsam"],
  ["écran", "L’écran est très lent", "Écran très sombre"],
  ["料金", "料金が高いです", "この料金は安いです"],
  ["レポート", "レポートが遅いです", "レポートが便利です"],
  ["价格", "价格太贵了", "我们觉得价格太高了"],
  ["가격", "가격이 너무 비싸요", "가격은 너무 좋아요"],
  ["цена", "Цена очень высокая", "Очень хорошая цена"],
  ["bug", "bug 404 👍 https://example.com a@example.com", "Bug! 404 👍 https://example.com a@example.com"],
];

test.each([...SAMPLES, ["ราคา", "ราคาแพงมาก", "ราคาสูงมาก"]])("the only suggestion is %s", (word, ...texts) => {
  expect(frequentWords(texts)).toEqual([word]);
});

test.each(SAMPLES)("a browser without a segmenter suggests %s", (word, ...texts) => {
  vi.stubGlobal("Intl", {});
  expect(frequentWords(texts)).toEqual([word]);
});

test("a word counts once per comment", () => {
  expect(frequentWords(["spam spam spam", "export slow", "slow export", "slow"])).toEqual(["slow", "export"]);
});

test("praise is not suggested", () => {
  expect(frequentWords(["Excellent, the best export", "Best export. Excellent!"])).toEqual(["export"]);
});

test("words are ranked by the comments that their topic would match", () => {
  const texts = ["app sync", "app sync", "app", "syncing", "synced", "apple", "apply", "whatsapp"];
  expect(frequentWords(texts)).toEqual(["sync", "app"]);
});
