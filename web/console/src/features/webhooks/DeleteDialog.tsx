import { useMutation } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { api } from "@/api/client";
import { Dialog } from "@/ui/Dialog";
import { describeBacklog } from "./backlog";
import { type Reader, refreshReaders, refreshWebhooks, type Webhook } from "./queries";

interface DeleteDialogProps {
  target: Webhook | Reader;
  onDeleted: (target: Webhook | Reader) => void;
  onClose: () => void;
}

export function DeleteDialog({ target, onDeleted, onClose }: DeleteDialogProps): ReactNode {
  const isWebhook = "url" in target;
  const route = isWebhook ? "/v1/webhooks/{name}" : "/v1/outcomes/readers/{name}";
  const remove = useMutation({
    mutationFn: () => api.DELETE(route, { params: { path: { name: target.name } } }),
    onSuccess: async () => {
      await (isWebhook ? refreshWebhooks() : refreshReaders());
      onClose();
      onDeleted(target);
    },
  });
  return (
    <Dialog
      title={`Delete ${target.name}?`}
      onClose={onClose}
      mutation={remove}
      action={{ label: isWebhook ? "Delete webhook" : "Delete reader", run: remove.mutate, isDangerous: true }}
    >
      <p>
        {isWebhook
          ? `No more outcomes will be sent to ${target.url}. The webhook's ${target.format ? "URL" : "URL, secret"} and position are deleted.`
          : "The reader's position is deleted, and outcomes are no longer retained for it."}
      </p>
      {target.behind > 0 && <p>Its backlog: {describeBacklog(target)}.</p>}
    </Dialog>
  );
}
