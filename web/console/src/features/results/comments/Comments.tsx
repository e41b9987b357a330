import "./comments.css";
import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { useDebounce } from "use-debounce";
import { useCaller } from "@/api/caller";
import { plural } from "@/lib/format";
import { TYPING_PAUSE_MS } from "@/lib/typing";
import { Button } from "@/ui/Button";
import { TextField } from "@/ui/Field";
import { ErrorNotice } from "@/ui/Notice";
import { Card, Loaded } from "@/ui/Page";
import { intervalFor } from "../filters/dates";
import { type Filter, narrow, TOPIC } from "../filters/filter";
import { trendSpan } from "../metrics";
import { useSummary } from "../queries";
import { headlineOf } from "../questions/score";
import type { ResponseData } from "../ResponseView";
import { CommentList } from "./CommentList";
import { FrequentWords } from "./FrequentWords";
import { type CommentField, filterNameOf } from "./fields";
import { TopicsDialog } from "./TopicsDialog";
import { countResponses, TopicTable } from "./TopicTable";
import { topicsQuery } from "./topics";

const SEARCH_LENGTH_MAX = 100;

/** The topics, search box and newest comments of a survey that asks for text. */
export function Comments(data: ResponseData): ReactNode {
  return data.commentFields.length > 0 && <CommentsCard data={data} fields={data.commentFields} />;
}

function CommentsCard({ data, fields }: { data: ResponseData; fields: CommentField[] }): ReactNode {
  const { campaign, filters, questions, summary } = data;
  const [typed, setTyped] = useState("");
  const [search] = useDebounce(typed.trim(), TYPING_PAUSE_MS);
  const [dialog, setDialog] = useState<{ keyword: string } | null>(null);
  const stored = useQuery(topicsQuery);
  const topics = stored.data?.topics ?? [];
  const hasComment: Filter = [filterNameOf(fields), "set", ""];
  const commented = narrow(filters.selection, hasComment);
  const now = Date.now();
  const interval = intervalFor(Math.min(now, commented.to ?? now) - trendSpan(campaign, commented, now).from);
  // The removed questions are known only once the page's summary has loaded.
  const periods = useSummary(campaign, summary.data ? { ...commented, interval } : null);
  const byTopic = { ...commented, unit: filters.unit, by: TOPIC };
  const split = useSummary(campaign, summary.data && topics.length > 0 ? byTopic : null);
  const byPeriod = periods.data?.groups ?? [];
  const total = countResponses(byPeriod);
  const hasTopics = topics.length > 0;
  const canEdit = useCaller().canEdit && Boolean(stored.data);
  function renderTopics(): ReactNode {
    if (!stored.data) return <ErrorNotice error={stored.error} />;
    if (!hasTopics) {
      const advice = canEdit ? "Search for a word, and save it as a topic." : "An editor can add them.";
      return (
        <p className="muted screen-only">
          Topics such as Price or Speed count the comments that mention them. {advice}
        </p>
      );
    }
    const table = { campaign, topics, hasComment, commented, byPeriod, interval, headline: headlineOf(questions) };
    return <Loaded query={split}>{({ groups }) => <TopicTable {...table} byTopic={groups} />}</Loaded>;
  }
  function renderBody(): ReactNode {
    if (total === 0) return <p className="empty">No comments {filters.isActive ? "match the filters" : "yet"}.</p>;
    return (
      <div className={hasTopics ? "columns comment-columns" : "stack"}>
        <div className="stack">{renderTopics()}</div>
        <div className="stack">
          <div className="row bottom comment-search screen-only">
            <TextField
              type="search"
              label="Search comments"
              maxLength={SEARCH_LENGTH_MAX}
              value={typed}
              onChange={setTyped}
            />
            {canEdit && typed.trim() && (
              <Button onClick={() => setDialog({ keyword: typed.trim() })}>Save as topic</Button>
            )}
          </div>
          {stored.isFetched && <FrequentWords {...{ data, fields, commented, total, hasTopics }} onPick={setTyped} />}
          <CommentList {...{ data, fields, search }} />
        </div>
      </div>
    );
  }
  return (
    <Card
      title="Comments"
      className={periods.data && total === 0 ? "screen-only" : "result-comments"}
      description={total > 0 && `${plural(total, "response has", "responses have")} a comment`}
      actions={canEdit && <Button onClick={() => setDialog({ keyword: "" })}>Edit topics</Button>}
    >
      {fields.length === 1 && <p className="print-only user-text">Question: {fields[0]?.title}</p>}
      <Loaded query={periods}>{renderBody}</Loaded>
      {dialog && stored.data && <TopicsDialog stored={stored.data} {...dialog} onClose={() => setDialog(null)} />}
    </Card>
  );
}
