import { expect, test } from "vitest";
import { rewordReason } from "./reasons";

const questions = [{ id: "role", type: "one", title: "Your role?", choices: [{ id: "dev", text: "Developer" }] }];
const followed = [{ id: "q1", name: "Roles", engagement: { payload: { kind: "survey", questions } } }];

test.each([
  [
    'answer.role is missing; the campaign requires "dev"',
    "No answer to “Your role?” in “Roles” is remembered for this user; this campaign requires “Developer”",
  ],
  [
    'state is "in_progress"; the campaign requires anything but one of ["shown","in_progress"]',
    "The user's status in “Roles” is “In progress”; this campaign requires none of “Shown”, “In progress”",
  ],
  [
    "at is missing; the campaign requires a date more than 2d ago. Alternatively, plan is 1; the campaign requires 2",
    "The user has not finished “Roles”; this campaign requires a date more than 2d ago. Alternatively, plan is 1; the campaign requires 2",
  ],
])("rewords %s", (cause, expected) => {
  const campaigns = followed as Parameters<typeof rewordReason>[1];
  expect(rewordReason(`in the user's history with q1, ${cause}`, campaigns)).toBe(expected);
});
