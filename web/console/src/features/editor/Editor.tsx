import "./editor.css";
import { type ReactNode, useEffect, useState } from "react";
import { Link } from "react-router";
import { Preview } from "@/features/content/Preview";
import { ChangeListDialog } from "@/features/targeting/ChangeListDialog";
import { humanize } from "@/lib/format";
import { campaignPath } from "@/lib/paths";
import { Button } from "@/ui/Button";
import { Dialog } from "@/ui/Dialog";
import { Page } from "@/ui/Page";
import { ConflictDialog } from "./ConflictDialog";
import { EditorNotices } from "./EditorNotices";
import { StepPanel } from "./StepPanel";
import { ConflictError } from "./save";
import { TestDialog } from "./TestDialog";
import { type EditorState, useEditor } from "./useEditor";
import { STEPS } from "./useSteps";
import type { OpenWork } from "./useWork";
import { hasChanges, isLaunched } from "./work";

interface EditorProps {
  initial: OpenWork;
  /** The key of the work that the URL refers to. */
  urlKey: string;
  onCreated: (id: string) => void;
  onDiscarded: () => void;
  onReload: () => void;
}

export function Editor({ initial, urlKey, onCreated, onDiscarded, onReload }: EditorProps): ReactNode {
  const editor = useEditor(initial);
  const { id, work, definition, saving } = editor;
  const [dialog, setDialog] = useState<"test" | "users" | "discard" | null>(null);
  const close = (): void => setDialog(null);
  // A launch leaves the editor instead.
  const isUrlStale = work.key !== urlKey && !saving.isPending && (saving.isError || !isLaunched(work));
  useEffect(() => {
    if (isUrlStale) onCreated(id);
  }, [isUrlStale, id, onCreated]);

  function onDiscard(): void {
    editor.forget();
    onDiscarded();
  }
  /** Saves a draft first. A launched campaign is only saved from the review. */
  function openSaved(name: "test" | "users"): void {
    if (isLaunched(work)) setDialog(name);
    else if (!saving.isPending) editor.save({ work, isDraft: true, onSaved: () => setDialog(name) });
  }
  const hasSavedList = work.saved?.definition.audience === "listed";
  return (
    <Page
      title={definition.name ?? work.saved?.campaign.id ?? "New campaign"}
      description={describeState(editor)}
      actions={
        <Link className="button" to={work.saved ? campaignPath(id) : "/campaigns"}>
          Close editor
        </Link>
      }
    >
      <Toolbar editor={editor} onTest={() => openSaved("test")} onDiscard={() => setDialog("discard")} />
      <EditorNotices editor={editor} onReload={onReload} />
      <div className="editor-layout">
        <StepPanel editor={editor} onAddUsers={() => openSaved("users")} />
        <div className="editor-preview">
          <EditorPreview editor={editor} />
        </div>
      </div>
      {dialog === "test" && (
        <TestDialog
          campaignId={id}
          variants={work.saved?.definition.variants}
          winner={editor.campaign?.winner}
          hasUnsavedChanges={hasChanges(work)}
          onClose={close}
        />
      )}
      {dialog === "users" && hasSavedList && <ChangeListDialog campaignId={id} change="add" onClose={close} />}
      {dialog === "users" && !hasSavedList && (
        <Dialog title="Publish your changes first" onClose={close}>
          You can add users once the published audience is a list.
        </Dialog>
      )}
      {dialog === "discard" && (
        <Dialog
          title="Discard your changes?"
          action={{ label: "Discard", run: onDiscard, isDangerous: true }}
          onClose={close}
        >
          Everything that you have not saved will be lost.
        </Dialog>
      )}
      {saving.error instanceof ConflictError && work.saved && (
        <ConflictDialog editor={editor} base={work.saved} theirs={saving.error.theirs} onDiscard={onDiscard} />
      )}
    </Page>
  );
}

function describeState({ work, campaign, isGone }: EditorState): string | undefined {
  if (isGone) return undefined;
  if (!isLaunched(work)) return "No one sees this draft until you launch it.";
  return campaign?.state === "ended" ? "Ended." : "Launched. Users see your changes once you publish them.";
}

/** Shows the content that is being edited. On the other steps, the user selects a variant. */
function EditorPreview({ editor: { work, steps, definition, campaign } }: { editor: EditorState }): ReactNode {
  const { engagement, variants, personalize } = definition;
  if (steps.current !== "content")
    return <Preview payload={engagement.payload} settings={{ ...definition, winner: campaign?.winner }} />;
  const { lang } = work.form.experiment.variants[steps.variant]?.edited?.form ?? work.form.content;
  return (
    <Preview
      payload={variants?.[steps.variant]?.payload ?? engagement.payload}
      settings={{ personalize }}
      lang={lang}
    />
  );
}

function Toolbar(props: { editor: EditorState; onTest: () => void; onDiscard: () => void }): ReactNode {
  const { work, steps, saving, save } = props.editor;
  const isChanged = hasChanges(work);
  const isReview = steps.current === "review";
  const status = isChanged ? "Unsaved changes" : saving.isSuccess && !isLaunched(work) && "Draft saved";
  return (
    <div className="editor-bar heading">
      <nav className="tabs" aria-label="Steps">
        {STEPS.map((step) => (
          <Link
            key={step}
            to={steps.linkTo(step)}
            aria-current={step === steps.current ? "step" : undefined}
            onClick={() => scrollTo(0, 0)}
          >
            {humanize(step)}
          </Link>
        ))}
      </nav>
      <div className="row">
        <span className="muted" role="status">
          {saving.isPending ? "Saving…" : status}
        </span>
        {isChanged && (
          <Button variant="ghost" disabled={saving.isPending} onClick={props.onDiscard}>
            Discard changes
          </Button>
        )}
        <Button disabled={saving.isPending} onClick={props.onTest}>
          Send a test
        </Button>
        {isLaunched(work) ? (
          !isReview && (
            <Button variant="primary" onClick={() => steps.open("review")}>
              Review changes
            </Button>
          )
        ) : (
          <Button
            variant={isReview ? undefined : "primary"}
            disabled={saving.isPending}
            onClick={() => save({ work, isDraft: true })}
          >
            Save draft
          </Button>
        )}
      </div>
    </div>
  );
}
