import type { ReactNode } from "react";
import { formatNumber, NONE } from "@/lib/format";
import { Card } from "@/ui/Page";
import type { Summary } from "../queries";
import { own, type Rating } from "./model";
import { Histogram } from "./rating";
import { gridTitle, scoreFormat } from "./score";
import { countsOf, describeAnswers } from "./view";

/** The ratings of a grid, with one row per question. */
export function GridCard({ rows, summary }: { rows: [Rating, ...Rating[]]; summary: Summary }): ReactNode {
  const first = rows[0].position + 1;
  return (
    <Card title={`${first}–${first + rows.length - 1}. ${gridTitle(rows)}`} description="Answers by rating">
      <ol className="result-grid">
        {rows.map((question) => (
          <Row key={question.key} question={question} summary={summary} />
        ))}
      </ol>
    </Card>
  );
}

function Row({ question, summary }: { question: Rating; summary: Summary }): ReactNode {
  const counts = countsOf(summary.groups[0], question);
  const skipped = own(summary.progress, question.key)?.skipped;
  const { label, format } = scoreFormat(question);
  const notes = [
    describeAnswers(counts),
    skipped && `${formatNumber(skipped)} skipped`,
    counts.invalid && `${formatNumber(counts.invalid)} invalid`,
  ];
  return (
    <li>
      <div>
        <p className="user-text">{question.title}</p>
        <strong>{`${label} ${counts.score == null ? NONE : format(counts.score)}`}</strong>
        <p className="muted small">{notes.filter(Boolean).join(" · ")}</p>
      </div>
      <div>
        <Histogram question={question} counts={counts} heightPx={36} />
      </div>
    </li>
  );
}
