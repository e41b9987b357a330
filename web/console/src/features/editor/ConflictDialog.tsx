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
import { type Merge, mergeEdits } from "./merge";
import type { EditorState } from "./useEditor";
import { rebaseWork, type Work } from "./work";

interface ConflictDialogProps {
  editor: EditorState;
  /** The version that both edits started from. */
  base: StoredCampaign;
  theirs: StoredCampaign;
  onDiscard: () => void;
}

/** Returns the label of the button that merges the versions, if that is possible, and what it does. */
function describeMerge({ conflicts, keepsTheirs }: Merge): { label?: string; text: string } {
  if (conflicts.length === 0)
    return { label: "Keep both", text: "Your changes do not conflict, so you can keep both." };
  const text = `You both changed ${formatList(conflicts.map((label) => `“${label}”`))}.`;
  if (!keepsTheirs) return { text };
  return { label: "Combine", text: `${text} “Combine” uses your version of that, and keeps their other changes.` };
}

export function ConflictDialog({ editor, base, theirs, onDiscard }: ConflictDialogProps): ReactNode {
  const { data: revisions = [], error, isFetching } = useQuery(revisionsQuery(editor.id));
  const isRecreated = theirs.campaign.created_at !== base.campaign.created_at;
  const baseRevision = isRecreated ? 0 : base.campaign.revision;
  const authors = revisions
    .filter(({ revision }) => revision > baseRevision && revision <= theirs.campaign.revision)
    .map(({ by, at }) => (by ? `${by} on ${formatDateTime(at)}` : "an unknown author"));
  const normalizedBase = revisions.find(({ revision }) => revision === baseRevision) ?? base;
  const request = editor.saving.variables;
  // Only a draft is saved immediately, because the review has not shown the effect of replacing their version.
  const needsReview = !request?.isDraft || !theirs.campaign.draft;

  const merge = mergeEdits(
    { before: base.definition, after: editor.definition },
    { before: normalizedBase.definition, after: theirs.definition },
  );
  const offer: ReturnType<typeof describeMerge> = isRecreated ? { text: "Choose one version." } : describeMerge(merge);

  function resolve(change: (work: Work) => Work): void {
    const work = editor.update(change);
    editor.saving.reset();
    if (request && !needsReview) editor.save({ ...request, work });
    else editor.steps.open("review");
  }
  const keepMine = (): void => resolve((work) => ({ ...work, saved: theirs }));
  const keepMerged = (): void => resolve((work) => rebaseWork(work, merge.definition, theirs));
  const action = offer.label
    ? { label: offer.label, run: keepMerged }
    : { label: "Keep mine", run: keepMine, isDangerous: true };
  return (
    <Dialog
      title="Someone else changed this campaign"
      // The revisions can change what the button does.
      action={{ ...action, isDisabled: isFetching }}
      buttons={
        <>
          <Button onClick={onDiscard}>Take theirs</Button>
          {offer.label && <Button onClick={keepMine}>Keep mine</Button>}
        </>
      }
      onClose={editor.saving.reset}
      isWide
    >
      <p>{offer.text} “Keep mine” undoes all their changes, which stay in the history. “Take theirs” discards yours.</p>
      {isRecreated && <Notice tone="warning">They deleted the campaign and created another with the same ID.</Notice>}
      {base.campaign.draft && !theirs.campaign.draft && <Notice tone="warning">The campaign has been launched.</Notice>}
      {needsReview && <p>If you keep your changes, you review them before users see them.</p>}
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
