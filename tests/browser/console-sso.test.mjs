// Single sign-on. A proxy with a path prefix sends each callback to the second node, and everything else to the first.

import assert from "node:assert/strict";
import { createHmac, sign } from "node:crypto";
import { on, once } from "node:events";
import { writeFile } from "node:fs/promises";
import { createServer, request } from "node:http";
import { join } from "node:path";
import { after, afterEach, before, test } from "node:test";
import { openBrowser } from "./lib/browser.mjs";
import { startCluster } from "./lib/cluster.mjs";
import { button, checkPage, expectText, field, logIn, openConsole, openTab, region } from "./lib/console.mjs";
import { attemptSignIn, signIn, startNodeWithProvider, startProvider } from "./lib/oidc-provider.mjs";
import { clear, home } from "./lib/process.mjs";
import { ADMIN_KEY, EDITOR_KEY, token } from "./lib/tokens.mjs";
import { DEADLINE_MS, until } from "./lib/wait.mjs";

let browser;
let cluster;
let provider;
let url;
const proxy = createServer((incoming, outgoing) => {
  const [, path] = /^\/engage(\/.*)$/.exec(incoming.url) ?? [];
  if (!path) return outgoing.end("Another app");
  const target = cluster.urls[path.startsWith("/sso-callback") ? 1 : 0] + path;
  const upstream = request(target, { method: incoming.method, headers: incoming.headers }, (response) =>
    response.pipe(outgoing.writeHead(response.statusCode, response.headers)),
  );
  incoming.pipe(upstream.on("error", () => outgoing.destroy()));
});
before(async () => {
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  url = `http://127.0.0.1:${proxy.address().port}/engage`;
  provider = await startProvider([url]);
  [browser, cluster] = await Promise.all([openBrowser(), startCluster(2, { settings: provider.settings })]);
});
afterEach(() => {
  provider.alter = null;
});
after(() => Promise.all([browser.close(), cluster.remove(), provider.close(), proxy.close().closeAllConnections()]));

const encode = (value) => Buffer.from(JSON.stringify(value)).toString("base64url");
const decode = (text) => JSON.parse(Buffer.from(text, "base64url"));
const sessionOf = async (page) => (await page.context().cookies()).find(({ name }) => name === "engage_session");
const headersOf = (value) => ({ authorization: "Session", cookie: `other=é; engage_session=${value}` });
const callerOf = (node, headers) => node.api.call("GET", "/v1/key", { headers });

/** Returns an `alter` function that changes the ID token and signs it again. */
function idToken(claims, alg = "RS256", signer = (data) => sign("sha256", data, provider.privateKey)) {
  return ({ path, body }) => {
    if (path !== "/token") return;
    const [header, payload] = body.id_token.split(".", 2).map(decode);
    const data = `${encode({ ...header, alg })}.${encode({ ...payload, ...claims })}`;
    body.id_token = `${data}.${signer(Buffer.from(data)).toString("base64url")}`;
  };
}

/** Returns an `alter` function that changes a parameter of the callback. */
const callback = (name, value) => (context) => {
  const location = context.response.get("location");
  if (!location?.startsWith(url)) return;
  const target = new URL(location);
  target.searchParams.set(name, value);
  context.set("location", target.href);
};

/** Returns an `alter` function that changes fields of a JSON response. */
const json = (path, fields) => (context) => context.path.endsWith(path) && Object.assign(context.body, fields);

/** Returns an `alter` function that makes userinfo fail, and adds claims to the ID token. */
const withoutUserinfo = (claims) => (context) => {
  if (context.path === "/me") context.status = 500;
  idToken(claims)(context);
};

test("a session names the person, works in a new tab, and ends with logout", async (t) => {
  const page = await openConsole(t, browser, { url }, { key: null, path: "/users" });
  await button(page, "Log in with single sign-on").waitFor();
  await checkPage(page, "sso");
  // By default, only userinfo has the address and the groups.
  await signIn(page);
  assert.equal(page.url(), `${url}/console#/users`);
  const { value, httpOnly, sameSite, path } = await sessionOf(page);
  assert.deepEqual([httpOnly, sameSite, path], [true, "Lax", "/engage"]);

  const body = { audience: "everyone", engagement: { payload: { kind: "banner", title: "Hello" } } };
  await cluster.nodes[1].api.call("PUT", "/v1/campaigns/hello", { body, headers: headersOf(value) });
  assert.equal((await cluster.api.call("GET", "/v1/audit")).body.entries[0].key, "maria@example.com");
  assert.equal(
    (await cluster.api.call("GET", "/v1/campaigns/hello/revisions")).body.revisions[0].by,
    "maria@example.com",
  );
  assert.equal((await cluster.api.call("GET", "/v1/audit", { headers: headersOf(value) })).status, 403);

  const tab = await openTab(page, `${url}/console`);
  await expectText(tab.getByRole("banner"), /maria@example.com editor/i);
  await button(tab, "Log out").click();
  await page.getByText("Your login is no longer valid").waitFor();
  assert.equal(await sessionOf(page), undefined);
  for (const node of cluster.nodes) assert.equal((await callerOf(node, headersOf(value))).status, 401);

  provider.accounts.guest = { email: "ada@example.com", groups: ["support"] };
  provider.accounts.nameless = { groups: ["support"] };
  provider.accounts["ada@example.com"] = provider.accounts.nameless;
  for (const [account, expected, alter] of [
    ["ada", /ada@example.com admin/i],
    ["guest", /sso:[0-9a-f]{10}:ada@example.com read/i],
    ["nameless", /sso:nameless read/i],
    ["ada@example.com", /sso:[0-9a-f]{32} read/i],
    ["guest", /eli@example.com editor/i, idToken({ email: "eli@example.com", xms_edov: true, groups: ["product"] })],
    ["maria", /sso:maria read/i, withoutUserinfo({ groups: "support" })],
  ]) {
    provider.alter = alter;
    await signIn(tab, account);
    await expectText(tab.getByRole("banner"), expected);
    await button(tab, "Log out").click();
  }
});

test("an invalid login creates no session, and the log has the cause", async (t) => {
  const page = await openConsole(t, browser, { url }, { key: null });
  Object.assign(provider.accounts, {
    unverified: { email: "ada@example.com", email_verified: false },
    crowded: { email: "bob@example.com", email_verified: true },
    outsider: { email: "eve@example.com", email_verified: true, groups: ["sales", "ada@example.com"] },
  });
  const hmac = (data) => createHmac("sha256", provider.settings["auth.oidc.client_secret"]).update(data).digest();
  const node = cluster.nodes[1];
  for (const [cause, alter, message = "could not be verified", account = "maria"] of [
    ["iss claim", idToken({ iss: `${provider.issuer}/other` })],
    ["aud claim", idToken({ aud: "other" })],
    ["azp claim", idToken({ aud: ["engage", "other"], azp: "other" })],
    ["nonce claim", idToken({ nonce: "other" })],
    ["exp claim", idToken({ exp: Date.now() / 1000 - 120 })],
    ["signature is wrong", idToken({}, "RS256", () => Buffer.alloc(256, 1))],
    ["alg HS256", idToken({}, "HS256", hmac)],
    ["not a signed JWT", idToken({}, "none", () => Buffer.alloc(0))],
    ["different subjects", json("/me", { sub: "ada" })],
    ["larger than 1 MiB", json("/token", { padding: "x".repeat(1 << 20) })],
    ["status 302", (context) => context.path === "/jwks" && context.redirect("/jwks")],
    ["invalid_grant", callback("code", "other")],
    ["state does not match", callback("state", "other"), "The login expired"],
    ["access_denied", null, "was cancelled", ""],
    ["status 500", withoutUserinfo({ email: "ada@example.com" })],
    ["has too many groups", idToken({ _claim_names: { groups: "src1" } }), "in too many groups", "crowded"],
    [":ada@example.com with the groups []", null, "has no access", "unverified"],
    ["eve@example.com with the groups [sales", null, "has no access", "outsider"],
  ]) {
    provider.alter = alter;
    await attemptSignIn(page, account);
    await expectText(page.getByRole("alert"), message);
    await until(
      () => `the log has "${cause}":\n${node.logTail()}`,
      () => node.logTail().includes(cause),
    );
    assert.equal(await sessionOf(page), undefined, cause);
  }
});

test("after a rejected login, the person can use another account", async (t) => {
  const page = await openConsole(t, browser, { url }, { key: null });
  provider.accounts.private = { email: "maria@home.example", email_verified: true };
  await attemptSignIn(page, "private");
  // The provider reuses the rejected account, unless the console asks for another.
  await Promise.all([page.waitForEvent("load"), button(page, "Log in with single sign-on").click()]);
  await page.getByText("has no access").waitFor();
  await checkPage(page, "sso-failed");
  await button(page, "Use another account").click();
  await field(page, "Account").fill("maria");
  await page.keyboard.press("Enter");
  await button(page, "Log out").waitFor();
  await expectText(page.getByRole("banner"), /maria@example.com editor/i);
});

test("an admin ends a colleague's sessions on every node", async (t) => {
  const page = await openConsole(t, browser, { url }, { key: null, path: "/settings" });
  provider.accounts.leaver = { email: "leo@example.com", email_verified: true, groups: ["product"] };
  await signIn(page, "leaver");
  await region(page, "Global cap").waitFor();
  assert.equal(await field(page, "Colleague").count(), 0);
  const ended = headersOf((await sessionOf(page)).value);

  const admin = await openConsole(t, browser, { url }, { key: null, path: "/settings" });
  await signIn(admin, "ada");
  await field(admin, "Colleague").fill("Leo@example.com");
  await button(admin, "End sessions").click();
  await expectText(admin.getByRole("main"), "sessions of Leo@example.com have ended");
  await checkPage(admin, "settings-sign-out");
  for (const node of cluster.nodes) {
    await until(`${node.name} rejects the session`, async () => (await callerOf(node, ended)).status === 401);
    assert.equal((await callerOf(node, headersOf((await sessionOf(admin)).value))).status, 200);
  }
  await page.getByText("Your login is no longer valid").waitFor();
  await signIn(page, "leaver");
  assert.equal((await callerOf(cluster.nodes[1], ended)).status, 401);

  const json = { name: "editor", warnings: ["`editor` is an API key"] };
  await admin.route("**/v1/sso/sign-out", (route) => route.fulfill({ json }));
  await field(admin, "Colleague").fill("editor");
  await button(admin, "End sessions").click();
  await expectText(admin.getByRole("main"), "is an API key");
});

test("single sign-on replaces the session of an API key", async (t) => {
  const page = await openConsole(t, browser, { url }, { key: null });
  await button(page, "Log in with single sign-on").click();
  await field(page, "Account").fill("maria");
  const tab = await openTab(page, `${url}/console`);
  await logIn(tab, ADMIN_KEY);
  await field(page, "Account").press("Enter");
  await button(page, "Log out").waitFor();
  await expectText(page.getByRole("banner"), /maria@example.com editor/i);
});

test("hosted_domain admits only accounts whose ID token names the domain", async (t) => {
  const { node, provider: own } = await startNodeWithProvider(t, { "auth.oidc.hosted_domain": "example.com" });
  const page = await openConsole(t, browser, node, { key: null });
  const withDomain = (hd) => idToken({ hd }, "RS256", (data) => sign("sha256", data, own.privateKey));
  for (const alter of [null, withDomain("example.com.test"), json("/me", { hd: "example.com" })]) {
    own.alter = alter;
    await attemptSignIn(page, "ada");
    await expectText(page.getByRole("alert"), "has no access");
    assert.equal(await sessionOf(page), undefined);
  }
  own.alter = withDomain("Example.com");
  await signIn(page, "ada");
});

test("a login is bound to its browser, and requires secure URLs", async (t) => {
  const start = (uri) => cluster.api.call("POST", `/sso?redirect_uri=${uri}/sso-callback`, { headers: headersOf("") });
  const page = await openConsole(t, browser, { url }, { key: null });
  await page.goto((await start(url)).body.url);
  await page.goto(`${page.url()}?account=maria`);
  assert.equal(await sessionOf(page), undefined);
  await expectText(page.getByRole("alert"), "another tab or browser");

  assert.match((await start(url.replace("http", "https"))).headers.get("set-cookie"), /; Secure;/);
  assert.equal((await start("http://engage.invalid")).status, 400);
  for (const fields of [{ issuer: url }, { authorization_endpoint: "javascript:void(0)" }]) {
    provider.alter = json("/openid-configuration", fields);
    assert.equal((await start(url)).status, 503);
  }
});

test("open redirects, altered sessions and cross-site requests are rejected", async (t) => {
  const page = await openConsole(t, browser, { url }, { key: null, path: provider.issuer.replace("http:", "") });
  provider.alter = callback("redirect_uri", provider.issuer);
  await signIn(page, "ada");
  await page.waitForURL(`${url}/console#/campaigns`);

  const { value } = await sessionOf(page);
  const [payload, tag] = value.split(".");
  for (const headers of [
    headersOf(`${encode({ ...decode(payload), expires_at_ms: 9e12 })}.${tag}`),
    headersOf(`${payload}.`),
    headersOf(token("ada@example.com")),
    { ...headersOf(value), "sec-fetch-site": "same-site" },
  ]) {
    assert.equal((await callerOf(cluster, headers)).status, 401);
  }

  // Another port is another origin of the same site, so the browser attaches the cookie.
  const other = await page.context().newPage();
  await other.goto(`${cluster.urls[0]}/healthz`);
  const target = `${url}/v1/users/ann/sign-out`;
  const post = (options) =>
    other.evaluate(([to, more]) => fetch(to, { method: "POST", credentials: "include", ...more }), [target, options]);
  const [[incoming, outgoing]] = await Promise.all([nextPost(), post({ mode: "no-cors" }).catch(() => {})]);
  assert.deepEqual([incoming.headers.cookie.includes(value), outgoing.statusCode], [true, 401]);
  await assert.rejects(post({ headers: { authorization: "Session" } }), /Failed to fetch/);
});

async function nextPost() {
  for await (const exchange of on(proxy, "request", { signal: AbortSignal.timeout(DEADLINE_MS) })) {
    if (exchange[0].method === "POST") return exchange;
  }
}

test("sessions follow the configuration, expire, and outlast the provider", async (t) => {
  const { node, provider: own } = await startNodeWithProvider(t);
  const page = await openConsole(t, browser, node, { key: null, path: "/new?template=nps" });
  await signIn(page);
  const lasting = headersOf((await sessionOf(page)).value);
  const input = page.getByRole("textbox").first();
  await input.fill("Unsaved");
  async function restart(variables) {
    await node.kill();
    node.variables = variables;
    await node.start();
  }

  await restart({ ENGAGE_AUTH__OIDC__SESSION: "1s" });
  await page.context().clearCookies();
  await page.getByText("Your login is no longer valid").waitFor();
  // The browser may drop this cookie before the test could read it there.
  const [callback] = await Promise.all([page.waitForResponse("**/sso-callback?*"), attemptSignIn(page, "maria")]);
  const [, brief] = /engage_session=([^;]+);.*; Max-Age=1$/m.exec(await callback.headerValue("set-cookie"));
  await until("the session expires", async () => (await callerOf(node, headersOf(brief))).status === 401);
  await field(page, "API key").waitFor();

  own.close();
  const folder = home();
  t.after(() => clear(folder));
  const file = join(folder, "secret");
  await writeFile(file, own.settings["auth.oidc.client_secret"]);
  await restart({
    ENGAGE_AUTH__OIDC__ROLES__EDITOR: "",
    ENGAGE_AUTH__OIDC__CLIENT_SECRET: undefined,
    ENGAGE_AUTH__OIDC__CLIENT_SECRET_FILE: file,
  });
  assert.deepEqual((await callerOf(node, lasting)).body, { name: "maria@example.com", role: "read" });
  const stream = await fetch(`${node.url}/v1/outcomes`, { headers: { ...lasting, accept: "text/event-stream" } });
  let streamError;
  stream.text().catch((error) => {
    streamError = error;
  });
  await writeFile(file, "another secret");
  await button(page, "Log in with single sign-on").click();
  await expectText(page.getByRole("alert"), "The identity provider is not available");
  await logIn(page, EDITOR_KEY);
  // The work waits for Maria's next login.
  assert.notEqual(await input.inputValue(), "Unsaved");
  assert.match(await page.evaluate(() => JSON.stringify(localStorage)), /maria@example.com.*Unsaved/);
  await until("the new secret ends the session", async () => (await callerOf(node, lasting)).status === 401);
  await until("the session's stream ends", () => streamError);
});
