import type { ReactNode } from "react";
import { CopyableText } from "@/ui/Button";
import { Dialog } from "@/ui/Dialog";
import { Notice, Warnings } from "@/ui/Notice";

interface SecretDialogProps {
  secret: string;
  warnings?: string[];
  onClose: () => void;
  children: ReactNode;
}

export function SecretDialog({ secret, warnings, onClose, children }: SecretDialogProps): ReactNode {
  return (
    <Dialog title="Signing secret" onClose={onClose}>
      <p>{children}</p>
      <Warnings warnings={warnings} />
      <Notice tone="warning">Copy the secret now. It will not be shown again.</Notice>
      <CopyableText text={secret} label="Copy secret" />
    </Dialog>
  );
}
