import { expect, test } from "vitest";
import { inherit } from "./inherit";

const tour = (...titles: string[]): object => ({ stops: titles.map((title) => ({ title })) });

test("a variant's stops follow moves, additions and removals", () => {
  const [before, variant] = [tour("a", "b", "c"), tour("A", "b", "C")];
  expect(inherit(before, tour("c", "a", "b", "d"), variant)).toEqual(tour("C", "A", "b", "d"));
  expect(inherit(before, tour("b", "c"), variant)).toEqual(tour("b", "C"));
  expect(inherit(before, tour("x", "y", "c"), variant)).toEqual(tour("A", "y", "C"));
});

test("a new question type removes the variant's fields of the old type", () => {
  const rating = { type: "rating", title: "a", low: "l" };
  const text = { type: "text", title: "a" };
  expect(inherit(rating, text, { ...rating, title: "A", low: "L" })).toEqual({ ...text, title: "A" });
});
