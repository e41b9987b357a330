import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { REFRESH_MS } from "@/api/queryClient";
import { formatDateTime, formatNumber } from "@/lib/format";
import { Button } from "@/ui/Button";
import { CardTable } from "@/ui/CardTable";
import { Badge } from "@/ui/Notice";
import { Card, Loaded } from "@/ui/Page";
import type { Column } from "@/ui/Table";
import { type Reader, readersQuery } from "./queries";

export function ReadersCard({ onDelete }: { onDelete: (reader: Reader) => void }): ReactNode {
  const readers = useQuery({ ...readersQuery, refetchInterval: REFRESH_MS });
  const columns: Column<Reader>[] = [
    { header: "Reader", sortBy: ({ name }) => name, cell: ({ name }) => <strong>{name}</strong> },
    { header: "Last seen", sortBy: (reader) => reader.said_at, cell: (reader) => formatDateTime(reader.said_at) },
    { header: "Backlog", isNumeric: true, sortBy: ({ behind }) => behind, cell: ({ behind }) => formatNumber(behind) },
    {
      header: "Outcome storage used",
      isNumeric: true,
      sortBy: (reader) => reader.held_percent,
      cell: (reader) => (
        <>
          {reader.at_risk && <Badge tone="danger">At risk</Badge>} {reader.held_percent}%
        </>
      ),
    },
    {
      header: "Action",
      cell: (reader) => (
        <Button aria-label={`Delete ${reader.name}`} onClick={() => onDelete(reader)}>
          Delete
        </Button>
      ),
    },
  ];
  return (
    <Card title="Named readers" description="A named reader pulls outcomes from the feed and saves its position.">
      <Loaded query={readers}>
        {(rows) => (
          <CardTable
            label="Readers"
            columns={columns}
            rows={rows}
            rowKey={({ name }) => name}
            empty="No readers yet."
          />
        )}
      </Loaded>
    </Card>
  );
}
