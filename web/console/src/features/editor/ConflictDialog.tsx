import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { revisionsQuery } from "@/api/campaigns";
import { DefinitionDiff } from "@/features/history/DefinitionDiff";
import { type StoredCampaign, withDraft } from "@/features/history/stored";
import { formatDateTime, formatList } from "@/lib/format";
import { Button } from "@/ui/Button";
import { Dialog } from "@/ui/Dialog";
import { ErrorNotice, Notice } from "@/ui/Notice";
import { Card } from "@/ui/Page";
import type { EditorState } from "./useEditor";

interface ConflictDialogProps {
  editor: EditorState;
  /** The version that both edits started from. */
  base: StoredCampaign;
  theirs: StoredCampaign;
  onDiscard: () => void;
}

export function ConflictDialog({ editor, base, theirs, onDiscard }: ConflictDialogProps): ReactNode {
  const { data: revisions = [], error } = useQuery(revisionsQuery(editor.id));
  const isRecreated = theirs.campaign.created_at !== base.campaign.created_at;
  const baseRevision = isRecreated ? 0 : base.campaign.revision;
  const authors = revisions
    .filter(({ revision }) => revision > baseRevision && revision <= theirs.campaign.revision)
    .map(({ by, at }) => (by ? `${by} on ${formatDateTime(at)}` : "an unknown author"));
  const normalizedBase = revisions.find(({ revision }) => revision === baseRevision) ?? base;
  const request = editor.saving.variables;
  // Only a draft is saved immediately, because the review has not shown the effect of replacing their version.
  const needsReview = !request?.isDraft || !theirs.campaign.draft;

  function keepMine(): void {
    const work = editor.update((newest) => ({ ...newest, saved: theirs }));
    editor.saving.reset();
    if (request && !needsReview) editor.save({ ...request, work });
    else editor.steps.open("review");
  }
  return (
    <Dialog
      title="Someone else changed this campaign"
      action={{ label: "Keep mine", run: keepMine }}
      buttons={<Button onClick={onDiscard}>Take theirs</Button>}
      onClose={editor.saving.reset}
      isWide
    >
      <p>
        Choose one version. “Keep mine” undoes their changes, which stay in the history. “Take theirs” discards yours.
      </p>
      {isRecreated && <Notice tone="warning">They deleted the campaign and created another with the same ID.</Notice>}
      {base.campaign.draft && !theirs.campaign.draft && <Notice tone="warning">The campaign has been launched.</Notice>}
      {needsReview && <p>If you keep your version, you review it before users see it.</p>}
      <ErrorNotice error={error} />
      <div className="columns">
        <Card title="Their changes" description={authors.length > 0 && `Saved by ${formatList([...new Set(authors)])}`}>
          <DefinitionDiff label="Their changes" before={normalizedBase.definition} after={theirs.definition} />
        </Card>
        <Card title="Your changes" description="Not saved">
          <DefinitionDiff
            label="Your changes"
            before={base.definition}
            after={withDraft(editor.definition, base.campaign.draft)}
          />
        </Card>
      </div>
    </Dialog>
  );
}
