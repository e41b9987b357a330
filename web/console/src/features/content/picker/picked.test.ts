import { expect, test } from "vitest";
import { labelAfterPick, readPicked } from "./picked";

const selector = "li:nth-of-type(2)";

test.each([
  [{ selector }, { target: selector, label: undefined }],
  [
    { selector, target: "li", label: "Reports" },
    { target: "li", label: "Reports" },
  ],
  [
    { selector, target: "li", label: 7 },
    { target: selector, label: undefined },
  ],
  [
    { selector, target: "li", label: "x".repeat(201) },
    { target: selector, label: undefined },
  ],
  [
    { selector, target: {}, label: "Reports" },
    { target: selector, label: undefined },
  ],
  [
    { selector, page: "https://example.com/", records: "acme" },
    { page: undefined, records: [] },
  ],
])("the result %j is read as %j", (data, expected) => {
  expect(readPicked(data)).toMatchObject(expected);
});

test.each([
  ["Users", undefined, undefined],
  [{ en: "Users", de: "Benutzer" }, "Reports", "Reports"],
  [{ en: "Users", de: "Benutzer" }, "Users", { en: "Users", de: "Benutzer" }],
])("the label %j and the picked label %j give %j", (current, picked, expected) => {
  expect(labelAfterPick(current, picked)).toEqual(expected);
});
