import { formatList } from "@/lib/format";
import type { Problem } from "@/ui/Field";
import { at, type Binding, itemsOf, optionalList, patch } from "../binding";
import { errorIf, warningIf } from "../checks";
import { type Branch, originalLanguage, type Question, type Survey, scaleOf, textOf } from "../payload";

export type Condition = "rating" | "choice" | "skipped" | "always";

export function conditionOf({ is, min, max, skipped }: Branch): Condition {
  if (skipped) return "skipped";
  if (is) return "choice";
  return min === undefined && max === undefined ? "always" : "rating";
}

/** Returns the conditions that the node accepts for a question, with the most useful one first. */
export function conditionsFor({ type }: Question): [Condition, ...Condition[]] {
  if (type === "rating") return ["rating", "skipped", "always"];
  return type === "one" || type === "some" ? ["choice", "skipped", "always"] : ["always", "skipped"];
}

export function newBranch(question: Question, condition: Condition, to: string): Branch {
  const min = question.type === "rating" ? scaleOf(question)[1] - 1 : 0;
  return { rating: { min, to }, choice: { is: [], to }, skipped: { skipped: true as const, to }, always: { to } }[
    condition
  ];
}

/** Returns the labels of a question's choices by ID. */
export function choiceLabels(question: Question, lang?: string): Map<string, string> {
  if (question.type !== "one" && question.type !== "some") return new Map();
  const labels = new Map(
    question.choices.map(({ id, text }, index) => [id, textOf(text, lang) || `Choice ${index + 1}`]),
  );
  return question.other ? labels.set("other", "Other") : labels;
}

function describeWhen({ is, min, max, skipped }: Branch, labels: Map<string, string>): string {
  if (skipped) return "if it is skipped";
  const choices = is?.map((id) => `“${labels.get(id) ?? id}”`);
  if (choices) return `if the answer is ${formatList(choices, "or", Infinity)}`;
  if (min === undefined) return max === undefined ? "after any answer" : `if the rating is ${max} or less`;
  if (max === undefined) return `if the rating is ${min} or more`;
  return `if the rating is ${min === max ? min : `${min} to ${max}`}`;
}

/** `goes to the end if the rating is 5 or more` */
export function describeBranch(branch: Branch, question: Question, survey: Survey): string {
  const { questions } = survey;
  const lang = originalLanguage(survey);
  const title = questions.find(({ id }) => id === branch.to)?.title;
  const target = branch.to === "end" ? "the end" : `“${textOf(title ?? branch.to, lang)}”`;
  return `goes to ${target} ${describeWhen(branch, choiceLabels(question, lang))}`;
}

/** A branch leaves at the end of a page, and arrives at the start of one. */
export function canSharePage(question: Question, all: Question[]): boolean {
  const previous = all[all.indexOf(question) - 1];
  const isTarget = all.some(({ next }) => next?.some(({ to }) => to === question.id));
  return previous !== undefined && !previous.next?.length && !isTarget;
}

/** Starts a new page at each question that can no longer share one. */
export const repairPages = (all: Question[]): Question[] =>
  all.map((question) => (canSharePage(question, all) ? question : patch(question, { same_page: undefined })));

export function checkBranches(binding: Binding<Question>, later: Question[]): Problem[] {
  const question = binding.value;
  const choices = choiceLabels(question);
  const [lowest, highest] = question.type === "rating" ? scaleOf(question) : [0, 10];
  const firstAlways = question.next?.findIndex((branch) => conditionOf(branch) === "always") ?? -1;
  return itemsOf(optionalList(at(binding, "next"))).flatMap(({ value: branch, path }, index) => {
    const { is, min = 0, max = 10, skipped, to } = branch;
    if (!conditionsFor(question).includes(conditionOf(branch))) {
      return [{ path, message: "This rule does not fit the question's type." }];
    }
    const hasTarget = to === "end" || later.some(({ id }) => id === to);
    const hasRemovedChoice = is?.some((id) => !choices.has(id));
    return [
      ...errorIf(!hasTarget, `${path}.to`, "A rule must go to a later question or to the end."),
      ...errorIf(is?.length === 0, path, "Select at least one choice for this rule."),
      ...errorIf(hasRemovedChoice, path, "This rule uses a removed choice."),
      ...errorIf(min > max, `${path}.min`, "The rule's range starts after its end."),
      ...warningIf(min > highest || max < lowest, path, "This rule never applies: its range is outside the scale."),
      ...warningIf(skipped && !question.optional && question.type !== "info", path, "This question cannot be skipped."),
      ...warningIf(
        firstAlways >= 0 && index > firstAlways,
        path,
        "An earlier rule always applies instead of this one.",
      ),
    ];
  });
}
