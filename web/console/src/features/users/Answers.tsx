import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { Link } from "react-router";
import { revisionsQuery } from "@/api/campaigns";
import type { Schemas } from "@/api/types";
import { AnswerList } from "@/features/results/AnswerList";
import { toHistory } from "@/features/results/queries";
import { earlierAnswersOf } from "@/features/results/questions/answers";
import { formatDateTime, humanize } from "@/lib/format";
import { campaignPath } from "@/lib/paths";
import { ErrorNotice } from "@/ui/Notice";
import { Card, Loaded } from "@/ui/Page";
import { Pager } from "@/ui/Pager";
import { userResponsesQuery } from "./queries";

const PAGE_SIZE = 3;
/** The request counts towards the node's limit on concurrent exports. */
const ANSWERS_REFRESH_MS = 30_000;

export function Answers({ user }: { user: string }): ReactNode {
  const [starts, setStarts] = useState<number[]>([]);
  const query = useQuery({ ...userResponsesQuery(user), refetchInterval: ANSWERS_REFRESH_MS });
  const { responses = [], merged_ids = [] } = query.data ?? {};
  const end = (starts.at(-1) ?? 0) + PAGE_SIZE;
  const next = end < responses.length ? end : null;
  const page = responses.toSorted((a, b) => b.at - a.at).slice(end - PAGE_SIZE, end);
  return (
    <Card
      title="Answers"
      description={merged_ids.length > 0 && `Includes merged IDs: ${merged_ids.join(", ")}`}
      actions={(next || starts.length > 0) && <Pager starts={starts} next={next} onChange={setStarts} />}
    >
      <Loaded query={query}>{() => page.length === 0 && <p className="empty">No answers.</p>}</Loaded>
      {page.map((response) => (
        <UserResponse key={JSON.stringify([response.campaign, response.user, response.window])} {...response} />
      ))}
    </Card>
  );
}

function UserResponse(response: Schemas["ExportedResponse"]): ReactNode {
  const { campaign: id, at, state, data, revision } = response;
  const { data: revisions = [], error, isPending } = useQuery(revisionsQuery(id));
  // An edit can move buttons and remove choices. Without the answered revision, the data is shown as it was sent.
  const answered = revisions.find((entry) => entry.revision === revision);
  const earlier = earlierAnswersOf(response, toHistory(revisions));
  return (
    <div>
      <div className="heading">
        <h3>
          <Link to={campaignPath(id)}>{revisions[0]?.definition.name ?? id}</Link>
        </h3>
        <span className="muted small">
          {humanize(state)} · {formatDateTime(at)}
        </span>
      </div>
      <ErrorNotice error={error} />
      {!isPending && <AnswerList data={data} payload={answered?.definition.engagement.payload} earlier={earlier} />}
    </div>
  );
}
