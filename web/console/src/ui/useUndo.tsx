import { Undo2, X } from "lucide-react";
import { type ReactNode, useRef, useState } from "react";
import { Button, IconButton } from "./Button";

const REMOVALS_MAX = 100;

interface Undo<T> {
  /** Records a removal. `label` names the item, as in "question 2". */
  remember: (label: string, removed: T) => void;
  /** Shows the newest removal, with a button that undoes it. */
  notice: ReactNode;
}

/**
 * Undoes removals, newest first. `restore` adds an item to the current state, so that later edits are kept.
 * `findObstacle` returns why that is impossible now, if it is.
 */
export function useUndo<T>(restore: (removed: T) => void, findObstacle: (removed: T) => string | false): Undo<T> {
  const [removals, setRemovals] = useState<{ label: string; removed: T }[]>([]);
  const element = useRef<HTMLDivElement>(null);
  const newest = removals.at(-1);
  const obstacle = newest && findObstacle(newest.removed);
  function undo(removed: T): void {
    setRemovals(removals.slice(0, -1));
    restore(removed);
  }
  function dismiss(): void {
    const buttons = [...(element.current?.parentElement?.querySelectorAll("button") ?? [])];
    buttons.findLast((button) => !element.current?.contains(button) && button.offsetParent)?.focus();
    setRemovals([]);
  }
  return {
    remember: (label, removed) => setRemovals([...removals, { label, removed }].slice(-REMOVALS_MAX)),
    notice: newest && (
      <div ref={element} className="notice tone-info undo">
        <span role="status">
          Removed {newest.label}. {obstacle}
        </span>
        <Button disabled={Boolean(obstacle)} onClick={() => undo(newest.removed)}>
          <Undo2 /> Undo
        </Button>
        <IconButton icon={X} label="Dismiss" onClick={dismiss} />
      </div>
    ),
  };
}
