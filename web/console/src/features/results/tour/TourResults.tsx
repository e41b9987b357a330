import type { ReactNode } from "react";
import type { Schemas } from "@/api/types";
import { formatNumber, formatPercent, plural } from "@/lib/format";
import { CardTable } from "@/ui/CardTable";
import { Badge } from "@/ui/Notice";
import { Card, Loaded, Stat } from "@/ui/Page";
import type { Column } from "@/ui/Table";
import { Comparison } from "../Comparison";
import { ResponsesLink } from "../filters/ResponsesLink";
import { formatMetric } from "../metrics";
import { useSummary } from "../queries";
import { stopTitlesOf } from "../questions/model";
import type { ResponseData } from "../ResponseView";
import { Change, CountStat } from "../Stats";
import { Trend } from "../Trend";
import { describeCoverage, RATES, STOP_COUNTS, type StopCount, tourMetrics, USERS } from "./metrics";
import { STOPS } from "./stops";

type StopRow = Schemas["StopSummary"] & { title: string };

/** The results that come from a tour's recorded stops. Unlike its totals, they follow the filters. */
export function TourResults({ campaign, filters, summary, attributes }: ResponseData): ReactNode {
  const unfiltered = useSummary(campaign, {}).data;
  const total = unfiltered?.groups[0];
  const group = summary.data?.groups[0];
  const tour = group?.tour;
  const coverage = total && <p role="status">{describeCoverage(total, unfiltered.totals.shown)}</p>;
  if (total && !total.tour?.users) return coverage;
  const titles = stopTitlesOf(campaign.engagement?.payload);
  const stat = { campaign, filters, group, total };
  const chart = { campaign, selection: filters.selection, questions: [], metrics: tourMetrics(titles) };
  return (
    <>
      {coverage}
      <div className="stats">
        <CountStat {...stat} metric={USERS} />
        {(["completed", "dismissed"] as const).map((state) => (
          <Stat key={state} label={RATES[state].label} value={formatMetric(RATES[state], group)}>
            {tour && `${formatNumber(tour[state])} of ${plural(tour.users, "user")}`}
            <Change {...stat} metric={RATES[state]} />
          </Stat>
        ))}
      </div>
      <Card
        title="Stops"
        description="Percentages are shares of the users with recorded stops. Seen includes those who left at the stop."
        actions={tour && <Badge>Of {plural(tour.users, "user")}</Badge>}
      >
        <Loaded query={summary}>{() => tour && <StopTable tour={tour} titles={titles} />}</Loaded>
      </Card>
      <Trend {...chart} attributes={attributes} />
      <Comparison {...chart} />
    </>
  );
}

function StopTable({ tour: { users, stops }, titles }: { tour: Schemas["TourSummary"]; titles: string[] }): ReactNode {
  const counts = (Object.keys(STOP_COUNTS) as StopCount[]).map(
    (name): Column<StopRow> => ({
      header: STOP_COUNTS[name],
      isNumeric: true,
      cell: ({ [name]: count }) => (
        <span className={count > 0 ? "nowrap" : "muted"}>
          {formatNumber(count)} {count > 0 && <span className="muted small">({formatPercent(count / users)})</span>}
        </span>
      ),
    }),
  );
  return (
    <>
      <CardTable
        label="Users at each stop"
        columns={[{ header: "Stop", cell: ({ title }) => <span className="user-text">{title}</span> }, ...counts]}
        rows={users > 0 ? stops.map((stop, index) => ({ ...stop, title: `${index + 1}. ${titles[index] ?? ""}` })) : []}
        rowKey={({ title }) => title}
        empty="No users match the filters."
      />
      {stops.some(({ missing }) => missing > 0) && (
        <p className="screen-only">
          <ResponsesLink filter={[`answer.${STOPS}`, "is", "missing"]}>
            List the users who missed a target
          </ResponsesLink>
        </p>
      )}
    </>
  );
}
