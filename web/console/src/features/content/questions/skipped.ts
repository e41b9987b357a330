// Finds added questions that older branching rules jump over. A rule that is as new as the question is deliberate.

import type { Problem } from "@/ui/Field";
import { warningIf } from "../checks";
import { asBuiltIn, type Branch, originalLanguage, type Question, textOf } from "../payload";
import { describeBranch } from "./branches";

/** Returns a warning for each such question of the payload at `path`, compared with any of the `earlier` payloads. */
export function checkSkipped(payload: unknown, earlier: unknown[], path: string): Problem[] {
  const survey = asBuiltIn(payload);
  if (survey?.kind !== "survey") return [];
  const { questions } = survey;
  const lang = originalLanguage(survey);
  const versions = earlier.map(asBuiltIn).map((view) => (view?.kind === "survey" ? view.questions : []));
  return questions.flatMap((question, index) => {
    const older = versions.filter((version) => version.every(({ id }) => id !== question.id)).flat();
    const isOlder = (source: Question, { to }: Branch): boolean =>
      older.some(({ id, next }) => id === source.id && next?.some((branch) => branch.to === to));
    const jumpsOver = ({ to }: Branch): boolean => to === "end" || questions.findIndex(({ id }) => id === to) > index;
    const causes = questions
      .slice(0, index)
      .flatMap((source, position) =>
        (source.next ?? [])
          .filter((branch) => jumpsOver(branch) && isOlder(source, branch))
          .map((branch) => `Question ${position + 1} ${describeBranch(branch, source, survey)}.`),
      );
    const title = textOf(question.title, lang);
    const sentences = [
      `Some users will skip this question${title && ` (“${title}”)`}.`,
      ...causes,
      "To ask everyone, change “Go to” under Branching there.",
    ];
    return warningIf(causes.length > 0, `${path}.questions[${index}].title`, sentences.join(" "));
  });
}
