import { expect, test } from "vitest";
import languageCases from "../../../../../src/protocol/kinds/languages/cases.json";
import pageCases from "../../../../../src/protocol/kinds/where-cases.json";
import { bindPayload } from "./binding";
import { checkPages } from "./checks";
import { applyContent, toContentForm } from "./form";
import { removeLanguage, renameLanguage, setOriginalLanguage } from "./languages";
import { translationsOf } from "./outdated";
import { asBuiltIn, originalLanguage, textOf } from "./payload";
import { repairPages } from "./questions/branches";
import { TEMPLATES } from "./templates";

const survey = (...questions: unknown[]) => ({ kind: "survey", questions });
const info = { id: "a", type: "info", title: "A" };
const edit = (base, content, isLocked = false) => applyContent({ ...toContentForm(base), content }, base, isLocked);

test.each([
  ...TEMPLATES.map(({ definition }) => definition.engagement),
  { payload: { ...survey({ ...info, optional: false }), future: 1 }, steps: 1, settle_on: "completed", ttl: "1d" },
  { payload: null, steps: 3, settle_on: "shown" },
])("an untouched form returns its engagement (%#)", (engagement) => {
  const form = JSON.parse(JSON.stringify(toContentForm(engagement)));
  for (const isLocked of [false, true])
    expect(applyContent(form, engagement, isLocked)).toStrictEqual({ engagement, problems: [] });
});

test.each([
  { kind: "tour" },
  { kind: "tour", stops: [{ title: "A", label: 5 }] },
  { kind: "toast", title: "A", stops: 5 },
  survey(null),
  survey({ ...info, type: "one" }),
  { kind: "toast", title: null },
])("a malformed payload is flagged (%#)", (payload) => {
  expect(asBuiltIn(payload)).toBeNull();
  expect(edit({ payload }, JSON.stringify(payload)).problems).toHaveLength(1);
});

test("steps and settle_on follow the payload until the first offer", () => {
  const base = { payload: survey(info), steps: 1 };
  const longer = survey(info, { ...info, id: "b" });
  expect(edit(base, longer).engagement).toEqual({ payload: longer });
  const plain = { kind: "toast", title: "A" };
  const withButton = { ...plain, buttons: [{ text: "B" }] };
  expect(edit({ payload: plain }, withButton).engagement.settle_on).toBeUndefined();
  expect(edit({ payload: plain }, withButton, true).engagement.settle_on).toBe("shown");
  expect(edit({ payload: withButton }, plain, true).engagement.settle_on).toBe("completed");
});

test("an offered survey can gain questions and keeps its steps", () => {
  const [one, two, three] = [1, 2, 3].map((count) =>
    survey(...[..."abc"].slice(0, count).map((id) => ({ ...info, id }))),
  );
  const extended = { payload: three, steps: 2 };
  expect(edit({ payload: two }, three, true)).toEqual({ engagement: extended, problems: [] });
  expect(edit(extended, two, true)).toEqual({ engagement: { payload: two, steps: 2 }, problems: [] });
  expect(edit(extended, one, true).problems[0].message).toContain("at least 2 questions");
  // A copy has not been offered.
  expect(edit(extended, three).engagement).toEqual({ payload: three });
  const tour = (...titles) => ({ kind: "tour", stops: titles.map((title) => ({ title })) });
  expect(edit({ payload: tour("A") }, tour("A", "B"), true).problems[0].message).toContain("must keep its 1 step");
});

test("same_page is cleared on a first question, after a branch and on its target", () => {
  const questions = [..."abcde"].map((id) => ({
    ...info,
    id,
    same_page: true,
    ...(id === "b" && { next: [{ to: "d" }] }),
  }));
  expect(
    repairPages(questions)
      .filter(({ same_page }) => same_page)
      .map(({ id }) => id),
  ).toEqual(["b", "e"]);
});

test.each([
  [{ delay: 3600, except: ["/checkout/*"] }, []],
  [{ delay: 3601 }, ["delay"]],
  [{ delay: 1.5, except: ["/a", "", "checkout"] }, ["except[1]", "except[2]", "delay"]],
])("the delay and the excluded pages are checked (%#)", (fields, paths) => {
  const payload = { kind: "toast", title: "A", ...fields };
  expect(edit({ payload }, payload).problems.map(({ path }) => path)).toEqual(
    paths.map((path) => `engagement.payload.${path}`),
  );
});

test("a new ID is readable, and is stable once it is saved", () => {
  const draft = (title: string) => survey({ ...info, next: [{ to: "_k3j9x" }] }, { ...info, id: "_k3j9x", title });
  const saved = edit({ payload: null }, draft("2 Cafés?")).engagement;
  const [first, second] = edit(saved, draft("Renamed")).engagement.payload.questions;
  expect([first.next[0].to, second.id]).toEqual(["n2_cafes_k3j9x", "n2_cafes_k3j9x"]);
});

test("languages can be relabelled and removed", () => {
  const payload = { kind: "toast", title: { en: "A", de: "B" }, text: { en: "C", de: "D" } };
  expect(removeLanguage(setOriginalLanguage(payload, "fr"), "de")).toEqual({
    kind: "toast",
    lang: "fr",
    title: "A",
    text: "C",
  });
});

test.each(languageCases.views)("the console shows the node's originals: $name", ({ payload, original }) => {
  const titles = [payload.title, payload.questions[0].title];
  expect(titles.map((title) => textOf(title, originalLanguage(payload)))).toEqual(original);
});

test("a country code is flagged with its language, and can be changed to it", () => {
  const payload = { kind: "toast", lang: "en", title: { en: "A", ua: "B" } };
  const message = expect.stringContaining("Use “uk” for Ukrainian");
  expect(edit({ payload }, payload).problems).toEqual([{ path: "engagement.payload.lang", message, isWarning: true }]);
  const changed = renameLanguage(payload, "ua", "uk");
  expect(changed).toEqual({ ...payload, title: { en: "A", uk: "B" } });
  expect(edit({ payload }, changed).problems).toEqual([]);
});

test.each([
  [{ title: { en: "A", de: "B" }, label: "Settings" }, ["de:B"]],
  [{ title: "A", label: { en: "Settings", de: "Einstellungen" } }, []],
  [{ title: "A", label: { de: "Einstellungen" } }, []],
])("a target's label is never missing or outdated (%#)", (stop, tracked) => {
  const payload = { kind: "tour", lang: "en", stops: [stop] };
  expect(edit({ payload }, payload).problems).toEqual([]);
  expect(translationsOf(payload).map(({ key }) => key)).toEqual(tracked);
});

test.each(pageCases)("the page pattern %j gets the node's warning", (pattern, warning) => {
  const messages = checkPages(bindPayload(pattern)).map(({ message }) => message);
  expect(messages).toEqual(warning ? [expect.stringContaining(warning)] : []);
});
