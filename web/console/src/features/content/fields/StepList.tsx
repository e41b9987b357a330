import { type ReactNode, useContext } from "react";
import { ProblemsContext } from "@/ui/Field";
import { Badge } from "@/ui/Notice";
import { type Question, type Stop, textOf } from "../payload";
import { ContentContext } from "./context";
import { ItemList, type ItemListProps } from "./ItemList";

/** Questions or stops as cards, of which one is open at a time. */
export function StepList<T extends Question | Stop>(
  props: ItemListProps<T> & { describe: (step: T) => string },
): ReactNode {
  const { original, isLocked, minSteps } = useContext(ContentContext);
  const errors = useContext(ProblemsContext).filter((problem) => !problem.isWarning);
  return (
    <ItemList {...props} min={minSteps} layout="cards" canMove={!isLocked}>
      {(step, index) => (
        <details className="content-card" name="content-step" open={index === 0}>
          <summary data-path={step.path}>
            {index + 1}. <bdi>{textOf(step.value.title, original) || `New ${props.noun}`}</bdi>{" "}
            {errors.some(({ path }) => path.startsWith(step.path)) && <Badge tone="danger">Needs a fix</Badge>}
            <small className="muted small">{props.describe(step.value)}</small>
          </summary>
          <div className="stack">{props.children(step, index)}</div>
        </details>
      )}
    </ItemList>
  );
}
