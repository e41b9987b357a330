import { Pencil, Plus, X } from "lucide-react";
import { type ReactNode, useRef } from "react";
import { flushSync } from "react-dom";
import type { Campaign } from "@/api/types";
import { EventField } from "@/features/targeting/events";
import { bindFields, CheckedField, DurationField } from "@/features/targeting/inputs";
import { RuleBuilder } from "@/features/targeting/rules/RuleBuilder";
import { Button, IconButton } from "@/ui/Button";
import { Select, TextField } from "@/ui/Field";
import { ErrorNotice, Notice } from "@/ui/Notice";
import { Card } from "@/ui/Page";
import { useUndo } from "@/ui/useUndo";
import { addVariant, type ExperimentForm, type VariantForm } from "./form";
import { useExperiment } from "./queries";
import { formatShare } from "./variants";

const VARIANTS_MAX = 8;
const CONTENTS = { main: "The main content", own: "Its own content" };

interface ExperimentStepProps {
  form: ExperimentForm;
  campaign: Campaign | undefined;
  onChange: (form: ExperimentForm) => void;
  onEditContent: (index: number) => void;
}

export function ExperimentStep(props: ExperimentStepProps): ReactNode {
  const { form, campaign, onChange } = props;
  const { data, error } = useExperiment(campaign);
  const isAssigned = data?.variants.some(({ assigned }) => assigned > 0) ?? false;
  const isLocked = isAssigned || (campaign?.totals.offered ?? 0) > 0;
  const bind = bindFields(form.goal, (goal) => onChange({ ...form, goal }), "goal.");
  return (
    <>
      <ErrorNotice error={error} />
      {isLocked && (
        <Notice>
          The campaign has reached users, so its {isAssigned && "goal, "}variants and weights are fixed. To change them,
          duplicate the campaign.
          {form.variants.length > 0 && " An edit of a variant's content restarts the comparison."}
        </Notice>
      )}
      <Card title="Goal" description="Optional. Count the users who do what the campaign is meant to encourage.">
        <fieldset className="stack" disabled={isAssigned} data-path="goal" tabIndex={-1}>
          <div className="fields">
            <EventField label="Goal event" hint="The name that your app tracks, such as export." {...bind("event")} />
            <DurationField
              label="Within"
              placeholder="3 days"
              hint="From when the user qualifies for the campaign."
              {...bind("within")}
            />
          </div>
          {form.goal.event.trim() && (
            <RuleBuilder
              label="Goal rules"
              hint="Add rules to count only the events that have certain properties."
              subject="Property"
              {...bind("match")}
            />
          )}
        </fieldset>
      </Card>
      <VariantsCard {...props} isLocked={isLocked} />
    </>
  );
}

function VariantsCard({
  form,
  isLocked,
  onChange,
  onEditContent,
}: ExperimentStepProps & { isLocked: boolean }): ReactNode {
  const { variants } = form;
  const list = useRef<HTMLDivElement>(null);
  const total = variants.reduce((sum, { weight }) => sum + (Number(weight) || 0), 0);
  const isFull = variants.length >= VARIANTS_MAX;
  const hasControl = variants.some(({ shows }) => shows === "nothing");
  // Removing one of two variants removes both.
  const undo = useUndo<{ before: VariantForm[]; index: number }>(
    ({ before, index }) =>
      replace(variants.length === 0 ? before : variants.toSpliced(index, 0, ...before.slice(index, index + 1))),
    () => isFull && `To restore it, there must be fewer than ${VARIANTS_MAX} variants.`,
  );
  function remove(index: number): void {
    undo.remember(`variant ${index + 1}`, { before: variants, index });
    replace(variants.toSpliced(index, 1));
  }
  function replace(next: VariantForm[]): void {
    flushSync(() => onChange({ ...form, variants: next.length > 1 ? next : [] }));
    list.current?.querySelector<HTMLElement>(":scope > fieldset:last-of-type input, :scope > .row button")?.focus();
  }
  function row(variant: VariantForm, index: number): ReactNode {
    const set = (next: VariantForm): void => onChange({ ...form, variants: variants.with(index, next) });
    const bind = bindFields(variant, set, `variants[${index}].`);
    const share = `${formatShare(Number(variant.weight) || 0, total)} of users`;
    const options = variant.shows === "nothing" ? { nothing: "Nothing (control)" } : CONTENTS;
    const edit = variant.shows === "own" && (
      <Button onClick={() => onEditContent(index)}>
        <Pencil /> Edit content
      </Button>
    );
    return (
      <fieldset key={index} className="targeting-rule" aria-label={`Variant ${index + 1}`}>
        <div className="fields">
          <TextField label="Name" disabled={isLocked} {...bind("id")} />
          <fieldset disabled={isLocked}>
            <CheckedField type="number" label="Weight" hint={share} {...bind("weight")} />
          </fieldset>
          <Select
            label="Shows"
            options={options}
            disabled={variant.shows === "nothing"}
            hint={edit}
            {...bind("shows")}
          />
        </div>
        {!isLocked && <IconButton icon={X} label={`Remove variant ${index + 1}`} onClick={() => remove(index)} />}
      </fieldset>
    );
  }
  return (
    <Card title="Variants" description="Optional. Each user gets one variant at random. A control group sees nothing.">
      <div ref={list} className="stack" data-path="variants" tabIndex={-1}>
        {variants.map(row)}
        {!isLocked && (
          <div className="row">
            <Button isRepeatable disabled={isFull} onClick={() => replace(addVariant(variants, "own"))}>
              <Plus /> Add variant
            </Button>
            <Button disabled={isFull || hasControl} onClick={() => replace(addVariant(variants, "nothing"))}>
              <Plus /> Add control group
            </Button>
          </div>
        )}
        {!isLocked && undo.notice}
      </div>
    </Card>
  );
}
