// Wagtail, with an administrator and an editor who own different pages.

import { PASSWORD, prepareServer } from "./server.mjs";

async function start() {
  const python = process.env.WAGTAIL_PYTHON;
  const server = await prepareServer({
    PASSWORD,
    PYTHONPATH: import.meta.dirname,
    PYTHONDONTWRITEBYTECODE: "1",
    DJANGO_SETTINGS_MODULE: "wagtail_site.settings",
  });
  await server.run(python, ["-m", "django", "migrate"]);
  await server.run(python, ["-m", "django", "shell", "--command", "import wagtail_site.seed"]);
  const stop = await server.start(python, ["-m", "django", "runserver", "--noreload", `127.0.0.1:${server.port}`]);
  return { origin: server.origin, stop };
}

const named = (name) => (page) => page.getByRole("button", { name }).first();
const navigationToggle = (page) => page.locator(".sidebar-nav-toggle--mobile");
const onPage = (path, open) => ({ ann: `/admin/pages/4/${path}`, bob: `/admin/pages/8/${path}`, open });

export const wagtail = {
  name: "Wagtail",
  start,
  login: "/admin/login/",
  // The menu of pages opens before it has loaded its title and its items.
  loaded: "body.ready:not(:has(.c-page-explorer :is([href$='/admin/pages/'], .icon-spinner))) .sidebar-main-menu",
  data: "ann|bob|apollo|borealis|calypso|daphne|gemini|helios|icarus",
  scenes: [
    ...["", "images/", "documents/", "account/", "reports/site-history/"].map((path) => ({ ann: `/admin/${path}` })),
    ...["Pages", "Reports", "Settings", "Help", /^(Ann|Bob)/].map((name) => ({
      ann: "/admin/",
      open: named(name),
      openOnPhone: navigationToggle,
    })),
    ...[undefined, named("Actions"), named("More options")].map((open) => ({
      ann: "/admin/pages/3/",
      bob: "/admin/pages/7/",
      open,
    })),
    ...[undefined, named("Actions")].map((open) => onPage("edit/", open)),
    { ...onPage("edit/", named("More actions")), isAtBottom: true },
    onPage("history/"),
    // The side panel stays open on later pages.
    onPage("edit/", named("Status")),
  ],
  home: "/admin/",
  authorsPages: /\/pages\/[3-6]\//,
  stops: [
    { title: "See reports", control: named("Reports"), isClicked: true, behind: [navigationToggle] },
    {
      title: "Follow changes",
      control: (page) => page.getByRole("link", { name: "Site history" }),
      behind: [named("Reports"), navigationToggle],
    },
    {
      title: "Open a page",
      control: (page) => page.locator(".listing .title a"),
      isAdded: true,
      isClicked: true,
      behind: [navigationToggle],
    },
    { title: "Check its status", control: named("Toggle status"), isClicked: true },
    { title: "Plan its launch", control: named("Set schedule"), isAdded: true, isClicked: true },
    {
      title: "Choose a date",
      control: (page) => page.getByLabel("Go live"),
      behind: [named("Set schedule"), named("Toggle status")],
    },
  ],
};
