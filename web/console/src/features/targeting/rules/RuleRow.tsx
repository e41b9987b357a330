import { X } from "lucide-react";
import type { ReactNode } from "react";
import { IconButton } from "@/ui/Button";
import { Field, TextField } from "@/ui/Field";
import { CheckedField, DurationField } from "../inputs";
import { quote } from "../values";
import type { LocatedRule, Rule } from "./condition";
import { FollowUpFields } from "./FollowUpFields";
import { canShow, findOperator, OPERATOR_GROUPS } from "./operators";

export interface RuleOptions {
  /** The label of a rule's name. Login details (token tags) have only one operator. */
  subject: "Attribute" | "Property" | "Detail";
  suggestions?: readonly { name: string; values: readonly unknown[] }[];
}

interface RuleRowProps extends RuleOptions, LocatedRule {
  number: number;
  onChange: (rule: Rule) => void;
  onRemove: () => void;
}

const SUGGESTED_VALUES_MAX = 200;
const PLACEHOLDERS: Record<string, string> = { list: "Values, with commas", version: "Such as 2.10.0" };

export function RuleRow(props: RuleRowProps): ReactNode {
  const { rule, number, namePath, onChange, onRemove } = props;
  return (
    <fieldset className="targeting-rule" aria-label={`Rule ${number}`}>
      {rule.followUp ? (
        <FollowUpFields rule={rule.followUp} path={namePath} onChange={(followUp) => onChange({ ...rule, followUp })} />
      ) : (
        <TestFields {...props} />
      )}
      <IconButton icon={X} label={`Remove rule ${number}`} onClick={onRemove} />
    </fieldset>
  );
}

function TestFields(props: RuleRowProps): ReactNode {
  const { rule, subject, suggestions, namePath, onChange } = props;
  function setOperator(operator: string): void {
    onChange({ name: rule.name, operator, value: canShow(findOperator(operator), rule.value) ? rule.value : "" });
  }
  return (
    <div className="fields">
      <TextField
        label={subject}
        hideLabel
        placeholder={subject}
        path={namePath}
        suggestions={suggestions?.map(({ name }) => name)}
        value={rule.name}
        onChange={(name) => onChange({ ...rule, name })}
      />
      <Field label="Operator" hideLabel>
        {(control) => (
          <select
            {...control}
            disabled={subject === "Detail"}
            value={rule.operator}
            onChange={(event) => setOperator(event.target.value)}
          >
            {Object.entries(OPERATOR_GROUPS).map(([group, operators]) => (
              <optgroup key={group} label={group}>
                {operators.map(({ label }) => (
                  <option key={label}>{label}</option>
                ))}
              </optgroup>
            ))}
          </select>
        )}
      </Field>
      <ValueField {...props} />
    </div>
  );
}

function ValueField({ rule, valuePath, suggestions, onChange }: RuleRowProps): ReactNode {
  const { name, operator, value } = rule;
  const { operand } = findOperator(operator);
  if (typeof operand === "boolean") return <div />;
  const field = {
    label: "Value",
    hideLabel: true,
    placeholder: PLACEHOLDERS[operand] ?? "Value",
    path: valuePath,
    value,
    onChange: (next: string) => onChange({ name, operator, value: next }),
  };
  if (operand === "number") return <CheckedField type="number" {...field} />;
  if (operand === "date") return <CheckedField type="date" hint="From midnight UTC" {...field} />;
  if (operand === "duration") return <DurationField {...field} />;
  if (operand === "literal") return <TextField hint='The type must match: 5 is not "5".' {...field} />;
  // A suggestion replaces the whole text, so it must repeat the earlier values of a list.
  const prefix = operand === "list" ? (/^.*,\s*/.exec(value)?.[0] ?? "") : "";
  const values = suggestions?.find((known) => known.name === name.trim())?.values.slice(0, SUGGESTED_VALUES_MAX);
  return <TextField suggestions={values?.map((known) => prefix + quote(String(known)))} {...field} />;
}
