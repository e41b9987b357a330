// Gitea, with an administrator and a regular user who own different repositories.

import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { PASSWORD, prepareServer } from "./server.mjs";

const REPOSITORIES = { ann: ["handbook", "scripts", "website"], bob: ["billing", "invoices"] };

const configuration = ({ port, origin, folder }) => `
WORK_PATH = ${folder}
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = ${port}
ROOT_URL = ${origin}/
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
[security]
INSTALL_LOCK = true
[cron.update_checker]
ENABLED = false
`;

async function start() {
  const server = await prepareServer();
  const config = ["--config", join(server.folder, "app.ini")];
  await writeFile(config[1], configuration(server));
  // Gitea does not run as root.
  await server.leaveRoot();
  await server.run("gitea", [...config, "migrate"]);
  for (const user of Object.keys(REPOSITORIES)) {
    const account = ["--username", user, "--password", PASSWORD, "--email", `${user}@example.com`];
    const role = user === "ann" ? "--admin" : "--must-change-password=false";
    await server.run("gitea", [...config, "admin", "user", "create", ...account, role]);
  }
  const stop = await server.start("gitea", [...config, "web"]);
  for (const [user, names] of Object.entries(REPOSITORIES)) {
    const post = async (path, body) => {
      const headers = { authorization: `Basic ${btoa(`${user}:${PASSWORD}`)}`, "content-type": "application/json" };
      const response = await fetch(`${server.origin}/api/v1${path}`, {
        method: "POST",
        headers,
        body: JSON.stringify(body),
      });
      assert.ok(response.ok, await response.text());
    };
    for (const name of names) await post("/user/repos", { name, auto_init: true, readme: "Default" });
    for (const name of names) await post(`/repos/${user}/${names.at(-1)}/issues`, { title: name });
  }
  return { origin: server.origin, stop };
}

const navigationToggle = (page) => page.locator("#navbar-expand-toggle");
const createMenu = (page) => page.locator(".navbar-right .dropdown:has(.octicon-plus)");
const overflowMenu = (page) => page.locator(".secondary-nav .overflow-menu-button");
const newLabel = (page) => page.getByRole("button", { name: "New Label" });
const inRepository = (path, open) => ({ ann: `/ann/website${path}`, bob: `/bob/invoices${path}`, open });

export const gitea = {
  name: "Gitea",
  start,
  login: "/user/login",
  loaded: "body:has(.navbar-right .dropdown[role]):not(:has(.is-loading, #dashboard-repo-list:empty))",
  data: Object.entries(REPOSITORIES).flat(2).join("|"),
  scenes: [
    ...["/", "/issues", "/explore/repos", "/notifications", "/repo/create", "/user/settings"].map((ann) => ({ ann })),
    { ann: "/", open: createMenu, openOnPhone: navigationToggle },
    { ann: "/", open: (page) => page.locator(".navbar-right .dropdown:has(.avatar)"), openOnPhone: navigationToggle },
    { ann: "/ann", bob: "/bob" },
    ...["", "/issues", "/issues/1", "/issues/new", "/pulls", "/releases", "/settings"].map((path) =>
      inRepository(path),
    ),
    inRepository("/labels", newLabel),
    // Bob can only read this repository.
    { ann: "/ann/website" },
    { ann: "/ann/website/issues/1" },
  ],
  home: "/",
  authorsPages: /\/ann\b/,
  stops: [
    { title: "Create things", control: createMenu, isClicked: true, behind: [navigationToggle] },
    {
      title: "Import a repository",
      control: (page) => createMenu(page).locator("[href='/repo/migrate']"),
      behind: [createMenu, navigationToggle],
    },
    {
      title: "Open a repository",
      control: (page) => page.locator(".repo-list-link"),
      isAdded: true,
      isClicked: true,
      detour: async (page) => {
        await page.getByRole("link", { name: "Explore", exact: true }).click();
        await page.waitForURL(/explore/);
        await page.goBack();
      },
    },
    {
      title: "Track issues",
      control: (page) => page.locator("a:has(.octicon-issue-opened):visible"),
      isClicked: true,
      behind: [overflowMenu],
    },
    { title: "Sort them", control: (page) => page.getByRole("link", { name: "Labels" }), isAdded: true, isClicked: true },
    { title: "Add a label", control: newLabel, isClicked: true },
    { title: "Name it", control: (page) => page.getByPlaceholder("Label name") },
  ],
};
