import type { ReactNode } from "react";
import { Link, useSearchParams } from "react-router";
import type { Campaign } from "@/api/types";
import { formatNumber, NONE, plural } from "@/lib/format";
import { Stat } from "@/ui/Page";
import { buttonsOf, countClicks, describeDeclines } from "./clicks";
import { DAY_MS, dayOf, formatDays } from "./filters/dates";
import type { Filters } from "./filters/filter";
import { previousPeriod } from "./filters/previous";
import { activeTime, countAnswers, findMetric, formatMetric, type Metric, RESPONSES } from "./metrics";
import { useExpiredBefore, useSummary } from "./queries";
import type { Choices, ResultQuestion } from "./questions/model";
import { type Headline, headlineOf } from "./questions/score";
import type { Group } from "./questions/view";
import {
  type Clicks,
  clickRate,
  completionRate,
  dismissalRate,
  formatCounts,
  formatRate,
  type Rate,
  responseRate,
} from "./rates";

interface ResponseStatsProps {
  campaign: Campaign;
  /** The campaign with the counts that belong to `total`. */
  counted: Campaign;
  questions: ResultQuestion[];
  /** The responses that the filters select. It is missing while they load. */
  group: Group | undefined;
  /** All responses. It is missing while they load. */
  total: Group | undefined;
  /** All stored clicks, if the campaign is a message. */
  clicks: Clicks | undefined;
  filters: Filters;
}

export function ResponseStats(props: ResponseStatsProps): ReactNode {
  const { counted, questions, clicks, filters } = props;
  const headline = headlineOf(questions);
  const buttons = buttonsOf(questions);
  const count = buttons ? clickMetric(buttons) : RESPONSES;
  const declines = buttons && <p className="user-text">{describeDeclines(buttons)}</p>;
  const rates = buttons
    ? { "Click rate": clicks ? clickRate(counted, clicks) : null, "Dismissal rate": dismissalRate(counted) }
    : { "Response rate": responseRate(counted), "Completion rate": completionRate(counted) };
  return (
    <div className="stats">
      {headline && <ScoreStat {...props} headline={headline} />}
      <CountStat {...props} metric={count}>
        {declines}
      </CountStat>
      {Object.entries(rates).map(
        ([label, rate], index) =>
          rate && (
            <Stat key={label} label={label} value={formatRate(rate)}>
              {formatCounts(rate)} shown{filters.isActive && " · not filtered"}
              {index === 0 && declines}
            </Stat>
          ),
      )}
    </div>
  );
}

type MetricProps = Pick<ResponseStatsProps, "campaign" | "filters" | "group" | "total"> & { metric: Metric };

export function CountStat({ children, ...props }: MetricProps & { children?: ReactNode }): ReactNode {
  const { metric, group, total, filters } = props;
  return (
    <Stat label={metric.label} value={group ? formatMetric(metric, group) : NONE}>
      {filters.isActive ? total && `Of ${formatMetric(metric, total)} in total` : "All time"}
      {children}
      {filters.days.from || filters.days.to ? <Change {...props} /> : <CompareLink {...props} />}
    </Stat>
  );
}

function clickMetric(buttons: Choices): Metric {
  return { id: "clicks", label: "Clicks", read: (group) => countClicks(buttons, group).clicks, format: formatNumber };
}

function ScoreStat({ headline, ...props }: ResponseStatsProps & { headline: Headline }): ReactNode {
  const { label, hint, subject, ratings } = headline;
  const metric = findMetric(null, props.questions);
  const answer = ratings.length > 1 ? "rating" : "answer";
  const answers = plural(countAnswers(metric, props.group), props.filters.unit ? "account" : answer);
  return (
    <Stat label={label} value={formatMetric(metric, props.group)}>
      {subject && <p className="user-text">{subject}</p>}
      {props.group && `${answers}${ratings[0]?.score === "nps" ? "" : ` · ${hint}`}`}
      <Change {...props} metric={metric} />
    </Stat>
  );
}

/** Compares a metric with the previous period, under the same conditions. */
export function Change({ campaign, filters, group, metric }: MetricProps): ReactNode {
  const now = Date.now();
  const period = previousPeriod(filters.selection, now);
  const start = Date.parse(dayOf(activeTime(campaign, now).from));
  const from = Math.max(start, period?.from ?? 0);
  const hadStarted = period !== null && start < period.to;
  const expiredBefore = useExpiredBefore(campaign);
  const isKept = expiredBefore !== undefined && from >= expiredBefore;
  const { data, error } = useSummary(
    campaign,
    hadStarted && isKept ? { ...filters.selection, unit: filters.unit, from, to: period.to } : null,
  );
  const current = group ? metric.read(group) : null;
  if (!period || current === null) return null;
  if (!hadStarted) return <p>Not running in the previous period</p>;
  if (expiredBefore === undefined) return null;
  if (!isKept) return <p>No comparison: earlier responses may have been deleted</p>;
  if (!data) return error && <p className="text-danger">Could not load the previous period: {error.message}</p>;
  const days = formatDays(from, period.to - 1);
  const previous = metric.read(data.groups[0]);
  if (previous === null)
    return (
      <p>
        No {metric.basis ?? "answers"} in {days}
      </p>
    );
  const difference = Math.abs(current - previous).toLocaleString("en", { maximumFractionDigits: 2 });
  const change = difference === "0" ? "Unchanged" : `${current > previous ? "Up" : "Down"} ${difference}`;
  return (
    <p>
      <b>{change}</b> from {metric.format(previous)} in {days}
      {from > period.from && !metric.domain && ", a shorter period"}
    </p>
  );
}

/** "All time" has no previous period, so this offers a range that has one. */
function CompareLink({ campaign }: { campaign: Campaign }): ReactNode {
  const [params] = useSearchParams();
  const now = Date.now();
  const expiredBefore = useExpiredBefore(campaign) ?? now;
  const days = [30, 7].find(
    (count) => activeTime(campaign, now).from < now - count * DAY_MS && expiredBefore <= now - 2 * count * DAY_MS,
  );
  if (!days || campaign.state === "ended") return null;
  const next = new URLSearchParams(params);
  next.set("range", `${days}d`);
  return (
    <p className="screen-only">
      <Link to={`?${next}`}>Compare the last {days} days</Link>
    </p>
  );
}

export function DeliveryStats({ campaign }: { campaign: Campaign }): ReactNode {
  const { offered, shown, completed, dismissed } = campaign.totals;
  const describe = (rate: Rate | null): ReactNode => rate && `${formatRate(rate)} of ${formatNumber(rate.shown)} shown`;
  return (
    <div className="stats">
      <Stat label="Shown" value={formatNumber(shown)}>
        {offered > 0 && `Of ${formatNumber(offered)} reached`}
      </Stat>
      <Stat label="Completed" value={formatNumber(completed)}>
        {describe(completionRate(campaign))}
      </Stat>
      <Stat label="Dismissed" value={formatNumber(dismissed)}>
        {describe(dismissalRate(campaign))}
      </Stat>
    </div>
  );
}
