import { formatList } from "@/lib/format";
import type { Rating, ResultQuestion } from "./model";
import { countsOf, type Group, sum } from "./view";

interface ScoreFormat {
  label: string;
  hint: string;
  domain: [number, number];
  format: (score: number) => string;
}

export function scoreFormat({ score, scale }: Rating): ScoreFormat {
  if (score === "nps") {
    const format = (value: number): string => (value > 0 ? `+${value}` : String(value).replace("-", "−"));
    return { label: "NPS", hint: "Promoters minus detractors", domain: [-100, 100], format };
  }
  if (score === "csat")
    return { label: "CSAT", hint: "Rated 4 or 5", domain: [0, 100], format: (value) => `${value}%` };
  return { label: score ? "CES" : "Average", hint: `Out of ${scale[1]}`, domain: scale, format: String };
}

const currentRatings = (questions: ResultQuestion[]): Rating[] =>
  questions.filter((question) => question.type === "rating").filter(({ isRemoved }) => !isRemoved);

/** Returns the first NPS, CSAT or CES question, or else the first rating. */
export function mainRating(questions: ResultQuestion[]): Rating | undefined {
  const ratings = currentRatings(questions);
  return ratings.find(({ score }) => score) ?? ratings[0];
}

/** Returns the rows of the grid that has this question, or an empty list. */
export function gridRows(question: ResultQuestion, questions: ResultQuestion[]): Rating[] {
  const grid = question.type === "rating" && !question.isRemoved && question.grid;
  return grid ? currentRatings(questions).filter((row) => row.grid?.start === grid.start) : [];
}

export function gridTitle(rows: Rating[]): string {
  const titles = rows.map(({ title }) => title);
  return rows[0]?.grid?.heading || formatList(titles, "and", 3);
}

/** Returns the mean of all answers to these ratings, rounded like the node's scores. */
function meanOf(ratings: Rating[], group: Group | undefined): number | null {
  const counts = ratings.flatMap((rating) => Object.entries(countsOf(group, rating).counts));
  const answers = sum(counts.map(([, count]) => count));
  const points = sum(counts.map(([rating, count]) => Number(rating) * count));
  return answers > 0 ? Math.round((100 * points) / answers) / 100 : null;
}

/** The score that stands for a survey. */
export interface Headline extends ScoreFormat {
  /** One question, or the rows of a grid. */
  ratings: Rating[];
  /** Names the ratings, if the label alone could also mean others. */
  subject?: string;
  read: (group: Group | undefined) => number | null;
}

/** Returns the score of the main rating. If that is a plain rating in a grid, the score covers the whole grid. */
export function headlineOf(questions: ResultQuestion[]): Headline | undefined {
  const main = mainRating(questions);
  if (!main) return undefined;
  const rows = main.score ? [] : gridRows(main, questions);
  if (rows.length > 0)
    return { ...scoreFormat(main), ratings: rows, subject: gridTitle(rows), read: (group) => meanOf(rows, group) };
  const isAmbiguous = currentRatings(questions).some((other) => other !== main && other.score === main.score);
  return {
    ...scoreFormat(main),
    ratings: [main],
    subject: isAmbiguous ? main.title : undefined,
    read: (group) => countsOf(group, main).score ?? null,
  };
}
