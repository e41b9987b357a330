// The campaign editor's rules, triggers and drafts, without a browser.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Unreachable } from "../../web/console/api.js";
import { change } from "../../web/console/campaign-questions.js";
import { bodyOf, isAsSent, valuesOf } from "../../web/console/campaign-values.js";
import { conditionForm, conditionOf, newRule, ruleField } from "../../web/console/condition-form.js";
import { describeCondition, describeTrigger } from "../../web/console/targeting-text.js";

const PATH = "audience.match";
const rule = ([attribute, operator, value = ""]) => ({ ...newRule(), attribute, operator, value });
const form = (join, ...rules) => ({ join, rules: rules.map(rule), json: null });
const blank = () => ({ ...valuesOf(null), payload: "{}" });

const DRAFT = {
  id: "csat",
  name: "Checkout",
  draft: true,
  revision: 1,
  created_at: 1,
  totals: { offered: 0, open: 0 },
  engagement: { payload: {}, steps: 1, settle_on: "shown", priority: 0 },
  audience: { match: { $and: [{ plan: "pro" }, { seats: { $gt: 5, $lt: 9.125 } }] } },
  percent: 0,
  record: ["plan", "a, b"],
  trigger: { event: "checkout", match: { $not: { total: 0 } }, count: 3, delay: "10s", expires: "2h" },
};

test("each kind of rule builds its test, and reads back as the same rule", () => {
  for (const [operator, value, expected] of [
    ["is", "pro", { $in: ["pro"] }],
    ["isNot", "5", { $nin: ["5", 5] }],
    ["oneOf", '007, true, "a, b"', { $in: ["007", "true", true, "a, b"] }],
    ["equals", "1,5", 1.5],
    ["moreThan", "1.234,5", { $gt: 1234.5 }],
    ["atMost", "0,125", { $lte: 0.125 }],
    ["no", "", { $in: [false, "false", "no"] }],
    ["olderThan", "2 weeks ago", { $olderThan: "14d" }],
    ["newerThan", "3 years", { $newerThan: "1095d" }],
    ["minVersion", "2.10", { $vgte: "2.10" }],
    ["notSet", "", { $exists: false }],
  ]) {
    const condition = conditionOf(form("all", ["a", operator, value]), PATH);
    assert.deepEqual(condition, { a: expected });
    const [read] = conditionForm(condition).rules;
    assert.equal(read.operator, operator);
    assert.deepEqual(conditionOf(form("all", ["a", operator, read.value]), PATH), condition);
  }
});

test("rules combine with all or any, and a blank rule is ignored", () => {
  const rules = [["", "is"], ["n", "atLeast", "1"], ["n", "atMost", "2"]];
  const branches = [{ n: { $gte: 1 } }, { n: { $lte: 2 } }];
  assert.deepEqual(conditionOf(form("all", ...rules), PATH), { $and: branches });
  assert.deepEqual(conditionOf(form("any", ...rules), PATH), { $or: branches });
  assert.equal(ruleField(form("any", ...rules), PATH, `${PATH}.$or[1].n.$lte`), `${PATH}.rules[2].value`);
  assert.equal(ruleField(form("all", ["a.b", "set"]), PATH, `${PATH}.a.b`), `${PATH}.rules[0].attribute`);
});

test("an invalid rule names its field", () => {
  for (const [invalid, part, message] of [
    [["seats", "is", ">5"], "value", /is more than/],
    [["seats", "moreThan", "1,500"], "value", /write 1500 or 1.5/],
    [["seats", "moreThan"], "value", /enter a value/],
    [["signed_up", "olderThan", "30"], "value", /add a unit/],
    [["app", "version", "latest"], "value", /not a version/],
    [["plan", "oneOf", "a; b"], "value", /commas/],
    [["", "is", "pro"], "attribute", /enter a name/],
  ]) {
    assert.throws(() => conditionOf(form("all", invalid), PATH), { field: `${PATH}.rules[0].${part}`, message });
  }
});

test("a condition that the builder cannot express stays JSON", () => {
  for (const condition of [
    { $not: { a: 1 } },
    { $or: [{ a: 1, b: 2 }, { c: 3 }] },
    { $or: [{ a: 1 }, { b: 2 }], c: 3 },
    { $or: [] },
    { a: ["x", "y"] },
    { a: null },
    { a: {} },
    { a: { $in: [] } },
    { a: { $gt: "2026-01-01" } },
  ]) {
    assert.notEqual(conditionForm(condition).json, null, JSON.stringify(condition));
    assert.deepEqual(conditionOf(conditionForm(condition), PATH), condition);
  }
});

test("editing one rule does not rewrite the others", () => {
  const loaded = conditionForm({ plan: "pro", id: { $eq: 5 } });
  const edited = { ...loaded, rules: [...loaded.rules, rule(["beta", "set"])] };
  assert.deepEqual(conditionOf(edited, PATH), { plan: "pro", id: { $eq: 5 }, beta: { $exists: true } });
});

test("editing and duplicating keep every targeting field, and unused fields are not sent", () => {
  const { name, engagement, audience, percent, record, trigger } = DRAFT;
  for (const isNew of [false, true]) {
    assert.deepEqual(bodyOf(valuesOf(DRAFT), DRAFT, isNew), { name, engagement, audience, percent, record, trigger });
  }
  const plain = { ...DRAFT, name: null, audience: "everyone", percent: null, record: [], trigger: null };
  assert.deepEqual(bodyOf(valuesOf(plain), plain, false), { engagement, audience: "everyone" });
});

test("a stored campaign equals its request despite defaults and key order", () => {
  const body = { ...DRAFT, audience: { match: { b: 1, a: 2 } }, trigger: { event: "e" } };
  const trigger = { event: "e", match: null, count: 1, delay: "0s", expires: "1h" };
  const stored = { ...body, audience: { match: { a: 2, b: 1 } }, trigger };
  assert.ok(isAsSent(stored, body));
  assert.ok(!isAsSent({ ...stored, draft: false }, body));
});

test("a percentage accepts a sign and a decimal comma, and rejects other values", () => {
  assert.equal(bodyOf({ ...blank(), percent: "12,5 %" }, null, true).percent, 12.5);
  for (const percent of ["150", "-1", "0.001", "half"]) {
    assert.throws(() => bodyOf({ ...blank(), percent }, null, true), { field: "percent" });
  }
});

test("a tag that looks like a comparison points to rules, unless it is quoted", () => {
  const audienceOf = (tags) => bodyOf({ ...blank(), audience: "tags", tags }, null, true).audience;
  for (const tags of ["seats: >5", "seats > 5", "seats >= 5", "seats: ≤ 5", "plan != pro"]) {
    assert.throws(() => audienceOf(tags), { field: "tags", message: /users who match rules/ });
  }
  assert.deepEqual(audienceOf('size: ">5", 1-5'), { tags: { size: [">5", "1-5"] } });
});

test("a test does not turn a launched campaign back into a draft", async () => {
  const launched = { ...DRAFT, draft: false, revision: 2 };
  const calls = [];
  let stored = DRAFT;
  const api = {
    get: async () => stored,
    call: async (method) => {
      calls.push(method);
      stored = launched;
      throw new Unreachable("the node did not respond");
    },
  };
  const submit = (question, intent) => question.act(api, { ...question.values, intent, testUser: "ann" }, {});
  const [mine, colleague] = [change(DRAFT), change(DRAFT)];
  await assert.rejects(submit(mine, "live"), Unreachable);
  await assert.rejects(submit(mine, "test"), /already been launched/);
  await assert.rejects(submit(colleague, "test"), /someone else changed/);
  assert.deepEqual(calls, ["PUT"]);
});

test("conditions and triggers are described in plain words", () => {
  const condition = { $or: [{ n: { $in: ["5", 5, "a b"] } }, { $not: { beta: true } }], app: { $vgte: "2.1" } };
  assert.equal(describeCondition(condition), "(n is 5 or “a b” or not (beta is yes)) and app is at least version 2.1");
  assert.equal(describeTrigger({ event: "login", match: null, delay: "0s" }), "right after the first login event");
  assert.equal(describeTrigger({ event: "login", count: 12, delay: "1m" }), "1 minute after the 12th login event");
});
