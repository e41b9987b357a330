import { type ReactNode, useContext } from "react";
import { ProblemsContext, Select, TextArea } from "@/ui/Field";
import { Card } from "@/ui/Page";
import { PAYLOAD_PATH } from "./binding";
import { LOCKED_HINT } from "./fields/context";
import { IntegerInput } from "./fields/inputs";
import { type ContentForm, resolveSettleOn } from "./form";

interface JsonProps {
  form: ContentForm;
  json: string;
  isCustom: boolean;
  isLocked: boolean;
  update: (changes: Partial<ContentForm>) => void;
}

export function JsonCard({ form, json, isCustom, isLocked, update }: JsonProps): ReactNode {
  // Paths inside the payload have no fields of their own here.
  const problems = useContext(ProblemsContext).map((problem) =>
    problem.path.startsWith(PAYLOAD_PATH) ? { ...problem, path: PAYLOAD_PATH } : problem,
  );
  const hint = isLocked ? LOCKED_HINT : undefined;
  return (
    <Card title="JSON" description={isCustom && "Your app receives this payload unchanged and renders it."}>
      <ProblemsContext value={problems}>
        <TextArea
          label="Payload"
          path={PAYLOAD_PATH}
          hint={
            !isCustom && json.includes('"id": "_') && "An ID that starts with _ is saved with its text as a prefix."
          }
          className="mono"
          rows={18}
          spellCheck={false}
          value={json}
          onChange={(content) => update({ content })}
        />
      </ProblemsContext>
      {isCustom && (
        <fieldset className="fields" disabled={isLocked}>
          <IntegerInput
            label="Number of steps"
            path="engagement.steps"
            hint={hint}
            range={[1, 100]}
            fallback={1}
            value={form.steps}
            set={(steps) => update({ steps })}
          />
          <Select
            label="Deliver until"
            path="engagement.settle_on"
            hint={hint}
            options={{ shown: "It is shown once", completed: "It is completed or dismissed" }}
            value={resolveSettleOn(form, null)}
            onChange={(settleOn) => update({ settleOn })}
          />
        </fieldset>
      )}
    </Card>
  );
}
