import "./experiments.css";
import type { ReactNode } from "react";
import type { Campaign } from "@/api/types";
import { formatUtcDateTime, formatNumber, humanize, plural } from "@/lib/format";
import { CardTable } from "@/ui/CardTable";
import { Badge, Notice } from "@/ui/Notice";
import { Card, Loaded } from "@/ui/Page";
import { type Column, numberColumn } from "@/ui/Table";
import { ShipWinnerButton } from "./ExperimentActions";
import { type Experiment, hasExperiment, useExperiment, type VariantResult } from "./queries";
import { describeGoal, describeWithin, formatShare } from "./variants";
import { describeMissing, describeVerdict, formatPoints, formatRange } from "./verdict";

const TONES = { better: "good", worse: "danger", undecided: "neutral" } as const;

export function ExperimentCard({ campaign }: { campaign: Campaign }): ReactNode {
  const query = useExperiment(campaign);
  if (!hasExperiment(campaign)) return null;
  const goal = campaign.goal ? `Goal: ${describeGoal(campaign.goal)}.` : "There is no goal, so there is no verdict.";
  return (
    <Card title={campaign.variants?.length ? "Experiment" : "Conversions"} description={goal}>
      <Loaded query={query}>{(experiment) => <Report campaign={campaign} experiment={experiment} />}</Loaded>
    </Card>
  );
}

function Report({ campaign, experiment }: { campaign: Campaign; experiment: Experiment }): ReactNode {
  const { goal, variants } = campaign;
  const isFinal = Boolean(experiment.winner || campaign.archived_at);
  const control = variants?.find((variant) => variant.control);
  const rows = experiment.variants.map((row) => ({
    ...row,
    name: row.id === control?.id ? "the control group" : `variant ${row.id}`,
  }));
  const baseline = goal && rows.length > 1 && rows.find(({ id }) => id === experiment.baseline);
  const waiting = rows.reduce((sum, { assigned, matured }) => sum + assigned - matured, 0);
  // An edit of a variant restarts the comparison, but `assigned` keeps the earlier users.
  const mayHaveRestarted = baseline && campaign.revision > 1;
  const reason = `${isFinal ? "" : " yet"}${mayHaveRestarted ? ", or qualified before the last edit of a variant" : ""}`;
  const extent = Math.max(...rows.flatMap(({ interval }) => interval ?? []).map(Math.abs));
  const columns: (Column<VariantResult> | false)[] = [
    rows.length > 1 && { header: "Variant", cell: ({ id }) => (id === control?.id ? "Control group" : id) },
    numberColumn("Assigned", ({ assigned }) => assigned),
    numberColumn("Shown", ({ shown }) => shown),
    Boolean(goal) && numberColumn("Converted", ({ converted }) => converted),
    Boolean(goal) && { header: "Rate", isNumeric: true, cell: (row) => <Rate {...row} /> },
    Boolean(baseline) && {
      header: "Difference in points, with its 95% interval",
      cell: (row) => (row === baseline ? <span className="muted">Baseline</span> : <Plot {...row} extent={extent} />),
    },
    Boolean(baseline) && {
      header: "Verdict",
      cell: (row) =>
        row !== baseline && row.verdict && <Badge tone={TONES[row.verdict]}>{humanize(row.verdict)}</Badge>,
    },
  ];
  return (
    <>
      {experiment.sample_ratio_mismatch && (
        <Notice tone="warning">
          <strong>Sample ratio mismatch.</strong> The numbers of assigned users do not fit the weights, so the
          comparison may be biased. Find the cause before you act on it.
        </Notice>
      )}
      {experiment.winner && (
        <Notice>
          Variant {experiment.winner} was shipped as the winner on {formatUtcDateTime(experiment.decided_at ?? 0)}.
          These results are final.
        </Notice>
      )}
      <div className="heading">
        {baseline && (
          <div>
            <p className="experiment-verdict">{describeVerdict(baseline, rows)}</p>
            {!isFinal && describeMissing(rows).map((sentence) => <p key={sentence}>{sentence}</p>)}
          </div>
        )}
        <ShipWinnerButton campaign={campaign} experiment={experiment} />
      </div>
      <CardTable label="Conversions" columns={columns} rows={rows} rowKey={(_, index) => index} />
      {goal && (
        <p className="muted small">
          Users count once they have had {describeWithin(goal)} to convert, whether or not they saw the campaign.{" "}
          {waiting > 0 && `${plural(waiting, "user does", "users do")} not count${reason}. `}
          Filters do not apply here.
        </p>
      )}
      {experiment.crossed > 0 && (
        <p className="muted small">
          {plural(experiment.crossed, "user")} had different variants before and after signing in. Each counts under the
          first one.
        </p>
      )}
    </>
  );
}

function Rate({ assigned, converted, matured, matured_converted }: VariantResult): ReactNode {
  const [part, total] = matured > 0 ? [matured_converted, matured] : [converted, assigned];
  return (
    <>
      <strong>{formatShare(part, total)}</strong>
      <div className="muted small nowrap">
        {formatNumber(part)} of {formatNumber(total)}
        {matured === 0 && " so far"}
      </div>
    </>
  );
}

/** Plots an interval on an axis from `-extent` to `extent`. The vertical line marks no difference. */
function Plot({ difference, interval, verdict, extent }: VariantResult & { extent: number }): ReactNode {
  if (!interval || difference == null) return <span className="muted">Too few users</span>;
  const x = (value = 0): string => `${50 + (46 * value) / extent}%`;
  return (
    <div className="experiment-plot" data-verdict={verdict}>
      <svg role="img" aria-label={`Interval from ${formatRange(interval)} points`}>
        <line x1="0" x2="100%" y1="12" y2="12" />
        <line x1="50%" x2="50%" y1="0" y2="24" />
        <line className="interval" x1={x(interval[0])} x2={x(interval[1])} y1="12" y2="12" />
        <circle cx={x(difference)} cy="12" r="5" />
      </svg>
      <strong>{formatPoints(difference)}</strong> <span className="muted small">({formatRange(interval)})</span>
    </div>
  );
}
