/**
 * The stops that follow from an author's walk. `RECORD_WALKS=1 .ci/full apps` records the walks in real apps again.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { patternOf } from "../src/picker/addresses.ts";
import { deriveStops } from "../src/picker/stops.ts";
import type { Click, Pick, SeenLink, Step, Visit, Walk } from "../src/picker/walk.ts";

const summaryOf = (walk: Walk): string[] =>
  deriveStops(walk).map(({ target, label, where, advance, isAdded }) =>
    [label ?? target, where, advance, isAdded && "added"].filter(Boolean).join(" "),
  );

const recordedIn = (app: string): Walk => JSON.parse(readFileSync(`tests/walks/${app}.json`, "utf8"));

test("a walk through Gitea leaves out the detour, and the author's repository", () => {
  assert.deepEqual(summaryOf(recordedIn("gitea")), [
    "Create… / click",
    '[href="/repo/migrate"] /',
    ".repo-list-link / click added",
    '.pointing [href$="/issues"] /*/* click',
    '[href$="/labels"] /*/*/* click added',
    ".new-label /*/*/* click",
    '[name="title"] /*/*/*',
  ]);
});

test("a walk through Wagtail adds the stops that open a page and a dialog", () => {
  assert.deepEqual(summaryOf(recordedIn("wagtail")), [
    "Reports /admin/ click",
    '[href$="/reports/site-history/"] /admin/',
    '[href$="/edit/"] /admin/ click added',
    '[data-side-panel-toggle="status"] /admin/*/*/*/ click',
    "Set schedule /admin/*/*/*/ click added",
    "#id_go_live_at /admin/*/*/*/",
  ]);
});

test("a part of an address stays only with a link outside a list and outside the record", () => {
  const cases: [page: string, links: string[], pattern: string][] = [
    ["/", [], "/"],
    ["/jobs", [], "/*"],
    ["/jobs", ["/jobs /jobs menu"], "/jobs"],
    ["/jobs", ["/jobs /home content"], "/jobs"],
    ["/acme", ["/acme /acme/team content"], "/*"],
    ["/acme", ["/acme /home list", "/acme /home menu"], "/*"],
    ["/acme/team", ["/acme/team /acme/jobs menu"], "/*/*"],
    ["/jobs/sales/", ["/jobs /home menu", "/jobs/sales /jobs list"], "/jobs/*/"],
    ["/jobs/sales", ["/jobs /home menu", "/jobs/sales /home content"], "/jobs/*"],
    ["/jobs/sales/runs", ["/jobs/sales /jobs list", "/jobs/sales/runs /home menu"], "/*/*/*"],
    ["/reports/annual", ["/reports/annual /home menu"], "/reports/annual"],
    ["/reports/17", ["/reports/17 /home menu"], "/*/*"],
    ["/people/ann", ["/people /home menu", "/people/ann /home menu"], "/people/*"],
    ["/settings/team", ["/settings/team /settings/team menu"], "/settings/team"],
    ["/admin/pages/3/edit", [], "/admin/*/*/*"],
    ["/#/jobs/sales", ["/#/jobs /#/home menu"], "/#/jobs/*"],
  ];
  for (const [page, texts, pattern] of cases) {
    const links = texts.map((text) => text.split(" ")).map(([to, on, place]) => ({ to, on, place }) as SeenLink);
    assert.equal(patternOf(page, { links, names: ["ann"] }), pattern, `${page} with ${texts}`);
  }
});

const visit = (page: string, openedBy?: number): Visit => ({ kind: "visit", page, openedBy });
const click = (id: number, target: string, page: string, more?: Partial<Click>): Click => ({ kind: "click", id, page, element: { target }, ...more });
const pick = (target: string, page: string, steps: Step[] = [], revealedBy?: number): Pick => ({ element: { target }, page, steps, revealedBy });

/** The app's menu links to `/jobs` and `/team`. */
const walkOf = (...picks: Pick[]): Walk => ({ picks, names: [], links: ["/jobs", "/team"].map((to) => ({ to, on: "/", place: "menu" })) });

test("Next opens a shared page, unless the author clicked the previous stop to get there", () => {
  const stopsFor = (isOnPreviousPick: boolean): string[] => {
    const steps = [click(1, "menu", "/", { isOnPreviousPick }), click(2, "link", "/", { revealedBy: 1 }), visit("/team", 2)];
    return summaryOf(walkOf(pick("A", "/"), pick("B", "/team", steps)));
  };
  assert.deepEqual(stopsFor(false), ["A /", "B /team"]);
  assert.deepEqual(stopsFor(true), ["A / click", "link / click added", "B /team"]);
});

test("the way to a record starts on the last page that Next can open", () => {
  const steps = [
    ...[click(1, "A", "/", { isOnPreviousPick: true }), visit("/team", 1), click(2, "jobs", "/team"), visit("/jobs", 2)],
    ...[click(3, "row", "/jobs"), visit("/jobs/sales", 3), click(4, "tab", "/jobs/sales"), visit("/jobs/sales/runs", 4)],
  ];
  const stops = summaryOf(walkOf(pick("A", "/"), pick("B", "/jobs/sales/runs", steps)));
  assert.deepEqual(stops, ["A /", "row /jobs click added", "tab /jobs/* click added", "B /jobs/*/*"]);
});

test("a click on a backdrop, and one that is no longer recorded, get no stop", () => {
  const backdrop = click(2, "", "/", { element: undefined });
  assert.deepEqual(summaryOf(walkOf(pick("A", "/", [backdrop], 2), pick("B", "/jobs/sales", [visit("/jobs/sales", 1)]))), ["A /", "B /jobs/*"]);
});
