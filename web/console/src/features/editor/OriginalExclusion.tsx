import type { ReactNode } from "react";
import { excludesViewers, toggleViewers } from "@/features/targeting/exclusion";
import { Checkbox } from "@/ui/Field";
import type { EditorState } from "./useEditor";

const EXCLUDED_HINT =
  "This is a rule under Audience. Pause the original. If you end it, users who have not finished it get this copy, and if you delete it, everyone does.";

/** Offers to keep a copy from the users who saw its original. */
export function OriginalExclusion({ editor: { work, edit } }: { editor: EditorState }): ReactNode {
  if (!work.original) return null;
  const { targeting } = work.form;
  const { id, hasHistory } = work.original;
  const isExcluded = excludesViewers(targeting.audience, id);
  const audience = hasHistory && toggleViewers(targeting.audience, id);
  function describe(): string {
    if (isExcluded) return EXCLUDED_HINT;
    const effect = "Users who completed or dismissed the original get this copy too.";
    if (!hasHistory) return `${effect} An archived or deleted campaign has no record of them.`;
    return audience ? effect : `${effect} To exclude them, send it to everyone or to users who match valid rules.`;
  }
  return (
    <Checkbox
      label="Exclude users who saw the original"
      hint={describe()}
      disabled={!audience}
      value={isExcluded}
      onChange={() => audience && edit({ targeting: { ...targeting, audience } })}
    />
  );
}
