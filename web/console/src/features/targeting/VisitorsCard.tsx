import type { ReactNode } from "react";
import { useCaller } from "@/api/caller";
import { scriptTag } from "@/lib/snippets";
import { CopyableText } from "@/ui/Button";
import { Checkbox } from "@/ui/Field";
import { Notice } from "@/ui/Notice";
import { OptionalCard } from "@/ui/Optional";
import type { TargetingStepProps } from "./form";

export function VisitorsCard({ form, onChange, definition }: TargetingStepProps): ReactNode {
  const { public_url } = useCaller();
  const hasVariants = Boolean(definition.variants?.length);
  return (
    <OptionalCard title="Visitors" isSet={form.visitors}>
      <Checkbox
        label="Also show to signed-out visitors"
        hint={
          hasVariants
            ? "A campaign with variants cannot be shown to visitors."
            : "Anyone can then see it. Each browser counts as one user."
        }
        disabled={hasVariants && !form.visitors}
        value={form.visitors ?? false}
        onChange={(isOn) => onChange({ ...form, visitors: isOn || undefined })}
      />
      {form.visitors && (
        <>
          <VisitorsDisabled />
          {form.audience.kind !== "everyone" && (
            <Notice tone="warning">
              Visitors must be in the audience too. They have no attributes or login details, and are on no list.
            </Notice>
          )}
          <p className="muted">
            Add this tag to your public pages, and their origin to <code>http.allowed_origins</code>.
          </p>
          <CopyableText text={scriptTag("data-visitors", public_url)} label="Copy script tag" />
        </>
      )}
    </OptionalCard>
  );
}

/** Shows a warning if the node accepts no visitors. */
export function VisitorsDisabled(): ReactNode {
  if (useCaller().visitors_enabled) return null;
  return (
    <Notice tone="warning">
      Visitors are disabled on the server, so only signed-in users get this campaign. Ask an operator to set{" "}
      <code>visitors.enabled</code>.
    </Notice>
  );
}
