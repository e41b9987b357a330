import assert from "node:assert/strict";
import { test } from "node:test";
import { formatNumber, parseNumber, suggestNumbers } from "../src/ui/surveys/numbers.ts";

const MIXED = ["de", "en-US"] as const;

test("numbers are parsed in any locale's spelling", () => {
  const spellings = {
    "1.5": ["1,5", "1.5", " +1,5 ", "１．５", "١٫٥", "۱٫۵", "१.५"],
    "-0.5": ["-,5", "−0.5"],
    "0.125": ["0,125"],
    "5": ["5", "5."],
    "1500": ["1500", "1 500", "1\u202f500", "1’500", "١٬٥٠٠"],
    "1.500": ["١٫٥٠٠"],
    "1234.567": ["1234,567", "1.234,567", "1,234.567", "1 234,567"],
    "1234567": ["1.234.567", "1,234,567", "12,34,567"],
  };
  for (const [number, texts] of Object.entries(spellings)) {
    for (const text of texts) assert.equal(parseNumber(text, MIXED), number, text);
  }
});

test("text that is not clearly one number is rejected", () => {
  for (const text of ["", "-", ".", "5-10", "1 5", "1,2,3", "1.234.5", "1,5.5", "1.234,567,890", "2²", "1½", "3k", "1,500", "1.500"]) {
    assert.equal(parseNumber(text, MIXED), undefined, text);
  }
});

test("three decimals need the decimal mark of every language", () => {
  assert.equal(parseNumber("1,234", ["de", "fr"]), "1.234");
  assert.equal(parseNumber("1.234", ["en", "not a tag"]), "1.234");
  assert.equal(parseNumber("1,234", ["en", "en"]), undefined);
  assert.deepEqual(suggestNumbers("1,500", "en"), ["1500", "1,5"]);
});

test("a formatted number parses to the same value", () => {
  for (const langs of [MIXED, ["de"], ["en", "de"], ["ar-EG"]] as const) {
    for (const number of ["1.234", "-12.500", "1.5", "1234", "0.125"]) {
      assert.equal(Number(parseNumber(formatNumber(number, langs), langs)), Number(number), `${number} in ${langs}`);
    }
  }
});
