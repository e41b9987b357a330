import { useMutation } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { api, bodyOf } from "@/api/client";
import { ApiError } from "@/api/errors";
import { decodeCursor, startCursor } from "@/features/outcomes/cursor";
import { plural } from "@/lib/format";
import { Dialog } from "@/ui/Dialog";
import { Select, TextField } from "@/ui/Field";
import { Notice } from "@/ui/Notice";
import { refreshWebhooks, type Webhook } from "./queries";

const STARTS = { oldest: "The oldest retained outcome", cursor: "The outcome after a cursor" };

export function ReplayDialog({ webhook, onClose }: { webhook: Webhook; onClose: () => void }): ReactNode {
  const [start, setStart] = useState<keyof typeof STARTS>("oldest");
  const [cursor, setCursor] = useState("");
  const replay = useMutation({
    mutationFn: () => startReplay(webhook, start === "cursor" ? cursor.trim() : null),
    onSuccess: refreshWebhooks,
  });
  const title = `Replay to ${webhook.name}`;
  if (replay.data) {
    return (
      <Dialog title={title} onClose={onClose}>
        <Notice tone="good">The replay has started, with {plural(replay.data.behind, "outcome")} to process.</Notice>
      </Dialog>
    );
  }
  return (
    <Dialog title={title} onClose={onClose} mutation={replay} action={{ label: "Start replay", run: replay.mutate }}>
      <p>
        The webhook resends past outcomes, then continues with new ones.{" "}
        {webhook.format ? "They appear in the channel again." : "Their cursors identify duplicates."}
      </p>
      <Select label="Start from" value={start} onChange={setStart} options={STARTS} />
      {start === "cursor" && <TextField label="Cursor" required value={cursor} onChange={setCursor} />}
    </Dialog>
  );
}

/** Replays the outcomes after `cursor`, or all retained outcomes if it is null. */
async function startReplay(webhook: Webhook, cursor: string | null): Promise<Webhook> {
  const replayAfter = (after: string): Promise<Webhook> =>
    bodyOf(api.POST("/v1/webhooks/{name}/replay", { params: { path: { name: webhook.name } }, body: { after } }));
  try {
    return await replayAfter(cursor ?? startCursor(decodeCursor(webhook.cursor).length));
  } catch (error) {
    if (!(error instanceof ApiError && error.problem.oldest)) throw error;
    if (cursor === null) return replayAfter(error.problem.oldest);
    throw new Error("Some outcomes after this cursor are no longer retained. Start from the oldest retained outcome.");
  }
}
