import { type ReactNode, useState } from "react";
import { UserLink } from "@/features/users/UserLink";
import { formatUtcDate, plural } from "@/lib/format";
import { Button } from "@/ui/Button";
import { Loaded } from "@/ui/Page";
import { type Filter, narrow } from "../filters/filter";
import { ResponsesLink } from "../filters/ResponsesLink";
import { type ResponseLine, useResponses, useSummary } from "../queries";
import { answerTo } from "../questions/answers";
import { own } from "../questions/model";
import { RatingBadge } from "../questions/rating";
import { headlineOf } from "../questions/score";
import type { ResponseData } from "../ResponseView";
import { type CommentField, commentOf, filterNameOf } from "./fields";
import { Highlighted } from "./Highlighted";
import { foldCase, isAddress, patternOf } from "./keywords";

const COLLAPSED_COUNT = 5;

interface CommentListProps {
  data: ResponseData;
  fields: CommentField[];
  search: string;
}

/** Lists the newest comments that contain `search`. */
export function CommentList({ data, fields, search }: CommentListProps): ReactNode {
  const { campaign, filters, questions } = data;
  const filter: Filter = [filterNameOf(fields), search ? "contains" : "set", search];
  const selection = narrow(filters.selection, filter);
  const page = useResponses(campaign, selection);
  const found = useSummary(campaign, search ? { ...selection, unit: filters.unit } : null).data?.groups[0];
  const [isExpanded, setIsExpanded] = useState(false);
  const lines = page.data?.lines.filter(({ duplicate }) => !duplicate) ?? [];
  const headline = headlineOf(questions);
  const score = headline?.read(found);
  return (
    <>
      <p className="user-text" aria-live="polite">
        <strong>
          {found ? `${plural(found.responses, "comment contains", "comments contain")} “${search}”` : "Newest comments"}
        </strong>
        {headline && score != null && ` · ${headline.label}\u00a0${headline.format(score)}`}
      </p>
      {search && <TopicCount {...{ lines, data, fields, search }} />}
      <Loaded query={page}>
        {() =>
          lines.length > 0 && (
            <>
              <ol className="stack comment-list" aria-label="Newest comments">
                {lines.slice(0, isExpanded ? undefined : COLLAPSED_COUNT).map((line) => (
                  <Comment key={`${line.window} ${line.user}`} {...{ line, data, fields, search }} />
                ))}
              </ol>
              <div className="heading screen-only">
                {lines.length > COLLAPSED_COUNT && (
                  <Button onClick={() => setIsExpanded(!isExpanded)}>{isExpanded ? "Show fewer" : "Show more"}</Button>
                )}
                <ResponsesLink filter={filter}>Read all {search ? "matches" : "comments"}</ResponsesLink>
              </div>
            </>
          )
        }
      </Loaded>
    </>
  );
}

/** The search also finds parts of words, so a new topic can have fewer comments. */
function TopicCount({ lines, data, fields, search }: CommentListProps & { lines: ResponseLine[] }): ReactNode {
  const pattern = patternOf(search, "words");
  const hasKeyword = (text: string): boolean => !isAddress(text) && foldCase(text).search(pattern) >= 0;
  const count = lines.filter((line) => fields.some((field) => hasKeyword(commentOf(line, field, data)))).length;
  if (count === lines.length) return null;
  return (
    <p className="muted small screen-only">
      The search also finds parts of words. A new topic would match {count} of the newest {lines.length}.
    </p>
  );
}

function Comment({ line, data, fields, search }: CommentListProps & { line: ResponseLine }): ReactNode {
  const { questions, openedTopics } = data;
  const headline = headlineOf(questions);
  // A bare number would not show which of several ratings it is.
  const rating = headline?.subject ? undefined : headline?.ratings[0];
  const value = rating && own(answerTo(rating, line, data)?.data, rating.id);
  return (
    <li className="result-quote">
      {fields
        .filter((field) => commentOf(line, field, data))
        .map((field) => (
          <div key={field.name}>
            {fields.length > 1 && <p className="muted small">{field.title}</p>}
            <p className="user-text">
              <Highlighted text={commentOf(line, field, data)} topics={openedTopics} search={search} />
            </p>
          </div>
        ))}
      <div className="row muted small">
        {rating && typeof value === "number" && <RatingBadge question={rating} rating={value} />}
        <span className="screen-only">
          <UserLink user={line.user} />
        </span>
        {formatUtcDate(line.at)}
      </div>
    </li>
  );
}
