import type { ReactNode } from "react";
import { isTransient, toSentences } from "@/api/errors";
import { inPlainWords } from "@/lib/plainWords";

export type Tone = "neutral" | "info" | "good" | "warning" | "danger";

export function Badge({ tone = "neutral", children }: { tone?: Tone; children: ReactNode }): ReactNode {
  return <span className={`badge tone-${tone}`}>{children}</span>;
}

export function Notice({ tone = "info", children }: { tone?: Tone; children: ReactNode }): ReactNode {
  return (
    <div className={`notice tone-${tone}`} role={tone === "danger" ? "alert" : "status"}>
      {children}
    </div>
  );
}

/** Shows a failed request, if there is one. Set `isWrite` if the request changes something. */
export function ErrorNotice({ error, isWrite }: { error: Error | null; isWrite?: boolean }): ReactNode {
  if (!error) return null;
  return (
    <Notice tone="danger">
      {toSentences(inPlainWords(error.message))}
      {isWrite && isTransient(error) && " The change may have been applied anyway."}
    </Notice>
  );
}

/** Shows the `warnings` of a response. */
export function Warnings({ warnings }: { warnings: readonly string[] | null | undefined }): ReactNode {
  return [...new Set(warnings)].map((warning) => (
    <Notice key={warning} tone="warning">
      {toSentences(inPlainWords(warning).replace(/`([^`]+)`/g, "“$1”"))}
    </Notice>
  ));
}
