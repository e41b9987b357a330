import { type ReactNode, useRef, useState } from "react";
import type { Campaign } from "@/api/types";
import { formatNumber } from "@/lib/format";
import { Button } from "@/ui/Button";
import { Card, Loaded } from "@/ui/Page";
import { Table } from "@/ui/Table";
import type { Selection } from "./filters/filter";
import { PAGE_SIZE, useResponses } from "./queries";
import type { History } from "./questions/history";
import type { ResultQuestion } from "./questions/model";
import { responseColumns } from "./responseColumns";

interface ResponsesProps {
  campaign: Campaign;
  selection: Selection;
  questions: ResultQuestion[];
  history: History;
  total: number | undefined;
}

export function Responses({ campaign, selection, questions, history, total }: ResponsesProps): ReactNode {
  const [cursors, setCursors] = useState<string[]>([]);
  const page = useResponses(campaign, selection, cursors.at(-1));
  const top = useRef<HTMLDivElement>(null);
  const { lines = [], next } = page.data ?? {};
  const offset = cursors.length * PAGE_SIZE;
  const range = `${formatNumber(offset + 1)}–${formatNumber(offset + lines.length)} of ${formatNumber(total)}`;
  function turnTo(target: string[]): void {
    setCursors(target);
    top.current?.focus();
    top.current?.scrollIntoView();
  }
  return (
    <div ref={top} tabIndex={-1} className="result-responses">
      <Card
        title="Responses"
        description={page.isPlaceholderData ? "Loading…" : lines.length > 0 && `${range}, newest first`}
      >
        <Loaded query={page}>
          {() => (
            <Table
              label="Responses"
              columns={responseColumns(lines, questions, history)}
              rows={lines}
              rowKey={({ user, window }) => `${window} ${user}`}
              empty="No responses to show."
            />
          )}
        </Loaded>
        {(next || offset > 0) && (
          <div className="row end">
            <Button disabled={offset === 0} onClick={() => turnTo(cursors.slice(0, -1))}>
              Newer
            </Button>
            <Button disabled={!next || page.isPlaceholderData} onClick={() => next && turnTo([...cursors, next])}>
              Older
            </Button>
          </div>
        )}
      </Card>
    </div>
  );
}
