// Tours in real apps: what an administrator picks must work for a user with another role and other data.

import { test } from "node:test";
import { openBrowser } from "../browser/lib/browser.mjs";
import { startNode } from "../browser/lib/node.mjs";
import { gitea } from "./gitea.mjs";
import { measureSelectors } from "./selectors.mjs";
import { SCREENS } from "./session.mjs";
import { buildTour, takeTour } from "./tour.mjs";
import { wagtail } from "./wagtail.mjs";

for (const app of [gitea, wagtail]) {
  test(app.name, async (t) => {
    const { origin, stop } = await app.start();
    t.after(stop);
    const node = await startNode({ origins: [origin] });
    t.after(() => node.remove());
    const browser = await openBrowser({ args: ["--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"] });
    t.after(() => browser.close());
    const setup = { app, browser, node, origin };

    await t.test("selectors find the same control for another user", (t) => measureSelectors(t, setup));
    await t.test("the administrator builds a tour", (t) => buildTour(t, setup));
    for (const screen of Object.keys(SCREENS)) {
      await t.test(`another user completes it on a ${screen}`, (t) => takeTour(t, setup, screen));
    }
  });
}
