import { formatNumber } from "@/lib/format";
import type { Column } from "@/ui/Table";

export function numberColumn<Row>(
  header: string,
  read: (row: Row) => number | null | undefined,
  format = formatNumber,
): Column<Row> {
  return { header, isNumeric: true, sortBy: read, cell: (row) => format(read(row)) };
}
