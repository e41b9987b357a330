import "./history.css";
import { type ReactNode, useMemo } from "react";
import type { Definition } from "@/api/types";
import { diffDefinitions } from "./diff";

interface DefinitionDiffProps {
  /** The list's name for screen readers. */
  label: string;
  before: Definition;
  after: Definition;
}

export function DefinitionDiff({ label, before, after }: DefinitionDiffProps): ReactNode {
  const changes = useMemo(() => diffDefinitions(before, after), [before, after]);
  if (changes.length === 0) return <p className="muted">No changes to the content or settings.</p>;
  return (
    <ul className="diff" aria-label={label}>
      {changes.map((change, index) => (
        // biome-ignore lint/suspicious/noArrayIndexKey: labels can repeat, and the items have no state
        <li key={index}>
          <strong className="small">{change.label}</strong>
          {change.before !== undefined && <del className="user-text tone-danger">{change.before}</del>}
          {change.after !== undefined && <ins className="user-text tone-good">{change.after}</ins>}
        </li>
      ))}
    </ul>
  );
}
