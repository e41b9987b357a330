import { type RefObject, useEffect, useRef, useState } from "react";
import { useSearchParams } from "react-router";
import { targetingStepOf } from "@/features/targeting/form";
import type { Problem } from "@/ui/Field";
import { focusField } from "./problems";

export const STEPS = ["content", "audience", "timing", "review"] as const;
export type Step = (typeof STEPS)[number];

export const stepOf = ({ path }: Problem): Step => targetingStepOf(path) ?? "content";

export interface Steps {
  current: Step;
  /** The element that contains the current step. */
  panel: RefObject<HTMLDivElement | null>;
  linkTo: (step: Step) => string;
  /** Opens a step, and focuses the field at `path` or else the step itself. */
  open: (step: Step, path?: string) => void;
  /** Attaches a problem to the field that `open` found for it, which can have a shorter path. */
  attach: (problem: Problem) => Problem;
}

export function useSteps(): Steps {
  const [params, setParams] = useSearchParams();
  const current = STEPS.find((step) => step === params.get("step")) ?? "content";
  const panel = useRef<HTMLDivElement>(null);
  const [target, setTarget] = useState<{ path: string }>();
  const [focusedPath, setFocusedPath] = useState<string>();
  useEffect(() => {
    if (target && panel.current) setFocusedPath(focusField(panel.current, target.path));
  }, [target]);
  const linkTo = (step: Step): string => `?${new URLSearchParams({ ...Object.fromEntries(params), step })}`;
  return {
    current,
    panel,
    linkTo,
    open(step, path = "") {
      setParams(linkTo(step), { replace: step === current });
      setTarget({ path });
    },
    attach: (problem) => (focusedPath && problem.path === target?.path ? { ...problem, path: focusedPath } : problem),
  };
}
