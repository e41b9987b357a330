import { type ReactNode, useState } from "react";
import { formatNumber } from "@/lib/format";
import { Button } from "@/ui/Button";
import { TextField } from "@/ui/Field";
import { Notice } from "@/ui/Notice";
import { OUTCOME_LABELS } from "./labels";
import { OutcomeTable } from "./OutcomeTable";
import { useLiveFeed } from "./useLiveFeed";

export function LiveOutcomes(): ReactNode {
  const [isPaused, setPaused] = useState(false);
  const [search, setSearch] = useState("");
  const { rows, count, error, hasGap } = useLiveFeed(isPaused);
  const found = rows.filter(({ user, id, outcome, device }) =>
    [user, id, OUTCOME_LABELS[outcome], device].some((text) =>
      text?.toLowerCase().includes(search.trim().toLowerCase()),
    ),
  );
  const empty = count ? "No outcomes match the filter." : "New outcomes appear here as they happen.";
  return (
    <div className="card stack">
      <div className="heading">
        <TextField type="search" label="Filter" hideLabel placeholder="Filter" value={search} onChange={setSearch} />
        <div className="row muted">
          {isPaused && "Paused. "}
          {count === undefined ? "Connecting…" : `${formatNumber(count)} received`}
          {(count ?? 0) > rows.length && `, showing the last ${rows.length}`}
          <Button onClick={() => setPaused(!isPaused)}>{isPaused ? "Resume" : "Pause"}</Button>
        </div>
      </div>
      {error && !isPaused && <Notice tone="warning">The feed was interrupted: {error.message}. Reconnecting…</Notice>}
      {hasGap && <Notice tone="warning">Some outcomes are missing here, because this page fell too far behind.</Notice>}
      <OutcomeTable label="Live outcomes" rows={found} empty={empty} />
    </div>
  );
}
