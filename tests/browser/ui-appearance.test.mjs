// Themes, images and formatted text in the views. No node validates these payloads, as with a single publish.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { after, before, test } from "node:test";
import { Ajv2020 as Ajv } from "ajv/dist/2020.js";
import { openBrowser, shot } from "./lib/browser.mjs";
import { CHART, LOGO, loadedImages, serveImages } from "./lib/images.mjs";
import { barriers } from "./lib/ui-axe.mjs";
import { openPage, said, startPages } from "./lib/ui-site.mjs";

const POLICY = "default-src 'self'; img-src 'self' https:; require-trusted-types-for 'script'; trusted-types 'none'";
const [BLACK, WHITE] = ["rgb(0, 0, 0)", "rgb(255, 255, 255)"];
const TOAST = { kind: "toast", title: "News", text: "Text", buttons: [{ text: "OK" }] };

let browser;
let site;
before(async () => {
  [browser, site] = await Promise.all([openBrowser(), startPages()]);
});
after(() => Promise.all([browser.close(), site.close()]));

async function open(t, css) {
  const page = await openPage(browser, site.add({ policy: POLICY, css }));
  t.after(async () => {
    await page.close();
    assert.deepEqual(page.faults, []);
  });
  await page.emulateMedia({ reducedMotion: "reduce" });
  await page.evaluate(() => void kit.show(client));
  return page;
}

async function show(page, payload) {
  await page.evaluate((payload) => {
    deliveries.it?.withdraw();
    offer(payload);
  }, payload);
  await page.locator("h2").waitFor();
}

const edit = (page, changes) => page.evaluate((payload) => deliveries.it.update(payload), { ...TOAST, ...changes });
const style = (page, selector, name) =>
  page.locator(selector).evaluate((element, name) => getComputedStyle(element)[name], name);
const colors = (page, selector) => Promise.all(["color", "backgroundColor"].map((name) => style(page, selector, name)));

test("every kind shows its theme, logo, image and formatted text", async (t) => {
  const schema = JSON.parse(await readFile(new URL("../../web/engagement.schema.json", import.meta.url), "utf8"));
  const isValid = new Ajv({ strict: false }).compile(schema);
  const theme = {
    accent: "#fc0",
    background: "#102a43",
    radius: "6px",
    font: "Source Sans 3, 'Georgia', serif",
    logo: LOGO,
  };
  const text = "Now **faster**:\n- Daily *charts*\n- [Exports](/exports)";
  const step = { title: "Reports", text, image: { url: CHART, alt: { de: "Umsatz", en: "Sales" } } };
  const message = { ...step, buttons: [{ text: "Try it" }, { text: "Later" }] };
  const kinds = {
    banner: { ...message, text: "Now **faster**, with [exports](/exports)." },
    toast: message,
    modal: message,
    survey: { questions: [{ ...step, id: "score", type: "rating" }] },
    tour: { title: "**Literal**", stops: [{ ...step, target: "h1" }, step] },
  };
  const page = await open(t);
  const requests = await serveImages(page);
  for (const [kind, fields] of Object.entries(kinds)) {
    const payload = { kind, theme, format: "markdown", ...fields };
    assert.ok(isValid(payload), JSON.stringify(isValid.errors));
    await show(page, payload);
    await page.getByRole("img", { name: "Sales" }).waitFor();
    assert.deepEqual(await loadedImages(page), [true, true]);
    if (process.env.SHOTS) await shot(page, `appearance-${kind}`);
    assert.equal(await page.locator("strong").innerText(), "faster");
    assert.deepEqual(await colors(page, ".panel"), [WHITE, "rgb(16, 42, 67)"]);
    assert.equal(await style(page, ".button >> nth=0", "borderRadius"), "6px");
    assert.match(await style(page, "h2", "fontFamily"), /^"Source Sans 3", Georgia, serif, system-ui/);
  }
  assert.deepEqual(await barriers(page), []);
  assert.deepEqual(
    requests.filter(({ referer }) => referer),
    [],
  );
});

test("a partial theme is readable in both modes, follows edits, and ignores invalid values", async (t) => {
  const page = await open(t);
  await show(page, TOAST);
  const unthemed = await page.locator(".panel").getAttribute("style");
  for (const colorScheme of ["light", "dark"]) {
    await page.emulateMedia({ colorScheme });
    for (const [theme, selector, expected] of [
      [{ accent: "#ff0" }, ".button", [BLACK, "rgb(255, 255, 0)"]],
      [{ background: "#fff" }, ".panel", [BLACK, WHITE]],
      [{ text: "#FFFFFF" }, ".panel", [WHITE, BLACK]],
    ]) {
      await edit(page, { theme });
      assert.deepEqual(await colors(page, selector), expected);
    }
    assert.equal(await style(page, ".body p", "color"), WHITE);
  }
  for (const value of [`url(${CHART})`, "#fff;top:0", "var(--a)", "http://images.example/a", { toString: 1 }, null]) {
    const theme = Object.fromEntries(
      ["accent", "background", "text", "radius", "font", "logo"].map((name) => [name, value]),
    );
    for (const changes of [
      { theme, image: { url: value } },
      { theme: value, image: value },
    ]) {
      await edit(page, changes);
      assert.equal(await page.locator(".panel").getAttribute("style"), unthemed);
      assert.deepEqual(await loadedImages(page), []);
    }
  }
});

test("the page's properties win over the theme and the colours derived from it", async (t) => {
  const css = ":root { --engage-accent: #000; --engage-background: #fff; --engage-radius: 2px; --theme-text: red }";
  const page = await open(t, css);
  await show(page, { ...TOAST, theme: { accent: "#ff0", background: "#000", radius: 20 } });
  assert.deepEqual(await colors(page, ".button"), [WHITE, BLACK]);
  assert.deepEqual(await colors(page, ".panel"), ["rgb(26, 28, 34)", WHITE]);
  assert.equal(await style(page, ".panel", "borderRadius"), "2px");
});

test("a slow or broken image neither delays nor moves the view", async (t) => {
  const page = await open(t);
  const layout = () => Promise.all([".panel", "h2", ".button"].map((selector) => page.locator(selector).boundingBox()));
  for (const [kind, url] of [
    ["modal", CHART],
    ["banner", LOGO],
    ["toast", `${CHART}.broken`],
  ]) {
    let respond;
    await serveImages(
      page,
      new Promise((resolve) => {
        respond = resolve;
      }),
    );
    await show(page, { ...TOAST, kind, theme: { logo: url }, image: { url, alt: "Sales ".repeat(30) } });
    assert.deepEqual((await said(page)).at(-1), ["it", "shown"]);
    const whileLoading = await layout();
    respond();
    assert.deepEqual(await loadedImages(page), Array(2).fill(kind !== "toast"));
    assert.deepEqual(await layout(), whileLoading, kind);
    await page.getByRole("button", { name: "OK" }).click();
  }
});

test("Markdown formats only its own syntax, and only on request", async (t) => {
  const page = await open(t);
  const html = async () => (await page.locator(".body p").innerHTML()).replace(/<\/?span>| part="link"/g, "");
  await show(page, { ...TOAST, text: "**a**" });
  assert.equal(await html(), "**a**");
  for (const [text, expected = text] of [
    ["**a** __b__ *c* _d_e_", "<strong>a</strong> <strong>b</strong> <em>c</em> <em>d_e</em>"],
    ["***a*** **b *c***", "<strong><em>a</em></strong> <strong>b <em>c</em></strong>"],
    ["*a **b** c*", "<em>a <strong>b</strong> c</em>"],
    ["*a **b***", "<em>a <strong>b</strong></em>"],
    ["snake_case_name, 2 * 3 * 4, ____, [a] (b), C:\\dir, **open"],
    ["\\*a\\* \\[b](/c) <b>", "*a* [b](/c) &lt;b&gt;"],
    ["a\n- b\n* c\n3. d\ne", 'a\n<ul><li>b\n</li><li>c\n</li></ul><ol start="3"><li>d\n</li></ol>e'],
    ["[*a*](/b_(c)_d)", '<a href="/b_(c)_d"><em>a</em></a>'],
    ["[a](https://b.example)", '<a href="https://b.example" target="_blank" rel="noopener">a</a>'],
    ["[a](javascript:alert(1)) [b](data:c) [c](acme://d)", "a b c"],
    ["[a]( *b _c [".repeat(500)],
  ]) {
    await edit(page, { format: "markdown", text });
    assert.equal(await html(), expected);
  }
  await edit(page, { format: "markdown", title: undefined, text: "[More](#more)" });
  await page.getByRole("link", { name: "More" }).click();
  await page.waitForURL(/#more$/);
  assert.deepEqual(await said(page), [["it", "shown"]]);
});
