import type { ReactNode } from "react";
import { toSentences } from "@/api/errors";

/** Shows a question or a note of the node's list reader. Its further lines are a list. */
export function Statement({ text }: { text: string }): ReactNode {
  const [first = "", ...items] = text.split("\n");
  return (
    <div>
      {toSentences(first.replace(/:$/, ""))}
      {items.length > 0 && (
        <ul>
          {items.map((item) => (
            <li key={item}>{item}</li>
          ))}
        </ul>
      )}
    </div>
  );
}
