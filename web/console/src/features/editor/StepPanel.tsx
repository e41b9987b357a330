import { ArrowRight } from "lucide-react";
import type { ReactNode } from "react";
import { ExperimentStep } from "@/features/experiments/ExperimentStep";
import { AudienceStep } from "@/features/targeting/AudienceStep";
import type { TargetingStepProps } from "@/features/targeting/form";
import { TimingStep } from "@/features/targeting/TimingStep";
import { humanize } from "@/lib/format";
import { Button } from "@/ui/Button";
import { ProblemsContext, TextField } from "@/ui/Field";
import { Optional } from "@/ui/Optional";
import { ContentPanel } from "./ContentPanel";
import { ReviewStep } from "./ReviewStep";
import type { EditorState } from "./useEditor";
import { STEPS } from "./useSteps";

export function StepPanel({ editor, onAddUsers }: { editor: EditorState; onAddUsers: () => void }): ReactNode {
  const { steps, definition, edit } = editor;
  const { form, saved, attempt } = editor.work;
  const next = STEPS[STEPS.indexOf(steps.current) + 1];
  const props: TargetingStepProps = { form: form.targeting, definition, onChange: (targeting) => edit({ targeting }) };
  const isIdFixed = Boolean(saved ?? attempt);
  return (
    <div className="editor-step stack" ref={steps.panel} tabIndex={-1}>
      <ProblemsContext value={editor.problems.map(steps.attach)}>
        {steps.current === "content" && (
          <>
            <div className="card stack">
              <TextField
                label="Name"
                path="name"
                hint="It is not shown to users."
                value={form.name}
                onChange={(name) => edit({ name })}
              />
              <Optional title={<span className="muted small">ID: {editor.id}</span>} isSet={form.id !== undefined}>
                <TextField
                  label="ID"
                  path="id"
                  hint="It cannot change after the first save."
                  disabled={isIdFixed}
                  value={isIdFixed ? editor.id : (form.id ?? editor.id)}
                  onChange={(id) => edit({ id })}
                />
              </Optional>
            </div>
            <ContentPanel editor={editor} />
          </>
        )}
        {steps.current === "audience" && <AudienceStep {...props} campaign={editor.campaign} onAddUsers={onAddUsers} />}
        {steps.current === "timing" && <TimingStep {...props} id={editor.id} />}
        {steps.current === "experiment" && (
          <ExperimentStep
            form={form.experiment}
            campaign={editor.campaign}
            onChange={(experiment) => edit({ experiment })}
            onEditContent={(index) => steps.open("content", `variants[${index}].payload`)}
          />
        )}
        {steps.current === "review" && <ReviewStep editor={editor} />}
      </ProblemsContext>
      {next && (
        <div className="row end">
          <Button onClick={() => steps.open(next)}>
            Next: {humanize(next)} <ArrowRight />
          </Button>
        </div>
      )}
    </div>
  );
}
