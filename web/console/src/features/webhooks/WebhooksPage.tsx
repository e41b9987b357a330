import "./webhooks.css";
import { useQuery } from "@tanstack/react-query";
import { Plus } from "lucide-react";
import { type ReactNode, useEffect, useRef, useState } from "react";
import { REFRESH_MS } from "@/api/queryClient";
import { Button } from "@/ui/Button";
import { Loaded, Page } from "@/ui/Page";
import { DeleteDialog } from "./DeleteDialog";
import { type Reader, type Webhook, webhooksQuery } from "./queries";
import { ReadersCard } from "./ReadersCard";
import { ReplayDialog } from "./ReplayDialog";
import { RotateDialog } from "./RotateDialog";
import { type WebhookAction, WebhookCard } from "./WebhookCard";
import { WebhookDialog } from "./WebhookDialog";

type OpenDialog =
  { action: "create" } | { action: WebhookAction; target: Webhook } | { action: "delete"; target: Reader };

export default function WebhooksPage(): ReactNode {
  const query = useQuery({ ...webhooksQuery, refetchInterval: REFRESH_MS });
  const [dialog, setDialog] = useState<OpenDialog | null>(null);
  const close = (): void => setDialog(null);
  const [deleted, setDeleted] = useState<Webhook | Reader | null>(null);
  const newButton = useRef<HTMLButtonElement>(null);
  // A deletion also removes the button that had the focus.
  useEffect(() => {
    if (deleted) newButton.current?.focus();
  }, [deleted]);
  return (
    <Page
      title="Webhooks"
      description="A webhook sends outcomes to your URL in signed requests, or posts them to Slack or Microsoft Teams."
      actions={
        <Button ref={newButton} variant="primary" onClick={() => setDialog({ action: "create" })}>
          <Plus /> New webhook
        </Button>
      }
    >
      <p className="visually-hidden" role="status">
        {deleted && `Deleted ${deleted.name}.`}
      </p>
      <Loaded query={query}>
        {(webhooks) =>
          webhooks.map((target) => (
            <WebhookCard key={target.name} webhook={target} onAction={(action) => setDialog({ action, target })} />
          ))
        }
      </Loaded>
      {query.data?.length === 0 && <p className="card empty">No webhooks yet.</p>}
      <ReadersCard onDelete={(target) => setDialog({ action: "delete", target })} />
      {dialog?.action === "create" && <WebhookDialog onClose={close} />}
      {dialog?.action === "edit" && <WebhookDialog webhook={dialog.target} onClose={close} />}
      {dialog?.action === "replay" && <ReplayDialog webhook={dialog.target} onClose={close} />}
      {dialog?.action === "rotate" && <RotateDialog webhook={dialog.target} onClose={close} />}
      {dialog?.action === "delete" && <DeleteDialog target={dialog.target} onDeleted={setDeleted} onClose={close} />}
    </Page>
  );
}
