import type { ReactNode } from "react";
import type { Campaign } from "@/api/types";
import { formatNumber, formatPercent, NONE } from "@/lib/format";
import { CardTable } from "@/ui/CardTable";
import { ErrorNotice } from "@/ui/Notice";
import { type Column, numberColumn } from "@/ui/Table";
import { formatPeriod, type Interval, periodsBetween } from "../filters/dates";
import { type Filter, type Selection, TOPIC } from "../filters/filter";
import { ResponsesLink } from "../filters/ResponsesLink";
import { useSummary } from "../queries";
import type { Headline } from "../questions/score";
import { type Group, sum } from "../questions/view";
import type { Topic } from "./topics";

interface TopicTableProps {
  campaign: Campaign;
  topics: Topic[];
  headline: Headline | undefined;
  hasComment: Filter;
  /** Selects the responses with a comment. `byTopic` and `byPeriod` count them. */
  commented: Selection;
  byTopic: Group[];
  byPeriod: Group[];
  interval: Interval;
}

/** The row without a name counts the comments without a topic. */
type Row = { name: string | null; keywords: string[]; count: number; group: Group | undefined };

export const countResponses = (groups: Group[]): number => sum(groups.map(({ responses }) => responses));

function scoreColumn({ label, format, read }: Headline): Column<Row> {
  return numberColumn(
    label,
    ({ group }) => read(group),
    (score) => (score == null ? NONE : format(score)),
  );
}

export function TopicTable(props: TopicTableProps): ReactNode {
  const { campaign, topics, headline, hasComment, commented, byTopic, byPeriod, interval } = props;
  const hasTrend = byPeriod.length > 1;
  const trend = useSummary(campaign, hasTrend ? { ...commented, interval, by: TOPIC } : null);
  const total = countResponses(byPeriod);
  const periods = periodsBetween(byPeriod[0]?.period ?? "", byPeriod.at(-1)?.period ?? "", interval);
  const middle = byPeriod[Math.floor(byPeriod.length / 2)]?.period ?? "";
  function rowOf(name: string | null, keywords: string[]): Row {
    const group = byTopic.find(({ value }) => value === name);
    return { name, keywords, group, count: group?.responses ?? 0 };
  }
  function renderName({ name, keywords, count }: Row): ReactNode {
    const filter: Filter = name === null ? [TOPIC, "unset", ""] : [TOPIC, "is", name];
    const label = name ?? "No topic";
    return (
      <div className="user-text topic-name">
        <div>
          {count > 0 ? (
            <ResponsesLink filter={filter} within={hasComment}>
              {label}
            </ResponsesLink>
          ) : (
            label
          )}
        </div>
        <div className="muted small" title={keywords.join(", ")}>
          {keywords.join(", ")}
        </div>
      </div>
    );
  }
  function renderTrend({ name }: Row): ReactNode {
    const groups = trend.data?.groups.filter(({ value }) => value === name) ?? [];
    if (groups.length === 0) return null;
    const shareWhere = (test: (group: Group) => boolean): string =>
      formatPercent(countResponses(groups.filter(test)) / countResponses(byPeriod.filter(test)));
    const isEarlier = ({ period }: Group): boolean => (period ?? "") < middle;
    return (
      <div className="topic-trend">
        <Sparkline {...{ groups, periods, interval }} />
        {shareWhere(isEarlier)} → {shareWhere((group) => !isEarlier(group))}
      </div>
    );
  }
  const rows = topics.map(({ name, keywords }) => rowOf(name, keywords)).sort((a, b) => b.count - a.count);
  return (
    <>
      <CardTable<Row>
        label="Topics"
        rows={[...rows, rowOf(null, [])]}
        rowKey={({ name }) => name ?? ""}
        columns={[
          { header: "Topic", cell: renderName },
          numberColumn("Comments", ({ count }) => count),
          numberColumn("Share", ({ count }) => count / total, formatPercent),
          headline !== undefined && scoreColumn(headline),
          hasTrend && { header: "Trend", cell: renderTrend },
        ]}
      />
      <ErrorNotice error={trend.error} />
      <p className="muted small">
        A comment can have several topics.
        {headline && " Each score comes from the responses that mention the topic."}
        {headline?.subject && ` It rates “${headline.subject}”.`}
        {hasTrend &&
          ` The trend shows the comments per ${interval}, and the share before and since ${formatPeriod(middle, interval)}.`}
      </p>
    </>
  );
}

function Sparkline({
  groups,
  periods,
  interval,
}: {
  groups: Group[];
  periods: string[];
  interval: Interval;
}): ReactNode {
  const highest = Math.max(...groups.map(({ responses }) => responses));
  const bars = periods.map((period) => {
    const count = groups.find((group) => group.period === period)?.responses ?? 0;
    return { count, label: `${formatPeriod(period, interval)}: ${formatNumber(count)}` };
  });
  return (
    <div role="img" aria-label={bars.map(({ label }) => label).join(", ")}>
      {bars.map(({ count, label }) => (
        <span key={label} title={label} style={{ height: `${(100 * count) / highest}%` }} />
      ))}
    </div>
  );
}
