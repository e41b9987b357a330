import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useEffect, useState } from "react";
import { useCaller } from "@/api/caller";
import { revisionsQuery } from "@/api/campaigns";
import type { Campaign, Revision } from "@/api/types";
import { formatDateTime } from "@/lib/format";
import { Button } from "@/ui/Button";
import { Badge, Notice } from "@/ui/Notice";
import { Card, Loaded } from "@/ui/Page";
import { ApplyDialog } from "./ApplyDialog";
import { DefinitionDiff } from "./DefinitionDiff";
import { isEditable } from "./stored";

export function History({ campaign }: { campaign: Campaign }): ReactNode {
  const canRestore = useCaller().canEdit && isEditable(campaign);
  const query = useQuery(revisionsQuery(campaign.id));
  const [selected, setSelected] = useState<Revision | null>(null);
  const [restored, setRestored] = useState<Revision | null>(null);
  // The list can be large, so it is not polled.
  // biome-ignore lint/correctness/useExhaustiveDependencies: runs after each new revision
  useEffect(() => void query.refetch({ cancelRefetch: false }), [campaign.revision]);
  function finish(): void {
    setRestored(selected);
    setSelected(null);
  }
  return (
    <div className="stack">
      {restored && <Notice tone="good">Restored revision {restored.revision}.</Notice>}
      <Loaded query={query}>
        {(revisions) =>
          revisions.map((revision, index) => (
            <RevisionCard key={revision.revision} revision={revision} previous={revisions[index + 1]}>
              {index === 0 && <Badge tone="info">Current</Badge>}
              {index > 0 && canRestore && <Button onClick={() => setSelected(revision)}>Restore</Button>}
            </RevisionCard>
          ))
        }
      </Loaded>
      {selected && (
        <ApplyDialog
          title={`Restore revision ${selected.revision}?`}
          actionLabel="Restore"
          id={campaign.id}
          definition={selected.definition}
          replacedAt={query.data?.find(({ revision }) => revision === selected.revision + 1)?.at ?? selected.at}
          onApplied={finish}
          onClose={() => setSelected(null)}
        />
      )}
    </div>
  );
}

function RevisionCard(props: { revision: Revision; previous?: Revision; children: ReactNode }): ReactNode {
  const { revision, by, at, definition } = props.revision;
  const creation = definition.draft ? "Created as a draft." : "Created and launched.";
  return (
    <Card
      title={`Revision ${revision}`}
      description={by ? `Saved by ${by} on ${formatDateTime(at)}` : "The author and time were not recorded."}
      actions={props.children}
    >
      {props.previous ? (
        <DefinitionDiff label="Changes" before={props.previous.definition} after={definition} />
      ) : (
        <p>{revision === 1 ? creation : "Earlier revisions are no longer stored."}</p>
      )}
    </Card>
  );
}
