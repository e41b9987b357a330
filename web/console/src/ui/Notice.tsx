import type { ReactNode } from "react";
import { hasCode, isTransient, toSentences } from "@/api/errors";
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

/** The node's advice for this case is about the API. */
const CAMPAIGN_ENDED =
  "The campaign has ended. If it reached its end or its limit of responses, change that under Timing; otherwise duplicate it.";

/** Shows a failed request, if there is one. Set `isWrite` if the request changes something. */
export function ErrorNotice({ error, isWrite }: { error: Error | null; isWrite?: boolean }): ReactNode {
  if (!error) return null;
  return (
    <Notice tone="danger">
      {hasCode(error, "campaign_ended") ? CAMPAIGN_ENDED : toSentences(inPlainWords(error.message))}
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
