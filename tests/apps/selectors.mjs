// Picks every control of an app's pages as the administrator, and looks for each as the other user.

import assert from "node:assert/strict";
import { mkdir, writeFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";
import { button } from "../browser/lib/console.mjs";
import { toolbar } from "../browser/lib/picker.mjs";
import { settle, signIn, USER_IDS, visit } from "./session.mjs";

const SHARE_MIN = 0.98;
const SHOTS = new URL("../browser/shots/", import.meta.url);

async function bundleProbe() {
  const { build } = createRequire(new URL("../../clients/js/package.json", import.meta.url))("esbuild");
  const entry = fileURLToPath(new URL("probe.mjs", import.meta.url));
  return (await build({ entryPoints: [entry], bundle: true, write: false })).outputFiles[0].text;
}

/** Opens the scene's menu or dialog, if the user has it at this width. */
async function open(app, page, scene) {
  for (const opener of [scene.openOnPhone?.(page), scene.open?.(page)]) {
    if (!(await opener?.isVisible())) continue;
    await opener.click();
    await settle(app, page);
  }
}

function outcomeOf({ identity, isPresent, found }) {
  if (found) return found === identity ? "same" : "wrong";
  return isPresent ? "missed" : "absent";
}

function report(t, title, results) {
  const count = (outcome) => results.filter((result) => outcomeOf(result) === outcome).length;
  const [same, missed, wrong, absent] = ["same", "missed", "wrong", "absent"].map(count);
  // A control that the user lacks counts only if its selector finds another.
  const share = same / (same + missed + wrong);
  const figures = `${same} same, ${missed} missed, ${wrong} wrong, ${absent} rightly absent`;
  t.diagnostic(`${title}: ${(share * 100).toFixed(1)} % (${figures})`);
  for (const result of results.filter((one) => /missed|wrong/.test(outcomeOf(one)))) {
    const { path, identity, target, label = "", found = "nothing" } = result;
    t.diagnostic(`  ${path}: ${target} ${label} should find <${identity}>, but found <${found}>`);
  }
  return share;
}

export async function measureSelectors(t, setup) {
  const { scenes, data } = setup.app;
  const probe = await bundleProbe();
  const ann = await signIn(t, setup, "ann");
  await ann.addInitScript(probe);
  await setup.node.api.call("POST", `/v1/users/${USER_IDS.ann}/picker`);
  const picked = [];
  // The navigation is on every page. It counts again only where the picker describes it differently.
  const seen = new Set();
  const isNew = ({ identity, target, label }) => seen.size < seen.add(`${identity} ${target} ${label}`).size;
  for (const scene of scenes) {
    await visit(setup.app, ann, scene.ann);
    await button(toolbar(ann), "Browse").click();
    if (scene.isAtBottom) await button(toolbar(ann), "Move bar").click();
    await open(setup.app, ann, scene);
    await button(toolbar(ann), "Pick").click();
    const picks = await ann.evaluate((names) => window.probe.pickAll(names), data);
    picked.push({ scene, picks: picks.filter(isNew) });
  }
  await setup.node.api.call("DELETE", `/v1/users/${USER_IDS.ann}/picker`);

  const picks = picked.flatMap((one) => one.picks);
  const count = (pattern) => picks.filter(({ warning }) => pattern.test(warning)).length;
  const kinds = `${count(/by its label/)} with a label, ${count(/Several/)} first in a list, ${count(/position/)} by position`;
  t.diagnostic(`${picks.length} selectors from ${scenes.length} pages and menus: ${kinds}`);
  await mkdir(SHOTS, { recursive: true });
  await writeFile(new URL(`apps-${setup.app.name}-selectors.json`, SHOTS), JSON.stringify(picks, null, 1));

  const shares = [];
  for (const screen of ["desktop", "phone"]) {
    const bob = await signIn(t, setup, "bob", { screen });
    await bob.addInitScript(probe);
    const results = [];
    for (const { scene, picks } of picked) {
      const path = scene.bob ?? scene.ann;
      await visit(setup.app, bob, path);
      await open(setup.app, bob, scene);
      const found = await bob.evaluate((input) => window.probe.findAll(input), { picks, data });
      results.push(...found.map((result) => ({ ...result, path })));
    }
    shares.push(
      report(
        t,
        `${screen}, navigation and buttons`,
        results.filter((one) => !one.isContent),
      ),
    );
    report(
      t,
      `${screen}, links in content`,
      results.filter((one) => one.isContent),
    );
  }
  const personal = new RegExp(`\\b(${data})\\b`, "i");
  const locators = picks.map(({ target, label = "" }) => `${target} ${label}`.trim());
  assert.equal(locators.filter((locator) => !locator || personal.test(locator)).join("\n"), "");
  assert.ok(
    shares.every((share) => share >= SHARE_MIN),
    `too few selectors find the same control: ${shares}`,
  );
}
