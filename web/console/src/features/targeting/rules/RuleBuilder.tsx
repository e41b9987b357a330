import { Plus } from "lucide-react";
import { type ReactNode, useContext, useRef, useState } from "react";
import { flushSync } from "react-dom";
import { Button } from "@/ui/Button";
import { ProblemsContext, Segmented, TextArea } from "@/ui/Field";
import { Notice } from "@/ui/Notice";
import { useUndo } from "@/ui/useUndo";
import {
  buildCondition,
  type ConditionForm,
  followUpRule,
  locateRules,
  newRule,
  type Rule,
  toConditionForm,
} from "./condition";
import { NEW_FOLLOW_UP } from "./followUp";
import { type RuleOptions, RuleRow } from "./RuleRow";

const RULES_MAX = 100;

interface RuleBuilderProps extends RuleOptions {
  label: string;
  hint: string;
  path: string;
  value: ConditionForm;
  onChange: (form: ConditionForm) => void;
}

export function RuleBuilder({ label, hint, path, value: form, onChange, ...options }: RuleBuilderProps): ReactNode {
  const group = useRef<HTMLFieldSetElement>(null);
  const addButton = useRef<HTMLButtonElement>(null);
  const { rules, json } = form;
  const isTags = options.subject === "Detail";
  const rows = locateRules(form, path);
  const fieldPaths = json === undefined ? rows.flatMap((row) => [row.namePath, row.valuePath]) : [path];
  const otherProblem = useContext(ProblemsContext).find(
    (problem) => problem.path.startsWith(path) && !fieldPaths.includes(problem.path),
  );
  function add(rule: Rule): void {
    // A rule about a campaign replaces the blank rule that the builder starts with.
    const kept = rule.followUp ? rules.filter(({ name, value }) => name || value) : rules;
    flushSync(() => onChange({ ...form, rules: [...kept, rule] }));
    group.current?.querySelector<HTMLElement>(".targeting-rule:last-of-type :is(input, select)")?.focus();
  }
  function restore({ rule, index }: { rule: Rule; index: number }): void {
    onChange({ ...form, rules: rules.toSpliced(index, 0, rule) });
    addButton.current?.focus();
  }
  const undo = useUndo(
    restore,
    () => rules.length >= RULES_MAX && `To restore it, there must be fewer than ${RULES_MAX} rules.`,
  );
  function remove(index: number): void {
    const rule = rules[index];
    if (rule) undo.remember(`rule ${index + 1}`, { rule, index });
    onChange({ ...form, rules: rules.toSpliced(index, 1) });
    addButton.current?.focus();
  }
  return (
    <fieldset ref={group} className="stack" aria-label={label}>
      <p className="muted small">{hint}</p>
      {rules.length > 1 && !isTags && (
        <Segmented
          label="Match"
          options={{ all: "Match all rules", any: "Match any rule" }}
          value={form.join}
          onChange={(join) => onChange({ ...form, join })}
        />
      )}
      {rows.map((row, index) => (
        <RuleRow
          // biome-ignore lint/suspicious/noArrayIndexKey: rules have no ID, and their rows have no state
          key={index}
          {...row}
          {...options}
          number={index + 1}
          onChange={(rule) => onChange({ ...form, rules: rules.with(index, rule) })}
          onRemove={() => remove(index)}
        />
      ))}
      {json !== undefined && (
        <TextArea
          label="Condition as JSON"
          className="mono"
          rows={8}
          spellCheck={false}
          path={path}
          value={json}
          onChange={(text) => onChange({ ...form, json: text })}
        />
      )}
      {otherProblem && (
        <p className={otherProblem.isWarning ? "text-warning" : "text-danger"} data-path={path} tabIndex={-1}>
          {otherProblem.message}
        </p>
      )}
      <div className="row">
        {json === undefined && (
          <Button
            isRepeatable
            ref={addButton}
            disabled={rules.length >= RULES_MAX}
            onClick={() => add(newRule(isTags ? "is one of" : "is"))}
          >
            <Plus /> Add rule
          </Button>
        )}
        {json === undefined && options.subject === "Attribute" && (
          <Button isRepeatable disabled={rules.length >= RULES_MAX} onClick={() => add(followUpRule(NEW_FOLLOW_UP))}>
            <Plus /> Add campaign rule
          </Button>
        )}
        {!isTags && <JsonToggle value={form} onChange={onChange} />}
      </div>
      {json === undefined && undo.notice}
    </fieldset>
  );
}

function JsonToggle({ value: form, onChange }: Pick<RuleBuilderProps, "value" | "onChange">): ReactNode {
  const [failure, setFailure] = useState<{ form: ConditionForm; message: string }>();
  const isJson = form.json !== undefined;
  function toggle(): void {
    const condition = buildCondition({ ...form, rules: form.rules.filter(({ name, value }) => name || value) });
    const asRules = condition && toConditionForm(condition);
    if (!asRules)
      setFailure({ form, message: isJson ? "Enter a valid JSON object first." : "Complete every rule first." });
    else if (!isJson) onChange({ join: "all", rules: [], json: JSON.stringify(condition, null, 2) });
    else if (asRules.json === undefined) onChange(asRules);
    else setFailure({ form, message: "This condition can only be edited as JSON." });
  }
  return (
    <>
      <Button variant="ghost" onClick={toggle}>
        {isJson ? "Edit as rules" : "Edit as JSON"}
      </Button>
      {failure?.form === form && <Notice tone="warning">{failure.message}</Notice>}
    </>
  );
}
