import { type ReactNode, useEffect, useState } from "react";
import { flushSync } from "react-dom";
import { CartesianGrid, LineChart as Chart, Line, Tooltip, XAxis, YAxis } from "recharts";
import { NONE } from "@/lib/format";
import { Table } from "./Table";

/** The number of distinct series colours. */
export const SERIES_MAX = 8;

export interface Point {
  label: string;
  /** One value per series. Null leaves a gap. */
  values: (number | null)[];
}

interface LineChartProps {
  label: string;
  /** The name of the horizontal axis, such as "Month". */
  axis: string;
  series: string[];
  points: Point[];
  format: (value: number) => string;
  domain?: [number, number];
  height?: number;
  /** Shows the same values as a table. */
  asTable?: boolean;
}

const colorOf = (index: number): string => `var(--series-${(index % SERIES_MAX) + 1})`;

/** Fits a card on A4 and Letter paper. */
const PRINT_WIDTH_PX = 650;

/** A chart cannot measure the paper, and the labels of a wide chart would shrink with it. */
function useWidth(): number | "100%" {
  const [isPrinting, setIsPrinting] = useState(false);
  useEffect(() => {
    const abort = new AbortController();
    addEventListener("beforeprint", () => flushSync(() => setIsPrinting(true)), { signal: abort.signal });
    addEventListener("afterprint", () => setIsPrinting(false), { signal: abort.signal });
    return () => abort.abort();
  }, []);
  return isPrinting ? PRINT_WIDTH_PX : "100%";
}

/** A chart whose values can also be read with the arrow keys. */
export function LineChart({
  label,
  axis,
  series,
  points,
  format,
  domain,
  height = 240,
  asTable,
}: LineChartProps): ReactNode {
  const width = useWidth();
  const formatValue = (value: unknown): string => (typeof value === "number" ? format(value) : NONE);
  const lines = series.map((name, index) => ({ name, index, read: (point: Point) => point.values[index] }));
  if (asTable) {
    const columns = lines.map(({ name, read }) => ({
      header: name,
      cell: (point: Point) => formatValue(read(point)),
      isNumeric: true,
    }));
    return (
      <Table
        label={label}
        rows={points}
        rowKey={(_, index) => index}
        columns={[{ header: axis, cell: (point) => point.label }, ...columns]}
      />
    );
  }
  return (
    <div className="chart">
      <Chart
        responsive={width === "100%"}
        width={width}
        height={height}
        data={points}
        aria-label={label}
        margin={{ top: 8, right: 16 }}
      >
        <CartesianGrid vertical={false} stroke="var(--border)" />
        <XAxis
          dataKey="label"
          stroke="var(--muted)"
          tickLine={false}
          axisLine={false}
          minTickGap={32}
          padding={{ left: 16, right: 16 }}
        />
        <YAxis
          width="auto"
          domain={domain}
          allowDecimals={Boolean(domain) || points.some(({ values }) => values.some((value) => (value ?? 0) % 1 !== 0))}
          stroke="var(--muted)"
          tickLine={false}
          axisLine={false}
          tickFormatter={format}
        />
        <Tooltip
          formatter={formatValue}
          isAnimationActive={false}
          contentStyle={{ background: "var(--surface)", borderColor: "var(--border)", borderRadius: 8 }}
        />
        {lines.map(({ name, index, read }) => (
          <Line
            key={index}
            name={name}
            dataKey={read}
            stroke={colorOf(index)}
            fill={colorOf(index)}
            strokeWidth={2}
            dot={{ r: points.length > 40 && points.every((point) => read(point) !== null) ? 0.5 : 3 }}
            isAnimationActive={false}
          />
        ))}
      </Chart>
      {series.length > 1 && (
        <ul className="row legend">
          {lines.map(({ name, index }) => (
            <li key={index}>
              <span style={{ background: colorOf(index) }} /> {name}
            </li>
          ))}
        </ul>
      )}
    </div>
  );
}
