import type { ReactNode } from "react";
import { UserLink } from "@/features/users/UserLink";
import { formatDateTime, humanize, NONE } from "@/lib/format";
import { isObject } from "@/lib/json";
import { Badge } from "@/ui/Notice";
import type { Column } from "@/ui/Table";
import { AnswerList } from "./AnswerList";
import type { ResponseLine } from "./queries";
import { counterpartOf, type History } from "./questions/history";
import {
  extraFields,
  fieldsOf,
  formatAnswer,
  formatValue,
  LANGUAGE,
  own,
  PAGE,
  type ResultQuestion,
} from "./questions/model";
import { RatingBadge } from "./questions/rating";

/** Returns the questions of the revision and variant that the user answered. */
export function askedIn({ revision, variant }: ResponseLine, history: History): ResultQuestion[] {
  const answered = revision ? history.find((entry) => entry.revision === revision) : history.at(-1);
  return (answered?.variants?.find(({ id }) => id === variant) ?? answered)?.questions ?? [];
}

/**
 * Returns the columns of the responses table. Each response is read against the revision that its user answered.
 * `tour` is the campaign's payload, if it is a tour.
 */
export function responseColumns(
  lines: ResponseLine[],
  questions: ResultQuestion[],
  history: History,
  tour: unknown,
  renderControls?: (line: ResponseLine) => ReactNode,
): (Column<ResponseLine> | false)[] {
  function otherData(line: ResponseLine): unknown {
    if (!isObject(line.data)) return line.data;
    const shown = askedIn(line, history).filter((asked) => counterpartOf(asked, questions));
    const fields = extraFields(shown, line.data);
    return fields.length > 0 ? Object.fromEntries(fields) : null;
  }
  return [
    {
      header: "User",
      cell: (line) => (
        <div className="result-respondent">
          <Respondent line={line} />
          {renderControls?.(line)}
        </div>
      ),
    },
    lines.some(({ variant }) => variant) && { header: "Variant", cell: ({ variant }) => variant },
    ...questions.map((question) => ({
      header: question.title,
      cell: (line: ResponseLine) => {
        const asked = askedIn(line, history).find((candidate) => counterpartOf(candidate, questions) === question);
        return <Answer question={asked} data={fieldsOf(line.data)} />;
      },
    })),
    lines.some(({ data }) => fieldsOf(data)[PAGE]) && {
      header: "Page",
      cell: ({ data }) => <div className="user-text">{formatValue(fieldsOf(data)[PAGE])}</div>,
    },
    lines.some((line) => otherData(line) !== null) && {
      header: tour ? "Stops" : "Data",
      cell: (line) => <AnswerList data={otherData(line)} payload={tour} />,
    },
    lines.some(({ attributes, data }) => Object.keys(attributes).length > 0 || fieldsOf(data)[LANGUAGE]) && {
      header: "Attributes",
      cell: ({ attributes, data }) => (
        <div className="row small result-attributes">
          <AnswerList data={{ ...attributes, [LANGUAGE]: fieldsOf(data)[LANGUAGE] }} />
        </div>
      ),
    },
  ];
}

function Respondent({ line: { user, at, state, step, late, duplicate } }: { line: ResponseLine }): ReactNode {
  const progress = step > 0 ? `${humanize(state)} after step ${step}` : humanize(state);
  return (
    <div>
      <UserLink user={user} />
      <div className="muted small nowrap">{formatDateTime(at)}</div>
      {state !== "completed" && <Badge>{progress}</Badge>} {late && <Badge>Late</Badge>}{" "}
      {duplicate && <Badge>Duplicate, not counted</Badge>}
    </div>
  );
}

function Answer({ question, data }: { question?: ResultQuestion; data: Record<string, unknown> }): ReactNode {
  const value = question && own(data, question.id);
  if (!question || value == null) return <span className="muted">{value === null ? "Skipped" : NONE}</span>;
  if (question.type === "rating" && typeof value === "number")
    return <RatingBadge question={question} rating={value} />;
  return <div className={`user-text result-answer ${question.type}`}>{formatAnswer(question, data)}</div>;
}
