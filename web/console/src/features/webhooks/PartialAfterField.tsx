import type { ReactNode } from "react";
import { TextField } from "@/ui/Field";

const DEFAULT = "10m";

/** Returns how long an unfinished response must be idle before a chat webhook posts it. */
export function partialAfterOf(webhook?: { name: string; partial_after?: string | null }): string {
  return webhook?.partial_after ?? DEFAULT;
}

/** Returns the field for a PUT. It is omitted if the text is empty or the default. */
export function partialAfterBody(text: string): { partial_after?: string } {
  const duration = text.trim();
  return duration && duration !== DEFAULT ? { partial_after: duration } : {};
}

export function PartialAfterField(props: { value: string; onChange: (value: string) => void }): ReactNode {
  return (
    <TextField
      label="Post unfinished responses after"
      hint="The time since the user's last answer, such as 30s, 10m or 2h."
      placeholder={DEFAULT}
      {...props}
    />
  );
}
