/**
 * The picker recognises the author's data, and the names that are the same for every user.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { isPersonalMarker, isPersonalName, isPersonalText, type Link, recogniseAuthor } from "../src/picker/author.ts";
import { linkSelectors } from "../src/picker/links.ts";
import { isStableAttribute, isStableClass } from "../src/picker/names.ts";
import { NameIndex } from "../src/picker/words.ts";

const link = (path: string, text: string, place: Link["place"] = "content"): Link => ({ path, text, place });

test("links reveal the names of records", () => {
  const cases: [Link, records: string[]][] = [
    [link("/acme/shop/issues/7", "acme/shop#7"), ["acme", "shop"]],
    [link("/acme/shop", "shop"), ["shop"]],
    [link("/acme", "acme", "navigation"), ["acme"]],
    [link("/ann/blog", "blog", "navigation"), ["blog"]],
    [link("/acme/wiki", "wiki", "navigation"), []],
    [link("/acme/reports", "Reports"), []],
    [link("/pages/3/edit", "Our team", "row"), ["Our team"]],
    [link("/pages/3", "Our team", "breadcrumb"), ["Our team"]],
    [link("/pages", "Pages", "breadcrumb"), []],
  ];
  for (const [one, records] of cases) {
    assert.deepEqual(recogniseAuthor({ user: "ann", path: "/acme/reports", links: [one] }).records, records, one.path);
  }
});

test("a workspace is the first segment of nearly all the navigation", () => {
  const cases: [path: string, navigation: string, records: string[]][] = [
    ["/acme", "/acme /acme/projects /acme/reports", ["acme"]],
    ["/acme/projects/7", "/acme /acme/projects /acme/reports /acme/team /help", ["acme"]],
    ["/admin/pages", "/admin /admin/pages /admin/images", []],
    ["/de/reports", "/de /de/reports /de/team", []],
    ["/reports/sales", "/reports/sales /reports/costs /reports/staff /team /billing", []],
    ["/projects/1", "/projects/1 /projects/2 /projects/3", []],
  ];
  for (const [path, navigation, records] of cases) {
    const links = navigation.split(" ").map((one) => link(one, "Section", "navigation"));
    assert.deepEqual(recogniseAuthor({ user: "ann", path, links }).records, records, path);
  }
});

test("names and texts with the author's data are personal", () => {
  const author = recogniseAuthor({ user: "ann@example.com", path: "/ann/reports/17", links: [] });
  const cases: [value: string, asName: boolean, asText: boolean][] = [
    ["user-ann", true, true],
    ["menuAnn", true, true],
    ["banner", false, false],
    ["row-17", true, true],
    ["row-1", false, false],
    ["Reports", true, false],
    ["budget.xlsx", false, true],
    ["bob@example.com", false, true],
  ];
  for (const [value, ...expected] of cases) {
    assert.deepEqual([isPersonalName(value, author), isPersonalText(value, author)], expected, value);
  }
});

test("an index finds names of any length as whole words", () => {
  const index = new NameIndex(["ann", "Q3 budget", "New York sales plan", "—"]);
  const cases: [text: string, isMentioned: boolean][] = [
    ["Ann", true],
    ["openAnnMenu", true],
    ["banner", false],
    ["row-q3-budget", true],
    ["q3-old-budget", false],
    ["budget", false],
    ["edit_new_york_sales_plan_17", true],
    ["new-york-sales", false],
    ["—", true],
    ["", false],
  ];
  for (const [text, isMentioned] of cases) assert.equal(index.isMentionedIn(text), isMentioned, text);
  assert.equal(new NameIndex([]).isMentionedIn("ann"), false);
});

test("a marker may name its section, but not the author's data", () => {
  const jobs = ["churn", "sales", "stock"].map((name) => link(`/jobs/${name}`, name));
  const section = recogniseAuthor({ user: "ann", path: "/jobs", links: [link("/home", "Home", "navigation"), ...jobs] });
  const navigation = ["billing", "people", "projects"].map((name) => link(`/acme/${name}`, "Tab", "navigation"));
  const workspace = recogniseAuthor({ user: "ann", path: "/acme/projects/17", links: navigation });
  for (const [author, name, value, isPersonal] of [
    [section, "data-tour", "jobs-search", false],
    [section, "data-testid", "jobs-search", false],
    [section, "data-tour", "row-churn", true],
    [section, "data-testid", "avatar-ann", true],
    [workspace, "data-testid", "acme-menu", true],
    [workspace, "data-tour", "acme-menu", false],
    [workspace, "data-tour", "project-17", true],
  ] as const) {
    assert.equal(isPersonalMarker(name, value, author), isPersonal, `${name}=${value}`);
  }
});

test("a link's selectors have only the stable parts of its address", () => {
  const workspace = ["billing", "people", "projects"].map((name) => link(`/acme/${name}`, "Tab"));
  const cases: [path: string, href: string, selectors: string[], links?: Link[]][] = [
    ["/", "/reports", ['[href="/reports"]']],
    ["/reports", "/reports", ['[href="/reports"]']],
    ["/reports", "/", ['[href="/"]']],
    ["/", "#", []],
    ["/acme/shop", "/acme/shop/issues/", ['[href$="/issues/"]']],
    ["/acme/shop", "/acme/shop", []],
    ["/acme/shop", "/acme/shop.rss", []],
    ["/", "/ann/settings", ['[href$="/settings"]']],
    ["/", "/ann?tab=stars", ['[href$="?tab=stars"]']],
    ["/", "/acme/billing", ['[href$="/billing"]'], workspace],
    ["/", "/pages/3/copy/?next=%2F3", ['[href*="/copy/?"]', '[href^="/pages/"]']],
    ["/", "https://acme.example.com/help", ['[href$="/help"]']],
    ["/#/acme", "#/acme/people", ['[href$="/people"]']],
    ["/", '/a"b', []],
  ];
  for (const [path, href, selectors, links = []] of cases) {
    assert.deepEqual(linkSelectors(href, "Reports", recogniseAuthor({ user: "ann", path, links })), selectors, href);
  }
});

test("classes and attributes of a state, a look or a language are not stable", () => {
  const stable = ["export", "js-export", "w-dropdown__toggle", "jp-ToolbarButton", "MuiTab-root"];
  const unstable = ["is-new", "lm-mod-current", "tw-flex", "mx-auto", "primary", "only-mobile", "abXcd", "sc-bdVaJa"];
  assert.deepEqual([...stable, ...unstable].filter(isStableClass), stable);
  const attributes: [name: string, value: string, isStable: boolean][] = [
    ["data-command", "docmanager:save", true],
    ["data-tooltip-content", "Settings", false],
    ["data-menu-placement-value", "top", false],
    ["data-look", "outlined", false],
    ["data-workspace", "acme", false],
    ["type", "submit", true],
    ["type", "button", false],
  ];
  for (const [name, value, isStable] of attributes) assert.equal(isStableAttribute(name, value), isStable, name);
});
