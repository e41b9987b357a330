import { expect, test } from "vitest";
import { countAnswers, findMetric, formatMetric } from "../metrics";
import { describeCoverage, tourMetrics } from "./metrics";

const stops = [{ seen: 3, missing: 1, skipped: 0, left: 2, open: 0 }];
const group = (responses: number, users: number) => ({ responses, tour: { users, completed: 1, dismissed: 2, stops } });

test.each([
  [null, group(5, 4), "25%", 4],
  ["dismissed", group(3, 3), "67%", 3],
  ["users", group(5, 4), "4", 0],
  ["1.missing", group(4, 4), "25%", 4],
  ["1.left", group(4, 4), "50%", 4],
  ["completed", group(0, 0), "–", 0],
  ["completed", { responses: 4 }, "–", 0],
])("the metric %s counts only the users whose stops are recorded (%#)", (id, counts, text, size) => {
  const metric = findMetric(id, [], tourMetrics(["Search"]));
  expect([formatMetric(metric, counts), countAnswers(metric, counts)]).toEqual([text, size]);
});

test.each([
  [group(0, 0), 0, /^No stops have been recorded yet/],
  [group(4, 4), 4, /every user who saw the tour \(4\)/],
  [group(5, 5), 4, /every user who saw the tour \(5\)/],
  [group(0, 0), 9, /cover 0 of the 9 users.*recording was off/],
  [group(4, 4), 9, /cover 4 of the 9 users.*was deleted\.$/],
  [group(9, 4), 9, /cover 4 of the 9 users who saw the tour\. 5 responses have no stops\.$/],
])("the coverage of %j with %i shown", (total, shown, expected) => {
  expect(describeCoverage(total, shown)).toMatch(expected);
});
