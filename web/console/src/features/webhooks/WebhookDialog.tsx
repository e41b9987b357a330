import { useMutation } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import type { Schemas } from "@/api/types";
import { OUTCOME_LABELS } from "@/features/outcomes/labels";
import { humanize } from "@/lib/format";
import { Dialog } from "@/ui/Dialog";
import { Checkbox, Select, TextArea, TextField } from "@/ui/Field";
import { matchText } from "./answerFilters";
import { PartialAfterField, partialAfterBody, partialAfterOf } from "./PartialAfterField";
import { refreshWebhooks, type Webhook } from "./queries";
import { SecretDialog } from "./SecretDialog";
import { CHAT_SERVICES, type ChatFormat, createWebhook, parseMatch, putWebhook, urlHint } from "./settings";

type Outcome = Schemas["Outcome"];

/** A webhook that a later version saved can have outcome types that this console does not know. */
export const outcomeLabel = (type: string): string => OUTCOME_LABELS[type as Outcome] ?? humanize(type);

/** Edits `webhook`, or creates one. */
export function WebhookDialog({ webhook, onClose }: { webhook?: Webhook; onClose: () => void }): ReactNode {
  const [name, setName] = useState("");
  const [url, setUrl] = useState(webhook?.url ?? "");
  const [format, setFormat] = useState<ChatFormat | "">(webhook?.format ?? "");
  const [match, setMatch] = useState(matchText(webhook));
  const [outcomes, setOutcomes] = useState(webhook?.outcomes ?? []);
  const [ids, setIds] = useState(webhook?.campaigns.join("\n") ?? "");
  const [batch, setBatch] = useState(String(webhook?.batch ?? 100));
  const [partialAfter, setPartialAfter] = useState(partialAfterOf(webhook));
  const postsUnfinished = format !== "" && outcomes.length === 0;
  const save = useMutation({
    mutationFn: () => {
      // A stored ID can start or end with a space.
      const lines = ids.split("\n").map((line) => (webhook?.campaigns.includes(line) ? line : line.trim()));
      const campaigns = [...new Set(lines.filter(Boolean))];
      const body = {
        url,
        outcomes: outcomes as Outcome[],
        campaigns,
        batch: Number(batch),
        format: format || undefined,
        match: parseMatch(match),
        ...(postsUnfinished && partialAfterBody(partialAfter)),
      };
      return webhook ? putWebhook(webhook.name, body) : createWebhook(name.trim(), body);
    },
    onSuccess: async ({ secret }) => {
      await refreshWebhooks();
      if (!secret) onClose();
    },
    gcTime: 0,
  });
  if (save.data?.secret) {
    return (
      <SecretDialog secret={save.data.secret} warnings={save.data.warnings} onClose={onClose}>
        The webhook {save.data.name} was saved. Use this secret to verify the signatures of its requests.
      </SecretDialog>
    );
  }
  return (
    <Dialog
      title={webhook ? `Edit ${webhook.name}` : "New webhook"}
      onClose={onClose}
      mutation={save}
      action={{ label: webhook ? "Save" : "Create", run: save.mutate }}
    >
      {webhook ? (
        <p>The webhook keeps {!format && !webhook.format && "its secret and "}its position in the outcome feed.</p>
      ) : (
        <TextField label="Name" required maxLength={56} placeholder="warehouse" value={name} onChange={setName} />
      )}
      <Select<ChatFormat | "">
        label="Format"
        value={format}
        onChange={setFormat}
        options={{ "": "Signed JSON", ...CHAT_SERVICES }}
      />
      <TextField
        label="URL"
        hint={urlHint(format, webhook)}
        type="url"
        required
        placeholder="https://"
        value={url}
        onChange={setUrl}
      />
      <fieldset>
        <legend>Outcomes</legend>
        <div className="outcome-types">
          {[...new Set([...Object.keys(OUTCOME_LABELS), ...(webhook?.outcomes ?? [])])].map((type) => (
            <Checkbox
              key={type}
              label={outcomeLabel(type)}
              value={outcomes.includes(type)}
              onChange={(isOn) => setOutcomes(isOn ? [...outcomes, type] : outcomes.filter((other) => other !== type))}
            />
          ))}
        </div>
        <p className="muted small">Select none to send {format ? "responses" : "all"}.</p>
      </fieldset>
      {postsUnfinished && <PartialAfterField value={partialAfter} onChange={setPartialAfter} />}
      <TextArea label="Campaign or message IDs" hint="One per line. Empty means all." value={ids} onChange={setIds} />
      <details onInvalidCapture={(event) => event.currentTarget.setAttribute("open", "")}>
        <summary>Advanced</summary>
        <TextArea
          label="Answer condition"
          hint={'Optional. For example: {"answer.nps": {"$lte": 6}}'}
          value={match}
          onChange={setMatch}
        />
        <TextField
          label="Batch size"
          hint="The maximum number of outcomes in one request."
          type="number"
          required
          min={1}
          max={1000}
          value={batch}
          onChange={setBatch}
        />
      </details>
    </Dialog>
  );
}
