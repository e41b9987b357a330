import { expect, test } from "vitest";
import { commentFieldsOf, commentOf } from "../comments/fields";
import { answerTo, earlierAnswersOf } from "./answers";
import { withExtras } from "./history";
import { formatAnswer, questionsOf } from "./model";

const pick = (text: string) => ({ id: "pick", type: "one", title: "Pick", choices: [{ id: "a", text }] });
const first = questionsOf({
  kind: "survey",
  questions: [
    { id: "q1", type: "rating", score: "csat", title: "Checkout?" },
    pick("Price"),
    { id: "why", type: "text", title: "Why?" },
  ],
});
const second = questionsOf({
  kind: "survey",
  questions: [
    { id: "q1", type: "rating", score: "nps", title: "Recommend?" },
    pick("Speed"),
    { id: "why", type: "rating", title: "How much?" },
  ],
});
const history = [
  { revision: 2, questions: second },
  { revision: 1, questions: first },
];
const removed = { count: 1, invalid: 0, counts: {}, removed: true };
const questions = withExtras(second, { "q1@1": removed, "why@1": removed } as never, history);

function answersIn(data: object): Record<string, string> {
  const entries = questions.flatMap((counted) => {
    const answer = answerTo(counted, { data, revision: 2 }, { questions, history });
    return answer ? [[counted.key, formatAnswer(answer.question, answer.data)]] : [];
  });
  return Object.fromEntries(entries);
}

test("an answer from before an edit belongs to the question and choice that the user saw", () => {
  expect(answersIn({ "q1@1": 5, "pick@1": "a", why: 3 })).toEqual({ "q1@1": "5", pick: "Price", why: "3" });
});

test("a user can answer both forms of a question", () => {
  expect(answersIn({ "q1@1": 5, q1: 9 })).toEqual({ "q1@1": "5", q1: "9" });
});

test("a comment from before an edit is found, and a later rating is no comment", () => {
  const [field] = commentFieldsOf(questions, null);
  const read = (data: object) => field && commentOf({ data, revision: 2 } as never, field, { questions, history });
  expect(read({ "why@1": "Slow", why: 3 })).toBe("Slow");
  expect(read({ why: 3 })).toBe("");
});

test("a key without a stored revision stays plain data", () => {
  expect(earlierAnswersOf({ data: { "q1@7": 5, "ann@1": 1 }, revision: 2 }, history)).toEqual([]);
});

test.each([
  ["some", ["a", "b"], "11-50, “Red, green”"],
  ["some", ["b"], "“Red, green”"],
  ["one", "b", "Red, green"],
])("a choice with a comma cannot be read as two: %s %j", (type, pick, expected) => {
  const choices = [
    { id: "a", text: "11-50" },
    { id: "b", text: "Red, green" },
  ];
  const asked = questionsOf({ kind: "survey", questions: [{ id: "pick", type, title: "Pick", choices }] });
  expect(asked.map((question) => formatAnswer(question, { pick }))).toEqual([expected]);
});
