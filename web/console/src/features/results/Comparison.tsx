import type { ReactNode } from "react";
import { useSearchParams } from "react-router";
import type { Campaign } from "@/api/types";
import { formatNumber } from "@/lib/format";
import { CardTable } from "@/ui/CardTable";
import { Card, Loaded } from "@/ui/Page";
import type { Column } from "@/ui/Table";
import { buttonsOf } from "./clicks";
import type { Filter, Selection } from "./filters/filter";
import { ResponsesLink } from "./filters/ResponsesLink";
import { findMetric, formatMetric, type Metric, metricsOf, RESPONSES, splitLabel, valueLabel } from "./metrics";
import { useSummary } from "./queries";
import { LANGUAGE, type ResultQuestion, VARIANT } from "./questions/model";
import { countsOf, type Group } from "./questions/view";

function GroupLink({ by, value }: { by: string; value: Group["value"] }): ReactNode {
  const name = by === LANGUAGE ? `answer.${LANGUAGE}` : by;
  const filter: Filter = value == null ? [name, "unset", ""] : [name, "is", value];
  return (
    <ResponsesLink filter={filter}>
      <bdi>{valueLabel(value, by)}</bdi>
    </ResponsesLink>
  );
}

function columnsOf(by: string, question: ResultQuestion | undefined): Column<Group>[] {
  const metrics: Metric[] = [RESPONSES];
  if (question?.type === "buttons" || question?.type === "item") metrics.unshift(...metricsOf(question));
  else if (question) {
    const read = (group: Group | undefined): number => countsOf(group, question).count;
    metrics.unshift(...metricsOf(question), { id: "answers", label: "Answers", read, format: formatNumber });
  }
  return [
    { header: splitLabel(by), cell: ({ value }) => <GroupLink by={by} value={value} />, sortBy: ({ value }) => value },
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
  const buttons = buttonsOf(props.questions);
  // The variants of a message have their own card.
  const by = params.get("split") || (props.campaign.variants?.length && !buttons ? VARIANT : null);
  const split = useSummary(props.campaign, by ? { ...props.selection, by } : null);
  if (!by) return null;
  const question = buttons ?? findMetric(params.get("metric"), props.questions).question;
  const hasShares = question && metricsOf(question).some(({ basis }) => basis);
  const description = buttons
    ? "Numbers of clicks. There are no rates, because only users who click are recorded with their attributes."
    : question && `${question.title}${hasShares ? " · Percentages are shares of the group's answers" : ""}`;
  return (
    <Card title="Comparison" description={description}>
      <Loaded query={split}>
        {({ groups }) => (
          <CardTable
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
