import { Trash2 } from "lucide-react";
import { type ReactNode, useRef, useState } from "react";
import { useCaller } from "@/api/caller";
import type { Campaign } from "@/api/types";
import { formatNumber, plural } from "@/lib/format";
import { Button, IconButton } from "@/ui/Button";
import { CardTable } from "@/ui/CardTable";
import { Checkbox } from "@/ui/Field";
import { Notice } from "@/ui/Notice";
import { Card, Loaded } from "@/ui/Page";
import { DeleteResponsesDialog } from "./DeleteResponsesDialog";
import { EmptyResults } from "./EmptyResults";
import { PAGE_SIZE, type ResponseLine, useResponses } from "./queries";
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

const keyOf = ({ user, window }: ResponseLine): string => `${window} ${user}`;

function ResponseList(data: ResponseData): ReactNode {
  const { campaign, filters, summary, commentFields } = data;
  const total = summary.data?.groups[0]?.responses;
  const [cursors, setCursors] = useState<string[]>([]);
  const page = useResponses(campaign, filters.selection, {
    after: cursors.at(-1),
    hasTopics: commentFields.length > 0,
  });
  const top = useRef<HTMLDivElement>(null);
  const { lines = [], next } = page.data ?? {};
  // Deletions have emptied the last page. An empty page from the cache may be outdated, so its reload decides.
  const isPastEnd = cursors.length > 0 && page.data?.lines.length === 0;
  if (isPastEnd && !page.isPlaceholderData && !page.isFetching) setCursors(cursors.slice(0, -1));
  const noResponses = filters.isActive ? "No responses match the filters." : "No responses yet.";
  const offset = cursors.length * PAGE_SIZE;
  const range = `${formatNumber(offset + 1)}–${formatNumber(offset + lines.length)} of ${formatNumber(total)}`;
  const canDelete = useCaller().canEdit && !campaign.deleted_at;
  const [selectedKeys, setSelectedKeys] = useState<string[]>([]);
  const selected = lines.filter((line) => selectedKeys.includes(keyOf(line)));
  const [linesToDelete, setLinesToDelete] = useState<ResponseLine[] | null>(null);
  const [deleted, setDeleted] = useState(0);
  function turnTo(target: string[]): void {
    setSelectedKeys([]);
    setCursors(target);
    top.current?.focus();
    top.current?.scrollIntoView();
  }
  function closeDialog(count: number): void {
    setLinesToDelete(null);
    setDeleted(count);
    if (count === linesToDelete?.length) setSelectedKeys([]);
    // The button that opened the dialog is about to disappear.
    if (count > 0) requestAnimationFrame(() => top.current?.focus({ preventScroll: true }));
  }
  function renderControls(line: ResponseLine): ReactNode {
    const key = keyOf(line);
    const others = selectedKeys.filter((other) => other !== key);
    return (
      <>
        <input
          type="checkbox"
          aria-label={`Select the response of ${line.user}`}
          checked={selectedKeys.includes(key)}
          onChange={({ target }) => setSelectedKeys(target.checked ? [...others, key] : others)}
        />
        <IconButton icon={Trash2} label="Delete response" onClick={() => setLinesToDelete([line])} />
      </>
    );
  }
  const actions = canDelete && lines.length > 0 && (
    <>
      {selected.length > 0 && (
        <Button variant="danger" onClick={() => setLinesToDelete(selected)}>
          Delete {selected.length} selected
        </Button>
      )}
      <Checkbox
        label="Select all on this page"
        value={selected.length === lines.length}
        onChange={(isOn) => setSelectedKeys(isOn ? lines.map(keyOf) : [])}
      />
    </>
  );
  return (
    <div ref={top} tabIndex={-1} className="result-responses">
      <Card
        title="Responses"
        description={page.isPlaceholderData ? "Loading…" : lines.length > 0 && `${range}, newest first`}
        actions={actions}
      >
        {deleted > 0 && <Notice tone="good">Deleted {plural(deleted, "response")}.</Notice>}
        <Loaded query={page}>
          {() => (
            <CardTable
              label="Responses"
              columns={responseColumns(lines, data, canDelete ? renderControls : undefined)}
              rows={lines}
              rowKey={keyOf}
              empty={isPastEnd ? "Loading…" : noResponses}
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
      {linesToDelete && <DeleteResponsesDialog id={campaign.id} lines={linesToDelete} onClose={closeDialog} />}
    </div>
  );
}
