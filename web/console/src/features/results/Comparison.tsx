import type { ReactNode } from "react";
import { useSearchParams } from "react-router";
import type { Campaign } from "@/api/types";
import { formatNumber } from "@/lib/format";
import { Card, Loaded } from "@/ui/Page";
import { type Column, Table } from "@/ui/Table";
import type { Selection } from "./filters/filter";
import { findMetric, formatMetric, type Metric, metricsOf, RESPONSES, splitLabel, valueLabel } from "./metrics";
import { useSummary } from "./queries";
import { type ResultQuestion, VARIANT } from "./questions/model";
import { countsOf, type Group } from "./questions/view";

function columnsOf(by: string, question: ResultQuestion | undefined): Column<Group>[] {
  const metrics: Metric[] = [RESPONSES];
  if (question) {
    const read = (group: Group | undefined): number => countsOf(group, question).count;
    metrics.unshift(...metricsOf(question), { id: "answers", label: "Answers", read, format: formatNumber });
  }
  return [
    { header: splitLabel(by), cell: ({ value }) => <bdi>{valueLabel(value, by)}</bdi>, sortBy: ({ value }) => value },
    ...metrics.map((metric) => ({
      header: metric.label,
      cell: (group: Group) => formatMetric(metric, group),
      sortBy: metric.read,
      isNumeric: true,
    })),
  ];
}

/** Compares the groups of the trend's split, or else the variants, over the whole date range. */
export function Comparison(props: {
  campaign: Campaign;
  selection: Selection;
  questions: ResultQuestion[];
}): ReactNode {
  const [params] = useSearchParams();
  const by = params.get("split") || (props.campaign.variants?.length ? VARIANT : null);
  const split = useSummary(props.campaign, by ? { ...props.selection, by } : null);
  if (!by) return null;
  const { question } = findMetric(params.get("metric"), props.questions);
  return (
    <Card title="Comparison" description={question?.title}>
      <Loaded query={split}>
        {({ groups }) => (
          <Table
            label={`Results by ${splitLabel(by)}`}
            columns={columnsOf(by, question)}
            rows={groups.toSorted((a, b) => b.responses - a.responses)}
            rowKey={({ value }) => JSON.stringify(value)}
            empty="No responses to show."
          />
        )}
      </Loaded>
    </Card>
  );
}
