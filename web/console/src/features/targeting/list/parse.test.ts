import { expect, test } from "vitest";
import { readList } from "./parse";

test.each([
  ["auth0|1\r\n\r\n007 \r\n", {}, ["auth0|1", "007"]],
  ['sep=;\nname;User ID\nLee, Ann;="007"', {}, ["007"]],
  ['user,data\n\'+47,"{""a"":1}"\n\'tis,', {}, ["+47", "'tis"]],
  ["Report\n\nref\tplan\nu1\tpro", { skip: 1, hasHeader: true, column: "0" }, ["u1"]],
  ["a, b, c", {}, []],
  ["a, b, c", { column: "all" }, ["a", "b", "c"]],
  ["Name,E-mail\nAnn,a@x", {}, ["a@x"]],
  ["email,account_id\na@x,1", {}, []],
  ['<a@x>\n"Lee, Bob" <b@x>', {}, ["<a@x>", "<b@x>"]],
  ['"Lee, Ann" <a@x>; "Lee, Bob" <b@x>', { column: "all" }, ["<a@x>", "<b@x>"]],
])("reads %j", (text, choices, ids) => {
  expect(readList(text, choices)).toMatchObject({ ids, error: undefined, warnings: [] });
});

test.each(['a\n"b\nc', '["a", "b"]', "<td>a@x</td>"])("rejects %j", (text) => {
  expect(readList(text).error).toBeDefined();
});
