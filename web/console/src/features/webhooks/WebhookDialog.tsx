import { useMutation } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { api, bodyOf } from "@/api/client";
import type { Schemas } from "@/api/types";
import { OUTCOME_LABELS } from "@/features/outcomes/labels";
import { humanize } from "@/lib/format";
import { Dialog } from "@/ui/Dialog";
import { Checkbox, TextArea, TextField } from "@/ui/Field";
import { refreshWebhooks, type Webhook } from "./queries";
import { SecretDialog } from "./SecretDialog";

type Outcome = Schemas["Outcome"];

/** A webhook that a later version saved can have outcome types that this console does not know. */
export const outcomeLabel = (type: string): string => OUTCOME_LABELS[type as Outcome] ?? humanize(type);

/** Edits `webhook`, or creates one. */
export function WebhookDialog({ webhook, onClose }: { webhook?: Webhook; onClose: () => void }): ReactNode {
  const [name, setName] = useState("");
  const [url, setUrl] = useState(webhook?.url ?? "");
  const [outcomes, setOutcomes] = useState(webhook?.outcomes ?? []);
  const [ids, setIds] = useState(webhook?.campaigns.join("\n") ?? "");
  const [batch, setBatch] = useState(String(webhook?.batch ?? 100));
  const save = useMutation({
    mutationFn: () => {
      // A stored ID can start or end with a space.
      const lines = ids.split("\n").map((line) => (webhook?.campaigns.includes(line) ? line : line.trim()));
      const campaigns = [...new Set(lines.filter(Boolean))];
      const body = { url, outcomes: outcomes as Outcome[], campaigns, batch: Number(batch) };
      return webhook ? put(webhook.name, body) : create(name.trim(), body);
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
        The webhook {save.data.name} was created. Use this secret to verify the signatures of its requests.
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
        <p>The webhook keeps its secret and its position in the outcome feed.</p>
      ) : (
        <TextField label="Name" required maxLength={56} placeholder="warehouse" value={name} onChange={setName} />
      )}
      <TextField label="URL" type="url" required placeholder="https://" value={url} onChange={setUrl} />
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
        <p className="muted small">Select none to send all.</p>
      </fieldset>
      <TextArea
        label="Campaign or engagement IDs"
        hint="One per line. Empty means all."
        value={ids}
        onChange={setIds}
      />
      <details onInvalidCapture={(event) => event.currentTarget.setAttribute("open", "")}>
        <summary>Advanced</summary>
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

function put(name: string, body: Schemas["Webhook"]): Promise<Webhook> {
  return bodyOf(api.PUT("/v1/webhooks/{name}", { params: { path: { name } }, body }));
}

/** The API has no conditional PUT, so this checks the name first, and reports a race that it lost. */
async function create(name: string, body: Schemas["Webhook"]): Promise<Webhook> {
  // These names cannot be a segment of a URL.
  if (["", ".", ".."].includes(name)) throw new Error("Enter a name with letters or digits.");
  const { webhooks } = await bodyOf(api.GET("/v1/webhooks"));
  if (webhooks.some((other) => other.name === name)) throw new Error(`A webhook named ${name} already exists.`);
  const created = await put(name, body);
  if (!created.secret) throw new Error(`Someone else just created ${name}, and your settings have replaced theirs.`);
  return created;
}
