import type { ReactNode } from "react";
import { asBuiltIn } from "@/features/content/payload";
import { hasExclusion, toggleExclusion } from "@/features/targeting/exclusion";
import { Checkbox } from "@/ui/Field";
import type { EditorState } from "./useEditor";

const VIEWERS = {
  label: "Exclude users who saw the original",
  verb: "has not seen",
  advice: "The rule also holds after you end the original.",
};
/** A user who is partway through a tour still needs one. */
const FINISHERS = {
  label: "Exclude users who completed or dismissed the original",
  verb: "has not completed or dismissed",
  advice: "Users who are partway start this copy from its first stop, so end the original.",
};

/** Offers to keep a copy from the users who have had its original. */
export function OriginalExclusion({ editor: { work, definition, edit } }: { editor: EditorState }): ReactNode {
  if (!work.original) return null;
  const { targeting } = work.form;
  const { id, hasHistory } = work.original;
  const { label, verb, advice } = asBuiltIn(work.base.engagement.payload)?.kind === "tour" ? FINISHERS : VIEWERS;
  const isExcluded = hasExclusion(targeting.audience, { id, verb });
  const audience = hasHistory && toggleExclusion(targeting.audience, { id, verb });
  function describe(): string {
    if (isExcluded) {
      const requests = definition.on_request ? " Excluded users cannot open the copy on request either." : "";
      return `This is a rule under Audience.${requests} ${advice} The original cannot be archived or deleted until this copy has ended.`;
    }
    const effect = "Users who completed or dismissed the original get this copy too.";
    if (!hasHistory) return `${effect} An archived or deleted campaign has no record of them.`;
    return audience
      ? `${effect} Archiving the original would erase who they are, so you could not exclude them later.`
      : `${effect} To exclude them, send it to everyone or to users who match valid rules.`;
  }
  return (
    <Checkbox
      label={label}
      hint={describe()}
      disabled={!audience}
      value={isExcluded}
      onChange={() => audience && edit({ targeting: { ...targeting, audience } })}
    />
  );
}
