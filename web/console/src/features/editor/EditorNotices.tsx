import { type ReactNode, useEffect, useState } from "react";
import { CreationWarnings } from "@/features/campaigns/CreationWarnings";
import { Button } from "@/ui/Button";
import { ErrorNotice, Notice } from "@/ui/Notice";
import { isEndedError } from "./ending";
import { OriginalExclusion } from "./OriginalExclusion";
import { ProblemList } from "./ProblemList";
import { toProblem } from "./problems";
import { ConflictError } from "./save";
import { type EditorState, InvalidFormError } from "./useEditor";
import { hasChanges } from "./work";

export function EditorNotices({ editor, onReload }: { editor: EditorState; onReload: () => void }): ReactNode {
  const { work, saving, steps } = editor;
  const [wasRestored] = useState(() => hasChanges(work));
  const isInvalid = saving.error instanceof InvalidFormError || toProblem(saving.error) !== null;
  const failure = isInvalid || saving.error instanceof ConflictError ? null : saving.error;
  const isExplained = isEndedError(failure) && editor.isGone;
  useEffect(() => {
    // The button that failed can be far below the notice.
    if (failure) scrollTo(0, 0);
  }, [failure]);
  function continueAsNew(): void {
    editor.update((newest) => ({ ...newest, saved: null, attempt: undefined }));
    editor.edit({ id: undefined, again: false });
    saving.reset();
    steps.open("content", "name");
  }
  return (
    <>
      {(work.note || work.original) && (
        <Notice>
          {work.note} <OriginalExclusion editor={editor} />
        </Notice>
      )}
      {work.saved && <CreationWarnings id={editor.id} />}
      {wasRestored && saving.isIdle && (
        <Notice>
          Your unsaved changes were restored.
          {work.attempt && " Your last save or launch got no response and may have succeeded. It is safe to repeat it."}
        </Notice>
      )}
      {editor.hasStorageFailed && (
        <Notice tone="warning">
          This browser cannot store your unsaved changes. Save before you close or reload this tab. If its storage is
          full, discard other unsaved work in the campaign list.
        </Notice>
      )}
      {editor.isSuperseded && (
        <Notice tone="warning">
          <div className="heading">
            Another tab has edited, saved or discarded these changes. If you continue here, this version is kept
            separately.
            <Button onClick={onReload}>Load the newest version</Button>
          </div>
        </Notice>
      )}
      {editor.ending && (
        <Notice tone="warning">
          <div className="heading">
            {editor.ending}
            <Button onClick={continueAsNew}>Continue as a new campaign</Button>
          </div>
        </Notice>
      )}
      {!isExplained && <ErrorNotice error={failure} isWrite />}
      {isInvalid && steps.current !== "review" && <ProblemList editor={editor} tone="danger" />}
    </>
  );
}
