// A real OpenID Connect provider on loopback, with a login page that asks only for an account ID.

import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import Provider from "oidc-provider";
import { button, field } from "./console.mjs";
import { Node } from "./node.mjs";
import { freePort } from "./ports.mjs";

const CLIENT = { client_id: "engage", client_secret: "the client's secret: +/~%0123456789" };

/** Claims by account ID. Maria is an editor through her group, and Ada is an admin through her address. */
const ACCOUNTS = {
  maria: { email: "maria@example.com", email_verified: true, groups: ["support", "product"] },
  ada: { email: "Ada@example.com", email_verified: true, groups: ["support"] },
};

/**
 * Starts a provider for the nodes at `urls`, which need the returned `settings`. A test may add `accounts`, and set
 * `alter` to a function that changes the Koa context of each response.
 */
export async function startProvider(urls) {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  // Nodes are at 127.0.0.1, so the browser treats the provider as another site.
  const issuer = `http://localhost:${server.address().port}`;
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const handle = {
    issuer,
    privateKey,
    accounts: { ...ACCOUNTS },
    alter: null,
    close: () => server.close().closeAllConnections(),
    settings: {
      "auth.oidc.issuer": issuer,
      "auth.oidc.client_id": CLIENT.client_id,
      "auth.oidc.client_secret": CLIENT.client_secret,
      "auth.oidc.scopes": "groups",
      "auth.oidc.roles.admin": "ada@example.com",
      "auth.oidc.roles.editor": "product",
      "auth.oidc.roles.read": "support",
    },
  };
  const provider = new Provider(issuer, {
    clients: [{ ...CLIENT, redirect_uris: urls.map((url) => `${url}/sso-callback`) }],
    jwks: { keys: [privateKey.export({ format: "jwk" })] },
    cookies: { keys: ["the key of the provider's cookies"] },
    claims: { email: ["email", "email_verified"], groups: ["groups"] },
    features: { devInteractions: { enabled: false } },
    pkce: { required: () => true },
    ttl: { AccessToken: 600, Grant: 600, IdToken: 600, Interaction: 600, Session: 600 },
    findAccount: (_, sub) => ({ accountId: sub, claims: () => ({ sub, ...handle.accounts[sub] }) }),
  });
  provider.use(async (context, next) => {
    await (context.path.startsWith("/interaction/") ? serveLogin(provider, context) : next());
    handle.alter?.(context);
  });
  server.on("request", provider.callback());
  return handle;
}

/** Starts a provider and a node that uses it. Both stop with the test `t`. */
export async function startNodeWithProvider(t, settings = {}) {
  const port = await freePort();
  const provider = await startProvider([`http://127.0.0.1:${port}`]);
  const node = new Node({ port, clusterPort: await freePort(), settings: { ...provider.settings, ...settings } });
  t.after(() => Promise.all([provider.close(), node.remove()]));
  await node.start();
  return { node, provider };
}

async function serveLogin(provider, context) {
  const accountId = context.query.account;
  if (accountId === undefined) {
    context.body = '<!doctype html><form><input name="account" aria-label="Account"></form>';
    return;
  }
  const grant = new provider.Grant({ accountId, clientId: CLIENT.client_id });
  grant.addOIDCScope("openid email groups");
  const result = accountId
    ? { login: { accountId }, consent: { grantId: await grant.save() } }
    : { error: "access_denied" };
  context.redirect(await provider.interactionResult(context.req, context.res, result));
}

/** Goes from the console's login page through the provider. An empty `account` cancels the login. */
export async function attemptSignIn(page, account) {
  // The provider would otherwise reuse the previous account.
  await page.context().clearCookies({ domain: "localhost" });
  await button(page, "Log in with single sign-on").press("Enter");
  await field(page, "Account").fill(account);
  await page.keyboard.press("Enter");
  await page.waitForURL(/\/console#/);
}

/** Signs in on a page from `openConsole` with `key: null`. */
export async function signIn(page, account = "maria") {
  await attemptSignIn(page, account);
  await button(page, "Log out").waitFor();
}
