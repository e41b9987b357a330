import { expect, test } from "vitest";
import { isSameJson, parseExactJson } from "./json";

test("isSameJson ignores the order of keys, and undefined fields", () => {
  expect(isSameJson({ a: 1, b: { c: undefined } }, { b: {}, a: 1 })).toBe(true);
  expect(isSameJson({ a: null }, {})).toBe(false);
});

test("isSameJson accepts a key named constructor", () => {
  const text = '{"constructor":{"$in":["a"]}}';
  expect(isSameJson(parseExactJson(text), parseExactJson(text))).toBe(true);
});
