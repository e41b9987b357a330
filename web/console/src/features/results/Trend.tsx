import type { ReactNode } from "react";
import type { Campaign } from "@/api/types";
import { formatNumber } from "@/lib/format";
import { Segmented, Select } from "@/ui/Field";
import { LineChart, SERIES_MAX } from "@/ui/LineChart";
import { Card, Loaded } from "@/ui/Page";
import { Table } from "@/ui/Table";
import { INTERVALS, type Interval, intervalFor, periodOf } from "./filters/dates";
import type { Selection } from "./filters/filter";
import { useUrlState } from "./filters/useUrlState";
import {
  findMetric,
  formatMetric,
  type Metric,
  metricsOf,
  RESPONSES,
  type Span,
  splitLabel,
  type TrendRow,
  trendRows,
  trendSpan,
  valueLabel,
  valuesBySize,
} from "./metrics";
import { useSummary } from "./queries";
import { LANGUAGE, type ResultQuestion } from "./questions/model";
import { countsOf, type Group } from "./questions/view";

interface TrendProps {
  campaign: Campaign;
  selection: Selection;
  questions: ResultQuestion[];
  attributes: string[];
}

const isInterval = (text: string | null): text is Interval => Object.hasOwn(INTERVALS, text ?? "");
const metricOption = ({ id, label, question }: Metric): [string, string] => [
  id,
  question ? `${label} · ${question.title}` : label,
];

export function Trend({ campaign, selection, questions, attributes }: TrendProps): ReactNode {
  const [params, update] = useUrlState();
  const span = trendSpan(campaign, selection, Date.now());
  const spanMs = Math.min(Date.now(), selection.to ?? Date.now()) - span.from;
  const chosen = params.get("interval");
  const interval = isInterval(chosen) ? chosen : intervalFor(spanMs);
  const by = params.get("split") ?? "";
  const metric = findMetric(params.get("metric"), questions);
  const view = params.get("view") === "table" ? "table" : "chart";
  const trend = useSummary(campaign, { ...selection, interval, by: by || undefined });
  const metrics = [RESPONSES, ...questions.flatMap(metricsOf)].map(metricOption);
  const splits = [...new Set(["", ...attributes, LANGUAGE, by])].map(
    (name) => [name, splitLabel(name) || "None"] as const,
  );
  const views = { chart: "Chart", table: "Table" };
  return (
    <Card
      title="Trend"
      actions={<Segmented label="View" value={view} options={views} onChange={(view) => update({ view })} />}
    >
      <div className="fields">
        <Select label="Metric" value={metric.id} options={metrics} onChange={(metric) => update({ metric })} />
        <Select label="Interval" value={interval} options={INTERVALS} onChange={(interval) => update({ interval })} />
        <Select label="Split by" value={by} options={splits} onChange={(split) => update({ split })} />
      </div>
      <Loaded query={trend}>
        {({ groups }) => <Plot {...{ groups, interval, span, by, metric }} asTable={view === "table"} />}
      </Loaded>
    </Card>
  );
}

interface PlotProps {
  groups: Group[];
  interval: Interval;
  span: Span;
  by: string;
  metric: Metric;
  asTable: boolean;
}

function Plot({ groups, interval, span, by, metric, asTable }: PlotProps): ReactNode {
  if (groups.length === 0) return <p className="empty">No responses to show.</p>;
  const values = valuesBySize(groups);
  // Sorting by name keeps the colours when the sizes change.
  const shown = values.slice(0, SERIES_MAX).sort();
  const series = by ? shown.map((value) => valueLabel(value, by)) : [metric.label];
  const rows = trendRows(groups, shown, interval, span);
  const current = rows.find(({ period }) => period === periodOf(Date.now(), interval));
  const notes = [
    metric.basis && `Shares of each ${interval}'s ${metric.basis}.`,
    current && `${current.label} is not over yet.`,
    values.length > shown.length &&
      `The trend shows the ${shown.length} largest of ${values.length} groups. The comparison lists all of them.`,
  ].filter(Boolean);
  const label = `${metric.label} by ${interval}`;
  const axis = INTERVALS[interval];
  const points = rows.map((row) => ({ label: row.label, values: row.groups.map(metric.read) }));
  const columns = series.map((header, index) => ({
    header,
    isNumeric: true,
    cell: (row: TrendRow) => <Value metric={metric} group={row.groups[index]} />,
  }));
  return (
    <>
      {asTable ? (
        <Table
          label={label}
          rows={rows}
          rowKey={(row) => row.label}
          columns={[{ header: axis, cell: (row) => row.label }, ...columns]}
        />
      ) : (
        <LineChart {...{ label, axis, series, points }} format={metric.format} domain={metric.domain} height={210} />
      )}
      {notes.length > 0 && <p className="muted small">{notes.join(" ")}</p>}
    </>
  );
}

function Value({ metric, group }: { metric: Metric; group: Group | undefined }): ReactNode {
  const answers = metric.question ? countsOf(group, metric.question).count : 0;
  return (
    <>
      {formatMetric(metric, group)} {answers > 0 && <span className="muted small">(n = {formatNumber(answers)})</span>}
    </>
  );
}
