import { useMutation } from "@tanstack/react-query";
import type { ReactNode } from "react";
import type { Schemas } from "@/api/types";
import { OUTCOME_LABELS } from "@/features/outcomes/labels";
import { useKeptFields } from "@/features/unsaved/useKeptForm";
import { humanize } from "@/lib/format";
import { Dialog } from "@/ui/Dialog";
import { Checkbox, Select, TextArea, TextField } from "@/ui/Field";
import { matchText } from "./answerFilters";
import { PartialAfterField, partialAfterBody, partialAfterOf } from "./PartialAfterField";
import { refreshWebhooks, type Webhook } from "./queries";
import { SecretDialog } from "./SecretDialog";
import { CHAT_SERVICES, type ChatFormat, createWebhook, parseMatch, putWebhook, urlHint } from "./settings";

type Outcome = Schemas["WebhookOutcome"];

const DELETIONS = "response_deleted";
const LABELS: Record<Outcome, string> = { ...OUTCOME_LABELS, [DELETIONS]: "Response deleted" };

/** A webhook that a later version saved can have outcome types that this console does not know. */
export const outcomeLabel = (type: string): string => LABELS[type as Outcome] ?? humanize(type);

/** Edits `webhook`, or creates one. */
export function WebhookDialog({ webhook, onClose }: { webhook?: Webhook; onClose: () => void }): ReactNode {
  const initial = {
    name: "",
    url: webhook?.url ?? "",
    format: (webhook?.format ?? "") as ChatFormat | "",
    match: matchText(webhook),
    outcomes: webhook?.outcomes ?? [],
    ids: webhook?.campaigns.join("\n") ?? "",
    batch: String(webhook?.batch ?? 100),
    partialAfter: partialAfterOf(webhook),
  };
  const { form, bind, notice, forget } = useKeptFields(`webhook ${webhook?.name ?? ""}`, initial);
  const { name, url, format, match, outcomes, ids, batch, partialAfter } = form;
  const isChat = format !== "";
  // A chat webhook without selected outcomes posts responses, also unfinished ones after `partialAfter`.
  const postsUnfinished = isChat && outcomes.length === 0;
  // A chat cannot show a deletion. It stays in the list while it is selected, so that it can be cleared.
  const types = Object.keys(LABELS).filter((type) => type !== DELETIONS || !isChat || outcomes.includes(type));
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
      forget();
      if (!secret) onClose();
    },
    // The result has the secret, which must not stay in the cache.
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
      onCancel={forget}
      mutation={save}
      action={{ label: webhook ? "Save" : "Create", run: save.mutate }}
    >
      {notice}
      {webhook ? (
        <p>The webhook keeps {!isChat && !webhook.format && "its secret and "}its position in the outcome feed.</p>
      ) : (
        <TextField label="Name" required maxLength={56} placeholder="warehouse" {...bind("name")} />
      )}
      <Select<ChatFormat | ""> label="Format" {...bind("format")} options={{ "": "Signed JSON", ...CHAT_SERVICES }} />
      <TextField
        label="URL"
        hint={urlHint(format, webhook)}
        type="url"
        required
        placeholder="https://"
        {...bind("url")}
      />
      <fieldset>
        <legend>Outcomes</legend>
        <div className="outcome-types">
          {[...new Set([...types, ...(webhook?.outcomes ?? [])])].map((type) => (
            <Checkbox
              key={type}
              label={outcomeLabel(type)}
              value={outcomes.includes(type)}
              onChange={(isOn) =>
                bind("outcomes").onChange(isOn ? [...outcomes, type] : outcomes.filter((other) => other !== type))
              }
            />
          ))}
        </div>
        <p className="muted small">Select none to send {isChat ? "responses" : "all except deletions"}.</p>
      </fieldset>
      {postsUnfinished && <PartialAfterField {...bind("partialAfter")} />}
      <TextArea label="Campaign or message IDs" hint="One per line. Empty means all." {...bind("ids")} />
      <details onInvalidCapture={(event) => event.currentTarget.setAttribute("open", "")}>
        <summary>Advanced</summary>
        <TextArea
          label="Answer condition"
          hint={'Optional. For example: {"answer.nps": {"$lte": 6}}'}
          {...bind("match")}
        />
        <TextField
          label="Batch size"
          hint="The maximum number of outcomes in one request."
          type="number"
          required
          min={1}
          max={1000}
          {...bind("batch")}
        />
      </details>
    </Dialog>
  );
}
