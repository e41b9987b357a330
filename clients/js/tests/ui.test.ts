/**
 * What the ready-made views decide without a page: where something belongs, in which language, what comes after an answer, and what fits. And what is shipped of them.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { type Answers, fits, fitted, following, wayFrom } from "../src/ui/drafts/answers.ts";
import { canDraw, type Payload, type Question, type Survey, slotOf } from "../src/ui/content/payload.ts";
import { chooseLanguage, directionOf } from "../src/ui/content/language.ts";
import { belongs, pageOf } from "../src/ui/content/where.ts";
import { createSpeech } from "../src/ui/content/speech.ts";

const root = process.cwd();

test("a pattern names pages, in which a star stands for anything", () => {
  const fits: [string, string, boolean][] = [
    ["/reports/*", "/reports", true],
    ["/reports/*", "/reports/", true],
    ["/reports/*", "/reports/7/edit", true],
    ["/reports/*", "/reportsx", false],
    ["/reports", "/reports/", true],
    ["/reports", "/reports/7", false],
    ["/", "/", true],
    ["/", "/a", false],
    ["/*", "/", true],
    ["*", "/anything", true],
    ["*/edit", "/a/b/edit", true],
    ["/a*a", "/a", false],
    ["/a/*/c/*", "/a/b/c", true],
    ["/a/*/c/*", "/a/b/d", false],
    ["/a.c", "/abc", false],
    ["/über-uns/*", "/%C3%BCber-uns/team", true],
    ["/%C3%BCber-uns/*", "/über-uns", true],
    ["/о-нас", "/%D0%BE-%D0%BD%D0%B0%D1%81/", true],
    ["/关于/*", "/%E5%85%B3%E4%BA%8E", true],
    ["/100%", "/100%25", true],
    ["/%FC*", "/%FCber", true],
    ["/über-uns/*", "/%C3%BCber-uns/50%", true],
    ["/über-uns/50%/*", "/%C3%BCber-uns/50%/%FC", true],
  ];
  for (const [where, path, expected] of fits) assert.equal(belongs(where, path), expected, `${where} ${path}`);
  assert.ok(belongs(undefined, "/"));
  // A regular expression would still be at it.
  assert.ok(!belongs("*a".repeat(200) + "b", "/" + "a".repeat(2000)));
});

test("where compares the query and the hash only if the pattern has them", (context) => {
  context.after(() => Reflect.deleteProperty(globalThis, "location"));
  const cases: [where: string, address: string, expected: boolean][] = [
    ["/reports", "/reports?tab=all#top", true],
    ["*/edit", "/login?next=/edit#/edit", false],
    ["/#/reports", "/?utm_source=mail#/reports/?tab=all", true],
    ["/#/reports", "/#/team", false],
    ["/#/reports", "/", false],
    ["/#/reports", "/admin#/reports", false],
    ["/#/", "/", true],
    ["/app/#/reports/*", "/app#/reports", true],
    ["*#!/über/*", "/a/b#!/%C3%BCber/7", true],
    ["/#/reports?tab=all", "/#/reports?sort=name&tab=all", true],
    ["/#/reports?tab=all", "/?tab=all#/reports", false],
    ["/index.php?page=reports&id=*", "/index.php?id=7&x=1&page=reports#top", true],
    ["/index.php?page=reports", "/index.php?page=reports2", false],
    ["/index.php?page=reports", "/index.php?subpage=reports", false],
    ["/index.php?page=reports", "/other.php?page=reports", false],
    ["*?beta", "/a?beta=1", true],
    ["*?beta", "/a", false],
    ["/?q=a b%26c", "/?q=a+b%26c", true],
  ];
  for (const [where, address, expected] of cases) {
    const location = new URL(address, "https://app.example");
    Object.assign(globalThis, { location });
    assert.equal(belongs(where, location.pathname), expected, `${where} ${address}`);
  }
  assert.ok(belongs("/reports?tab=all", "/reports?sort=name&tab=all"), "the app's own path may have the query");
  assert.ok(belongs("/reports", "/reports?tab=all#top"));
  assert.ok(belongs("*/reports", "/?from=mail#/reports?tab=all"));
  assert.ok(!belongs("*/edit", "/login?next=/edit"));
});

test("a recorded page keeps a hash route without its parameters", () => {
  for (const end of ["", "?a", "#a", "&a", ";a", "=a"]) {
    for (const route of ["#/reports/7", "#!/"]) assert.equal(pageOf(`/app?b=1${route}${end}`), `/app${route}`);
  }
  for (const hash of ["#top", "#token=a#/b", "#!a"]) assert.equal(pageOf(`/app${hash}`), "/app");
});

test("each kind stands where it says, in any of the four slots, and a tour goes around", () => {
  const slots = ["top", "bottom", "corner", "center"];
  const stands = (kind: string, slot?: unknown): string => slotOf({ kind, slot } as Payload);
  for (const kind of ["banner", "toast", "modal", "survey"]) assert.deepEqual(slots.map((slot) => stands(kind, slot)), slots, kind);
  assert.deepEqual([stands("banner"), stands("toast", "moon"), stands("modal", 7), stands("survey"), stands("tour", "top")], ["top", "corner", "center", "corner", "center"]);
});

test("a message needs words to be drawn, in its title or in its text", () => {
  const draws = (title?: unknown, text?: unknown): boolean => canDraw({ kind: "banner", title, text });
  assert.deepEqual([draws("", "Now"), draws({ en: "", de: "Jetzt" }), draws(undefined, { en: "Now" })], [true, true, true]);
  assert.deepEqual([draws(), draws(""), draws("", { en: "" }), draws(7, ["", null])], [false, false, false, false]);
});

const payload = (title: Survey["title"], lang?: string): Survey => ({ kind: "survey", title, lang, questions: [] });

interface LanguageCases {
  matches: [preferred: string, known: string, expected: string | null][];
  views: { name: string; payload: Survey; original: string[]; readers: { preferred: string[]; lang: string; texts: string[] }[] }[];
}

const languageCases: LanguageCases = JSON.parse(readFileSync("../../src/protocol/kinds/languages/cases.json", "utf8"));

test("language tags match as they do on the server", () => {
  for (const [preferred, known, expected] of languageCases.matches) {
    assert.equal(chooseLanguage(known.split(" "), [preferred]) ?? null, expected, `${preferred} among ${known}`);
  }
  assert.deepEqual(["zh-HK", "zh-SG"].map((tag) => createSpeech(payload("?"), [tag]).word("close")), ["關閉", "关闭"]);
});

test("a view has one language, and falls back to the texts that the server exports", () => {
  for (const { name, payload: survey, original, readers } of languageCases.views) {
    const titles = [survey.title, survey.questions[0]?.title];
    assert.deepEqual(titles.map(createSpeech(survey, []).text), original, name);
    for (const { preferred, lang, texts } of readers) {
      const speech = createSpeech(survey, preferred);
      assert.deepEqual([speech.lang, titles.map(speech.text)], [lang, texts], `${name}: ${preferred}`);
    }
  }
});

test("the direction follows the script", () => {
  for (const tag of ["ar", "iw", "fa_IR", "ckb", "dv", "pa-PK", "ku-Arab"]) assert.equal(directionOf(tag), "rtl", tag);
  for (const tag of ["en", "pa", "ku", "ar-Latn", "?"]) assert.equal(directionOf(tag), "ltr", tag);
});

test("the kit's own words are in the language of the texts", () => {
  assert.equal(createSpeech(payload({ de: "Hallo" }), ["en"]).word("next"), "Weiter");
  assert.equal(createSpeech(payload("Hello", "en"), ["de"]).word("next"), "Next");
  assert.deepEqual([createSpeech(payload("Hej"), ["xx"]).word("next"), createSpeech(payload("שלום"), ["he-IL"]).dir], ["Next", "rtl"]);
  assert.equal(createSpeech(payload("Hello"), ["en"]).word("least", 2), "Choose at least 2.");
  const { lang, dir } = createSpeech(payload("مرحبا"), ["ar_EG"]);
  assert.deepEqual([lang, dir], ["ar-EG", "rtl"]);
});

test("the first rule that fits the answer leads on, never back", () => {
  const next = [{ skipped: true, to: "d" }, { is: ["x", "other"], to: "c" }, { min: 3, max: 5, to: "end" }, { to: "a" }] as const;
  const questions: Question[] = ["a", "b", "c", "d", "e"].map((id) => ({ id, type: "text", title: id, next: id === "b" ? next : undefined }));
  const after = (answer: Parameters<typeof following>[2]): number => following(questions, 1, answer);
  assert.deepEqual([after(null), after("x"), after(["y", "other"]), after(4), after(9), after("z")], [3, 2, 2, 5, 2, 2]);
  assert.equal(following(questions, 4, "z"), 5);
});

test("the way goes through all that was answered or skipped, past a branch that was left, and ends at the first question without an answer", () => {
  const questions: Question[] = ["a", "b", "constructor", "d"].map((id) => ({ id, type: "text", title: id, ...(id === "a" && { next: [{ is: ["far"], to: "d" }] }) }));
  const way = (answers: Answers, at = 0): number[] => wayFrom(at, questions, Object.assign(Object.create(null), answers));
  assert.deepEqual(way({}), [0]);
  assert.deepEqual(way({ a: "x", b: null }), [0, 1, 2]);
  assert.deepEqual(way({ a: "x", d: "y" }), [0, 1]);
  assert.deepEqual(way({ a: "far", b: "left" }), [0, 3]);
  assert.deepEqual(way({ a: "far", d: "y" }), [0, 3, 4]);
  assert.deepEqual(way({ b: "x", constructor: "y" }, 1), [1, 2, 3]);
});

test("answers that are too long lose the end of the longest text, whole characters only", () => {
  const bytes = (value: unknown): number => Buffer.byteLength(JSON.stringify(value));
  const long = { a: "kept", b: "😀".repeat(3000), c: "\u0001".repeat(900), d: 7 };
  const fit = fitted(long);
  assert.ok(bytes(fit) <= 4096 && bytes(fit) > 4000, `${bytes(fit)} bytes`);
  assert.deepEqual([fit.a, fit.d], ["kept", 7]);
  assert.doesNotThrow(() => encodeURIComponent(String(fit.b)));
  assert.deepEqual([fits(fit), fits(fit, 100)], [true, false]);
  assert.equal(bytes(fitted({ a: Array(2000).fill("abc") })) > 4096, true, "what can't be made shorter ends the search");
});

test("importing the views on a server touches nothing", () => {
  const script = `const { show, preview, connect } = await import("./dist/ui.js"); const cjs = (await import("node:module")).createRequire(import.meta.url)("./dist/ui.cjs"); console.log(typeof show, typeof preview, typeof connect, typeof cjs.show)`;
  assert.equal(execFileSync(process.execPath, ["--input-type=module", "-e", script], { cwd: root, encoding: "utf8" }), "function function function function\n");
});
