import { type RefObject, useEffect, useRef, useState } from "react";
import { useSearchParams } from "react-router";
import { PAYLOAD_PATH } from "@/features/content/binding";
import { splitVariantPath, type VariantForm } from "@/features/experiments/form";
import { targetingStepOf } from "@/features/targeting/form";
import type { Problem } from "@/ui/Field";
import { focusField } from "./problems";

export const STEPS = ["content", "audience", "timing", "experiment", "review"] as const;
export type Step = (typeof STEPS)[number];

export const stepOf = ({ path }: Problem): Step =>
  /^(variants|goal)\b/.test(splitVariantPath(path).path) ? "experiment" : (targetingStepOf(path) ?? "content");

export interface Steps {
  current: Step;
  /** The index of the variant that the Content step edits, or -1 for the main content. */
  variant: number;
  selectVariant: (index: number) => void;
  /** The element that contains the current step. */
  panel: RefObject<HTMLDivElement | null>;
  linkTo: (step: Step) => string;
  /** Opens a step, and focuses the field at `path` or else the step itself. */
  open: (step: Step, path?: string) => void;
  /** Attaches a problem to the field that `open` found for it, which can have a shorter path. */
  attach: (problem: Problem) => Problem;
}

/** `winner` is the ID of the shipped variant. Users get its content, so the editor starts there. */
export function useSteps(variants: VariantForm[], winner: string | null | undefined): Steps {
  const [params, setParams] = useSearchParams();
  const current = STEPS.find((step) => step === params.get("step")) ?? "content";
  const shipped = variants.findIndex(({ id }) => id === winner);
  const [selected = shipped, selectVariant] = useState<number>();
  const variant = variants[selected]?.shows === "own" ? selected : -1;
  const panel = useRef<HTMLDivElement>(null);
  const [target, setTarget] = useState<{ path: string }>();
  const [focusedPath, setFocusedPath] = useState<string>();
  useEffect(() => {
    if (target && panel.current) setFocusedPath(focusField(panel.current, splitVariantPath(target.path).path));
  }, [target]);
  const linkTo = (step: Step): string => `?${new URLSearchParams({ ...Object.fromEntries(params), step })}`;
  return {
    current,
    variant,
    selectVariant,
    panel,
    linkTo,
    open(step, path = "") {
      setParams(linkTo(step), { replace: step === current });
      selectVariant(path ? splitVariantPath(path).variant : undefined);
      setTarget({ path });
    },
    attach(problem) {
      const field = splitVariantPath(problem.path);
      // All variants use the same inputs.
      if (field.path.startsWith(PAYLOAD_PATH) && field.variant !== variant) return { ...problem, path: "" };
      return { ...problem, path: (problem.path === target?.path && focusedPath) || field.path };
    },
  };
}
