import { useMutation } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { subscribeToSession } from "@/api/session";
import { startSso, takeSsoResult } from "@/api/sso";
import { Button } from "@/ui/Button";
import { ErrorNotice, Notice } from "@/ui/Notice";

const FAILURES = new Map([
  ["ok", "The session was not accepted. Allow cookies for this site, and try again."],
  ["expired", "The login expired, or was started in another tab or browser. Try again."],
  ["denied", "The login was cancelled, or the identity provider rejected it."],
  ["no_role", "Your account has no access. Ask an admin to give your group or verified email address a role."],
  [
    "too_many_groups",
    "Your account is in too many groups, so the identity provider sent none of them. Ask an admin to make it send only the groups that are assigned to Engage.",
  ],
  ["failed", "The login could not be verified. An admin can find the cause in the node's log."],
]);

// This runs before the router reads the fragment.
let failure = FAILURES.get(takeSsoResult() ?? "");
subscribeToSession(() => {
  failure = undefined;
});

export function SsoLogin(): ReactNode {
  const start = useMutation({ mutationFn: startSso });
  return (
    <>
      {failure && start.isIdle && <Notice tone="danger">{failure}</Notice>}
      <ErrorNotice error={start.error} />
      <Button
        type="button"
        variant="primary"
        autoFocus
        disabled={start.isPending}
        onClick={() => start.mutate("current")}
      >
        Log in with single sign-on
      </Button>
      {failure && (
        <Button type="button" disabled={start.isPending} onClick={() => start.mutate("other")}>
          Use another account
        </Button>
      )}
      <p className="muted">Or use an API key.</p>
    </>
  );
}
