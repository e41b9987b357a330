import type { ReactNode } from "react";
import type { Campaign } from "@/api/types";
import { formatNumber, shorten } from "@/lib/format";
import { Segmented, Select } from "@/ui/Field";
import { LineChart, SERIES_MAX } from "@/ui/LineChart";
import { Card, Loaded } from "@/ui/Page";
import { Table } from "@/ui/Table";
import { dayOf, formatPeriod, INTERVALS, type Interval, intervalFor, periodOf } from "./filters/dates";
import type { WeightedSelection } from "./filters/filter";
import { useUrlState } from "./filters/useUrlState";
import {
  allMetrics,
  basisOf,
  countAnswers,
  findMetric,
  formatMetric,
  type Metric,
  type Span,
  splitLabel,
  splitName,
  type TrendRow,
  trendRows,
  trendSpan,
  valueLabel,
  valuesBySize,
} from "./metrics";
import { type Summary, useExpiredBefore, useSummary } from "./queries";
import { LANGUAGE, type ResultQuestion } from "./questions/model";
import type { Group } from "./questions/view";

/** A split with more groups than this opens as a table. */
const LINES_MAX = 6;
/** A longer value of a split would crowd the table's header and the legend. */
const SERIES_NAME_MAX = 60;

interface TrendProps {
  campaign: Campaign;
  selection: WeightedSelection;
  questions: ResultQuestion[];
  attributes: string[];
  /** Defaults to the metrics of the questions. */
  metrics?: Metric[];
}

const isInterval = (text: string | null): text is Interval => Object.hasOwn(INTERVALS, text ?? "");
const metricOption = ({ id, label, subject }: Metric): [string, string] => [
  id,
  subject ? `${label} · ${subject}` : label,
];

export function Trend({
  campaign,
  selection,
  questions,
  attributes,
  metrics = allMetrics(questions),
}: TrendProps): ReactNode {
  const [params, update] = useUrlState();
  const expiredBefore = useExpiredBefore(campaign) ?? 0;
  const active = trendSpan(campaign, selection, Date.now());
  // A deleted period must not look like one without responses.
  const span = { ...active, from: Math.max(active.from, expiredBefore) };
  const spanMs = Math.min(Date.now(), selection.to ?? Date.now()) - span.from;
  const chosen = params.get("interval");
  const interval = isInterval(chosen) ? chosen : intervalFor(spanMs);
  const by = params.get("split") ?? "";
  const metric = findMetric(params.get("metric"), questions, metrics);
  const trend = useSummary(campaign, { ...selection, interval, ...(by && { by, top: SERIES_MAX }) });
  const defaultView = valuesBySize(trend.data?.groups ?? []).length > LINES_MAX ? "table" : "chart";
  const view = (params.get("view") ?? defaultView) === "table" ? "table" : "chart";
  // A tour does not record the language.
  const language = campaign.kind === "tour" ? [] : [LANGUAGE];
  const answers = questions.filter(({ type }) => ["rating", "one", "some"].includes(type)).map(splitName);
  const splits = [...new Set(["", ...attributes, ...language, ...answers, by])].map(
    (name) => [name, splitLabel(name, questions) || "None"] as const,
  );
  const views = { chart: "Chart", table: "Table" };
  return (
    <Card
      title="Trend"
      actions={<Segmented label="View" value={view} options={views} onChange={(view) => update({ view })} />}
    >
      <p className="print-only">
        {metricOption(metric)[1]} · By {interval}
        {by && ` · Split by ${splitLabel(by, questions)}`}
      </p>
      <div className="fields screen-only">
        <Select
          label="Metric"
          value={metric.id}
          options={metrics.map(metricOption)}
          onChange={(metric) => update({ metric })}
        />
        <Select label="Interval" value={interval} options={INTERVALS} onChange={(interval) => update({ interval })} />
        <Select label="Split by" value={by} options={splits} onChange={(split) => update({ split })} />
      </div>
      <Loaded query={trend}>
        {(summary) => <Plot {...{ summary, questions, interval, span, by, metric }} asTable={view === "table"} />}
      </Loaded>
      {span.from > active.from && (
        <p className="muted small">
          Responses up to {formatPeriod(dayOf(span.from - 1), "day")} may have been deleted.
        </p>
      )}
    </Card>
  );
}

interface PlotProps {
  summary: Summary;
  questions: ResultQuestion[];
  interval: Interval;
  span: Span;
  by: string;
  metric: Metric;
  asTable: boolean;
}

function Plot({ summary: { groups, omitted }, questions, interval, span, by, metric, asTable }: PlotProps): ReactNode {
  if (groups.length === 0) return <p className="empty">No responses to show.</p>;
  const values = valuesBySize(groups);
  // Sorting by name keeps the colours when the sizes change.
  const shown = values
    .slice(0, SERIES_MAX)
    .sort(
      (a, b) => Number(a == null) - Number(b == null) || String(a).localeCompare(String(b), "en", { numeric: true }),
    );
  const series = by ? shown.map((value) => shorten(valueLabel(value, by, questions), SERIES_NAME_MAX)) : [metric.label];
  const rows = trendRows(groups, shown, interval, span);
  const current = rows.find(({ period }) => period === periodOf(Date.now(), interval));
  const notes = [
    metric.basis && `Shares of each ${interval}'s ${basisOf(metric, groups)}.`,
    current && `${current.label} is not over yet.`,
    (omitted || values.length > shown.length) &&
      `The trend shows the ${shown.length} largest groups. The comparison lists more.`,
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
          columns={[{ header: axis, cell: (row) => <span className="nowrap">{row.label}</span> }, ...columns]}
        />
      ) : (
        <LineChart {...{ label, axis, series, points }} format={metric.format} domain={metric.domain} height={210} />
      )}
      {notes.length > 0 && <p className="muted small">{notes.join(" ")}</p>}
    </>
  );
}

function Value({ metric, group }: { metric: Metric; group: Group | undefined }): ReactNode {
  const answers = countAnswers(metric, group);
  return (
    <>
      {formatMetric(metric, group)}{" "}
      {answers > 0 && <span className="muted small nowrap">(n = {formatNumber(answers)})</span>}
    </>
  );
}
