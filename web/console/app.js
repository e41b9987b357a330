// What the page knows, and what is done with it: looks at the cluster each second, and hands it to the views. The only file that holds state.

import { Refused, notDone } from "./api.js";
import { AuditLog } from "./audit-log.js";
import { copyScriptTag } from "./campaign-install.js";
import { launchCampaign, testCampaign } from "./campaign-launch.js";
import * as campaignQuestions from "./campaign-questions.js";
import { deleteCampaign, endCampaign } from "./campaign-removal.js";
import { Scores } from "./campaign-scores.js";
import * as campaigning from "./campaigns.js";
import * as dialogs from "./dialogs.js";
import { handOver } from "./dom.js";
import { History } from "./history.js";
import * as questions from "./hook-questions.js";
import * as hooking from "./hooks.js";
import * as pasts from "./past.js";
import { Poller } from "./poller.js";
import { Results } from "./results.js";
import { csvName, downloadCsv } from "./results-export.js";
import { UnsupportedRole, identify, isAdmin, mayOpen } from "./roles.js";
import * as searching from "./search.js";
import * as tailing from "./tail.js";
import { EMPTY, track } from "./track.js";
import { eraseUser, exportUser } from "./user-privacy.js";
import { verdict } from "./verdict.js";

/** A user that is looked at, the campaigns and the webhooks are read again each so many looks. */
const READ_EVERY = 2;
/** And while another view is open, for what the verdict says of them. */
const HOOKS_EVERY = 15;
/** Renders at most that often for outcomes that pour in. */
const GATHER_MS = 200;
/** So many forms are kept that were closed, each with what was typed in it, and so many of one name. */
const TYPED_MAX = 20;
const ALIKE_MAX = 5;

const VIEWS = ["campaigns", "users", "outcomes", "overview", "nodes", "shards", "webhooks", "audit"];

/** Whether a form holds what somebody has written and not sent. `form`: `{question, values, isDone}`, as it is asked or was kept. Pure. */
export function isUnsent({ question, values, isDone }) {
  return !isDone && (question.isWritten?.(values) ?? values !== question.values);
}

/** Which view an address names, and with what. Pure. */
export function place(hash) {
  const [view, argument] = hash.replace(/^#\/?/, "").split("/", 2);
  if (!VIEWS.includes(view)) return { view: "campaigns", argument: null };
  // Several fields, each encoded by itself.
  if (view === "outcomes") return { view, argument: argument || null };
  try {
    return { view, argument: argument ? decodeURIComponent(argument) : null };
  } catch {
    return { view, argument: null };
  }
}

/** One login, from its start to its end. */
export class App {
  /** The name and role of the key. Null after a reload, until the node has reported them. */
  caller;
  /** Only admins load the cluster and its metrics. */
  cluster = null;
  figures = null;
  memory = EMPTY;
  history = new History();
  verdict = null;
  now = Date.now();
  /** Since when the node that serves the page does not answer; null while it does. */
  lostSince = null;
  view = "campaigns";
  ui = { cursor: null, tables: new Set(), sorts: new Map(), matrix: "trip50", texts: new Map(), shards: { leader: "", onlyOdd: false } };
  search = searching.nothing();
  /** The status of the latest export of a user. */
  userExport = null;
  tail = tailing.empty();
  past = pasts.asked(null);
  hooks = hooking.nothing();
  campaigns = campaigning.nothing();
  /** What is asked, if something is. */
  asked = null;
  #api;
  #render;
  #leave;
  #poller;
  #follower;
  #hash = "";
  #looks = 0;
  #gathered = [];
  #gathering = null;
  #forms;
  /** What is being done for the question that is open. */
  #work = null;

  /**
   * `render` shows it; `leave` ends the login, with a word on why; `forms`: those that were closed, in this login and others, each whole and by itself: `{question, values, isAside, said}`; the newest
   * is the last.
   */
  constructor(api, { render, leave, forms = new Set(), caller = null }) {
    this.caller = caller;
    this.scores = new Scores(api, render);
    this.audit = new AuditLog(api, render);
    this.#api = api;
    this.#render = render;
    this.#leave = leave;
    this.#forms = forms;
    const timers = { set: (work, pause) => setTimeout(work, pause), clear: (timer) => clearTimeout(timer), now: () => performance.now() };
    this.#poller = new Poller(() => this.#look(), timers);
    this.#follower = new tailing.Follower(api, (news) => this.#news(news));
    this.actions = this.#makeActions();
  }

  /** Looks on, while the page is visible. */
  start() {
    this.#poller.start();
    this.#follow();
  }

  stop() {
    this.#poller.stop();
    this.#follower.stop();
    this.scores.stop();
  }

  /** Stops for good, with what is on its way. */
  end() {
    this.stop();
    this.past.saving?.abort.abort();
    this.#leaveCampaign();
  }

  /** In how long the node is tried again, in ms. */
  get triedIn() {
    return Math.max(0, (this.#poller.nextAt ?? 0) - performance.now());
  }

  /** Goes to the view that an address names. */
  async go(hash) {
    const { view, argument } = place(hash);
    this.view = view;
    this.#hash = hash;
    this.scores.stop();
    this.#follow();
    this.#render();
    if (!mayOpen(this.caller, view)) return;
    if (view === "audit") await this.audit.load();
    if (view === "users" && argument !== null && argument !== this.search.id) await this.#find(argument);
    if (view === "outcomes") this.#openPast(pasts.queryOf(argument));
    if (view === "webhooks") await this.#readHooks();
    if (view === "campaigns") await this.#openCampaign(argument);
    this.#render();
  }

  async #look() {
    try {
      // Other roles cannot read the cluster, so this request is also their check that the node responds.
      if (!isAdmin(this.caller)) await this.#identify();
      if (isAdmin(this.caller)) await this.#readCluster();
      Object.assign(this, { now: Date.now(), lostSince: null });
      this.#follow();
      this.#looks += 1;
      if (this.#looks % READ_EVERY === 0) await this.#readAgain();
      if (isAdmin(this.caller) && this.#looks % HOOKS_EVERY === 1 && this.view !== "webhooks") await this.#readHooks();
      this.#render();
    } catch (error) {
      if (error instanceof UnsupportedRole) return this.#leave(error.message);
      if (error instanceof Refused && [401, 403].includes(error.status)) return this.#leave("This key is no longer valid. Log in again.");
      this.now = Date.now();
      this.lostSince ??= this.now;
      this.#render();
      throw error;
    }
  }

  /** Loads the key's role, and opens the current view once the role is known or has changed. */
  async #identify() {
    const previous = this.caller?.role;
    this.caller = await identify(this.#api);
    if (this.caller.role !== previous) await this.go(this.#hash);
  }

  async #readCluster() {
    const [cluster, figures] = await Promise.all([this.#api.get("v1/cluster"), this.#api.get("v1/cluster/figures").catch(unlessLoggedOut)]);
    const now = Date.now();
    if (figures) this.history.take(figures, now);
    this.memory = track(this.memory, { cluster, figures }, now);
    this.verdict = verdict({ cluster, figures, memory: this.memory, history: this.history, hooks: this.hooks, now });
    Object.assign(this, { cluster, figures: figures ?? this.figures });
  }

  /** What the view shows besides the cluster. */
  async #readAgain() {
    if (!mayOpen(this.caller, this.view)) return;
    if (this.view === "users" && this.search.id !== null) await this.#readUser();
    if (this.view === "webhooks") await this.#readHooks();
    if (this.view === "campaigns") await this.#readCampaigns();
  }

  /** Shows one campaign, or all of them. */
  async #openCampaign(id) {
    if (id !== this.campaigns.id) {
      this.#leaveCampaign();
      const { all, filter, store } = this.campaigns;
      const results = id === null ? null : new Results(this.#api, this.#render);
      this.campaigns = { ...campaigning.nothing(id), all, filter, store, results };
      this.ui.texts.clear();
    }
    await this.#readCampaigns();
  }

  #leaveCampaign() {
    this.campaigns.saving?.abort.abort();
    this.campaigns.results?.stop();
  }

  async #readCampaigns() {
    const { id } = this.campaigns;
    const found = await campaigning.read(this.#api, this.campaigns);
    // Whoever opened another one meanwhile wants that.
    if (this.campaigns.id !== id) return;
    this.#change("campaigns", { ...found, refused: campaigning.stillRefused(this.campaigns.refused, found.one) });
    if (found.all && this.view === "campaigns") this.scores.update(found.all);
    // They may be long: nothing waits for them.
    if (found.one) this.campaigns.results.refresh(found.one);
  }

  async #pauseCampaign(paused) {
    const { id } = this.campaigns;
    let result;
    try {
      result = { one: await campaigning.pause(this.#api, id, paused), refused: null };
    } catch (error) {
      result = { refused: { said: notDone(error, paused ? "Pausing the campaign" : "Resuming the campaign"), paused } };
    }
    if (this.campaigns.id === id) this.#change("campaigns", result);
  }

  async #readHooks() {
    const found = await hooking.read(this.#api, this.hooks);
    // Tests that ended meanwhile stay.
    this.hooks = { ...found, tests: this.hooks.tests };
  }

  async #testHook(name) {
    const told = (result) => this.#change("hooks", { tests: new Map(this.hooks.tests).set(name, result) });
    told({ isBusy: true });
    told(await hooking.test(this.#api, name));
  }

  async #readUser() {
    const wanted = this.search;
    const found = await searching.read(this.#api, wanted);
    // Whoever looked for another one meanwhile wants that.
    if (this.search.id !== wanted.id) return;
    const { open, pages, typed } = this.search;
    this.search = { ...found, open, pages, typed };
  }

  async #exportUser(user) {
    const pending = { user, message: "Exporting…", isBusy: true };
    this.userExport = pending;
    this.#render();
    const status = await exportUser(this.#api, user);
    if (this.userExport === pending) this.userExport = status;
    this.#render();
  }

  async #find(id) {
    this.userExport = null;
    this.search = { ...searching.nothing(), id, said: `Searching for ${id}…` };
    this.#render();
    await this.#readUser();
    this.#render();
  }

  /** Shows the past that an address asks for; `null`: none, but what happens. */
  #openPast(query) {
    const isSame = JSON.stringify(query) === JSON.stringify(this.past.query);
    if (isSame) return;
    this.past.saving?.abort.abort();
    this.past = pasts.asked(query);
    this.#follow();
    if (query !== null) this.#readPast([null]);
  }

  /** Reads the last of these pages. */
  async #readPast(pages) {
    const { query } = this.past;
    this.#change("past", { isBusy: true, trouble: null });
    let found;
    try {
      found = { ...(await pasts.page(this.#api, query, pages.at(-1))), pages };
    } catch (error) {
      found = { trouble: pasts.troubleOf(error) };
    }
    // Whoever asked for something else meanwhile wants that.
    if (this.past.query === query) this.#change("past", { ...found, isBusy: false });
  }

  #savePast() {
    const { typed } = this.past;
    return this.#save(
      "past",
      pasts.fileName(typed),
      (how) => pasts.save(this.#api, typed, how),
      (error) => pasts.troubleOf(error).said,
    );
  }

  #saveAnswers() {
    const { id, one, results } = this.campaigns;
    const { days } = results;
    return this.#save("campaigns", csvName(id, days), (how) => downloadCsv(this.#api, one, days, how), campaigning.answersNot);
  }

  /** Hands over what `read` gives as a file. `part`: where it stands how far that is; `whyNot`: what went wrong, in words. */
  async #save(part, name, read, whyNot) {
    const abort = new AbortController();
    const isWanted = () => this[part].saving?.abort === abort;
    const progress = (size) => isWanted() && this.#change(part, { saving: { abort, size } });
    this.#change(part, { saving: { abort, size: 0 }, saved: "" });
    let saved;
    try {
      const file = await read({ signal: abort.signal, progress });
      // Without this mark, Excel misreads every letter beyond ASCII.
      handOver(new Blob(["\ufeff", file], { type: file.type }), name);
      saved = "Saved.";
    } catch (error) {
      saved = abort.signal.aborted ? "" : `Download failed. ${whyNot(error)}`;
    }
    if (isWanted()) this.#change(part, { saving: null, saved });
  }

  /** The feed is followed while its view is open, and somebody looks. */
  #follow() {
    const isWanted = this.view === "outcomes" && this.past.query === null && !this.tail.isPaused && !document.hidden;
    if (isWanted && this.caller) this.#follower.start();
    else this.#follower.stop();
  }

  #news({ outcomes = [], trouble }) {
    if (trouble !== undefined) this.tail = { ...this.tail, trouble };
    this.#gathered.push(...outcomes);
    this.#gathering ??= setTimeout(() => {
      this.#gathering = null;
      this.tail = this.#gathered.length > 0 ? tailing.added(this.tail, this.#gathered) : this.tail;
      this.#gathered = [];
      this.#render();
    }, GATHER_MS);
  }

  #change(part, change) {
    this[part] = { ...this[part], ...change };
    this.#render();
  }

  /** Asks something. What was written when the same was closed last is there again, unless that was put aside. */
  #ask(question) {
    const last = this.#kept(question.resumes).at(-1);
    if (!last || last.isAside) return this.#show({ question });
    this.#forms.delete(last);
    this.#show({ question, ...question.resumed(last) });
  }

  #show({ question, values = question.values, said = null }) {
    this.asked = { question, typed: "", values, isBusy: false, said, fault: null, isDone: false, abort: new AbortController() };
    this.#render();
    if (question.dryRun) this.#dryRun(question);
  }

  async #dryRun(question) {
    this.#change("asked", { isChecking: true });
    const warnings = await question.dryRun(this.#api);
    if (this.asked?.question === question) this.#change("asked", { isChecking: false, warnings });
  }

  /** The forms that were closed and resume this, the newest last. */
  #kept(name) {
    return [...this.#forms].filter(({ question }) => question.resumes === name);
  }

  /** Has what was typed be there when the same is asked again. `isAside`: when it is chosen among others. */
  #keep({ question, values }, isAside = false) {
    if (question.isTaken?.()) return;
    this.#forms.add({ question, values, isAside, said: question.closed?.() ?? null });
    const alike = this.#kept(question.resumes);
    if (alike.length > ALIKE_MAX) this.#forms.delete(alike[0]);
    if (this.#forms.size > TYPED_MAX) this.#forms.delete([...this.#forms][0]);
  }

  /** What a new campaign can begin with, or go on with. */
  #beginning() {
    const open = (form) => (this.#forms.delete(form), this.#show(form));
    return campaignQuestions.begin(this.campaigns.all ?? [], (name) => this.#kept(name), open);
  }

  /** Leads from a new campaign back to that choice, where it can be chosen again if something is written in it. */
  #putAside() {
    if (isUnsent(this.asked)) this.#keep(this.asked, true);
    this.#show({ question: this.#beginning() });
  }

  async #confirm(event) {
    event.preventDefault();
    const { asked } = this;
    const { question, abort } = asked;
    if (asked.isBusy || asked.isChecking || (question.typed && asked.typed !== question.typed)) return;
    this.#change("asked", { isBusy: true, progress: null, said: null, fault: null });
    const progress = (words) => this.asked?.question === question && this.#change("asked", { progress: words });
    let result;
    try {
      this.#work = (async () => question.act(this.#api, asked.values, { progress, signal: abort.signal }))();
      const told = question.done(await this.#work);
      result = { isBusy: false, isDone: true, ...(typeof told === "string" ? { said: told } : { said: null, ...told }) };
    } catch (error) {
      if (error.instead && this.asked?.question === question) {
        this.#keep(this.asked);
        return this.#ask(error.instead());
      }
      const fault = question.faultOf?.(error) ?? null;
      const said = fault ? "Fix the error above and try again." : notDone(error);
      result = { isBusy: false, said, fault, values: { ...this.asked?.values, ...fault?.values } };
    }
    // What closed meanwhile stays closed, unless it has a secret that nobody can ask for again; what has nothing to say closes.
    if (this.asked?.question === question || (result.secret && !this.asked))
      this.asked = result.isDone && result.said === null ? null : { ...(this.asked ?? asked), ...result };
    if (result.to && !abort.signal.aborted) location.hash = result.to;
    await this.#readAgain().catch(() => {});
    this.#render();
    this.#poller.again();
  }

  /** What was written of something new is there when the same is asked again. `isEscape`: it may have been pressed by mistake, so that changes of what there is are, too. */
  #close(isEscape) {
    const { asked } = this;
    const { question, isBusy, abort } = asked;
    const isKept = question.resumes && (isEscape || question.isNew) && (isBusy || isUnsent(asked));
    // What is being done comes again only where that fails.
    if (isKept && isBusy) this.#work.catch(() => this.#keep(asked));
    else if (isKept) this.#keep(asked);
    abort.abort();
    this.asked = null;
    this.#render();
  }

  /** A browser lets a page copy by itself only over TLS or on this machine. */
  async #copySecret() {
    const isCopied = await navigator.clipboard?.writeText(this.asked.secret).then(
      () => true,
      () => false,
    );
    if (!isCopied) document.getElementById("secret")?.focus();
    if (this.asked)
      this.#change("asked", { isCopied: isCopied ? "Copied. It won't be shown again." : "Copy the selected text manually. It won't be shown again." });
  }

  #makeActions() {
    const { ui } = this;
    const redraw = () => this.#render();
    const setUi = (change) => (Object.assign(ui, change), redraw());
    return {
      setCursor: (cursor) => setUi({ cursor }),
      toggleTable: (id) => (ui.tables.delete(id) || ui.tables.add(id), redraw()),
      sorts: { get: (id) => ui.sorts.get(id), set: (id, sort) => (ui.sorts.set(id, sort), redraw()) },
      texts: { get: (id) => ui.texts.get(id), set: (id, change) => (ui.texts.set(id, { ...ui.texts.get(id), ...change }), redraw()) },
      setMatrix: (matrix) => setUi({ matrix }),
      setShards: (change) => setUi({ shards: { ...ui.shards, ...change } }),
      askDrain: (node) => this.#ask(dialogs.drain(node, this.cluster, this.figures)),
      askRemove: (node) => this.#ask(dialogs.remove(node, this.cluster, this.figures)),
      askWithdraw: (delivery) => this.#ask(dialogs.withdraw(this.search.id, delivery)),
      askForget: (user) => this.#ask(eraseUser(user)),
      exportUser: (id) => this.#exportUser(id),
      askHook: (hook) => this.#ask(questions.put(hook, this.hooks.webhooks ?? [])),
      askReplay: (hook) => this.#ask(questions.replay(hook, this.cluster.shards.length)),
      askRotate: (hook) => this.#ask(questions.rotate(hook)),
      askDelete: (hook) => this.#ask(questions.end(hook)),
      askEndReader: (reader) => this.#ask(questions.endReader(reader)),
      askCampaign: (from) => this.#ask(from === null ? this.#beginning() : campaignQuestions.make(from, this.campaigns.all ?? [])),
      askEdit: (campaign) => this.#ask(campaignQuestions.change(campaign)),
      askUsers: (campaign) => this.#ask(campaignQuestions.addUsers(campaign)),
      askLaunch: (campaign) => this.#ask(launchCampaign(campaign)),
      askTest: (campaign) => this.#ask(testCampaign(campaign)),
      copyScriptTag: async () => this.#change("campaigns", { copied: await copyScriptTag() }),
      askEnd: (campaign) => this.#ask(endCampaign(campaign)),
      askDeleteCampaign: (campaign) => this.#ask(deleteCampaign(campaign)),
      pauseCampaign: (paused) => this.#pauseCampaign(paused),
      filterCampaigns: (filter) => this.#change("campaigns", { filter }),
      saveAnswers: () => this.#saveAnswers(),
      stopSavingAnswers: () => this.campaigns.saving.abort.abort(),
      testHook: (name) => this.#testHook(name),
      type: (event) => this.#change("asked", { typed: event.target.value }),
      // More may have been typed since the form was drawn: what follows from what is there is told as a function.
      fill: (change, fault = null) => {
        const { values } = this.asked;
        // The footer's "Fix the error above" is removed together with the error.
        const said = this.asked.fault && !fault ? null : this.asked.said;
        this.#change("asked", { values: { ...values, ...(typeof change === "function" ? change(values) : change) }, fault, said });
      },
      beginAnew: (values) => this.#show({ question: this.asked.question, values }),
      putAside: () => this.#putAside(),
      copy: () => this.#copySecret(),
      confirm: (event) => this.#confirm(event),
      close: () => this.#close(false),
      escape: () => this.#close(true),
      typeUser: (event) => this.#change("search", { typed: event.target.value }),
      search: (event) => {
        event.preventDefault();
        const id = event.target.elements.user.value;
        const hash = `#users/${encodeURIComponent(id)}`;
        if (location.hash === hash) this.#find(id);
        else location.hash = hash;
      },
      more: () => (this.#change("search", { pages: this.search.pages + 1 }), this.#readUser().then(redraw)),
      toggleTimeline: (delivery) => ((this.search = searching.toggled(this.search, delivery)), redraw(), this.#readUser().then(redraw)),
      filterTail: (filter) => this.#change("tail", { filter }),
      typePast: (change) => this.#change("past", { typed: { ...this.past.typed, ...change } }),
      pickPast: (change) => (location.hash = pasts.addressOf({ ...this.past.typed, ...change })),
      findPast: (event) => {
        event.preventDefault();
        const hash = pasts.addressOf(this.past.typed);
        if (location.hash === hash) this.#readPast([null]);
        else location.hash = hash;
      },
      skipGone: () => this.#readPast([...this.past.pages, this.past.trouble.oldest]),
      pageOn: () => this.past.isBusy || this.#readPast([...this.past.pages, this.past.next]),
      pageBack: () => this.past.isBusy || this.#readPast(this.past.pages.slice(0, -1)),
      savePast: () => this.#savePast(),
      stopSaving: () => this.past.saving.abort.abort(),
      pauseTail: () => (this.#change("tail", { isPaused: !this.tail.isPaused }), this.#follow()),
      again: () => this.#poller.again(),
    };
  }
}

/** Figures that can't be had leave the rest of the page as it is. */
function unlessLoggedOut(error) {
  if (error instanceof Refused && error.status === 401) throw error;
  return null;
}
