import type { ReactNode } from "react";
import { formatNumber, plural } from "@/lib/format";
import { Card } from "@/ui/Page";
import type { Summary } from "../queries";
import type { Answer } from "./answers";
import { numberedTitle, own, type ResultQuestion } from "./model";
import { countsOf, describeAnswers } from "./view";
import { viewOf } from "./viewOf";

interface QuestionCardProps {
  question: ResultQuestion;
  summary: Summary;
  latest: Answer[];
  shown: number | null;
}

export function QuestionCard({ question, summary, latest, shown }: QuestionCardProps): ReactNode {
  const counts = countsOf(summary.groups[0], question);
  const skipped = own(summary.progress, question.key)?.skipped;
  const answers = latest.map(({ data }) => data);
  // Comments are printed in their own card, contact details are never printed, and the funnel has every count.
  const isEmptyOnPaper = counts.count === 0 || (question.type === "text" && !question.isNumber);
  return (
    <Card
      className={isEmptyOnPaper ? "screen-only" : undefined}
      title={numberedTitle(question)}
      description={
        describeAnswers(counts, question.type === "buttons" ? "click" : "answer") +
        (skipped ? ` · ${formatNumber(skipped)} skipped` : "")
      }
    >
      {counts.count > 0 && viewOf(question).render(counts, { latest: answers, shown })}
      {counts.invalid > 0 && (
        <p className="text-warning small">
          Not counted: {plural(counts.invalid, "invalid answer")}. The export includes answers that do not fit the
          question.
        </p>
      )}
    </Card>
  );
}
