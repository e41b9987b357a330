import { useMutation } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { api, bodyOf } from "@/api/client";
import { formatDateTime } from "@/lib/format";
import { Dialog } from "@/ui/Dialog";
import type { Webhook } from "./queries";
import { SecretDialog } from "./SecretDialog";

export function RotateDialog({ webhook: { name }, onClose }: { webhook: Webhook; onClose: () => void }): ReactNode {
  const rotate = useMutation({
    mutationFn: () => bodyOf(api.POST("/v1/webhooks/{name}/rotate", { params: { path: { name } } })),
    gcTime: 0,
  });
  return rotate.data ? (
    <SecretDialog secret={rotate.data.secret} warnings={rotate.data.warnings} onClose={onClose}>
      The old secret of {name} is valid until {formatDateTime(rotate.data.both_sign_until)}.
    </SecretDialog>
  ) : (
    <Dialog
      title={`Rotate the secret of ${name}?`}
      onClose={onClose}
      mutation={rotate}
      action={{ label: "Rotate secret", run: rotate.mutate }}
    >
      <p>For 24 hours, requests are signed with both the old and the new secret, so the receiver has time to switch.</p>
    </Dialog>
  );
}
