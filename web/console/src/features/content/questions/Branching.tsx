import { type ReactNode, useContext } from "react";
import { Checkbox, Select } from "@/ui/Field";
import { Optional } from "@/ui/Optional";
import { at, type Binding, optionalList } from "../binding";
import { ContentContext } from "../fields/context";
import { ItemList } from "../fields/ItemList";
import { IntegerInput } from "../fields/inputs";
import { type Branch, type Question, scaleOf, textOf } from "../payload";
import { choiceLabels, conditionOf, conditionsFor, newBranch } from "./branches";

const CONDITIONS = { rating: "The rating is", choice: "The answer is any of", skipped: "Skipped", always: "Always" };

export function Branching({ question, all }: { question: Binding<Question>; all: Question[] }): ReactNode {
  const rules = optionalList(at(question, "next"));
  const newRule = (): Branch => newBranch(question.value, conditionsFor(question.value)[0], "end");
  return (
    <Optional title="Branching" isSet={rules.value.length > 0}>
      <p className="muted small">The first matching rule applies. Otherwise, the next question follows.</p>
      <ItemList list={rules} noun="rule" add={{ Rule: newRule }}>
        {(rule) => <Rule rule={rule} question={question.value} all={all} />}
      </ItemList>
    </Optional>
  );
}

function Rule({ rule, question, all }: { rule: Binding<Branch>; question: Question; all: Question[] }): ReactNode {
  const { original } = useContext(ContentContext);
  const { is, to } = rule.value;
  const condition = conditionOf(rule.value);
  const titles = all.map(({ id, title }, index) => [id, `${index + 1}. ${textOf(title, original)}`] as const);
  const targets = new Map<string, string>(titles.slice(all.indexOf(question) + 1)).set("end", "End of survey");
  if (!targets.has(to)) targets.set(to, new Map(titles).get(to) ?? "Removed question");
  const choices = choiceLabels(question, original);
  const scale = condition === "rating" && question.type === "rating" && scaleOf(question);
  return (
    <div className="stack">
      <Select
        label="When"
        path={rule.path}
        options={[...new Set([...conditionsFor(question), condition])].map((name) => [name, CONDITIONS[name]] as const)}
        value={condition}
        onChange={(next) => rule.set(newBranch(question, next, to))}
      />
      {scale && (
        <div className="fields">
          <IntegerInput label="At least" {...at(rule, "min")} fallback={scale[0]} range={scale} />
          <IntegerInput label="At most" {...at(rule, "max")} fallback={scale[1]} range={scale} />
        </div>
      )}
      {is && (
        <div className="fields">
          {[...new Set([...choices.keys(), ...is])].map((id) => (
            <Checkbox
              key={id}
              label={choices.get(id) ?? "Removed choice"}
              value={is.includes(id)}
              onChange={(isOn) => at(rule, "is").set(isOn ? [...is, id] : is.filter((other) => other !== id))}
            />
          ))}
        </div>
      )}
      <Select label="Go to" path={`${rule.path}.to`} options={[...targets]} value={to} onChange={at(rule, "to").set} />
    </div>
  );
}
