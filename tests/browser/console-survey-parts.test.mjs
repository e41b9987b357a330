// What stands behind the editor of a survey and the charts of its answers: drafts and payloads, ids, and everything that counts.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";
import Ajv2020 from "ajv/dist/2020.js";
import { Api, Refused, Unreachable, notDone } from "../../web/console/api.js";
import { App, isUnsent } from "../../web/console/app.js";
import { addUsers, change, freeId, make } from "../../web/console/campaign-questions.js";
import { endCampaign } from "../../web/console/campaign-removal.js";
import { bodyOf, previewed, valuesOf, written } from "../../web/console/campaign-values.js";
import { briefStagesOf, nothing } from "../../web/console/campaigns.js";
import { dialog } from "../../web/console/dialogs.js";
import { changed, leadsOn, moved, relabelled, retyped, translated, untranslated, without } from "../../web/console/draft-change.js";
import { draftOf, idsOf, named, newButton, newChoice, newQuestion, newRule, newStop, payloadOf } from "../../web/console/draft.js";
import { EXAMPLES, draftFrom } from "../../web/console/examples.js";
import { idOf } from "../../web/console/ids.js";
import { laidOver } from "../../web/console/laid-over.js";
import { languages } from "../../web/console/languages.js";
import { meantLink } from "../../web/console/link-field.js";
import { PART } from "../../web/console/listing.js";
import { save } from "../../web/console/past.js";
import { chosen, pasted } from "../../web/console/pasted-users.js";
import { questionsOf } from "../../web/console/payload-questions.js";
import { Results } from "../../web/console/results.js";
import { downloadCsv } from "../../web/console/results-export.js";
import { campaigns } from "../../web/console/view-campaigns.js";
import { WiderTable } from "../../web/console/wider-table.js";

const SCHEMA = JSON.parse(await readFile(new URL("../../web/engagement.schema.json", import.meta.url), "utf8"));
const isGood = new Ajv2020.default({ strict: false }).compile(SCHEMA);
const all = EXAMPLES.flatMap(({ examples }) => examples);

/** One that has everything. */
const SURVEY = {
  kind: "survey",
  title: { en: "Two minutes", de: "Zwei Minuten" },
  text: "Thank you for your time.",
  lang: "en",
  slot: "center",
  where: "/reports/*",
  closable: false,
  questions: [
    {
      id: "ease",
      type: "rating",
      title: { en: "Was it easy?", de: "War es einfach?" },
      text: "With the new export.",
      optional: true,
      look: "faces",
      from: 0,
      to: 3,
      low: "no",
      high: { en: "yes", de: "ja" },
      next: [
        { min: 2, max: 3, to: "plans" },
        { skipped: true, to: "end" },
      ],
    },
    { id: "why", type: "text", title: "Why not?", max: 200, input: "email", next: [{ to: "end" }] },
    {
      id: "plans",
      type: "some",
      title: "Which plans?",
      choices: [
        { id: "free", text: "Free" },
        { id: "pro", text: { en: "Pro", de: "Profi" } },
      ],
      other: true,
      shuffle: true,
      min: 0,
      max: 2,
      next: [{ is: ["free", "other"], to: "end" }],
    },
    { id: "more", type: "info", title: "Read on", href: "/more", button: "There" },
  ],
  thanks: "Thanks!",
};

const sorted = (value) =>
  typeof value !== "object" || value === null || Array.isArray(value)
    ? Array.isArray(value)
      ? value.map(sorted)
      : value
    : Object.fromEntries(
        Object.keys(value)
          .sort()
          .map((key) => [key, sorted(value[key])]),
      );

test("every example is a payload that the node takes, before and after it went through the editor", () => {
  for (const example of all) {
    const payload = payloadOf(draftFrom(example));
    assert.ok(isGood(example.payload), `${example.name}: ${JSON.stringify(isGood.errors)}`);
    assert.ok(isGood(payload), `${example.name}: ${JSON.stringify(isGood.errors)}`);
    assert.deepEqual(sorted(payloadOf(draftOf(example.payload))), sorted(example.payload));
  }
});

test("a payload with all there is comes back as it went into the editor", () => {
  assert.ok(isGood(SURVEY), JSON.stringify(isGood.errors));
  assert.deepEqual(sorted(payloadOf(draftOf(SURVEY))), sorted(SURVEY));
  const icelandic = { kind: "toast", title: { is: "Halló" }, lang: "is" };
  assert.deepEqual(payloadOf(draftOf(icelandic)), { kind: "toast", title: "Halló", lang: "is" });
});

test("what the editor can't show in full stays JSON", () => {
  const survey = (question) => ({ kind: "survey", questions: [{ id: "a", type: "text", title: "A", ...question }] });
  assert.ok(draftOf(survey({})));
  const others = [
    null,
    7,
    "text",
    [],
    {},
    { kind: "quiz" },
    { kind: "survey", questions: ["How was it?"] },
    { kind: "survey" },
    { kind: "banner", text: "a", html: "b" },
  ];
  const questions = [{ type: "date" }, { colour: "red" }, { title: 7 }, { next: [{ to: "gone" }] }, { next: [{ is: "b", to: "end" }] }];
  for (const payload of [...others, ...questions.map(survey)])
    assert.equal(draftOf(payload), null, JSON.stringify(payload));
});

test("ids say what the words say, and are never the same", () => {
  const ids = (...words) => words.reduce((taken, one) => taken.add(idOf(one, taken, "q")), new Set(["end"]));
  assert.deepEqual([...ids("What is the main reason?", "Größe & Café", "3 to 5 people", "為什麼？", "何", "End", "<b>Why?</b>")].slice(1), [
    "main_reason",
    "grosse_cafe",
    "q3_5_people",
    "q1",
    "q2",
    "end_2",
    "b_why_b",
  ]);
  const long = [...ids("Extraordinarily incomprehensible questionnaires", "x".repeat(300), "Extraordinarily incomprehensible things")].slice(1);
  for (const id of long) assert.match(id, /^[a-z][a-z0-9_]{0,31}$/);
  assert.equal(new Set(long).size, 3);
  assert.deepEqual([freeId("nps", new Set()), freeId("nps", new Set(["nps"])), freeId("nps-2", new Set(["nps", "nps-2"]))], ["nps", "nps-2", "nps-3"]);
});

test("ids stay when words change, when questions move, and when something else comes by the same words", () => {
  const draft = draftOf(SURVEY);
  const ids = idsOf(draft);
  const [, , plans] = draft.questions;
  const questions = changed(draft.questions, plans.key, () => ({
    title: { en: "Another title" },
    choices: [...without(plans.choices, plans.choices[0].key), { ...newChoice(), text: { en: "Free" } }],
  }));
  const payload = payloadOf({ ...draft, questions }, ids);
  assert.deepEqual(
    payload.questions.map(({ id }) => id),
    ["ease", "why", "plans", "more"],
  );
  assert.deepEqual(
    payload.questions[2].choices.map(({ id }) => id),
    ["pro", "free_2"],
  );
  const fresh = draftFrom(all[0]);
  const before = idsOf(named(fresh));
  const renamed = { ...fresh, questions: fresh.questions.map((one) => ({ ...one, title: { en: "Something else" } })) };
  assert.deepEqual(
    payloadOf(renamed, before).questions.map(({ id }) => id),
    ["nps", "main_reason"],
    "what the node has taken keeps its ids",
  );
});

test("a line of tags that nobody touched says what it said, whatever stands in it", () => {
  const tags = { "a:b = c": ["x"], " plan ": ["pro, team", "free"], size: ['5" pipe', '"', "", "C:\\tmp", "two\nlines"], constructor: ["y"] };
  const campaign = { ...campaignOf("nps"), audience: { tags } };
  const values = valuesOf(campaign);
  const typed = (line) => bodyOf({ ...values, tags: `${values.tags}\n${line}` }, campaign, false).audience.tags;
  assert.deepEqual(typed("lang = de, fr"), { ...tags, lang: ["de", "fr"] });
  assert.deepEqual(typed('place: "here, there", DOMAIN\\me , "DOMAIN\\user"'), { ...tags, place: ["here, there", "DOMAIN\\me", "DOMAIN\\user"] });
  for (const wrong of ["plan", "plan:", "plan: pro,", ": pro"]) assert.throws(() => typed(wrong), /is not a valid tag line/, wrong);
});

test("a semicolon between the values of a tag is refused, for it would reach nobody, and one in quotes is part of a value", () => {
  const campaign = { ...campaignOf("nps"), audience: { tags: { plan: ["a; b", "pro"] } } };
  const values = { ...valuesOf(campaign), audience: "tags" };
  for (const tags of ["plan: pro; team", "plan: pro;", "plan: pro; lang: de", 'plan: "pro"; team'])
    assert.throws(() => bodyOf({ ...values, tags }, null, true), { field: "tags", message: /with commas/ }, tags);
  const typed = (tags) => bodyOf({ ...values, tags }, campaign, false).audience.tags;
  assert.deepEqual(typed('plan: "pro; team", free'), { plan: ["pro; team", "free"] });
  assert.deepEqual(typed(`${values.tags}\nlang: de`), { plan: ["a; b", "pro"], lang: ["de"] }, "one that was there stays");
});

test("when a campaign asks again is a field of its form, and shown on its page", () => {
  const engagement = { ...campaignOf("pulse").engagement, window: "30d", snooze: "1d", unseen_after: "1h" };
  const campaign = { ...campaignOf("pulse"), engagement };
  const { window, snooze, unseen_after } = valuesOf(campaign);
  assert.deepEqual([window, snooze, unseen_after], ["30d", "1d", "1h"]);
  const sent = (change) => bodyOf({ ...valuesOf(campaign), ...change }, campaign, false).engagement;
  assert.deepEqual(sent({}), engagement);
  const { snooze: _, ...rest } = engagement;
  assert.deepEqual(sent({ window: "", snooze: " ", unseen_after: "2h" }), { ...rest, window: "forever", unseen_after: "2h" });
  const totals = { open: 0, offered: 0, shown: 0, steps: [0], completed: 0 };
  const one = { ...campaign, state: "running", created_at: 1, starts_at: null, ends_at: null, totals };
  const shown = JSON.stringify(campaigns({ campaigns: { ...nothing("pulse"), one, results: new Results() }, ui: { tables: new Set(), texts: new Map() } }, {}));
  for (const words of ["every 30d", "shown again after 1d", "reported after 1h"]) assert.ok(shown.includes(words), words);
});

test("questions move, and a way that leads nowhere by then stays out of the payload until it leads on again", () => {
  const draft = draftOf(SURVEY);
  const { questions } = draft;
  const [ease, , plans] = questions;
  const keys = (list) => list.map(({ id }) => id).join(" ");
  assert.equal(keys(moved(questions, ease.key, 1)), "why ease plans more");
  assert.equal(moved(questions, ease.key, -1), questions);
  const waysOf = (list) => payloadOf({ ...draft, questions: list }).questions.find(({ id }) => id === "ease").next;
  const all = waysOf(questions);
  assert.deepEqual(
    all.map(({ to }) => to),
    ["plans", "end"],
  );
  const behind = moved(moved(questions, plans.key, -1), plans.key, -1);
  assert.equal(keys(behind), "plans ease why more");
  assert.equal(leadsOn(behind, ease.key, ease.next[0]), false);
  assert.deepEqual(waysOf(behind), all.slice(1));
  assert.deepEqual(waysOf(without(questions, plans.key)), all.slice(1));
  assert.deepEqual(waysOf(moved(moved(behind, plans.key, 1), plans.key, 1)), all, "nothing was lost on the way");
  assert.deepEqual([retyped(ease, "text").next, retyped(plans, "one").next.length, retyped(ease, "info").optional], [[], 1, false]);
});

test("a way that doesn't say for which answers is refused, and leads nobody anywhere until then", () => {
  const values = valuesOf({ ...campaignOf("nps"), engagement: { payload: all[0].payload } });
  const { draft } = values;
  const way = (rule) => ({ ...values, draft: { ...draft, questions: changed(draft.questions, draft.questions[0].key, () => ({ next: [{ ...newRule("always", "gone") }, rule] })) } });
  const untouched = way(newRule("range", "end"));
  assert.throws(() => bodyOf(untouched, null, true), { field: "payload.questions[0].next[0].when", message: /choose “always”/ });
  assert.equal(previewed(untouched).questions[0].next, undefined, "the preview goes on with the next question");
  assert.throws(() => bodyOf(way(newRule("is", "end")), null, true), { field: "payload.questions[0].next[0].is" });
  for (const rule of [newRule("always", "end"), { ...newRule("range", "end"), min: "0" }, { ...newRule("range", "end"), max: "6" }])
    assert.equal(bodyOf(way(rule), null, true).engagement.payload.questions[0].next.length, 1, rule.when);
});

test("a way that another scale has left behind is refused, and one that came so is not, until somebody changes the questions", () => {
  const rating = (more) => ({ kind: "survey", questions: [{ id: "a", type: "rating", title: "A", ...more }] });
  const values = valuesOf({ ...campaignOf("nps"), engagement: { payload: rating({ score: "nps", next: [{ min: 9, to: "end" }] }) } });
  const scaled = (more) => ({ ...values, draft: { ...values.draft, questions: changed(values.draft.questions, values.draft.questions[0].key, () => more) } });
  assert.throws(() => bodyOf(scaled({ score: "" }), null, true), { field: "payload.questions[0].next[0].min", message: /9 is not on the scale/ });
  assert.ok(bodyOf(scaled({ score: "", to: "10" }), null, true));
  const old = { ...campaignOf("old"), engagement: { payload: rating({ next: [{ min: 0, max: 3, to: "end" }] }), steps: 1, settle_on: "completed", priority: 0 } };
  const typed = valuesOf(old);
  assert.equal(bodyOf({ ...typed, priority: "3" }, old, false).engagement.payload, old.engagement.payload);
  const questions = typed.draft.questions.map((one) => ({ ...one, title: { en: "B" } }));
  assert.throws(() => bodyOf({ ...typed, draft: { ...typed.draft, questions } }, old, false), { field: "payload.questions[0].next[0].min" });
});

test("a link to another site that lacks its beginning is known as one", () => {
  const sites = ["acme.example", "acme.example/x", "www.acme.example:8080/a?b", "größe.example#there", "docs.acme.example?a=1"];
  assert.deepEqual(sites.map(meantLink), sites.map((link) => `https://${link}`));
  for (const link of ["", "/settings", "settings", "./acme.example", "https://acme.example/x", "mailto:ann@acme.example", "handbook.pdf", "index.html#top", "../a.b", "1.5"])
    assert.equal(meantLink(link), null, link);
});

/** All words in what is shown. */
const wordsIn = (one) => (typeof one === "object" ? [one.children ?? one].flat().map(wordsIn).join("") : String(one));

test("a question that is folded says where its answers lead, so that nobody wonders who never sees the next one", () => {
  const shown = (payload) => {
    const { form, values } = make({ ...campaignOf("nps"), engagement: { payload } });
    return wordsIn(form(values, () => {}, null));
  };
  assert.match(shown(all.find(({ name }) => name === "satisfaction").payload), /How satisfied are you with us\? CSAT · 4 or more: the end/);
  const text = shown(SURVEY);
  for (const words of ["rating · 2 to 3: question 3 and skipped: the end", "text · always: the end", "multiple choice · Free or Other: the end"]) assert.ok(text.includes(words), words);
  const choice = (next) => ({ id: "a", type: "rating", title: "A", next });
  const ways = [{ max: 1, to: "end" }, { min: 3, max: 3, to: "end" }, { min: 5, to: "end" }];
  assert.match(shown({ kind: "survey", questions: [choice(ways)] }), /rating · 1 or less: the end and 2 more/);
});

test("who renames a choice of a running poll is told where its answers go", () => {
  const shown = ({ form, values }) => wordsIn(form({ ...values, item: values.draft.questions[2].key }, () => {}, null));
  const campaign = { ...campaignOf("poll"), created_at: 1 };
  assert.match(shown(change(campaign)), /A renamed choice keeps its existing answers/);
  assert.doesNotMatch(shown(make(campaign)), /A renamed choice/);
});

test("who asks again is told that those are asked, too, who closed it", () => {
  const { form, values } = change({ ...campaignOf("nps"), created_at: 1 });
  assert.match(wordsIn(form(values, () => {}, null)), /Show again to users who completed or dismissed it/);
});

test("who asks again is told that earlier responses are kept", () => {
  const shown = ({ form, values }) => wordsIn(form(values, () => {}, null));
  const campaign = { ...campaignOf("nps"), created_at: 1 };
  assert.match(shown(change(campaign)), /Earlier responses are kept/);
  assert.doesNotMatch(shown(make(campaign)), /Earlier responses are kept/);
});

test("which column of a list has the ids, and that its first line is a header, stays as somebody has chosen it while more is typed", () => {
  const { form, values } = addUsers(campaignOf("nps"));
  let typed = values;
  const control = (id) => {
    const find = (one) => (one.props?.id === id ? one : (one.children ?? []).map(find).find(Boolean));
    return find(form(typed, (change) => (typed = { ...typed, ...change }), null)).props;
  };
  const write = (value) => control("campaign-users").oninput({ target: { value } });
  write("Number;Name;E-Mail\n17;Ann;ann@acme.example");
  assert.deepEqual(typed.users.ids, ["ann@acme.example"]);
  control("campaign-column").onchange({ target: { value: "0" } });
  write(`${typed.users.text}\n18;Bob;bob@acme.example`);
  assert.deepEqual(typed.users.ids, ["17", "18"]);
  write("Name;E-Mail\nAnn;ann@acme.example");
  assert.deepEqual(typed.users.ids, ["ann@acme.example"], "another list is read anew");
  const headed = chosen(pasted("People\nann"), { isHeader: true });
  assert.deepEqual(pasted("People\nann\nbob", headed).ids, ["ann", "bob"]);
  assert.deepEqual(pasted("user\nann", pasted("user")).ids, ["ann"], "what nobody has chosen is found anew");
  const last = chosen(pasted("a;b\nc;d;e"), { column: "2" });
  assert.equal(pasted("a;b\nc;d", last).column, "", "a column that has gone can't stay");
});

test("long numbers that a spreadsheet has shortened are noticed with a decimal comma, too", () => {
  for (const text of ["1,23457E+12\n1,23458E+12", "Kundennummer\n1,23457E+12", "1,23457E+12, 17", "user;name\n1,23457E+12;Ann", "user\tname\n1,23457E+12\tAnn"]) {
    const { columns, shortened, ids } = pasted(text);
    assert.deepEqual([shortened, ids[0], columns.length], ["1.23457E+12", "1.23457E+12", text.includes("name") ? 2 : 0], text);
  }
  assert.deepEqual(pasted("17,5\n18,6").columns.length, 2);
});

test("the column with the ids is known by its header in other languages, too", () => {
  const headers = ["Customer number", "Kundennummer", "Kunden-Nr.", "Benutzername", "E-Mail-Adresse", "N° client", "Nom d’utilisateur", "Adresse e-mail", "Número de cliente", "Usuario"];
  const more = ["Correo electrónico", "Codice cliente", "Nome utente", "Indirizzo e-mail", "Klantnummer", "Gebruikersnaam", "E-mailadres", "Número do cliente", "Nome de utilizador"];
  for (const header of [...headers, ...more]) {
    assert.deepEqual(pasted(`${header}\n17\n18`).ids, ["17", "18"], header);
    assert.deepEqual(pasted(`Name;${header}\nAnn;17`).ids, ["17"], header);
  }
});

test("of a pasted table the column with ids or numbers is taken, and not that with names", () => {
  const headers = ["Kunde;Kundennummer", "Client;N° client", "Cliente;Código de cliente", "Klant;Klantnummer", "Benutzer;Benutzer-ID", "Utilisateur;Identifiant"];
  for (const header of [...headers, "User;User ID", "Customer;Customer number", "Member;Member ID"]) assert.deepEqual(pasted(`${header}\nAnn;17`).ids, ["17"], header);
  const ours = ["cursor,at,outcome,user,device,id,window,step,reason,data\n0-1.x,1,shown,ann,phone,nps,1,0,,", "user,step,state,at,user_id,data\nann,1,completed,1,17,{}"];
  for (const table of [...ours, "user,device,id\nann,phone,nps"]) assert.deepEqual(pasted(table).ids, ["ann"], table);
});

test("the id of an order or a visit is not taken for the person's where another column has that", () => {
  for (const header of ["id;user;plan", "ID;Benutzer;Plan", "id;customer_id;total", "ID;Kundennummer;Betrag", "id;member_id;at", "id;external_id;at", "step;user_id;user"])
    assert.deepEqual(pasted(`${header}\n5;17;x`).ids, ["17"], header);
  for (const header of ["id;email;name", "ID;Username;E-Mail", "id;customer;city"]) assert.deepEqual(pasted(`${header}\n5;17;x`).ids, ["5"], `${header}: a table of people`);
});

test("who uses a campaign again is told that the old one goes on beside it, and that its list stays there", () => {
  const told = (more) => make({ ...campaignOf("nps"), ...more }).text.slice(1);
  assert.deepEqual(told({ state: "running" }), ["nps is still active. Pause or end it, or users will get both campaigns."]);
  for (const state of ["paused", "ended"]) assert.deepEqual(told({ state }), [], state);
  assert.deepEqual(told({ state: "ended", audience: "listed" }), ["The user list is not copied. Paste it again."]);
  assert.equal(make(null).text.length, 1);
});

test("who edits or takes back what is over once it was shown is told that it stays where it is seen", () => {
  const totals = { open: 2, waiting: 1 };
  const banner = { ...campaignOf("news"), totals, engagement: { payload: { kind: "banner", title: "x" }, steps: 1, settle_on: "shown", priority: 0 } };
  assert.match(change(banner).text[0], /^Users who are viewing this campaign see the old content until they close it or leave the page\./);
  assert.equal(endCampaign(banner).text[0], "Users who are viewing this campaign keep it until they close it or leave the page. 3 users who are still waiting for it won't get it.");
  assert.match(endCampaign({ ...campaignOf("nps"), totals }).text[0], /^2 users have an unfinished offer\. It will be withdrawn\. 1 user/);
});

test("who adds a button to what is over once it was shown is told that its clicks aren't counted, in the form and on its page", async () => {
  const totals = { open: 0, offered: 3, shown: 3, steps: [3], completed: 3 };
  const payload = { kind: "banner", title: "News", buttons: [{ text: "More" }] };
  const one = { ...campaignOf("news"), state: "running", created_at: 1, starts_at: null, ends_at: null, totals };
  const settled = (settle_on) => ({ ...one, engagement: { payload, steps: 1, settle_on, priority: 0 } });
  const formOf = ({ form, values }) => wordsIn(form(values, () => {}, null));
  assert.match(formOf(change(settled("shown"))), /Clicks aren't counted here/);
  for (const question of [make(settled("shown")), change(settled("completed"))]) assert.doesNotMatch(formOf(question), /Clicks aren't counted/, question.title);
  const summary = { groups: [{ responses: 0, questions: { button: { count: 0, invalid: 0, counts: {}, score: null } } }], attributes: [], progress: {} };
  const results = new Results({ get: async () => summary, async *lines() {} }, () => {});
  await results.refresh(settled("completed"));
  const pageOf = (campaign) => wordsIn(campaigns({ campaigns: { ...nothing("news"), one: campaign, results }, ui: { tables: new Set() } }, {}));
  assert.match(pageOf(settled("shown")), /Button clicks aren't counted/);
  assert.doesNotMatch(pageOf(settled("shown")), /No answers yet|Button clicks(?! aren't)/);
  assert.match(pageOf(settled("completed")), /Button clicks.*No answers yet/);
});

test("where people may have been asked again, what counts each time is not called people", () => {
  const totals = { open: 0, waiting: 0, offered: 11, shown: 11, steps: [6, 6, 6, 6], completed: 6 };
  const once = { ...campaignOf("nps"), revision: 1, state: "running", created_at: 1, starts_at: null, ends_at: null, totals };
  const monthly = { ...once, engagement: { ...once.engagement, window: "30d" } };
  const edited = { ...once, revision: 2 };
  const said = (one) => endCampaign(one).done({ totals });
  const pageOf = (one) => wordsIn(campaigns({ campaigns: { ...nothing("nps"), one, results: new Results() }, ui: { tables: new Set(["funnel"]), texts: new Map() } }, {}));
  assert.equal(said(once), "Ended nps. 6 of 11 users reached completed it.");
  assert.match(pageOf(once), /StageUsers/);
  for (const one of [monthly, edited]) {
    assert.equal(said(one), "Ended nps. It was offered 11 times and was completed 6 times.");
    assert.match(pageOf(one), /Users who get the campaign again are counted each time\..*StageDeliveries/);
  }
});

test("a question that is no rating any more is not called by the score that it had", () => {
  const draft = draftFrom(all[0]);
  const [nps] = draft.questions;
  const questions = changed(draft.questions, nps.key, (now) => retyped(now, "text"));
  assert.deepEqual([questions[0].score, payloadOf({ ...draft, questions }).questions[0].id], ["", "likely_recommend_friend"]);
  assert.equal(retyped(nps, "rating").score, "nps");
});

test("a survey is translated, and its language named anew, without losing a word", () => {
  const draft = translated(draftOf({ kind: "banner", title: "Hallo", buttons: [{ text: "Da" }] }), "fr");
  const german = relabelled(draft, "de");
  assert.deepEqual([german.lang, german.langs, german.title, german.buttons[0].text], ["de", ["de", "fr"], { de: "Hallo" }, { de: "Da" }]);
  const both = { ...german, title: { ...german.title, fr: "Salut" } };
  assert.deepEqual(payloadOf(both), { kind: "banner", title: { de: "Hallo", fr: "Salut" }, lang: "de", buttons: [{ text: "Da" }] });
  assert.deepEqual(payloadOf(untranslated(both, "fr")), { kind: "banner", title: "Hallo", lang: "de", buttons: [{ text: "Da" }] });
});

test("what begins in the console says its language; what came without one is in that of the page, until somebody chooses", () => {
  for (const example of all) assert.equal(payloadOf(draftFrom(example)).lang, "en", example.name);
  const bare = draftOf({ kind: "banner", title: "Hallo" });
  assert.equal("lang" in payloadOf(bare), false);
  assert.deepEqual([payloadOf(relabelled(bare, "en")).lang, payloadOf(relabelled(bare, "de")).lang], ["en", "de"]);
});

test("a payload is translated only once its own language is said", () => {
  const isOffered = (draft) => {
    const [, translate] = languages({ draft, lang: draft.lang }).children;
    return !translate.children.find(({ type }) => type === "select").props.disabled;
  };
  const bare = draftOf({ kind: "banner", title: "Hallo" });
  assert.deepEqual([bare, relabelled(bare, "de"), draftFrom(all[0])].map(isOffered), [false, true, true]);
});

/** As the node shows it. */
const campaignOf = (id) => ({
  id,
  revision: 3,
  totals: { open: 0 },
  engagement: { payload: SURVEY, steps: 4, settle_on: "completed", priority: 0 },
  audience: "everyone",
});

/** Presses the button of this name in what a form shows. */
function press({ asked, actions }, name) {
  const wordsOf = (one) => (typeof one === "object" ? one.children.map(wordsOf).join("") : String(one));
  const find = (one) => (one.type === "button" && wordsOf(one).startsWith(name) ? one : (one.children ?? []).map(find).find(Boolean));
  const button = find(asked.question.form(asked.values, actions.fill, null));
  assert.ok(button, `there is no button ${name}`);
  button.props.onclick();
}

test("Enter in a line of a campaign's form sends nothing: the button that it would press can't be pressed", () => {
  const first = (question) => dialog({ question, values: question.values }, {}).children.find((child) => child?.type === "button");
  for (const question of [make(null), change(campaignOf("nps"))]) assert.equal(first(question).props.disabled, true, question.title);
  assert.equal(first(endCampaign({ ...campaignOf("nps"), totals: { open: 0, waiting: 0 } })), undefined);
});

/** Leads back from what is open: to the examples, or to what there was. */
const goBack = (app) => app.asked.question.back.go(app.actions);

/** Begins a new campaign with an example, or goes on with one that was written before. */
function begin(app, name) {
  if (!app.asked) app.actions.askCampaign(null);
  if (app.asked.question.back) goBack(app);
  press(app, name);
}

/** What is offered to go on with; null where a form is open, and no choice. */
const offered = ({ asked: { question } }) => (question.back ? null : [...wordsIn(question.form()).matchAll(/Continue with (“.*?”|JSON)/g)].map(([, words]) => words));
const titled = (words) => ({ draft }) => ({ draft: { ...draft, title: { en: words } } });
const send = (app) => app.actions.confirm({ preventDefault() {} });

/** A console, for which `get` answers what there is, `put` what is saved, and `post` who is listed. */
function consoleWith(t, { get = async () => Promise.reject(new Refused(404)), put = async () => ({ revision: 1 }), post = async () => ({ results: [] }) } = {}) {
  globalThis.location = { hash: "" };
  // No field of a form is there to be pointed to.
  globalThis.document = { getElementById: () => null };
  t.after(() => (delete globalThis.location, delete globalThis.document));
  return new App({ get, call: (method, path, { body }) => (method === "PUT" ? put(body) : post(body)) }, { render: () => {}, leave: () => {} });
}

/** Waits until something has happened that takes no time by itself. */
async function come(look) {
  for (let turn = 0; !look(); turn += 1) {
    assert.ok(turn < 1_000, `it never comes: ${look}`);
    await new Promise(setImmediate);
  }
}

test("what was written is there again after Escape, and says so; of something new after Cancel, too", () => {
  const app = new App(null, { render: () => {}, leave: () => {} });
  const { actions } = app;
  const write = (words) => actions.fill(({ draft }) => ({ draft: { ...draft, thanks: { en: words } } }));
  const written = () => app.asked.values.draft?.thanks.en;
  begin(app, "Recommendation");
  write("mine");
  actions.escape();
  for (const [ask, words, isNew] of [
    [actions.askCampaign, "a copy", true],
    [actions.askEdit, "an edit", false],
  ]) {
    ask(campaignOf("nps"));
    write(words);
    actions.escape();
    ask(campaignOf("other"));
    assert.deepEqual([written(), app.asked.said], [SURVEY.thanks, null]);
    actions.close();
    ask(campaignOf("nps"));
    assert.equal(written(), words);
    assert.match(app.asked.said, /before/, "nobody takes it for what there is");
    actions.close();
    ask(campaignOf("nps"));
    assert.equal(written(), isNew ? words : SURVEY.thanks);
    write(words);
    const { back } = app.asked.question;
    assert.deepEqual([back.label, back.isThere(app.asked.values)], ["Discard changes", true]);
    goBack(app);
    assert.deepEqual([written(), back.isThere(app.asked.values), app.asked.said], [SURVEY.thanks, false, null]);
    actions.escape();
    ask(campaignOf("nps"));
    assert.equal(written(), SURVEY.thanks, "who discards it wants it gone");
    actions.close();
  }
  actions.askCampaign(null);
  assert.equal(written(), "mine");
  goBack(app);
  actions.escape();
  actions.askCampaign(null);
  assert.deepEqual(offered(app), ["“How likely are you to recommend us to a friend?”"]);
  for (const name of ["Poll", "Custom JSON", "Banner", "Continue with “How likely"]) begin(app, name);
  assert.deepEqual([written(), app.asked.values.id], ["mine", "nps"], "a look at others takes the place of nothing");
  begin(app, "Poll");
  write("the poll's");
  for (const name of ["Banner", "Continue with “What should we build"]) begin(app, name);
  assert.deepEqual([written(), app.asked.values.id], ["the poll's", "poll"]);
  begin(app, "Continue with “How likely");
  assert.deepEqual([written(), app.asked.values.id], ["mine", "nps"], "the one before is there, too");
});

test("who cancels an edit asks nobody again by the next one", () => {
  const app = new App(null, { render: () => {}, leave: () => {} });
  const { actions } = app;
  actions.askEdit(campaignOf("nps"));
  actions.fill({ again: true, priority: "5" });
  actions.close();
  actions.askEdit(campaignOf("nps"));
  assert.deepEqual([app.asked.values.again, app.asked.values.priority, app.asked.said], [false, "0", null]);
});

test("of several new campaigns that were written each is there again, also once one of them is started, and only the newest few", async (t) => {
  const app = consoleWith(t);
  const { actions } = app;
  const write = (name, change) => (begin(app, name), actions.fill(change));
  const kept = () => (goBack(app), offered(app));
  write("Effort", titled("One"));
  write("Custom JSON", { payload: '{"a": 1}' });
  write("Custom JSON", { payload: '{"a": 2}' });
  write("Banner", titled("Two"));
  assert.deepEqual(kept(), ["“Two”", "JSON", "JSON", "“One”"]);
  press(app, "Continue with “Two”");
  await send(app);
  assert.equal(app.asked, null);
  actions.askCampaign(null);
  assert.deepEqual(offered(app), ["JSON", "JSON", "“One”"], "what is started is not there a second time");
  press(app, "Continue with JSON");
  assert.equal(app.asked.values.payload, '{"a": 2}');
  for (const words of ["Three", "Four", "Five", "Six"]) write("Toast", titled(words));
  assert.deepEqual(kept(), ["“Six”", "“Five”", "“Four”", "“Three”", "JSON"]);
});

test("a new campaign that was written comes back with its own audience, start and limits, and no other one begins with them", async (t) => {
  const app = consoleWith(t);
  const { actions } = app;
  const own = [
    { audience: "tags", tags: "plan: pro", starts_at: "2099-01-02T03:04", window: "30d", stop_after: { offered: "", shown: "", completed: "5", dismissed: "" } },
    { audience: "listed", users: pasted("ann\nbob"), ends_at: "2099-01-02T03:04", group: "survey", payload: '{"a": 1}', steps: "4" },
  ];
  const names = ["Recommendation", "Custom JSON"];
  const written = names.map((name, index) => {
    begin(app, name);
    actions.fill(own[index]);
    return app.asked.values;
  });
  begin(app, "Banner");
  const fresh = valuesOf(null);
  for (const name of new Set(own.flatMap(Object.keys))) assert.deepEqual(app.asked.values[name], fresh[name], name);
  await send(app);
  for (const [index, name] of ["Continue with “How likely", "Continue with JSON"].entries()) {
    begin(app, name);
    assert.deepEqual(app.asked.values, written[index], name);
  }
});

test("a new campaign whose people could not be listed is there already, and takes nothing with it that is written after it", async (t) => {
  const app = consoleWith(t, { post: async () => Promise.reject(new Refused(400, { detail: "no" })) });
  const { actions } = app;
  begin(app, "Recommendation");
  actions.fill({ audience: "listed", users: pasted("ann") });
  await send(app);
  assert.match(app.asked.said, /added 0 of 1 user, then/);
  begin(app, "Banner");
  actions.fill(titled("Mine"));
  actions.close();
  actions.askCampaign(null);
  assert.equal(app.asked.values.draft.title.en, "Mine");
  goBack(app);
  assert.deepEqual(offered(app), ["“Mine”"]);
});

test("what else was written is there while a new campaign is started behind a closed form, and after that", async (t) => {
  for (const [end, left] of Object.entries({ resolve: ["“Three”", "“One”"], reject: ["“Two”", "“Three”", "“One”"] })) {
    let saved;
    const app = consoleWith(t, { put: () => new Promise((resolve, reject) => (saved = { resolve, reject })) });
    const { actions } = app;
    for (const words of ["One", "Two"]) {
      begin(app, "Banner");
      actions.fill(titled(words));
    }
    const done = send(app);
    await come(() => saved);
    actions.close();
    actions.askCampaign(null);
    assert.deepEqual(offered(app), ["“One”"], end);
    press(app, "Toast");
    actions.fill(titled("Three"));
    saved[end](end === "resolve" ? { revision: 1 } : new Unreachable("the node does not answer"));
    await done;
    assert.equal(app.asked.values.draft.title.en, "Three");
    actions.close();
    actions.askCampaign(null);
    goBack(app);
    assert.deepEqual(offered(app).sort(), left.sort(), end);
  }
});

test("an example at which somebody has only looked is not there again", () => {
  const app = new App(null, { render: () => {}, leave: () => {} });
  const { actions } = app;
  for (const end of [actions.close, actions.escape]) {
    begin(app, "Recommendation");
    end();
    actions.askCampaign(null);
    assert.deepEqual(offered(app), []);
    actions.close();
  }
});

test("what was written for a campaign is not for another one that was made by its id", async () => {
  const app = new App(null, { render: () => {}, leave: () => {} });
  const { actions } = app;
  const [before, now] = [1, 2].map((created_at) => ({ ...campaignOf("nps"), created_at }));
  for (const ask of [actions.askEdit, actions.askCampaign]) {
    ask(before);
    actions.fill({ group: "mine" });
    actions.escape();
    ask(now);
    assert.equal(app.asked.values.group, "");
    actions.close();
  }
  const { values, act } = change(before);
  await assert.rejects(act({ get: async () => now }, values, {}), /someone else changed this campaign/);
});

test("a form that was closed while it was saved is there again only where the node has not taken it", async () => {
  for (const [name, isThere] of Object.entries({ resolve: false, reject: true })) {
    let end;
    const get = async () => Promise.reject(new Refused(404));
    const app = new App({ get, call: () => new Promise((resolve, reject) => (end = { resolve, reject })) }, { render: () => {}, leave: () => {} });
    const { actions } = app;
    actions.askCampaign(null);
    press(app, "Recommendation");
    const done = send(app);
    await come(() => end);
    actions.escape();
    actions.askCampaign(null);
    assert.deepEqual(offered(app), [], "it is on its way");
    actions.close();
    end[name](name === "resolve" ? { revision: 1 } : new Error("the node does not answer"));
    await done;
    actions.askCampaign(null);
    assert.equal(app.asked.values?.id, isThere ? "nps" : undefined, name);
  }
});

test("who closes a form before anything was sent has stopped it, and a new campaign is there again", async (t) => {
  const campaign = { ...campaignOf("nps"), created_at: 1 };
  for (const end of ["close", "escape"])
    for (const from of [null, campaign]) {
      let answer;
      const sent = [];
      const get = () => new Promise((resolve, reject) => (answer = () => (from ? resolve(from) : reject(new Refused(404)))));
      const app = consoleWith(t, { get, put: async (body) => (sent.push(body), { revision: 4 }) });
      const { actions } = app;
      if (from) actions.askEdit(from);
      else begin(app, "Recommendation");
      actions.fill(titled("Mine"));
      const done = send(app);
      await come(() => answer);
      actions[end]();
      answer();
      await done;
      assert.deepEqual(sent, [], end);
      if (from) continue;
      actions.askCampaign(null);
      assert.deepEqual([app.asked.values.draft?.title.en, app.asked.said], ["Mine", "Restored the draft that you wrote before."], end);
    }
});

test("people are listed also where the form was closed while their campaign was saved, and no others once it is closed while they are", async (t) => {
  const text = Array.from({ length: PART + 1 }, (_, index) => `person-${index}`).join("\n");
  for (const [during, parts] of Object.entries({ put: [PART, 1], post: [PART] })) {
    let goOn;
    const listed = [];
    const held = (name) => name === during && !goOn && new Promise((resolve) => (goOn = resolve));
    const post = async ({ users }) => {
      listed.push(users.length);
      await held("post");
      return { results: users.map(() => ({ status: "listed" })) };
    };
    const app = consoleWith(t, { put: async () => (await held("put"), { revision: 1 }), post });
    begin(app, "Recommendation");
    app.actions.fill({ audience: "listed", users: pasted(text) });
    const done = send(app);
    await come(() => goOn);
    app.actions.escape();
    goOn();
    await done;
    assert.deepEqual(listed, parts, during);
  }
});

test("a new campaign whose start was not answered says that it may be running when its form is opened again, and changes nothing that runs", async (t) => {
  const ways = {
    "it was closed": ({ actions }) => (actions.close(), actions.askCampaign(null)),
    "another example was looked at": (app) => (goBack(app), press(app, "Continue with “First”")),
    "it was refused with other words, and closed": async (app, refuse) => {
      app.actions.fill(titled("Wrong"));
      await refuse();
      app.actions.escape();
      app.actions.askCampaign(null);
    },
  };
  for (const [name, leave] of Object.entries(ways))
    for (const words of ["First", "Another"]) {
      let there = null;
      let trouble = new Unreachable("the node does not answer");
      const put = async (body) => {
        if (trouble instanceof Refused) throw trouble;
        there = { ...body, id: "nps", created_at: 1, revision: there ? there.revision + Number(body.engagement.payload.title !== there.engagement.payload.title) : 1 };
        if (trouble) throw trouble;
        return there;
      };
      const app = consoleWith(t, { get: async () => there ?? Promise.reject(new Refused(404)), put });
      begin(app, "Recommendation");
      app.actions.fill(titled("First"));
      await send(app);
      assert.match(app.asked.said, /may or may not have succeeded/);
      await leave(app, () => ((trouble = new Refused(400, { detail: "wrong" })), send(app)));
      assert.match(app.asked.said, /may be running already/, name);
      trouble = null;
      app.actions.fill(titled(words));
      await send(app);
      assert.deepEqual([there.engagement.payload.title, there.revision], ["First", 1], name);
      if (words === "First") assert.equal(app.asked, null, `${name}: it goes on as it is`);
      else assert.match(app.asked.said, /a campaign with this ID already exists/, name);
    }
});

test("who presses again after a refusal still overwrites nobody's campaign", async () => {
  const campaign = { ...campaignOf("nps"), created_at: 1 };
  let [there, answer, puts] = [null, new Refused(400, { detail: "wrong" }), 0];
  const api = {
    get: async () => there ?? Promise.reject(new Refused(404)),
    call: async () => ((puts += 1), answer instanceof Error ? Promise.reject(answer) : answer),
  };
  const fresh = make(null);
  const typed = { ...valuesOf(null), ...written(draftFrom(all[0])), id: "nps" };
  await assert.rejects(fresh.act(api, typed, {}), /wrong/);
  there = campaign;
  await assert.rejects(fresh.act(api, typed, {}), /a campaign with this ID already exists/);
  const edit = change(campaign);
  await assert.rejects(edit.act(api, edit.values, {}), /wrong/);
  for (const other of [{ revision: 4 }, { ended_by: "publisher" }]) {
    there = { ...campaign, ...other };
    await assert.rejects(edit.act(api, edit.values, {}), /someone else changed this campaign/);
  }
  assert.equal(puts, 2);
  // What was not answered may be what stands there.
  [there, answer] = [campaign, new Unreachable("the node does not answer")];
  await assert.rejects(edit.act(api, edit.values, {}), /does not answer/);
  there = answer = { ...campaign, revision: 4 };
  await edit.act(api, edit.values, {});
  there = { ...campaign, revision: 5 };
  await assert.rejects(edit.act(api, { ...edit.values, group: "mine" }, {}), /someone else changed this campaign/, "from then on it is known again");
});

test("after a save that was not answered the next one goes on from it, and overwrites nobody who saved meanwhile", async () => {
  const before = { ...campaignOf("nps"), created_at: 1 };
  const tags = { plan: ["team", "pro"], lang: ["de"] };
  const ways = {
    "it has not come": { isTaken: false },
    "it has come": {},
    "it has not come, and somebody else has saved": { isTaken: false, theirs: { group: "theirs" } },
    "it has come, and somebody else has saved": { theirs: { group: "theirs" } },
    "somebody else has saved the same field": { isTaken: false, theirs: { snooze: "2d" } },
  };
  for (const isNew of [false, true])
    for (const [name, { isTaken = true, theirs }] of Object.entries(ways)) {
      let there = isNew ? null : before;
      let isAnswered = false;
      const save = ({ engagement, audience }) => {
        // As the node writes it.
        const known = { settle_on: "completed", steps: 4, ...engagement, snooze: engagement.snooze === "24h" ? "1d" : engagement.snooze };
        const sorted = audience.tags ? { tags: { lang: ["de"], plan: ["pro", "team"] } } : audience;
        there = { ...before, audience: sorted, starts_at: null, ends_at: null, stop_after: null, engagement: known, revision: (there?.revision ?? 0) + 1 };
        return there;
      };
      const api = {
        get: async () => there ?? Promise.reject(new Refused(404)),
        call: async (method, path, { body }) => {
          if (isAnswered) return save(body);
          if (isTaken) save(body);
          throw new Unreachable("the node does not answer");
        },
      };
      const { act, values } = isNew ? make(null) : change(before);
      const typed = { ...values, ...(isNew && written(draftOf(SURVEY))), id: "nps", snooze: "24h", audience: "tags", tags: "plan: team, pro\nlang: de" };
      await assert.rejects(act(api, typed, {}), /does not answer/);
      if (theirs) save({ ...before, engagement: { ...before.engagement, ...theirs }, audience: { tags } });
      const last = there;
      isAnswered = true;
      const again = act(api, { ...typed, priority: "5" }, {});
      if (theirs) {
        await assert.rejects(again, /someone else changed this campaign|a campaign with this ID already exists/, name);
        assert.equal(there, last, name);
      } else {
        await again;
        assert.equal(there.engagement.priority, 5, name);
      }
    }
});

test("who was slower goes on with what they had changed, over what somebody else has made of it", async () => {
  const before = { ...campaignOf("nps"), created_at: 1 };
  const [ease, why, plans, more] = SURVEY.questions;
  const theirs = [{ ...ease, low: "not at all" }, why, { ...plans, choices: [...plans.choices, { id: "team", text: "Team" }] }, more];
  const payload = { ...SURVEY, thanks: { en: "Thanks!", de: "Danke!" }, questions: theirs };
  const now = { ...before, revision: 4, engagement: { ...before.engagement, payload, group: "theirs" } };
  const app = new App({ get: async () => now }, { render: () => {}, leave: () => {} });
  const { actions } = app;
  const write = () => {
    actions.askEdit(before);
    actions.fill(({ draft }) => {
      const [first, , third] = draft.questions;
      const renamed = changed(draft.questions, first.key, ({ title }) => ({ title: { ...title, en: "Mine?" } }));
      const choices = [third.choices[1], { ...newChoice(), text: { en: "Mine" } }];
      return { draft: { ...draft, questions: changed(renamed, third.key, () => ({ choices })) }, priority: "5" };
    });
  };
  const ways = {
    save: () => actions.confirm({ preventDefault() {} }),
    escape: () => (actions.escape(), actions.askEdit(now)),
  };
  for (const [name, goOn] of Object.entries(ways)) {
    write();
    await goOn();
    assert.match(app.asked.said, /^Someone else changed this campaign/, name);
    const { engagement } = bodyOf(app.asked.values, now, false);
    const { questions, thanks } = engagement.payload;
    assert.deepEqual([engagement.priority, engagement.group, thanks], [5, "theirs", payload.thanks], name);
    assert.deepEqual([questions[0].title, questions[0].low], [{ ...ease.title, en: "Mine?" }, "not at all"], name);
    assert.deepEqual(
      questions[2].choices.map(({ id }) => id),
      ["pro", "mine", "team"],
      name,
    );
    actions.close();
  }
  write();
  actions.escape();
  actions.askEdit(before);
  assert.match(app.asked.said, /^Restored the unsaved changes/, "nobody was faster");
  assert.equal(app.asked.values.priority, "5");
});

test("of an edit that the node has taken only the people are left, who could not be listed", async () => {
  const before = { ...campaignOf("nps"), audience: "listed", created_at: 1 };
  const ways = {
    "the people are refused": { isAnswered: true },
    "somebody else goes on with it": { isAnswered: true, theirs: { group: "theirs" } },
    "the node doesn't answer": { isAnswered: false },
    "the node doesn't answer, and somebody else goes on with it": { isAnswered: false, theirs: { group: "theirs" } },
    "the node doesn't answer, and has not taken it": { isAnswered: false, isTaken: false },
    "the node has not taken it, and somebody else saves": { isAnswered: false, isTaken: false, theirs: { group: "theirs" } },
  };
  for (const [name, { isAnswered, isTaken = true, theirs = {} }] of Object.entries(ways)) {
    let saved = before;
    const api = {
      get: async () => saved,
      call: async (method, path, { body }) => {
        if (method === "POST") throw new Refused(400, { detail: "no" });
        const { again, engagement, ...rest } = body;
        // As the node writes a day.
        if (isTaken) saved = { ...before, ...rest, engagement: { ...engagement, snooze: "1d" }, revision: saved.revision + 1 };
        return isAnswered ? saved : Promise.reject(new Unreachable("the node does not answer"));
      },
    };
    const app = new App(api, { render: () => {}, leave: () => {}, caller: { role: "editor" } });
    const { actions } = app;
    const choices = (change) =>
      actions.fill(({ draft }) => ({ draft: { ...draft, questions: changed(draft.questions, draft.questions[2].key, (now) => ({ choices: change(now.choices) })) } }));
    actions.askEdit(before);
    actions.fill({ again: true, snooze: "24h", users: pasted("ann\nbob") });
    choices((all) => [...all, { ...newChoice(), text: { en: "Mine" } }]);
    await actions.confirm({ preventDefault() {} });
    assert.ok(app.asked.said, name);
    actions.escape();
    saved = { ...saved, engagement: { ...saved.engagement, ...theirs }, revision: saved.revision + Object.keys(theirs).length };
    actions.askEdit(saved);
    const { again, users } = app.asked.values;
    assert.deepEqual([again, users.ids], [!isTaken, ["ann", "bob"]], name);
    if (theirs.group) assert.equal(app.asked.values.group, theirs.group, name);
    const idsNow = () => bodyOf(app.asked.values, saved, false, idsOf(app.asked.question.values.draft)).engagement.payload.questions[2].choices.map(({ id }) => id);
    assert.deepEqual(idsNow(), ["free", "pro", "mine"], name);
    choices((all) => all.map((one) => (one.text.en === "Mine" ? { ...one, text: { en: "Ours" } } : one)));
    if (isTaken) assert.deepEqual(idsNow(), ["free", "pro", "mine"], `${name}: answers keep their choice`);
  }
});

test("who changes more after the people could not be listed asks nobody a second time", async () => {
  const rounds = [];
  let revision = 3;
  const api = {
    get: async () => ({ revision }),
    call: async (method, path, { body }) => {
      if (method === "POST") throw new Refused(400, { detail: "no" });
      rounds.push(body.again ?? false);
      return { revision: (revision += 1) };
    },
  };
  const { values, act } = change({ ...campaignOf("nps"), audience: "listed" });
  const typed = { ...values, again: true, users: pasted("ann") };
  for (const group of ["", "", "a", "b"]) await assert.rejects(act(api, { ...typed, group }, { progress() {}, signal: new AbortController().signal }), /added 0 of 1 user/);
  assert.deepEqual(rounds, [true, false, false]);
});

test("two who change the buttons of a message, or the ways of a question, change none into another one", () => {
  const [more, later, never] = [{ text: "More", href: "/more" }, { text: "Later", does: "dismiss" }, { text: "Never", does: "dismiss" }];
  const banner = (...buttons) => draftOf({ kind: "banner", title: "News", buttons });
  const merged = (now, before, mine) => payloadOf(laidOver(now, before, mine));
  const renamed = (draft, index, text) => ({ ...draft, buttons: changed(draft.buttons, draft.buttons[index].key, () => ({ text: { en: text } })) });
  const before = banner(more, later);
  assert.deepEqual(merged(banner(later), before, renamed(before, 0, "Read")).buttons, [{ ...more, text: "Read" }, later]);
  assert.deepEqual(merged(banner(never, later), before, renamed(before, 1, "Not now")).buttons, [never, { ...later, text: "Not now" }], "each stays in its place");
  assert.equal(new Set(banner(later, later).buttons.map(({ key }) => key)).size, 2);
  const survey = (...next) => draftOf({ kind: "survey", questions: ["a", "b", "c"].map((id) => ({ id, type: "rating", title: id, ...(id === "a" && { next }) })) });
  const [low, high] = [{ max: 2, to: "b" }, { min: 4, to: "c" }];
  const ways = survey(low, high);
  const [first] = ways.questions;
  const mine = { ...ways, questions: changed(ways.questions, first.key, () => ({ next: changed(first.next, first.next[0].key, () => ({ to: "end" })) })) };
  assert.deepEqual(merged(survey(high), ways, mine).questions[0].next, [{ ...low, to: "end" }, high]);
});

test("two who change the same button, or the same way on from a question, have one of it afterwards, with what both have changed", () => {
  const [more, later] = [{ text: "More", href: "/more" }, { text: "Later", does: "dismiss" }];
  const banner = (...buttons) => draftOf({ kind: "banner", title: "News", buttons });
  const before = banner(more, later);
  const mine = { ...before, buttons: changed(before.buttons, before.buttons[0].key, () => ({ text: { en: "Read" } })) };
  const merged = (...buttons) => payloadOf(laidOver(banner(...buttons), before, mine)).buttons;
  assert.deepEqual(merged({ ...more, href: "/news" }, later), [{ text: "Read", href: "/news" }, later]);
  assert.deepEqual(merged({ ...more, text: "Go" }, later), [{ ...more, text: "Read" }, later], "where both have changed the same, it is as in mine");
  const never = { text: "Never", does: "dismiss" };
  assert.deepEqual(merged(never, later), [never, { ...more, text: "Read" }, later], "another button in its place");
  const survey = (...next) => draftOf({ kind: "survey", questions: ["a", "b", "c"].map((id) => ({ id, type: "rating", title: id, ...(id === "a" && { next }) })) });
  const [low, high] = [{ max: 2, to: "b" }, { min: 4, to: "c" }];
  const ways = survey(low, high);
  const [first] = ways.questions;
  const led = { ...ways, questions: changed(ways.questions, first.key, () => ({ next: changed(first.next, first.next[0].key, () => ({ to: "end" })) })) };
  assert.deepEqual(payloadOf(laidOver(survey({ ...low, max: 3 }, high), ways, led)).questions[0].next, [{ max: 3, to: "end" }, high]);
});

test("who has answered is asked again each time that is ticked, also where nothing else changes", async () => {
  let [revision, rounds, last] = [1, 0, ""];
  // As the node does it: what is like the last one changes nothing.
  const api = {
    get: async () => ({ revision }),
    call: async (method, path, { body }) => {
      const text = JSON.stringify(body);
      if (text !== last) [revision, rounds, last] = [revision + 1, rounds + Number(body.again ?? false), text];
      return { revision };
    },
  };
  for (const month of [1, 2, 3]) {
    const { values, act } = change({ ...campaignOf("pulse"), revision });
    await act(api, { ...values, again: true }, {});
    assert.equal(rounds, month);
  }
});

test("whose key was taken out goes on writing in the next login, and a reload asks only where there is something to lose", () => {
  const forms = new Set();
  const login = () => new App(null, { render: () => {}, leave: () => {}, forms });
  const first = login();
  first.actions.askCampaign(null);
  press(first, "Recommendation");
  assert.equal(isUnsent(first.asked), false, "an example is there again");
  first.actions.fill(({ draft }) => ({ draft: { ...draft, thanks: { en: "mine" } } }));
  assert.equal(isUnsent(first.asked), true);
  first.actions.escape();
  first.end();
  assert.deepEqual([...forms].map(isUnsent), [true]);
  const second = login();
  second.actions.askCampaign(null);
  assert.equal(second.asked.values.draft.thanks.en, "mine");
});

test("what is new has a step for each question, what is edited goes as it came unless somebody changed it", () => {
  const values = { ...valuesOf(null), ...written(draftFrom(all[0])), id: "nps" };
  const fresh = bodyOf(values, null, true);
  assert.deepEqual([fresh.engagement.steps, fresh.engagement.settle_on], [2, "completed"]);
  const payload = { ...all[0].payload, lang: "en" };
  const campaign = { id: "nps", engagement: { payload, steps: 2, settle_on: "completed", priority: 0 }, audience: "everyone", starts_at: null, ends_at: null };
  const edited = valuesOf(campaign);
  assert.equal(bodyOf(edited, campaign, false).engagement.payload, payload);
  const { draft } = edited;
  const one = { ...edited, draft: { ...draft, questions: draft.questions.slice(1) } };
  assert.equal(bodyOf(one, campaign, true).engagement.steps, 1, "a copy may have other questions");
  const shorter = previewed({ ...edited, from: draft.questions[1].key });
  assert.deepEqual(
    shorter.questions.map(({ id }) => id),
    ["why"],
    "the preview begins where somebody writes",
  );
  const empty = { survey: { questions: [newQuestion("one")] }, banner: { buttons: [newButton()] }, tour: { stops: [newStop()] } };
  for (const [kind, parts] of Object.entries(empty)) assert.ok(payloadOf({ ...draft, kind, ...parts }), "what is missing is for the node to say");
  const rule = { ...newRule("is", ""), is: [] };
  assert.deepEqual(payloadOf({ ...draft, questions: [{ ...newQuestion("one"), next: [rule] }] }).questions[0].next, [{ is: [], to: "" }]);
});

test("a list says how far people came with no other numbers than the campaign's page", () => {
  const totals = { offered: 10, shown: 8, steps: [5, 4], completed: 3 };
  const words = (stages) => stages.map(({ name, people }) => `${name} ${people}`);
  assert.deepEqual(words(briefStagesOf(totals)), ["reached 10", "shown 8", "started 5", "completed 3"]);
  assert.deepEqual(words(briefStagesOf({ ...totals, steps: [3] })), ["reached 10", "shown 8", "completed 3"]);
});

test("what is saved for a spreadsheet has the time as one and choices in words, behind the columns of the node", async (t) => {
  const lines = [
    "user,step,state,at,ease,plans,plans.other,$lang,data",
    'ann,4,completed,1797867576000,3,"pro, other","Line 1\r\n""2""",de,"{""ease"":3,""plans"":[""pro"",""other""],""plans.other"":""Line 1\\r\\n\\""2\\""""}"',
    'bob,1,dismissed,1797867577000,1,,,en,"{""ease"":1,""plans"":null}"',
    "eve,1,dismissed,,,,,,",
    "",
  ];
  const text = new TextEncoder().encode(lines.join("\r\n"));
  // It may break anywhere.
  const body = () => new ReadableStream({ start: (control) => (text.forEach((_, index) => control.enqueue(text.slice(index, index + 1))), control.close()) });
  t.mock.method(globalThis, "fetch", async () => new Response(body(), { headers: { "content-type": "text/csv; charset=utf-8" } }));
  const api = new Api("http://node/", "key");
  const sizes = [];
  const how = { signal: null, progress: (size) => sizes.push(size) };
  const answers = await (await downloadCsv(api, campaignOf("nps"), { from: "", to: "" }, how)).text();
  const wider = ["time (UTC),plans in words", '2026-12-21 15:39:36,"Pro, Line 1\r\n""2"""', "2026-12-21 15:39:37,", ","];
  assert.equal(answers, [...lines.slice(0, -1).map((line, index) => `${line},${wider[index]}`), ""].join("\r\n"));
  assert.equal(sizes.at(-1), text.length);
  const outcomes = await (await save(api, {}, how)).text();
  assert.match(outcomes, /^[^\r]*,data,time \(UTC\)\r\n/);
  assert.ok(outcomes.includes(",2026-12-21 15:39:36\r\nbob"));
});

test("where numbers have a decimal comma, a saved table has the semicolons that Excel wants there", () => {
  const table = 'user,data,at\r\nann,"{""why"":""a; b, c""}",1797867576000\r\nbob; eve,,\r\n';
  const saved = (language) => new WiderTable([], language).take(table).split("\r\n").slice(0, -1);
  assert.deepEqual(saved("de"), ["user;data;at;time (UTC)", 'ann;"{""why"":""a; b, c""}";1797867576000;2026-12-21 15:39:36', '"bob; eve";;;']);
  for (const language of ["en", "ja"]) assert.equal(saved(language)[0], "user,data,at,time (UTC)");
});

test("where numbers have a decimal comma, answers that are numbers have it in a saved table, and nothing else", () => {
  const question = (id, more) => ({ id, type: "text", title: id, ...more });
  const asked = questionsOf({ kind: "survey", questions: [question("hours", { input: "number" }), question("version"), question("step", { input: "number" }), question("share")] });
  const data = '"{""hours"":""3.5"",""version"":""3.5"",""step"":""0.25"",""share"":-1.5}"';
  const table = `user,step,state,at,hours,version,data.step,share,$lang,data\r\n3.5,1,completed,,3.5,3.5,0.25,-1.5,en,${data}\r\n`;
  const saved = (language) => new WiderTable(asked, language).take(table).split("\r\n")[1];
  assert.equal(saved("de"), `3.5;1;completed;;"3,5";3.5;"0,25";"-1,5";en;${data};`);
  assert.equal(saved("en"), `3.5,1,completed,,3.5,3.5,0.25,-1.5,en,${data},`);
});

test("what may be done all the same is never called not done, and no longer spoken of once it is there", async () => {
  let state = "running";
  const api = {
    get: async () => ({ ...campaignOf("nps"), state }),
    call: async () => Promise.reject(new Unreachable("the node does not answer")),
    async *lines() {},
  };
  const app = new App(api, { render: () => {}, leave: () => {}, caller: { role: "editor" } });
  await app.go("#campaigns/nps");
  await app.actions.pauseCampaign(true);
  assert.equal(app.campaigns.refused.said, "Pausing the campaign may or may not have succeeded: the node does not answer. Try again.");
  await app.go("#campaigns/nps");
  assert.ok(app.campaigns.refused);
  state = "paused";
  await app.go("#campaigns/nps");
  assert.equal(app.campaigns.refused, null);
  const detail = "the user's shard has no leader or no majority within 5s: nothing was done; hint: send it again";
  assert.deepEqual(
    [503, 409].map((status) => notDone(new Refused(status, { detail: status === 503 ? detail : "it has ended" }))),
    ["The request may or may not have succeeded: the user's shard has no leader or no majority within 5s. Try again.", "The request failed: it has ended."],
  );
});
