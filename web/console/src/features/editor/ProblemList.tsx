import type { MouseEvent, ReactNode } from "react";
import { Link } from "react-router";
import { pathLabel } from "@/features/history/labels";
import type { Problem } from "@/ui/Field";
import { Notice } from "@/ui/Notice";
import type { EditorState } from "./useEditor";
import { stepOf } from "./useSteps";

/** Lists the errors or the warnings, as links to their fields. */
export function ProblemList({ editor, tone }: { editor: EditorState; tone: "danger" | "warning" }): ReactNode {
  const problems = editor.problems.filter(({ isWarning = false }) => isWarning === (tone === "warning"));
  if (problems.length === 0) return null;
  const byText = new Map(problems.map((problem) => [`${pathLabel(problem.path)}: ${problem.message}`, problem]));
  function open(event: MouseEvent, problem: Problem): void {
    event.preventDefault();
    editor.steps.open(stepOf(problem), problem.path);
  }
  return (
    <Notice tone={tone}>
      <strong>{tone === "danger" ? "Fix these problems first" : "Check these warnings"}</strong>
      <ul className="editor-problems">
        {[...byText].map(([text, problem]) => (
          <li key={text}>
            {problem.path ? (
              <Link to={editor.steps.linkTo(stepOf(problem))} onClick={(event) => open(event, problem)}>
                {text}
              </Link>
            ) : (
              problem.message
            )}
          </li>
        ))}
      </ul>
    </Notice>
  );
}
