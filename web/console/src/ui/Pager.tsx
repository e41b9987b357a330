import type { ReactNode } from "react";
import { Button } from "./Button";

interface PagerProps<Start> {
  /** The starts of the pages from the second to the current one. */
  starts: Start[];
  /** The start of the next page, if there is one. */
  next: Start | null | undefined;
  onChange: (starts: Start[]) => void;
  isOldestFirst?: boolean;
  children?: ReactNode;
}

export function Pager<Start>({ starts, next, onChange, isOldestFirst, children }: PagerProps<Start>): ReactNode {
  return (
    <div className="row end">
      <span className="muted" role="status">
        Page {starts.length + 1} {children}
      </span>
      <Button isRepeatable disabled={starts.length === 0} onClick={() => onChange(starts.slice(0, -1))}>
        {isOldestFirst ? "Older" : "Newer"}
      </Button>
      <Button isRepeatable disabled={!next} onClick={() => next && onChange([...starts, next])}>
        {isOldestFirst ? "Newer" : "Older"}
      </Button>
    </div>
  );
}
