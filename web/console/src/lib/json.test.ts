import { expect, test } from "vitest";
import { isSameJson, parseExactJson, parseWrittenJson } from "./json";

test("isSameJson ignores the order of keys, and undefined fields", () => {
  expect(isSameJson({ a: 1, b: { c: undefined } }, { b: {}, a: 1 })).toBe(true);
  expect(isSameJson({ a: null }, {})).toBe(false);
});

test.each([
  ['{"a": 1, "b": 2, "a" : 1}', "a"],
  ['{"a": 1, "\\u0061": 2}', "a"],
  ['{"$or": [{"a": [1, 2]}, {"b": {"$ne": "}", "$ne": 2}}]}', "$or[1].b.$ne"],
])("parseWrittenJson names the repeated key of %s", (text, path) => {
  expect(() => parseWrittenJson(text)).toThrow(`“${path}” appears more than once`);
});

test.each([
  '{"a": {"a": 1}, "b": {"a": 1}}',
  '[{"a": 1}, {"a": 1}]',
  '{"a": "a", "A": ["a", "a"], "b": "\\", \\"b\\": \\\\"}',
])("parseWrittenJson accepts %s", (text) => {
  expect(parseWrittenJson(text)).toEqual(JSON.parse(text));
});

test("isSameJson accepts a key named constructor", () => {
  const text = '{"constructor":{"$in":["a"]}}';
  expect(isSameJson(parseExactJson(text), parseExactJson(text))).toBe(true);
});
