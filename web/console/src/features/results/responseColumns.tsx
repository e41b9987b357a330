import type { ReactNode } from "react";
import { UserLink } from "@/features/users/UserLink";
import { formatUtcDateTime, humanize, NONE } from "@/lib/format";
import { isObject } from "@/lib/json";
import { Badge } from "@/ui/Notice";
import type { Column } from "@/ui/Table";
import { AnswerList } from "./AnswerList";
import { Highlighted } from "./comments/Highlighted";
import type { Topic } from "./comments/topics";
import { splitLabel } from "./metrics";
import type { ResponseLine } from "./queries";
import { answerTo, askedIn, earlierAnswersOf } from "./questions/answers";
import { counterpartOf } from "./questions/history";
import {
  extraFields,
  fieldsOf,
  formatAnswer,
  formatValue,
  LANGUAGE,
  OTHER,
  own,
  PAGE,
  type ResultQuestion,
} from "./questions/model";
import { RatingBadge } from "./questions/rating";
import type { ResponseData } from "./ResponseView";

/** Returns the columns of the responses table. Each response is read against the revision that its user answered. */
export function responseColumns(
  lines: ResponseLine[],
  { campaign, questions, history, openedTopics }: ResponseData,
  renderControls?: (line: ResponseLine) => ReactNode,
): (Column<ResponseLine> | false)[] {
  const tour = campaign.kind === "tour" ? campaign.engagement?.payload : undefined;
  function otherData(line: ResponseLine): unknown {
    if (!isObject(line.data)) return line.data;
    const shown = askedIn(line, history).filter((asked) => counterpartOf(asked, questions));
    const earlier = earlierAnswersOf(line, history).filter(({ question }) => counterpartOf(question, questions));
    const fields = extraFields(shown, line.data).filter(([name]) => !earlier.some(({ key }) => key === name));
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
    lines.some(({ topics }) => topics?.length) && {
      header: "Topics",
      cell: ({ topics }) => topics?.join(", "),
    },
    ...questions
      .filter((question) => question.type !== "info" || !question.isHeading)
      .map((question) => ({
        header: question.title,
        cell: (line: ResponseLine) => {
          const answer = answerTo(question, line, { questions, history });
          return <Answer question={answer?.question} data={answer?.data ?? {}} topics={openedTopics} />;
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
          <AnswerList data={{ ...withLabels(attributes), [LANGUAGE]: fieldsOf(data)[LANGUAGE] }} />
        </div>
      ),
    },
  ];
}

const withLabels = (attributes: object): object =>
  Object.fromEntries(Object.entries(attributes).map(([name, value]) => [splitLabel(name), value]));

function Respondent({ line: { user, at, state, step, late, duplicate } }: { line: ResponseLine }): ReactNode {
  const progress = step > 0 ? `${humanize(state)} after step ${step}` : humanize(state);
  return (
    <div>
      <span className="screen-only">
        <UserLink user={user} />
      </span>
      <div className="muted small nowrap">{formatUtcDateTime(at)}</div>
      {state !== "completed" && <Badge>{progress}</Badge>} {late && <Badge>Late</Badge>}{" "}
      {duplicate && <Badge>Duplicate, not counted</Badge>}
    </div>
  );
}

function Answer(props: { question?: ResultQuestion; data: Record<string, unknown>; topics: Topic[] }): ReactNode {
  const { question, data, topics } = props;
  const value = question && own(data, question.id);
  if (!question || value == null) return <span className="muted">{value === null ? "Skipped" : NONE}</span>;
  if (question.type === "rating" && typeof value === "number")
    return <RatingBadge question={question} rating={value} />;
  const text = formatAnswer(question, data);
  // Topics cover the user's own words, and not the labels of choices.
  const comment = question.type === "text" ? text : formatValue(own(data, `${question.id}.${OTHER}`));
  const start = text.lastIndexOf(comment);
  return (
    <div className={`user-text result-answer ${question.type}`}>
      {start < 0 ? (
        text
      ) : (
        <>
          {text.slice(0, start)}
          <Highlighted text={comment} topics={topics} />
          {text.slice(start + comment.length)}
        </>
      )}
    </div>
  );
}
