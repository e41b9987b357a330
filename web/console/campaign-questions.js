// What is asked before a campaign is made, changed or given more people. Shown as `dialogs.js` shows all questions.

import { Refused, mayBeDone } from "./api.js";
import { campaignFields, examples } from "./campaign-fields.js";
import { bodyOf, isAsSent, isUnoffered, isWritten, usersOf, valuesOf, written } from "./campaign-values.js";
import { PATIENCE_MS, addressOf, pathOf } from "./campaigns.js";
import { h } from "./dom.js";
import { idsOf, named, withIds } from "./draft.js";
import { TEST_BUTTON, editorButtons, testPanel, testUserOf } from "./editor-buttons.js";
import { focusNext } from "./editor-steps.js";
import { sendTest } from "./editor-test.js";
import { draftFrom } from "./examples.js";
import { closestControl, controlOf } from "./field.js";
import { people } from "./format.js";
import { isLike, laidOver } from "./laid-over.js";
import { tabOf } from "./languages.js";
import { listUsers, listedWords } from "./listing.js";
import { pasted } from "./pasted-users.js";
import { formField } from "./targeting-values.js";
import { userListFields } from "./user-list-fields.js";
import { WrongField } from "./wrong-field.js";

/** Said of a form that began with an earlier revision. */
const CHANGED = "Someone else changed this campaign. Your edits were merged into the latest revision. Review them before you save.";

/** Said of a form with what was written in it before. */
const UNSAVED = "Restored the unsaved changes that you made before.";
const AS_LEFT = "Restored the draft that you wrote before.";
const MAY_RUN = "The last attempt to start this campaign got no response, so it may be running already. It is safe to start it again unchanged.";
const MAY_BE_SAVED = "The last attempt to save this draft got no response, so it may be saved already. It is safe to save it again unchanged.";
const IS_DRAFT = "This campaign is a draft. No one gets it until you launch it.";

/** Begins a new one: with an example, or with one that was written before. `all`: those that there are, as far as is known; `kept` gives the forms that resume a name, and `open` shows one. */
export function begin(all, kept, open) {
  const { title, text, size, resumes, resumed } = make(null, all);
  const example = (chosen) => open({ question: make(null, all, chosen) });
  return { title, text, size, resumes, resumed, isReady: () => false, form: () => examples(example, kept(resumes).reverse(), open) };
}

/** Makes one. The form is filled with `from`, or, where that is null, with an `example`, or with nothing, for JSON of their own. `all`: those that there are, as far as is known. */
export function make(from, all = [], example = null) {
  const id = freeId(from?.id ?? example?.name ?? "campaign", new Set([...all, from].filter(Boolean).map((one) => one.id)));
  const values = { ...valuesOf(from), ...(example && written(draftFrom(example))), starts_at: "", ends_at: "", id };
  const beside = ["running", "scheduled"].includes(from?.state) && `${from.id} is still active. Pause or end it, or users will get both campaigns.`;
  const listed = from?.audience === "listed" && "The user list is not copied. Paste it again.";
  const text = ["Each user in the audience gets the campaign once, whether they are online now or connect later.", beside, listed].filter(Boolean);
  const resumes = from === null ? "new" : `again ${from.id} ${from.created_at}`;
  const question = put({ title: "New campaign", text, values, resumes, resumed: (kept) => ({ ...kept, said: kept.said ?? AS_LEFT }) }, from, true);
  return from === null ? { ...question, back: { label: "Examples", isThere: () => true, go: ({ putAside }) => putAside() } } : question;
}

/** An id that is not taken: `nps`, `nps-2`, and so on. Pure. */
export function freeId(name, taken) {
  const stem = name.replace(/-\d{1,3}$/, "").slice(0, 100);
  for (let number = 1; ; number += 1) {
    const id = number === 1 ? stem : `${stem}-${number}`;
    if (!taken.has(id)) return id;
  }
}

/** Nothing reaches those any more who see such a one. */
const isOverOnceShown = ({ engagement }) => engagement.settle_on === "shown";

/** Changes one. */
export function change(campaign) {
  const { id, totals, revision, created_at: created } = campaign;
  const changing =
    totals.open > 0
      ? `${people(totals.open)} ${totals.open === 1 ? "has" : "have"} an unfinished offer. It updates in place and keeps the answers given so far.`
      : "No users have an unfinished offer.";
  const open = isOverOnceShown(campaign) ? "Users who are viewing this campaign see the old content until they close it or leave the page." : changing;
  const values = valuesOf(campaign);
  const fixed = values.draft === null && !isUnoffered(campaign) ? " The number of steps and when a delivery settles can't be changed." : "";
  const resumed = ({ question, values: typed }) =>
    question.revision() === revision && question.isDraft === Boolean(campaign.draft)
      ? { values: question.unsaved(typed), said: UNSAVED }
      : { values: laidOver(values, question.saved(values), typed), said: CHANGED };
  const text = [campaign.draft ? IS_DRAFT : `${open}${fixed}`];
  return put({ title: `Edit ${id}`, text, values, resumes: `edit ${id} ${created}`, resumed }, campaign, false);
}

/** Somebody else was faster: what was typed is asked anew, over what they have made of it. */
class Overtaken extends Error {
  constructor(now) {
    super("someone else changed this campaign");
    this.instead = () => change(now);
  }
}

function put(question, campaign, isNew) {
  const stage = isNew ? "new" : campaign.draft ? "draft" : "live";
  // The values of the last submit, which map a rejected condition to its rule.
  let submitted = question.values;
  // What the node took stays taken when only the people could not be listed. So do the ids that name the answers.
  let kept = null,
    warnings = [],
    ids = question.values.draft ? idsOf(question.values.draft) : new Map(),
    // What stands under which id, as this form has seen or left it; null: nothing; undefined: nobody knows, for a PUT was not answered.
    there = isNew ? { one: null } : { id: campaign.id, one: campaign },
    // What the node has of what was typed, and since which revision. `sent`: the same with a PUT that was not answered, and what stood there before it; `isClosed`: the form was closed since.
    taken = { revision: campaign?.revision, values: question.values },
    sent = { values: question.values, body: null, before: null };
  // Who has been asked again by one save is not asked by the next one, too.
  const isAsked = () => taken.values.again;
  const isUnsaved = (typed) => isWritten(typed, taken.values);
  const send = async (api, body, typed) => {
    const before = [there, sent];
    there = { id: there.id };
    // The people are listed apart.
    const values = { ...typed, users: question.values.users, again: Boolean(body.again) || (typed.again && isAsked()) };
    sent = { values, body, before: before[0].one };
    try {
      there.one = await api.call("PUT", pathOf(there.id), { body, patience: PATIENCE_MS });
    } catch (error) {
      if (!mayBeDone(error)) [there, sent] = before;
      throw error;
    }
    taken = { revision: there.one.revision, values };
    return there.one;
  };
  // What stood there before a PUT that was not answered, or what that has made of it. Anything else is somebody's who was faster, and found to be so.
  const settle = async (api, body) => {
    const now = await standing(api, there.id).catch((error) => {
      // What was sent before may be done: that it can't be read says nothing of it.
      throw error.cause ?? error;
    });
    // Who closed a new one, and writes something else in it later, doesn't mean to change what runs: that id is taken.
    const isMeant = !sent.isClosed || isLike(body, sent.body);
    const hasCome = isMeant && now !== null && now.revision === (sent.before?.revision ?? 0) + 1 && isAsSent(now, sent.body);
    if (hasCome) taken = { revision: now.revision, values: sent.values };
    return hasCome ? now : sent.before;
  };
  return {
    ...question,
    isNew,
    isDraft: stage === "draft",
    size: "studio",
    form: (typed, fill, fault) => campaignFields(typed, fill, fault, { isNew, isFixed: !isNew && !isUnoffered(campaign) }),
    buttons: (state, actions) => editorButtons(stage, state, actions),
    panel: (state, actions) => testPanel(stage, state, actions),
    isWritten: isUnsaved,
    // What the node has taken can't be discarded here.
    back: { label: "Discard changes", isThere: isUnsaved, go: ({ beginAnew }) => beginAnew(taken.values) },
    revision: () => taken.revision,
    // What the node has taken of it. `now`: what a form begins with by now. A PUT that was not answered has not come where some of what it changes is still as it was.
    saved: (now) => {
      const isLost = sent.body && isWritten(laidOver(valuesOf({ id: there.id, ...sent.body }), taken.values, now), now);
      return isLost ? taken.values : sent.values;
    },
    unsaved: (typed) => ({ ...typed, again: typed.again && !isAsked(), draft: typed.draft && withIds(typed.draft, ids) }),
    act: async (api, typed, work) => {
      submitted = typed;
      const id = isNew ? typed.id.trim() : campaign.id;
      const intent = typed.intent ?? (stage === "draft" ? "draft" : "live");
      if (intent === "test" && stage === "live") {
        const note = isUnsaved(typed) ? "The test shows the saved version, without your unsaved changes." : null;
        return { id, warnings: [], test: await sendTest(api, id, testUserOf(typed)), typed, note };
      }
      // URLs take these for steps in a path.
      if (["", ".", ".."].includes(id)) throw new WrongField("id", "enter a valid ID");
      const body = { ...bodyOf(typed, campaign, isNew, ids), ...(intent !== "live" && { draft: true }) };
      const users = usersOf(typed);
      const text = JSON.stringify([id, body]);
      if (there.id !== id) there = { id, one: null };
      if (kept !== text) {
        if (there.one === undefined) there.one = await settle(api, body);
        if (there.one === null) await checkFree(api, id);
        const now = there.one && (await changedSince(api, id, there.one));
        if (now) throw isNew ? new Error("someone else changed this campaign. Close this dialog and review it") : new Overtaken(now);
        // An earlier attempt to launch it may have succeeded.
        if (body.draft && there.one && !there.one.draft) throw new Error("this campaign has already been launched. Close this dialog and review it");
        const { again, ...rest } = body;
        const news = again && !isAsked() ? body : rest;
        // Closing the form stops it until here. What was sent is done, and its people are listed.
        work.signal?.throwIfAborted();
        ({ warnings = [] } = await save((what) => send(api, what, typed), news, there.one ?? campaign));
      }
      kept = text;
      if (typed.draft) ids = new Map([...ids, ...idsOf(named(typed.draft, ids))]);
      // Only who closes the form from now on stops the listing.
      const signal = work.signal?.aborted ? new AbortController().signal : work.signal;
      const listed = users.length > 0 ? await listUsers(api, pathOf(id, "users"), users, { ...work, signal }) : null;
      if (intent !== "test") return { id, warnings, listed };
      return { id, warnings, listed, test: await sendTest(api, id, testUserOf(typed)), typed, saved: there.one };
    },
    // What the node has taken is not to be started a second time, also where the people could not be listed.
    isTaken: () => isNew && kept !== null,
    // Whoever comes back to a new one that may be running has not that one in mind: what stands under its id is then found out anew.
    closed: () => {
      if (!isNew || there.one === null) return null;
      there = { id: there.id };
      sent = { ...sent, before: null, isClosed: true };
      return sent.body?.draft ? MAY_BE_SAVED : MAY_RUN;
    },
    faultOf: (error) => faultOf(error, submitted),
    done: (result) => {
      const { id, warnings, listed } = result;
      const more = [listed && listedWords(listed), ...warnings].filter(Boolean);
      if (result.test) return afterTest(result, more);
      return { said: more.length > 0 ? `Saved ${id}. ${more.join(" ")}` : null, to: addressOf(id) };
    },
  };
}

/** Keeps the editor open after a test. If the test saved a draft, the editor continues with that draft. */
function afterTest({ id, test, typed, saved, note }, more) {
  const question = saved && change(saved);
  const values = { ...(question ? { ...question.values, ...placeIn(question.values, typed) } : typed), testUser: test.isSent ? undefined : testUserOf(typed) };
  const text = [saved && "Draft saved.", test.text, test.isSent && note, ...more].filter(Boolean).join(" ");
  focusNext(TEST_BUTTON);
  return { isDone: false, values, ...(test.isSent ? { notice: { text, values } } : { said: text }), ...(question && { question, to: addressOf(id) }) };
}

/** The open language and step of `typed`, as they are named in the saved `values`. */
function placeIn(values, typed) {
  if (!values.draft || !typed.draft) return {};
  const stepsOf = ({ draft }) => [...draft.questions, ...draft.stops];
  const item = stepsOf(values)[stepsOf(typed).findIndex(({ key }) => key === typed.item)]?.key ?? values.item;
  return { item, lang: values.draft.langs.includes(typed.lang) ? typed.lang : values.lang };
}

/** What stands under an id, or null. Nothing is sent by then: a failure is one for certain. */
async function standing(api, id) {
  try {
    return await api.get(pathOf(id));
  } catch (error) {
    if (error instanceof Refused && error.status === 404) return null;
    throw new Error(error.message, { cause: error });
  }
}

/** A PUT of an id that is taken would change that campaign, or, where that one was taken back, have the new one stand in its place: nobody would find its answers here any more. */
async function checkFree(api, id) {
  const there = await standing(api, id);
  if (there?.ended_by === "publisher") throw new WrongField("id", "an ended campaign still has its answers under this ID; choose another ID");
  if (there) throw new WrongField("id", "a campaign with this ID already exists; choose another ID or edit that campaign");
}

/** A PUT that is like the last one changes nothing, and asks nobody, also where both say `again`: then one without it goes between the two. */
async function save(send, body, before) {
  const saved = await send(body);
  if (!body.again || saved.revision !== before.revision) return saved;
  const { again: _, ...once } = body;
  await send(once);
  return send(body);
}

/**
 * The campaign as it is now, where somebody else has changed it, else null: whoever saves must not undo that. Nor must they begin one anew that was taken back, which would ask everybody, or change
 * another one that was made by its id.
 */
async function changedSince(api, id, known) {
  const now = await standing(api, id);
  if (now === null || now.ended_by === "publisher" || now.created_at !== known.created_at)
    throw new Error("someone else changed this campaign: it was ended. Close this dialog to see its current state");
  return now.revision === known.revision && Boolean(now.draft) === Boolean(known.draft) ? null : now;
}

/** Where in the form an error belongs, and what it says there; null where it belongs to no field. */
function faultOf(error, typed) {
  const field = error instanceof Refused ? error.problem.field : error.field;
  const found = field && closestControl(typed && error instanceof Refused ? formField(typed, field) : field);
  if (!found) return null;
  const { control, rest } = found;
  // A text is refused in one of its languages.
  const lang = document.getElementById(tabOf(rest.slice(1))) && rest.slice(1);
  // A condition in JSON has many fields in one control, so its errors keep their path.
  const isJson = control.localName === "textarea" && /^(audience|trigger)\.match\./.test(field);
  const said = isJson ? error.message : inWords(field, error.message.replace(/^`[^`]*` /, ""));
  return { control: control.id, path: field.replace(/^engagement\./, ""), said, values: lang ? { lang } : {} };
}

/** What is said of a field, with the others that it names called as the form calls them. They stand beside it, or at the top. */
function inWords(field, said) {
  const labelOf = (name) => document.getElementById(controlOf(name))?.labels?.[0]?.textContent.trim();
  return said.replace(/`(\w+)`/g, (whole, name) => {
    const label = labelOf(field.replace(/[^.]*$/, name)) ?? labelOf(name);
    return label ? `“${label}”` : whole;
  });
}

/** Adds people to the list of one. */
export function addUsers({ id }) {
  return {
    title: `Add users to ${id}`,
    verb: "Add users",
    text: ["Users who are already on the list do not get the campaign again."],
    size: "wide",
    values: { audience: "listed", users: pasted("") },
    form: (typed, fill, fault) =>
      h(
        "div",
        { class: "columns", key: "fields" },
        userListFields("Users", typed.users, (users) => fill({ users }), fault),
      ),
    act: (api, typed, work) => {
      const users = usersOf(typed);
      if (users.length === 0) throw new WrongField("users", "enter at least one user ID");
      return listUsers(api, pathOf(id, "users"), users, work);
    },
    faultOf,
    done: listedWords,
  };
}
