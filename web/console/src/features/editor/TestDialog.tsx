import { useMutation } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { api, bodyOf } from "@/api/client";
import type { Definition } from "@/api/types";
import { defaultVariant, variantOptions, type Winner } from "@/features/experiments/variants";
import { addressOf, lookUp } from "@/features/targeting/list/lookup";
import { bodyOrNull } from "@/features/users/queries";
import { readTestUser, rememberTestUser } from "@/lib/testUser";
import { Dialog } from "@/ui/Dialog";
import { Select, TextField } from "@/ui/Field";
import { Notice, Warnings } from "@/ui/Notice";
import { explainQueued, listConditions } from "./explainTest";

interface TestDialogProps {
  campaignId: string;
  variants: Definition["variants"];
  winner: Winner;
  hasUnsavedChanges?: boolean;
  onClose: () => void;
}

interface SentTest {
  user: string;
  /** Why no device has received the test, or null if one has. */
  obstacle: string | null;
  conditions: string[];
  warnings?: string[];
}

/** Throws if `entry` is the email address of a user with another ID. A failed lookup does not prevent a test. */
async function rejectAddress(entry: string): Promise<void> {
  const lookup = await lookUp([entry]).catch(() => undefined);
  const [user = entry] = lookup?.entries.keys() ?? [];
  if (user !== entry) throw new Error(`This is the email address of the user “${user}”. Enter that ID instead.`);
}

async function sendTest(id: string, user: string, variant: string | undefined): Promise<SentTest> {
  // These are read first, so that an error never follows a test that was sent.
  const [campaign, presence] = await Promise.all([
    bodyOf(api.GET("/v1/campaigns/{id}", { params: { path: { id } } })),
    bodyOrNull(api.GET("/v1/users/{user}", { params: { path: { user } } })),
  ]);
  if (addressOf(user)) await rejectAddress(user);
  const test = await bodyOf(api.POST("/v1/campaigns/{id}/test", { params: { path: { id } }, body: { user, variant } }));
  const payload = campaign.variants?.find((one) => one.id === variant)?.payload ?? campaign.engagement?.payload;
  const obstacle = test.state === "queued" ? explainQueued(user, presence?.devices ?? [], campaign) : null;
  return { user, obstacle, conditions: listConditions(payload), warnings: test.warnings };
}

/** Sends the saved campaign to one user. */
export function TestDialog({
  campaignId: id,
  variants,
  winner,
  hasUnsavedChanges,
  onClose,
}: TestDialogProps): ReactNode {
  const [user, setUser] = useState(readTestUser);
  const options = variantOptions(variants);
  const [variant, setVariant] = useState(defaultVariant(variants, winner)?.id);
  const send = useMutation({
    mutationFn: () => sendTest(id, user.trim(), variant),
    onSuccess: (test) => rememberTestUser(test.user),
  });
  const test = send.data;
  const action = { label: "Send test", run: send.mutate, isDisabled: user.trim() === "" };
  return (
    <Dialog title="Send a test" action={action} mutation={send} onClose={onClose}>
      <p>A test ignores the audience, timing, group and global cap, and does not count in the results.</p>
      {hasUnsavedChanges && (
        <Notice tone="warning">The test shows the saved version, without your unsaved changes.</Notice>
      )}
      <TextField label="User ID" hint="Your own ID in your app." autoCapitalize="off" value={user} onChange={setUser} />
      {variant && <Select<string> label="Variant" options={options} value={variant} onChange={setVariant} />}
      {test && (
        <Notice tone={test.obstacle ? "warning" : "info"}>
          <strong>{test.obstacle ? "Test queued for up to an hour." : `Test sent to the app of ${test.user}.`}</strong>{" "}
          {test.obstacle}
          <ul>
            {test.conditions.map((condition) => (
              <li key={condition}>{condition}</li>
            ))}
          </ul>
        </Notice>
      )}
      <Warnings warnings={test?.warnings} />
    </Dialog>
  );
}
