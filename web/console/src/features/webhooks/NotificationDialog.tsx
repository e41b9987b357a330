import { useMutation } from "@tanstack/react-query";
import type { ReactNode } from "react";
import type { Schemas } from "@/api/types";
import { useKeptFields } from "@/features/unsaved/useKeptForm";
import { Dialog } from "@/ui/Dialog";
import { Select, TextField } from "@/ui/Field";
import { Notice } from "@/ui/Notice";
import { type AnswerFilters, matchText } from "./answerFilters";
import { PartialAfterField, partialAfterBody, partialAfterOf } from "./PartialAfterField";
import { refreshWebhooks, type Webhook } from "./queries";
import { CHAT_SERVICES, createWebhook, parseMatch, putWebhook, urlHint } from "./settings";

interface NotificationDialogProps {
  campaignId: string;
  filters: AnswerFilters;
  webhook?: Webhook;
  onClose: () => void;
}

/** Edits a chat webhook, or creates one for a campaign. */
export function NotificationDialog({ campaignId, filters, webhook, onClose }: NotificationDialogProps): ReactNode {
  const stored = matchText(webhook);
  const initial = {
    name: "",
    format: webhook?.format ?? "slack",
    url: webhook?.url ?? "",
    match: stored,
    partialAfter: partialAfterOf(webhook),
  };
  const { form, bind, notice, forget } = useKeptFields(`notification ${campaignId} ${webhook?.name ?? ""}`, initial);
  const { name, format, url, match, partialAfter } = form;
  const postsUnfinished = !webhook?.outcomes.length;
  const save = useMutation({
    mutationFn: () => {
      const body = { url, format, match: parseMatch(match), ...(postsUnfinished && partialAfterBody(partialAfter)) };
      if (!webhook) return createWebhook(name.trim(), { ...body, campaigns: [campaignId] });
      const { campaigns, batch, outcomes } = webhook;
      return putWebhook(webhook.name, { ...body, campaigns, batch, outcomes: outcomes as Schemas["Outcome"][] });
    },
    onSuccess: async () => {
      await refreshWebhooks();
      forget();
      onClose();
    },
    gcTime: 0,
  });
  return (
    <Dialog
      title={webhook ? `Edit ${webhook.name}` : "Add notification"}
      onClose={onClose}
      onCancel={forget}
      mutation={save}
      action={{ label: "Save", run: save.mutate }}
    >
      {notice}
      {webhook ? (
        webhook.campaigns.length !== 1 && <Notice tone="warning">Other campaigns also use this notification.</Notice>
      ) : (
        <TextField label="Name" required maxLength={56} placeholder="NPS detractors" {...bind("name")} />
      )}
      <Select label="Service" {...bind("format")} options={CHAT_SERVICES} />
      <TextField label="Webhook URL" hint={urlHint(format, webhook)} type="url" required {...bind("url")} />
      <Select
        label="Send"
        hint="Everyone in the channel sees the user's ID and answers."
        {...bind("match")}
        options={filters.has(stored) ? [...filters] : [...filters, [stored, "Custom condition"]]}
      />
      {postsUnfinished && <PartialAfterField {...bind("partialAfter")} />}
    </Dialog>
  );
}
