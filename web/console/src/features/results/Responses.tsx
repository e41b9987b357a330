import { type ReactNode, useRef, useState } from "react";
import type { Campaign } from "@/api/types";
import { formatNumber } from "@/lib/format";
import { Button } from "@/ui/Button";
import { CardTable } from "@/ui/CardTable";
import { Card, Loaded } from "@/ui/Page";
import { EmptyResults } from "./EmptyResults";
import { PAGE_SIZE, useResponses } from "./queries";
import { type ResponseData, ResponseView } from "./ResponseView";
import { responseColumns } from "./responseColumns";

/** The Responses tab. */
export function Responses({ campaign }: { campaign: Campaign }): ReactNode {
  return (
    <div className="stack results">
      <EmptyResults campaign={campaign} />
      <ResponseView campaign={campaign}>
        {(data) => <ResponseList key={JSON.stringify(data.filters.selection)} {...data} />}
      </ResponseView>
    </div>
  );
}

function ResponseList({ campaign, filters, summary, questions, history }: ResponseData): ReactNode {
  const total = summary.data?.groups[0]?.responses;
  const [cursors, setCursors] = useState<string[]>([]);
  const page = useResponses(campaign, filters.selection, cursors.at(-1));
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
            <CardTable
              label="Responses"
              columns={responseColumns(lines, questions, history)}
              rows={lines}
              rowKey={({ user, window }) => `${window} ${user}`}
              empty={filters.isActive ? "No responses match the filters." : "No responses yet."}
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
