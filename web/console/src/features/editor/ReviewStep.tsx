import type { ReactNode } from "react";
import { useNavigate } from "react-router";
import { hasStatus } from "@/api/errors";
import type { Campaign, Definition } from "@/api/types";
import { asBuiltIn, recordsStops } from "@/features/content/payload";
import { RewordedChoices } from "@/features/content/RewordedChoices";
import { findReworded } from "@/features/content/reworded";
import { withTuning } from "@/features/experiments/tuning";
import { COMPARISON_RESTARTS, restartsComparison } from "@/features/experiments/restart";
import { DefinitionDiff } from "@/features/history/DefinitionDiff";
import { withDraft } from "@/features/history/stored";
import { AudienceEstimate } from "@/features/targeting/AudienceEstimate";
import { RecordCard } from "@/features/targeting/RecordCard";
import { formatDateTime, plural } from "@/lib/format";
import { campaignPath } from "@/lib/paths";
import { Button } from "@/ui/Button";
import { Checkbox } from "@/ui/Field";
import { ErrorNotice, Notice } from "@/ui/Notice";
import { Card } from "@/ui/Page";
import { describeRestart, isEndedError } from "./ending";
import { ProblemList } from "./ProblemList";
import { toProblem } from "./problems";
import { ReviewSummary } from "./ReviewSummary";
import type { EditorState } from "./useEditor";
import { isLaunched } from "./work";

function describeLaunch({ starts_at, engagement, variants }: Definition): string {
  const start = Math.max(starts_at ?? 0, engagement.not_before ?? 0);
  const when = start > Date.now() ? `on ${formatDateTime(start)}` : "immediately";
  const steps = asBuiltIn(engagement.payload)?.kind === "survey" ? "shorten or reorder it" : "add or remove steps";
  const fixed = variants?.length ? `${steps}, or change its variants or weights` : steps;
  return `The campaign starts ${when}. You can then edit, pause or end it, but not ${fixed}.`;
}

/** `result` is the campaign after a dry run of the changes. */
function describePublish(campaign: Campaign, result: Campaign | undefined): string {
  const { state, engagement, totals } = campaign;
  if (state === "ended") {
    return result && result.state !== "ended"
      ? "The campaign has ended. Publishing these changes restarts it."
      : describeRestart(campaign);
  }
  if (engagement?.settle_on === "shown") return "Users who are viewing it keep the old content until they close it.";
  if (totals.open === 0) return "The changes apply immediately.";
  return `It updates immediately for the ${plural(totals.open, "user who has", "users who have")} it open. Their answers are kept.`;
}

function describeMarks(count: number, asksAgain: boolean): string {
  const marked = `${plural(count, "user is", "users are")} marked as finished.`;
  if (asksAgain) return `${marked} “Ask finished users again” applies to them too.`;
  return `${marked} They do not get the campaign until it repeats, and no estimate of the audience subtracts them.`;
}

export function ReviewStep({ editor }: { editor: EditorState }): ReactNode {
  const { id, work, campaign, definition, dryRun, saving } = editor;
  const navigate = useNavigate();
  const launched = isLaunched(work) ? work.saved : null;
  const publish = (): void => editor.save({ work, isDraft: false, onSaved: () => navigate(campaignPath(id)) });
  const collects = (one: Definition): boolean =>
    asBuiltIn(one.engagement.payload)?.kind === "survey" || recordsStops(one);
  const isLinkOnly = definition.automatic === false && !definition.on_request;
  const markedCount = campaign?.totals.imported ?? 0;
  const description =
    launched && campaign ? describePublish(campaign, dryRun.data?.campaign) : describeLaunch(definition);
  // Publishing resolves a conflict in its own dialog, and the campaign's state explains an ending.
  const isExplained =
    toProblem(dryRun.error) || hasStatus(dryRun.error, 412) || isEndedError(dryRun.error) || editor.isGone;
  return (
    <>
      <Card
        title={launched ? "Ready to publish?" : "Ready to launch?"}
        description={editor.ending ? undefined : description}
      >
        {launched && (
          <Checkbox
            label="Ask finished users again"
            hint="Users who completed or dismissed the campaign get it once more."
            value={work.form.again}
            onChange={(again) => editor.edit({ again })}
          />
        )}
        {launched && editor.isLocked && (
          <RewordedChoices
            choices={findReworded(launched.definition, definition)}
            keepsAnswers={work.form.keepsAnswers ?? false}
            onChange={(keepsAnswers) => editor.edit({ keepsAnswers })}
          />
        )}
        <Button variant="primary" disabled={saving.isPending || dryRun.isFetching} onClick={publish}>
          {launched ? "Publish changes" : "Launch"}
        </Button>
      </Card>
      {isLinkOnly && !launched && (
        <Notice>It is not shown in your app. After the launch, press Share to create personal links.</Notice>
      )}
      {launched && editor.isLocked && !campaign?.winner && restartsComparison(launched.definition, definition) && (
        <Notice tone="warning">{COMPARISON_RESTARTS}</Notice>
      )}
      <ProblemList editor={editor} tone="danger" />
      <ProblemList editor={editor} tone="warning" />
      {!isExplained && <ErrorNotice error={dryRun.error} />}
      {launched && (
        <Card title="Changes">
          <DefinitionDiff
            label="Changes to publish"
            before={withDraft(launched.definition, false)}
            after={withDraft(definition, false)}
          />
        </Card>
      )}
      <RecordCard
        form={work.form.targeting}
        isAsked={collects(definition) && !(launched && collects(launched.definition))}
        onChange={(targeting) => editor.edit({ targeting })}
      />
      <ReviewSummary
        id={id}
        winner={campaign?.winner}
        definition={withTuning(definition, dryRun.data?.campaign.goal?.tuning)}
      />
      {!isLinkOnly && <AudienceEstimate definition={definition} />}
      {markedCount > 0 && <Notice>{describeMarks(markedCount, Boolean(launched && work.form.again))}</Notice>}
    </>
  );
}
