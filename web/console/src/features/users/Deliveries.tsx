import { type ReactNode, useState } from "react";
import { useCaller } from "@/api/caller";
import { api } from "@/api/client";
import type { Schemas } from "@/api/types";
import { formatDateTime, formatList, formatNumber, humanize } from "@/lib/format";
import { Button } from "@/ui/Button";
import { CardTable } from "@/ui/CardTable";
import { Badge } from "@/ui/Notice";
import { Card, Loaded } from "@/ui/Page";
import { Pager } from "@/ui/Pager";
import type { Column } from "@/ui/Table";
import { TimelineDialog, WithdrawDialog } from "./DeliveryDialogs";
import { useUserQuery } from "./queries";

type Delivery = Schemas["DeliveryAnswer"];

const WAITS: Record<Schemas["WaitsFor"], string> = {
  not_before: "Not due",
  snooze: "Snoozed",
  spacing: "Waiting for its group's spacing",
  group: "Waiting for another delivery of its group",
  cap: "Held back by the global cap",
  app: "Waiting for its page or for the app",
};

const isOpen = ({ state }: Delivery): boolean => ["queued", "offered", "shown", "in_progress"].includes(state);
const keyOf = ({ id, window, device }: Delivery): string => JSON.stringify([id, window, device]);

function explainState({ reason, waits, holders }: Delivery): string {
  if (reason) return humanize(reason);
  if (waits) return WAITS[waits.for] + (waits.until ? ` until ${formatDateTime(waits.until)}` : "");
  return holders?.length ? `On ${formatList(holders)}` : "";
}

const COLUMNS: Column<Delivery>[] = [
  {
    header: "Campaign or message",
    sortBy: ({ id }) => id,
    cell: ({ id, device }) => (device ? `${id} on ${device}` : id),
  },
  {
    header: "State",
    sortBy: ({ state }) => state,
    cell: (row) => (
      <>
        <Badge tone={isOpen(row) ? "info" : "neutral"}>{humanize(row.state)}</Badge> {explainState(row)}
      </>
    ),
  },
  { header: "Step", isNumeric: true, cell: ({ step, steps }) => `${step} of ${steps}` },
  { header: "Offers", isNumeric: true, cell: ({ offers }) => formatNumber(offers) },
  ...(["published", "expires", "settled"] as const).map((name) => ({
    header: name === "settled" ? "Finished" : humanize(name),
    isNumeric: true,
    sortBy: (row: Delivery) => row[`${name}_at`],
    cell: (row: Delivery) => formatDateTime(row[`${name}_at`]),
  })),
];

export function Deliveries({ user }: { user: string }): ReactNode {
  const { isAdmin } = useCaller();
  const [starts, setStarts] = useState<string[]>([]);
  const [timelineId, setTimelineId] = useState<string | null>(null);
  const [withdrawId, setWithdrawId] = useState<string | null>(null);
  const after = starts.at(-1);
  const query = useUserQuery(user, `deliveries ${after}`, ({ params, signal }) =>
    api.GET("/v1/users/{user}/engagements", { params: { ...params, query: { after } }, signal }),
  );
  const actions = (row: Delivery): ReactNode => (
    <span className="nowrap">
      <Button aria-label={`Timeline of ${row.id}`} onClick={() => setTimelineId(row.id)}>
        Timeline
      </Button>{" "}
      {isAdmin && (
        <Button aria-label={`Withdraw ${row.id}`} disabled={!isOpen(row)} onClick={() => setWithdrawId(row.id)}>
          Withdraw
        </Button>
      )}
    </span>
  );
  const columns = [...COLUMNS, { header: "Actions", cell: actions }];
  const next = query.data?.cursor;
  const pager = (after || next) && <Pager starts={starts} next={next} onChange={setStarts} isOldestFirst />;
  return (
    <Card title="Deliveries" actions={pager}>
      <Loaded query={query}>
        {({ deliveries }) => (
          <CardTable
            label="Deliveries"
            columns={columns}
            rows={deliveries}
            rowKey={keyOf}
            empty="No recent deliveries."
          />
        )}
      </Loaded>
      {timelineId && <TimelineDialog user={user} id={timelineId} onClose={() => setTimelineId(null)} />}
      {withdrawId && <WithdrawDialog user={user} id={withdrawId} onClose={() => setWithdrawId(null)} />}
    </Card>
  );
}
