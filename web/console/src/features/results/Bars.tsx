import type { ReactNode } from "react";
import { formatNumber, formatPercent } from "@/lib/format";
import type { Tone } from "@/ui/Notice";
import type { Filter } from "./filters/filter";
import { ResponsesLink } from "./filters/ResponsesLink";

export interface Bar {
  label: string;
  count: number;
  note?: string;
  tone?: Tone;
  /** Selects the responses that the bar counts. */
  filter?: Filter;
}

/** Shows each count as a share of `total`. If the total is unknown, it shows no percentages. */
export function Bars({ bars, total }: { bars: Bar[]; total: number | null }): ReactNode {
  const longest = Math.max(1, total ?? 0, ...bars.map(({ count }) => count));
  return (
    <ol className="result-bars">
      {bars.map(({ label, count, note, filter, tone = "info" }, index) => (
        // biome-ignore lint/suspicious/noArrayIndexKey: labels can repeat, and a bar has no state
        <li key={index} className={`tone-${tone}`}>
          <span className="user-text">
            {filter && count > 0 ? <ResponsesLink filter={filter}>{label}</ResponsesLink> : label}
          </span>
          <strong>{formatNumber(count)}</strong>
          {total !== null && <span className="muted">{formatPercent(count / total)}</span>}
          <div className="track">
            <div style={{ width: `${(100 * count) / longest}%` }} />
          </div>
          {note && <p className="muted small">{note}</p>}
        </li>
      ))}
    </ol>
  );
}
