import { formatList } from "@/lib/format";
import type { Rating, ResultQuestion } from "./model";
import { countsOf, type Group, sum, weightOf } from "./view";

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

export const currentRatings = (questions: ResultQuestion[]): Rating[] =>
  questions.filter((question) => question.type === "rating").filter(({ isExtra }) => !isExtra);

/** Returns the first NPS, CSAT or CES question, or else the first rating. */
export function mainRating(questions: ResultQuestion[]): Rating | undefined {
  const ratings = currentRatings(questions);
  return ratings.find(({ score }) => score) ?? ratings[0];
}

/** Returns the rows of the grid that has this question, or an empty list. */
export function gridRows(question: ResultQuestion, questions: ResultQuestion[]): Rating[] {
  const grid = question.type === "rating" && !question.isExtra && question.grid;
  return grid ? currentRatings(questions).filter((row) => row.grid?.start === grid.start) : [];
}

export function gridTitle(rows: Rating[]): string {
  const titles = rows.map(({ title }) => title);
  return rows[0]?.grid?.heading || formatList(titles, "and", 3);
}

function pointsOf(rating: number, score: Rating["score"]): number {
  if (score === "nps") return 100 * (Number(rating >= 9) - Number(rating <= 6));
  return score === "csat" ? 100 * Number(rating >= 4) : rating;
}

/** Returns the score of all answers to these ratings, rounded like the node's scores. */
function pooledScore(ratings: Rating[], score: Rating["score"], group: Group | undefined): number | null {
  const weights = ratings
    .map((rating) => countsOf(group, rating))
    .flatMap((counts) => Object.keys(counts.counts).map((key) => ({ key, weight: weightOf(counts, [key]) })));
  const answers = sum(weights.map(({ weight }) => weight));
  const points = sum(weights.map(({ key, weight }) => pointsOf(Number(key), score) * weight));
  const precision = score === "nps" || score === "csat" ? 10 : 100;
  // The node rounds halves away from zero.
  return answers > 0 ? (Math.sign(points) * Math.round(Math.abs(points / answers) * precision)) / precision : null;
}

/** The score that stands for a survey. */
export interface Headline extends ScoreFormat {
  /** One question, or the rows of a grid. */
  ratings: Rating[];
  /** Names the ratings, if the label alone could also mean others. */
  subject?: string;
  read: (group: Group | undefined) => number | null;
}

/** Returns the score of the main rating. It covers the whole grid if all of its rows have that kind of score. */
export function headlineOf(questions: ResultQuestion[]): Headline | undefined {
  const main = mainRating(questions);
  if (!main) return undefined;
  const rows = gridRows(main, questions);
  if (rows.length > 0 && rows.every(({ score }) => score === main.score))
    return {
      ...scoreFormat(main),
      ratings: rows,
      subject: gridTitle(rows),
      read: (group) => pooledScore(rows, main.score, group),
    };
  const isAmbiguous = currentRatings(questions).some((other) => other !== main && other.score === main.score);
  return {
    ...scoreFormat(main),
    ratings: [main],
    subject: isAmbiguous ? main.title : undefined,
    read: (group) => countsOf(group, main).score ?? null,
  };
}
