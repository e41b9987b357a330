import type { ReactNode } from "react";
import { formatNumber, formatPercent } from "@/lib/format";
import type { Tone } from "@/ui/Notice";

export interface Bar {
  label: string;
  count: number;
  note?: string;
  tone?: Tone;
}

/** Shows each count as a share of `total`. */
export function Bars({ bars, total }: { bars: Bar[]; total: number }): ReactNode {
  return (
    <ol className="result-bars">
      {bars.map(({ label, count, note, tone = "info" }, index) => (
        // biome-ignore lint/suspicious/noArrayIndexKey: labels can repeat, and a bar has no state
        <li key={index} className={`tone-${tone}`}>
          <span className="user-text">{label}</span>
          <strong>{formatNumber(count)}</strong>
          <span className="muted">{formatPercent(count / total)}</span>
          <div className="track">
            <div style={{ width: `${(100 * count) / Math.max(1, total)}%` }} />
          </div>
          {note && <p className="muted small">{note}</p>}
        </li>
      ))}
    </ol>
  );
}
