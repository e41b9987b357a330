import { type ReactNode, useState } from "react";
import { formatNumber, formatTime } from "@/lib/format";
import { Segmented } from "@/ui/Field";
import { LineChart } from "@/ui/LineChart";
import { Card } from "@/ui/Page";
import type { ActivityPoint, Metric } from "./activity";
import { formatLatency } from "./metrics";

interface Chart {
  title: string;
  format: (value: number | null | undefined) => string;
  /** Metrics by label. */
  series: Record<string, Metric>;
}

const CHARTS: Chart[] = [
  {
    title: "Throughput per second",
    format: formatNumber,
    series: { Publishes: "publishes", Offers: "offers", "Confirmed acks": "acks" },
  },
  { title: "Ack-to-confirm latency", format: formatLatency, series: { p50: "confirmP50", p99: "confirmP99" } },
  {
    title: "Commit and disk latency",
    format: formatLatency,
    series: { "Commit p99": "commitP99", "Sync p99": "syncP99" },
  },
  { title: "Client connections", format: formatNumber, series: { Open: "connections" } },
];

export function ActivityCharts({ activity }: { activity: ActivityPoint[] }): ReactNode {
  const [view, setView] = useState<"charts" | "tables">("charts");
  const asTable = view === "tables";
  return (
    <>
      <div className="heading">
        <p className="muted">The console records up to ten minutes of activity while it is open.</p>
        <Segmented
          label="Show activity as"
          value={view}
          onChange={setView}
          options={{ charts: "Charts", tables: "Tables" }}
        />
      </div>
      <div className="columns activity">
        {CHARTS.map(({ title, format, series }) => {
          const latest = Object.entries(series).map(
            ([name, metric]) => `${name}: ${format(activity.at(-1)?.[metric])}`,
          );
          const points = (asTable ? activity.toReversed() : activity).map((point) => ({
            label: formatTime(point.at),
            values: Object.values(series).map((metric) => point[metric] ?? null),
          }));
          return (
            <Card key={title} title={title} description={latest.join(" · ")}>
              {points.some(({ values }) => values.some((value) => value !== null)) ? (
                <LineChart
                  label={title}
                  axis="Time"
                  series={Object.keys(series)}
                  height={180}
                  {...{ points, format, asTable }}
                />
              ) : (
                <p className="empty">No measurements yet.</p>
              )}
            </Card>
          );
        })}
      </div>
    </>
  );
}
