import type { UseQueryResult } from "@tanstack/react-query";
import type { ReactNode } from "react";
import type { Campaign } from "@/api/types";
import { CHECKLIST } from "@/features/content/payload";
import { formatNumber, plural } from "@/lib/format";
import { Badge } from "@/ui/Notice";
import { Card, Facts, Loaded } from "@/ui/Page";
import { type Bar, Bars } from "./Bars";
import { itemBars, questionBars, stepBars } from "./funnelSteps";
import type { Summary } from "./queries";
import type { ResultQuestion } from "./questions/model";

interface FunnelProps {
  campaign: Campaign;
  questions?: ResultQuestion[];
  summary?: UseQueryResult<Summary>;
  isFiltered: boolean;
}

/** The rows that come from the summary. Unlike the totals, they follow filters, edits and deletions. */
function ResponseRows({ campaign, questions = [], data, isFiltered }: FunnelProps & { data: Summary }): ReactNode {
  const responses = data.groups[0]?.responses ?? 0;
  if (campaign.kind === CHECKLIST) {
    const items = itemBars(questions, data);
    if (isFiltered) return <Bars bars={[{ label: "Ticked an item", count: responses }, ...items]} total={responses} />;
    return <Bars bars={items} total={campaign.totals.offered} />;
  }
  const bars = <Bars bars={questionBars(questions, data, isFiltered)} total={responses} />;
  if (isFiltered) return bars;
  return (
    <div className="result-funnel questions">
      <p className="muted small">The questions cover the {plural(responses, "stored response")}.</p>
      {bars}
    </div>
  );
}

export function Funnel(props: FunnelProps): ReactNode {
  const { campaign, questions = [], summary, isFiltered } = props;
  const { kind, totals } = campaign;
  const responseRows = (kind === "survey" || kind === CHECKLIST) && questions.length > 0 && summary && (
    <Loaded query={summary}>{(data) => <ResponseRows {...props} data={data} />}</Loaded>
  );
  const hasOnlyResponses = isFiltered && responseRows;
  const steps = responseRows ? [] : stepBars(campaign);
  const start: Bar[] = [{ label: "Reached", count: totals.offered }, { label: "Shown", count: totals.shown }, ...steps];
  const states = {
    "Not reached yet": totals.waiting,
    "Not finished yet": totals.open,
    Completed: totals.completed,
    Dismissed: totals.dismissed,
    Expired: totals.expired,
    Withdrawn: totals.withdrawn,
    Dropped: totals.dropped,
  };
  const basis = hasOnlyResponses
    ? summary.data && `Of ${plural(summary.data.groups[0]?.responses ?? 0, "matching response")}`
    : `Of ${formatNumber(totals.offered)} reached${isFiltered ? " · not filtered" : ""}`;
  return (
    <Card title="Funnel" actions={basis && <Badge>{basis}</Badge>}>
      {kind === "tour" && steps.length > 0 && (
        <p className="muted">Each stop counts the users who finished it, as a share of all whom the tour reached.</p>
      )}
      {hasOnlyResponses ? (
        responseRows
      ) : (
        <div className="result-funnel">
          <Bars bars={start} total={totals.offered} />
          {responseRows}
          <Bars bars={[{ label: "Completed", count: totals.completed, tone: "good" }]} total={totals.offered} />
        </div>
      )}
      <details>
        <summary>Delivery totals{isFiltered && " (not filtered)"}</summary>
        <div className="stack">
          <Facts
            items={Object.fromEntries(Object.entries(states).map(([name, count]) => [name, formatNumber(count)]))}
          />
          <p className="muted small">
            Users who get the campaign again count each time. A delivery is dropped if a limit is reached or its user is
            erased.
          </p>
        </div>
      </details>
    </Card>
  );
}
