import "./outcomes.css";
import type { ReactNode } from "react";
import { Link } from "react-router";
import type { Schemas } from "@/api/types";
import { AnswerList } from "@/features/results/AnswerList";
import { formatTimestamp, humanize } from "@/lib/format";
import { userPath } from "@/lib/paths";
import { CardTable } from "@/ui/CardTable";
import { Badge, type Tone } from "@/ui/Notice";
import type { Column } from "@/ui/Table";
import { outcomeId } from "./cursor";
import type { Outcome } from "./feed";
import { OUTCOME_LABELS } from "./labels";

const UNFOLDED_LENGTH_MAX = 400;
const TONES: Record<string, Tone> = { completed: "good", step: "info", expired: "warning", dropped: "danger" };

/** The columns that the feed shares with a delivery's timeline. */
export const EVENT_COLUMNS: Column<Schemas["Event"]>[] = [
  { header: "Time", cell: ({ at }) => <span className="nowrap">{formatTimestamp(at)}</span> },
  {
    header: "Outcome",
    cell: ({ outcome, reason }) => (
      <>
        <Badge tone={TONES[outcome]}>{OUTCOME_LABELS[outcome] ?? outcome}</Badge> {reason && humanize(reason)}
      </>
    ),
  },
  { header: "Step", cell: ({ step }) => step || null },
  { header: "Device", cell: ({ device }) => device },
];

const COLUMNS: Column<Outcome>[] = [
  ...EVENT_COLUMNS,
  {
    header: "User",
    cell: ({ user }) =>
      user ? (
        <Link className="outcome-user" to={userPath(user)}>
          {user}
        </Link>
      ) : (
        <em>Erased user</em>
      ),
  },
  { header: "Campaign or message", cell: ({ id, variant }) => (variant ? `${id} (variant ${variant})` : id) },
  { header: "Answers", cell: ({ data }) => data != null && <Answers data={data} /> },
];

export function OutcomeTable(props: { label: string; rows: Outcome[]; empty: string }): ReactNode {
  return <CardTable columns={COLUMNS} rowKey={(row) => outcomeId(row.cursor)} {...props} />;
}

function Answers({ data }: { data: unknown }): ReactNode {
  const list = (
    <div className="outcome-answers">
      <AnswerList data={data} />
    </div>
  );
  if (JSON.stringify(data).length <= UNFOLDED_LENGTH_MAX) return list;
  return (
    <details>
      <summary>Long answer</summary>
      {list}
    </details>
  );
}
