import { useMutation, useQuery } from "@tanstack/react-query";
import { type ReactNode, type SyntheticEvent, useEffect } from "react";
import { logInBrowser } from "@/api/browserSession";
import { api, bodyOf, NODE_URL } from "@/api/client";
import { hasStatus } from "@/api/errors";
import { loginLinkError } from "@/api/loginLink";
import { logInWithCookie } from "@/api/session";
import { ssoQuery } from "@/api/sso";
import { Button } from "@/ui/Button";
import { Field } from "@/ui/Field";
import { ErrorNotice, Notice } from "@/ui/Notice";
import { Loading } from "@/ui/Page";
import icon from "./icon.svg";
import { SsoLogin } from "./SsoLogin";

const INVALID_KEY =
  "Invalid API key. Keys are configured in auth.api_keys. A key that the node generated is in secrets.toml in its data directory.";
const LOGIN_SCOPE = isSecureContext
  ? "One login covers all tabs for 8 hours, or until you log out."
  : "It stays in this tab until you log out or close it.";

async function verifyAndLogIn(key: string): Promise<void> {
  // A header cannot hold other characters.
  if (!/^[ -~]+$/.test(key)) throw new Error(INVALID_KEY);
  const { name, role } = await bodyOf(api.GET("/v1/key", { headers: { authorization: `Bearer ${key}` } })).catch(
    (error: unknown) => {
      throw hasStatus(error, 401) ? new Error(INVALID_KEY) : error;
    },
  );
  if (role === "publish")
    throw new Error("A publish key cannot use the console. Log in with a read, editor or admin key.");
  await logInBrowser(key, name);
}

export function Login({ hasExpired }: { hasExpired: boolean }): ReactNode {
  const login = useMutation({ mutationFn: verifyAndLogIn });
  // This reloads when the tab becomes visible, so it also finds a login from another tab.
  const sso = useQuery(ssoQuery);
  const { enabled: hasSso, logged_in: hasCookie } = sso.data ?? {};
  useEffect(() => {
    if (hasCookie) logInWithCookie();
  }, [hasCookie]);
  useEffect(() => {
    document.title = "Log in · Engage";
  }, []);
  function submit(event: SyntheticEvent<HTMLFormElement>): void {
    event.preventDefault();
    login.mutate(String(new FormData(event.currentTarget).get("key")).trim());
  }
  if (!sso.isFetched || hasCookie) return <Loading />;
  return (
    <main className="login">
      <form className="card stack" onSubmit={submit}>
        <h1 className="brand">
          <img src={icon} alt="" width={32} height={32} /> Log in to Engage
        </h1>
        <p className="muted">{NODE_URL.host}</p>
        {hasExpired && login.isIdle && <Notice tone="warning">Your login is no longer valid. Log in again.</Notice>}
        {login.isIdle && <ErrorNotice error={loginLinkError()} />}
        {hasSso && <SsoLogin />}
        {/* Password managers store a key under a user name. */}
        <input hidden readOnly name="username" autoComplete="username" value="engage console" />
        <Field label="API key" hint={`Use a read, editor or admin key. ${LOGIN_SCOPE}`}>
          {(control) => (
            <input
              name="key"
              type="password"
              autoComplete="current-password"
              required
              // biome-ignore lint/a11y/noAutofocus: the page has no other field
              autoFocus={!hasSso}
              {...control}
            />
          )}
        </Field>
        {/* A proxy that forwards only some paths may have no `/sso`. */}
        <ErrorNotice error={login.error ?? (hasStatus(sso.error, 404) ? null : sso.error)} />
        <Button type="submit" variant={hasSso ? undefined : "primary"} disabled={login.isPending}>
          Log in
        </Button>
      </form>
    </main>
  );
}
