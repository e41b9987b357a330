import type { Rating, ResultQuestion } from "./model";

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

/** Returns the first NPS, CSAT or CES question, or else the first rating. */
export function mainRating(questions: ResultQuestion[]): Rating | undefined {
  const ratings = questions.filter((question) => question.type === "rating").filter(({ isRemoved }) => !isRemoved);
  return ratings.find(({ score }) => score) ?? ratings[0];
}
