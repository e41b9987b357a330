import { useMutation } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { api, bodyOf } from "@/api/client";
import type { Definition } from "@/api/types";
import { variantOptions } from "@/features/experiments/variants";
import { readTestUser, rememberTestUser } from "@/lib/testUser";
import { Dialog } from "@/ui/Dialog";
import { Select, TextField } from "@/ui/Field";
import { Notice, Warnings } from "@/ui/Notice";

interface TestDialogProps {
  campaignId: string;
  variants: Definition["variants"];
  hasUnsavedChanges?: boolean;
  onClose: () => void;
}

/** Sends the saved campaign to one user. */
export function TestDialog({ campaignId: id, variants, hasUnsavedChanges, onClose }: TestDialogProps): ReactNode {
  const [user, setUser] = useState(readTestUser);
  const options = variantOptions(variants);
  const [variant, setVariant] = useState(options[0]?.[0]);
  const send = useMutation({
    mutationFn: () =>
      bodyOf(api.POST("/v1/campaigns/{id}/test", { params: { path: { id } }, body: { user: user.trim(), variant } })),
    onSuccess: (test) => rememberTestUser(test.user),
  });
  const test = send.data;
  const action = { label: "Send test", run: send.mutate, isDisabled: user.trim() === "" };
  return (
    <Dialog title="Send a test" action={action} mutation={send} onClose={onClose}>
      <p>This user gets the campaign now, whatever its audience and timing. A test does not count in the results.</p>
      {hasUnsavedChanges && (
        <Notice tone="warning">The test shows the saved version, without your unsaved changes.</Notice>
      )}
      <TextField label="User ID" hint="Your own ID in your app." autoCapitalize="off" value={user} onChange={setUser} />
      {variant && <Select<string> label="Variant" options={options} value={variant} onChange={setVariant} />}
      {test && (
        <Notice tone="good">
          {test.state === "queued"
            ? `Test queued. Open your app as ${test.user} within an hour to see it.`
            : `Test sent to ${test.user}. Switch to your app to see it.`}
        </Notice>
      )}
      <Warnings warnings={test?.warnings} />
    </Dialog>
  );
}
