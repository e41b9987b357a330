import type { UseQueryResult } from "@tanstack/react-query";
import type { ReactNode } from "react";
import type { Campaign } from "@/api/types";
import { CHECKLIST } from "@/features/content/payload";
import { formatNumber, plural } from "@/lib/format";
import { Badge } from "@/ui/Notice";
import { Card, Facts, Loaded } from "@/ui/Page";
import { type Bar, Bars } from "./Bars";
import { addedIds, deliveryFunnel, responseFunnel, tickFunnel } from "./funnelSteps";
import type { Summary } from "./queries";
import type { History } from "./questions/history";
import type { ResultQuestion } from "./questions/model";

interface FunnelProps {
  campaign: Campaign;
  questions?: ResultQuestion[];
  history?: History;
  summary?: UseQueryResult<Summary>;
  isFiltered: boolean;
}

const renderSteps = (steps: Bar[]): ReactNode => <Bars bars={steps} total={steps[0]?.count ?? 0} />;

export function Funnel({ campaign, questions = [], history = [], summary, isFiltered }: FunnelProps): ReactNode {
  const { kind, totals } = campaign;
  const usesSummary = isFiltered && (kind === "survey" || kind === CHECKLIST) && summary;
  const added = addedIds(campaign, questions, history);
  const filteredFunnel = kind === CHECKLIST ? tickFunnel : responseFunnel;
  const states = {
    "Not reached yet": totals.waiting,
    "Not finished yet": totals.open,
    Completed: totals.completed,
    Dismissed: totals.dismissed,
    Expired: totals.expired,
    Withdrawn: totals.withdrawn,
    Dropped: totals.dropped,
  };
  const basis = usesSummary
    ? summary.data && `Of ${plural(summary.data.groups[0]?.responses ?? 0, "matching response")}`
    : `Of ${formatNumber(totals.offered)} reached${isFiltered ? " · not filtered" : ""}`;
  return (
    <Card title="Funnel" actions={basis && <Badge>{basis}</Badge>}>
      {usesSummary ? (
        <Loaded query={summary}>{(data) => renderSteps(filteredFunnel(questions, data, added))}</Loaded>
      ) : (
        renderSteps(deliveryFunnel(campaign, questions, added, summary?.data))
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
