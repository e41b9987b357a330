import type { ReactNode } from "react";
import type { Score } from "@/features/content/payload";
import { formatNumber } from "@/lib/format";
import { Badge, type Tone } from "@/ui/Notice";
import { type Bar, Bars } from "../Bars";
import type { Condition } from "../filters/filter";
import { ResponsesLink } from "../filters/ResponsesLink";
import type { Rating } from "./model";
import { scoreFormat } from "./score";
import { type Counts, type QuestionView, shareMeasure, totalWeight, weightOf } from "./view";

type Range = [number, number];
type Band = { label: string; range: Range; tone: Tone };

const BANDS: Record<Score, Band[]> = {
  nps: [
    { label: "Detractors", range: [0, 6], tone: "danger" },
    { label: "Passives", range: [7, 8], tone: "neutral" },
    { label: "Promoters", range: [9, 10], tone: "good" },
  ],
  csat: [
    { label: "Dissatisfied", range: [1, 2], tone: "danger" },
    { label: "Neutral", range: [3, 3], tone: "neutral" },
    { label: "Satisfied", range: [4, 5], tone: "good" },
  ],
  ces: [],
};

const bandsOf = ({ score }: Rating): Band[] => (score ? BANDS[score] : []);
const ratingsIn = ([from, to]: Range): string[] =>
  Array.from({ length: to - from + 1 }, (_, index) => String(from + index));
const toneOf = (question: Rating, rating: string): Tone =>
  bandsOf(question).find(({ range }) => ratingsIn(range).includes(rating))?.tone ?? "info";

export function ratingView(question: Rating): QuestionView {
  const bands = bandsOf(question);
  return {
    conditions: [
      ...bands.map(({ label, range }): Condition => ({ label, operator: "between", value: range.join("-") })),
      ...ratingsIn(question.scale).map((value): Condition => ({ label: value, operator: "is", value })),
      { label: "At most", operator: "max" },
      { label: "At least", operator: "min" },
    ],
    measures: [
      { id: "score", ...scoreFormat(question), read: ({ score }) => score ?? null },
      ...bands.map(({ label, range }) => shareMeasure(label, ratingsIn(range))),
    ],
    render: (counts) => <RatingChart question={question} counts={counts} />,
  };
}

export function RatingBadge({ question, rating }: { question: Rating; rating: number }): ReactNode {
  if (!ratingsIn(question.scale).includes(String(rating))) return `${rating} (invalid)`;
  return <Badge tone={toneOf(question, String(rating))}>{rating}</Badge>;
}

function RatingChart({ question, counts }: { question: Rating; counts: Counts }): ReactNode {
  const { label, hint, format } = scoreFormat(question);
  const name = `answer.${question.key}`;
  const bars = bandsOf(question).map(
    ({ range, ...band }): Bar => ({
      ...band,
      count: weightOf(counts, ratingsIn(range)),
      filter: [name, "between", range.join("-")],
    }),
  );
  return (
    <>
      <p>
        <strong>{`${label} ${format(counts.score ?? 0)}`}</strong> <span className="muted">· {hint}</span>
      </p>
      <Histogram question={question} counts={counts} heightPx={100} />
      {bars.length > 0 && <Bars bars={bars} total={totalWeight(counts)} />}
    </>
  );
}

export function Histogram(props: { question: Rating; counts: Counts; heightPx: number }): ReactNode {
  const { question, counts, heightPx } = props;
  const highest = Math.max(1, ...Object.keys(counts.counts).map((rating) => weightOf(counts, [rating])));
  const name = `answer.${question.key}`;
  return (
    <>
      <dl className="result-histogram" aria-label="Answers by rating">
        {ratingsIn(question.scale).map((rating) => (
          <div key={rating} className={`tone-${toneOf(question, rating)}`}>
            <dt>
              {weightOf(counts, [rating]) > 0 ? (
                <ResponsesLink filter={[name, "is", rating]}>{rating}</ResponsesLink>
              ) : (
                rating
              )}
            </dt>
            <dd className="muted small">
              {formatNumber(weightOf(counts, [rating]))}
              <div style={{ height: (heightPx * weightOf(counts, [rating])) / highest }} />
            </dd>
          </div>
        ))}
      </dl>
      {question.ends.some(Boolean) && (
        <p className="heading muted small">
          <span>{question.ends[0]}</span> <span>{question.ends[1]}</span>
        </p>
      )}
    </>
  );
}
