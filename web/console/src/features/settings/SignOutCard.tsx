import { useMutation } from "@tanstack/react-query";
import { type ReactNode, type SyntheticEvent, useState } from "react";
import { api, bodyOf } from "@/api/client";
import { Button } from "@/ui/Button";
import { TextField } from "@/ui/Field";
import { ErrorNotice, Notice, Warnings } from "@/ui/Notice";
import { Card } from "@/ui/Page";

/** Lets an admin end a colleague's single sign-on sessions. */
export function SignOutCard(): ReactNode {
  const [name, setName] = useState("");
  const signOut = useMutation({ mutationFn: () => bodyOf(api.POST("/v1/sso/sign-out", { body: { name } })) });
  function submit(event: SyntheticEvent): void {
    event.preventDefault();
    if (!signOut.isPending) signOut.mutate();
  }
  return (
    <Card
      title="End a colleague's sessions"
      description="Remove their access at the identity provider first, or they can log in again. API keys are not affected."
    >
      <form className="stack" onSubmit={submit}>
        <TextField
          label="Colleague"
          hint="The email address that they use for single sign-on, or their name in the audit log."
          required
          spellCheck={false}
          value={name}
          onChange={setName}
        />
        <ErrorNotice error={signOut.error} isWrite />
        <Warnings warnings={signOut.data?.warnings} />
        {signOut.data && (
          <Notice tone="good">
            Any single sign-on sessions of <strong>{signOut.data.name}</strong> have ended. Check the spelling, because
            Engage has no list of colleagues to compare it with.
          </Notice>
        )}
        <div className="row">
          <Button type="submit" variant="danger" disabled={signOut.isPending}>
            End sessions
          </Button>
        </div>
      </form>
    </Card>
  );
}
