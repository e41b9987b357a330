import { useQuery } from "@tanstack/react-query";
import { Plus } from "lucide-react";
import { type ReactNode, useEffect, useRef, useState } from "react";
import { REFRESH_MS } from "@/api/queryClient";
import type { Campaign } from "@/api/types";
import { Button } from "@/ui/Button";
import { Loaded } from "@/ui/Page";
import { answerFiltersOf, matchText } from "./answerFilters";
import { DeleteDialog } from "./DeleteDialog";
import { NotificationDialog } from "./NotificationDialog";
import { coversCampaign, type Reader, type Webhook, webhooksQuery } from "./queries";
import { ReplayDialog } from "./ReplayDialog";
import { type WebhookAction, WebhookCard } from "./WebhookCard";

type OpenDialog = { action: "create" } | { action: WebhookAction; target: Webhook };

/** The Slack and Teams webhooks that receive a campaign's responses. Requires an editor or an admin. */
export function CampaignNotifications({ campaign }: { campaign: Campaign }): ReactNode {
  const query = useQuery({
    ...webhooksQuery,
    refetchInterval: REFRESH_MS,
    select: (all) => all.filter((webhook) => webhook.format && coversCampaign(webhook, campaign.id)),
  });
  const [dialog, setDialog] = useState<OpenDialog | null>(null);
  const close = (): void => setDialog(null);
  const [deleted, setDeleted] = useState<Webhook | Reader | null>(null);
  const addButton = useRef<HTMLButtonElement>(null);
  // A deletion also removes the button that had the focus.
  useEffect(() => {
    if (deleted) addButton.current?.focus();
  }, [deleted]);
  const filters = answerFiltersOf(campaign.engagement?.payload);
  const form = { campaignId: campaign.id, filters, onClose: close };
  return (
    <div className="stack">
      <div className="heading">
        {campaign.archived_at ? (
          <p className="muted">An archived campaign gets no new responses.</p>
        ) : (
          <>
            <p className="muted">
              Post {campaign.kind === "tour" ? "each completion" : "new responses"} to a channel in Slack or Microsoft
              Teams.
            </p>
            <Button ref={addButton} variant="primary" onClick={() => setDialog({ action: "create" })}>
              <Plus /> Add notification
            </Button>
          </>
        )}
      </div>
      <Loaded query={query}>
        {(webhooks) =>
          webhooks.map((target) => (
            <WebhookCard
              key={target.name}
              webhook={target}
              matchLabel={filters.get(matchText(target))}
              onAction={(action) => setDialog({ action, target })}
            />
          ))
        }
      </Loaded>
      {query.data?.length === 0 && <p className="card empty">No notifications yet.</p>}
      {dialog?.action === "create" && <NotificationDialog {...form} />}
      {dialog?.action === "edit" && <NotificationDialog {...form} webhook={dialog.target} />}
      {dialog?.action === "replay" && <ReplayDialog webhook={dialog.target} onClose={close} />}
      {dialog?.action === "delete" && <DeleteDialog target={dialog.target} onDeleted={setDeleted} onClose={close} />}
    </div>
  );
}
