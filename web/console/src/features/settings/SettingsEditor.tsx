import "@/features/editor/editor.css";
import { useMutation } from "@tanstack/react-query";
import { type ReactNode, type SyntheticEvent, useState } from "react";
import { hasStatus } from "@/api/errors";
import type { Settings } from "@/api/settings";
import { ThemeFields } from "@/features/content/appearance/AppearanceCard";
import { Preview } from "@/features/content/Preview";
import { bindFields, CheckedField, DurationField } from "@/features/targeting/inputs";
import { useKeptForm } from "@/features/unsaved/useKeptForm";
import { formatList } from "@/lib/format";
import { Button } from "@/ui/Button";
import { Checkbox, ProblemsContext } from "@/ui/Field";
import { ErrorNotice, Notice, Warnings } from "@/ui/Notice";
import { Card } from "@/ui/Page";
import {
  applySettings,
  changedNames,
  describeCap,
  describeRetention,
  rebase,
  type SaveResult,
  type SettingsForm,
  saveSettings,
  shortenedRetention,
  toSettingsForm,
} from "./form";
import { RetentionCard, RetentionDialog } from "./Retention";

const SAMPLE = {
  kind: "survey",
  questions: [{ id: "nps", type: "rating", score: "nps", title: "How likely are you to recommend us to a friend?" }],
  thanks: "Thank you!",
};

interface Edit {
  /** The stored settings that the form started from. */
  base: SettingsForm;
  form: SettingsForm;
}

const hasErrors = (form: SettingsForm): boolean => applySettings(form).problems.some(({ isWarning }) => !isWarning);
const isChanged = ({ base, form }: Edit): boolean => hasErrors(form) || changedNames(base, form).length > 0;

export function SettingsEditor({ initial }: { initial: Settings }): ReactNode {
  const open = (kept?: Edit): Edit => kept ?? { base: toSettingsForm(initial), form: toSettingsForm(initial) };
  const { form: edit, setForm: setEdit, notice } = useKeptForm("settings", open, isChanged);
  const { base, form } = edit;
  const setForm = (changed: SettingsForm): void => setEdit({ base, form: changed });
  const [periodToConfirm, setPeriodToConfirm] = useState<string | null>(null);
  const saving = useMutation({
    mutationFn: (sent: SettingsForm) => saveSettings(base, sent),
    onSuccess: ({ stored, conflicts }, sent) => {
      const from = conflicts.length > 0 ? base : sent;
      setEdit((newest) => ({ base: toSettingsForm(stored), form: rebase(from, newest.form, stored) }));
    },
  });
  const { problems } = applySettings(form);
  const isInvalid = hasErrors(form);
  const hasChanges = isChanged(edit);
  const conflict = hasChanges && saving.data?.conflicts.length ? saving.data : null;
  const canSave = hasChanges && !isInvalid && !saving.isPending;
  const bind = bindFields(form, setForm);
  const setTheme = bind("theme").onChange;

  function submit(event: SyntheticEvent): void {
    event.preventDefault();
    if (!canSave) return;
    const period = shortenedRetention(base, form);
    if (period) setPeriodToConfirm(period);
    else saving.mutate(form);
  }
  function confirmRetention(): void {
    setPeriodToConfirm(null);
    saving.mutate(form);
  }
  function discard(): void {
    setForm(base);
    saving.reset();
  }
  function describeState(): string {
    if (isInvalid) return "Correct the marked fields to save.";
    if (hasChanges) return "Unsaved changes";
    return saving.isSuccess ? "Saved" : "";
  }
  return (
    <div className="editor-layout">
      <form className="stack" noValidate onSubmit={submit}>
        {notice}
        <ProblemsContext value={problems}>
          <CapCard {...bind("cap")} />
          <Card
            title="Team theme"
            description="New campaigns start with this theme. Existing campaigns keep their own."
            actions={<Button onClick={() => setTheme({})}>Reset theme</Button>}
          >
            <ThemeFields value={form.theme} path="theme" set={setTheme} />
          </Card>
          <RetentionCard {...bind("keep_responses")} />
        </ProblemsContext>
        <Warnings warnings={saving.data?.stored.warnings} />
        {conflict && <ConflictNotice {...conflict} />}
        {hasStatus(saving.error, 412) ? (
          <Notice tone="danger">A colleague saved at the same moment, so nothing was saved. Save again.</Notice>
        ) : (
          <ErrorNotice error={saving.error} isWrite />
        )}
        <div className="row">
          <Button type="submit" variant={conflict ? "danger" : "primary"} disabled={!canSave}>
            {conflict ? "Replace their change" : "Save settings"}
          </Button>
          <Button disabled={!hasChanges || saving.isPending} onClick={discard}>
            Discard my changes
          </Button>
          <span className="muted" role="status">
            {describeState()}
          </span>
        </div>
      </form>
      {periodToConfirm && (
        <RetentionDialog
          period={periodToConfirm}
          onConfirm={confirmRetention}
          onClose={() => setPeriodToConfirm(null)}
        />
      )}
      <div className="editor-preview">
        <Preview payload={{ ...SAMPLE, theme: form.theme }} settings={{}} />
      </div>
    </div>
  );
}

function CapCard(props: { value: SettingsForm["cap"]; onChange: (cap: SettingsForm["cap"]) => void }): ReactNode {
  const bind = bindFields(props.value, props.onChange, "cap.");
  return (
    <Card title="Global cap" description="Limits how often a user is interrupted, across all campaigns.">
      <Checkbox
        label="Limit how many new campaigns a user sees"
        hint="The others wait, and the highest priority goes first. Tests, experiments with a control group, and campaigns that ignore the cap neither wait nor count."
        {...bind("isOn")}
      />
      {props.value.isOn && (
        <div className="fields">
          <CheckedField type="number" label="Campaigns per user" {...bind("max")} />
          <DurationField label="In any period of" {...bind("per")} />
        </div>
      )}
    </Card>
  );
}

function ConflictNotice({ stored, conflicts }: SaveResult): ReactNode {
  const names = conflicts.map((name) => (name === "keep_responses" ? "retention" : name));
  return (
    <Notice tone="danger">
      A colleague changed the {formatList(names)} while you were editing, so nothing was saved.{" "}
      {conflicts.includes("cap") && `Their cap: ${describeCap(stored.cap)}. `}
      {conflicts.includes("keep_responses") && `They keep responses ${describeRetention(stored.keep_responses)}. `}
      Discard your changes to keep theirs.
    </Notice>
  );
}
