/**
 * How the views look. Sizes are in px, since a page may change what a rem is. What starts with `--engage-` is the app's to set, and may
 * be light where the system is dark: what has to fit these colours is translucent, or mixed from them.
 */

const STYLES = `
:host { all: initial !important; display: contents !important; }
:host([inline]) { display: block !important; container-type: inline-size !important; contain-intrinsic-inline-size: 400px !important; }
*, ::before, ::after { box-sizing: border-box; }

.panel, .layer {
  --accent: var(--engage-accent, var(--theme-accent, #4658d9));
  --on-accent: var(--engage-on-accent, var(--theme-on-accent, #fff));
  --back: var(--engage-background, var(--theme-background, #fff));
  --text: var(--engage-text, var(--theme-text, #1a1c22));
  --muted: var(--engage-muted, var(--theme-text, #5a6070));
  --line: var(--engage-border, var(--theme-border, #dfe2e9));
  --field: var(--theme-field, #868c9c);
  --error: color-mix(in srgb, var(--text) 40%, #f32);
  --soft: rgb(128 134 150 / .12);
  --shade: rgb(16 20 40 / .14);
  --round: var(--engage-radius, var(--theme-radius, 14px));
  --small: min(var(--round), 9px);
  --gap: 20px;
  --off-top: 0px; --off-right: 0px; --off-bottom: 0px; --off-left: 0px;
  color-scheme: var(--theme-scheme);
}
.panel {
  position: fixed; z-index: 2147483000; inset: auto; margin: var(--off-top) var(--off-right) 0 var(--off-left); padding: 0; overflow: hidden;
  width: auto; height: auto; max-width: none; max-height: calc(var(--height, 100vh) - 2 * var(--gap));
  display: flex; flex-direction: column;
  border: 1px solid var(--line); border-radius: var(--round); background: var(--back); color: var(--text);
  box-shadow: 0 1px 2px rgb(16 20 40 / .06), 0 12px 40px rgb(16 20 40 / .16);
  font: 400 15px/1.5 var(--engage-font, var(--theme-font, system-ui), system-ui, sans-serif);
  text-align: start; pointer-events: auto; -webkit-font-smoothing: antialiased; -webkit-text-size-adjust: 100%;
}
.corner { bottom: calc(var(--gap) + var(--keyboard, 0px) + env(safe-area-inset-bottom)); inset-inline-end: var(--gap); width: 384px; }
.center { inset: var(--off-top) var(--off-right) var(--keyboard, 0px) var(--off-left); margin: auto; width: min(460px, 100vw - 32px); height: fit-content; }
.wide:where(.corner, .center) { width: min(600px, 100vw - 32px); }
.top, .bottom { inset-inline: 0; border-width: 0 0 1px; border-radius: 0; max-height: calc(var(--height, 100vh) * .8); }
.top { top: 0; padding-top: env(safe-area-inset-top); }
.bottom { bottom: var(--keyboard, 0px); border-width: 1px 0 0; padding-bottom: env(safe-area-inset-bottom); }
.left-edge { position: fixed; inset: 0 auto auto 0; margin: 0; }
dialog::backdrop { background: rgb(14 17 30 / .5); }
:host([inline]) .panel { position: relative; inset: auto; z-index: auto; margin: 0 auto; max-width: 100%; max-height: none; }

/* Guards against slips. A blocked click lands on the panel and has no effect. */
.arriving :is(.button, .close, .item, label, a) { pointer-events: none; }
.locked :is(.button, .close, .item, .field, label, a) { pointer-events: none; opacity: .45; }
.shielded::after { content: ""; position: fixed; z-index: 2147483001; left: var(--click-x); top: var(--click-y); width: 48px; height: 48px; margin: -24px; pointer-events: auto; }
.yielding, .yielding *, .aside, .aside *, :host([inert]) section { visibility: hidden !important; }
@media print { :host(:not([inline])) { display: none !important; } }

/* A tour: a card and a frame on a layer that lets everything through. */
.layer { position: fixed; inset: 0; z-index: 2147483000; width: 100%; height: 100%; max-width: none; max-height: none; margin: 0; border: 0; padding: 0; background: none; overflow: visible; pointer-events: none; }
.card { inset: auto; width: min(360px, 100vw - 24px); }
.cramped { overflow: auto; }
.cramped > * { flex: none; }
.ring { position: fixed; border-radius: var(--small); box-shadow: 0 0 0 2px var(--accent), 0 0 0 200vmax rgb(14 17 30 / .42); }
.count { font-size: 13px; color: var(--muted); font-variant-numeric: tabular-nums; }
.hint { margin-top: 10px; font-size: 13px; font-weight: 600; color: var(--text); }
:host([inline]) .layer { position: static; height: auto; }
:host([inline]) .ring { display: none; }

form, .line { display: flex; flex-direction: column; min-height: 0; margin: 0; }
/* Shadows say that there is more above or below: what moves with the text covers them at either end. */
.body {
  overflow: auto; overscroll-behavior: contain; min-height: 0; padding: 20px 20px 4px;
  background:
    linear-gradient(var(--back) 40%, transparent) top / 100% 36px no-repeat local, linear-gradient(transparent, var(--back) 60%) bottom / 100% 36px no-repeat local,
    linear-gradient(transparent 2px, var(--shade) 0, transparent) top / 100% 14px no-repeat, linear-gradient(0deg, transparent 2px, var(--shade) 0, transparent) bottom / 100% 14px no-repeat;
}
.plain h2 { font-weight: 400; }
.foot { display: flex; flex-wrap: wrap; align-items: center; gap: 8px; padding: 16px 20px 20px; }
.foot:empty { padding: 0 0 16px; }
.end { justify-content: flex-end; }
.first, .card .first { margin-inline-end: auto; }
h2, p { margin: 0; overflow-wrap: anywhere; white-space: pre-line; }
h2 { font-size: 17px; font-weight: 650; line-height: 1.35; letter-spacing: -.01em; outline: 0; padding-inline-end: 28px; }
h2 + p { margin-top: 6px; }
.lead + :is(h2, .question, .grid) { margin-top: 12px; }
p { color: var(--muted); }
.lead { font-size: 13px; padding-inline-end: 28px; }
a { color: inherit; }
ul, ol { margin: 4px 0; padding-inline-start: 24px; }
img { display: block; width: 100%; height: 100%; object-fit: contain; overflow: hidden; }
.image { height: 180px; margin-top: 12px; border-radius: var(--small); background: var(--soft); overflow: hidden; }
.logo { width: 120px; height: 28px; margin-bottom: 12px; }
.logo img { width: auto; max-width: 100%; }
.center h2 { font-size: 20px; }
.center .body { padding: 28px 28px 4px; }
.center .foot { padding: 20px 28px 28px; }

.button, .close { font: inherit; font-weight: 600; cursor: pointer; -webkit-user-select: none; user-select: none; -webkit-tap-highlight-color: transparent; }
.button {
  display: inline-flex; align-items: center; justify-content: center; min-height: 40px; margin: 0; padding: 8px 16px; max-width: 100%;
  border: 1px solid transparent; border-radius: var(--small); background: var(--accent); color: var(--on-accent); line-height: 1.3; text-decoration: none; overflow-wrap: anywhere;
}
.button.quiet { background: none; color: var(--text); border-color: var(--line); }
.button.bare { background: none; color: var(--muted); padding-inline: 10px; }
.button:hover { filter: brightness(.94); }
.button.quiet:hover, .button.bare:hover, .close:hover { filter: none; background: var(--soft); }
.close {
  position: absolute; top: 12px; inset-inline-end: 12px; width: 32px; height: 32px; padding: 6px; border: 0; border-radius: var(--small); background: none; color: var(--muted);
}
.center .close { top: 16px; inset-inline-end: 16px; }
svg { display: block; width: 20px; height: 20px; fill: none; stroke: currentColor; stroke-width: 1.75; stroke-linecap: round; stroke-linejoin: round; }
:focus-visible { outline: 2px solid var(--accent); outline-offset: 2px; }
h2:focus-visible { outline: 0; }

/* Across the page: one line, as long as there is room for it. */
:is(.top, .bottom) > :not(.close, .bar) { width: min(600px, 100%); margin: 0 auto; }
:is(.top, .bottom) > .line { flex-direction: row; align-items: center; justify-content: center; width: 100%; padding: 10px 60px; gap: 4px 20px; }
:is(.top, .bottom) > .line > :not(.close) { padding: 0; }
:is(.top, .bottom) > .line .foot { flex: none; }
:is(.top, .bottom) > .line :is(h2, p) { display: inline; margin: 0; padding: 0; font-size: 15px; }
:is(.top, .bottom) > .line h2 { margin-inline-end: 8px; }
:is(.top, .bottom) > .line .body > div { display: inline-flex; justify-content: center; width: 72px; height: 34px; margin: 0 8px; vertical-align: middle; }
:is(.top, .bottom) > .line .button { min-height: 34px; padding: 5px 14px; font-size: 14px; }
:is(.top, .bottom) > .line .close { top: 50%; transform: translateY(-50%); }

/* Questions. */
.head { flex: none; min-height: 48px; padding: 20px 20px 8px; }
.center .head { padding: 24px 28px 8px; }
.panel .head + .body { padding-top: 4px; }
.head .logo:last-child { margin: 0; }
.ask input, .field, .question, .fault { scroll-margin: 16px; }
.question > :empty + .ask { margin-top: 4px; }
.ask { border: 0; margin: 16px 0 0; padding: 0; min-width: 0; }
.ask label { position: relative; display: block; cursor: pointer; }
.scale { display: flex; }
.scale label { flex: 1 1 0; min-width: 0; }
.scale input { position: absolute; inset: 0; width: 100%; height: 100%; margin: 0; opacity: 0; cursor: pointer; }
.scale span { display: flex; align-items: center; justify-content: center; height: 44px; font-weight: 550; font-variant-numeric: tabular-nums; }
.numbers span { font-size: 14px; border: 1px solid var(--field); margin-inline-end: -1px; }
.numbers label:first-child span { border-start-start-radius: var(--small); border-end-start-radius: var(--small); }
.numbers label:last-child span { border-start-end-radius: var(--small); border-end-end-radius: var(--small); margin: 0; }
.scale input:hover + span { background: var(--soft); }
.numbers input:checked + span { background: var(--accent); border-color: var(--accent); color: var(--on-accent); }
.scale input:focus-visible + span { outline: 2px solid var(--accent); outline-offset: 2px; position: relative; z-index: 1; border-radius: 4px; }
.stars span, .faces span { border-radius: var(--small); color: var(--field); }
.stars svg, .faces svg { width: min(100%, 32px); height: 32px; stroke-width: 1.5; }
.stars .on { color: var(--accent); }
.stars .on svg { fill: currentColor; }
.faces input:checked + span { background: var(--accent); color: var(--on-accent); }
.ends { display: flex; justify-content: space-between; gap: 16px; margin-top: 6px; font-size: 13px; line-height: 1.35; color: var(--muted); }
.ends span:last-child { text-align: end; }

/* Several questions on a page. A grid's rows stack unless there is room for each title beside its scale. */
:is(.question, .grid) + :is(.question, .grid) { margin-top: 24px; }
.question :is(.fault, .button) { margin-top: 8px; }
/* The Clear button keeps its room, so that no control moves under the pointer. */
.optional { display: flex; flex-wrap: wrap; align-items: baseline; margin-top: 2px; font-size: 13px; color: var(--muted); }
.optional .button { min-height: 32px; margin: 0; margin-inline: auto -10px; padding-block: 0; font-weight: 400; text-decoration: underline; visibility: hidden; }
.optional span + .button { margin: -6px 4px; border: 0; outline-offset: -4px; }
.answered .optional .button { visibility: inherit; }
.grid { container-type: inline-size; }
.grid .question h2 { font-size: 15px; font-weight: 550; }
.grid .question .ask { margin-top: 8px; }
.grid .question + .question { margin-top: 16px; }
@container (min-width: 480px) {
  .grid .question { display: grid; grid-template-columns: minmax(0, 2fr) minmax(0, 3fr); column-gap: 16px; }
  .grid .question + .question { margin-top: 8px; padding-top: 8px; border-top: 1px solid var(--line); }
  .grid .question > :first-child { align-self: start; display: grid; align-content: center; min-height: 44px; }
  .grid .question h2 { padding: 0; }
  .grid .question .ask { margin: 0; }
  .grid .fault { grid-column: 2; }
}

.choice input { position: absolute; top: 13px; inset-inline-start: 13px; width: 18px; height: 18px; margin: 0; accent-color: var(--accent); cursor: pointer; }
:is(.choice, .own) + .choice { margin-top: 8px; }
.choice > span { display: block; min-height: 44px; padding: 10px 14px 10px 42px; border: 1px solid var(--line); border-radius: var(--small); overflow-wrap: anywhere; }
[dir="rtl"] .choice > span { padding: 10px 42px 10px 14px; }
.choice input:hover + span, .choice > span:hover { border-color: var(--field); }
.choice input:checked + span { border-color: var(--accent); box-shadow: inset 0 0 0 1px var(--accent); }
.choice input:focus-visible { outline-offset: 3px; }
.field {
  display: block; width: 100%; min-height: 44px; margin: 0; padding: 10px 12px; border: 1px solid var(--field); border-radius: var(--small); background: var(--back); color: inherit;
  font: inherit; font-size: 16px; line-height: 1.4; resize: vertical; appearance: none;
}
.field:focus { outline: 2px solid var(--accent); outline-offset: -1px; border-color: transparent; }
.field[aria-invalid="true"], [aria-invalid="true"] .numbers span { border-color: var(--error); outline-color: var(--error); }
.own { margin-top: 8px; }
.fault { flex: 1 0 100%; color: var(--error); font-size: 14px; }
.fault:empty, [hidden] { display: none !important; }
.bar { height: 3px; background: var(--line); flex: none; }
.bar i { display: block; height: 100%; background: var(--accent); }
.status { position: fixed; width: 1px; height: 1px; overflow: hidden; clip-path: inset(50%); white-space: nowrap; }

/* A checklist takes the corner that the other views leave free. */
.checklist {
  --below: max(var(--bottom-banner, 0px), env(safe-area-inset-bottom));
  bottom: calc(var(--gap) + var(--below) + var(--off-bottom)); inset-inline-start: var(--gap); width: 340px;
  max-height: calc(var(--height, 100vh) - 2 * var(--gap) - var(--below) - var(--top-banner, 0px));
}
.checklist.collapsed { inset-inline-end: auto; width: fit-content; max-width: min(340px, 100vw - 2 * var(--gap)); border: 0; overflow: visible; }
.checklist[data-side="left"] { left: var(--gap); right: auto; }
.checklist[data-side="right"] { left: auto; right: var(--gap); }
.launcher { gap: 8px; min-height: 44px; border-radius: inherit; }
.launcher span { overflow: hidden; text-overflow: ellipsis; white-space: nowrap; }
.launcher svg, .checklist .count { flex: none; }
.launcher .count, h2 .count { color: inherit; font-size: inherit; font-weight: 400; }
.checklist .meter { display: flex; align-items: center; gap: 12px; margin-top: 12px; }
.meter .bar { flex: 1; height: 6px; border-radius: 3px; overflow: hidden; }
.items { margin: 8px -10px 0; padding: 0; list-style: none; }
.item {
  display: flex; gap: 12px; width: 100%; min-height: 44px; padding: 11px 10px; border: 0; border-radius: var(--small); background: none; color: inherit;
  font: inherit; line-height: 22px; text-align: start; text-decoration: none; overflow-wrap: anywhere; outline-offset: -2px;
}
:is(a, button).item { cursor: pointer; }
:is(a, button).item:hover { background: var(--soft); }
.mark { flex: none; width: 22px; height: 22px; border: 1px solid var(--field); border-radius: 50%; }
.mark svg { stroke-width: 2.25; }
.ticked { color: var(--muted); text-decoration: line-through; }
.ticked .mark { border-color: var(--accent); background: var(--accent); color: var(--on-accent); }
.items .fault { padding-inline-start: 44px; }
.checklist .foot { padding: 0 10px 10px; }
.checklist .bare { font-size: 13px; font-weight: 400; }

@media (max-width: 640px) {
  .panel { --gap: 12px; }
  .corner, .checklist:not(.collapsed) { inset-inline: var(--gap); width: auto; }
  :is(.top, .bottom) > .line { flex-direction: column; align-items: flex-start; padding: 14px 20px; gap: 10px; }
  :is(.top, .bottom) > .line .body { padding-inline-end: 32px !important; }
  :is(.top, .bottom) > .line .close { top: 10px; transform: none; }
  .center .body { padding: 24px 20px 4px; }
  .center .head { padding-inline: 20px; }
  .center .foot { padding: 16px 20px 20px; }
}
/* Each of a scale's eleven targets stays 24 px wide. */
@media (max-width: 350px) {
  .center, .wide:where(.corner) { width: calc(100vw - 24px); }
  .panel form ~ .close { inset-inline-end: 4px; }
  .panel form > :is(.head, .body, .foot) { padding-inline: 12px; }
}
/* A preview is as wide as its place, whatever the window is. */
@container (max-width: 640px) {
  :is(.top, .bottom) > .line { flex-direction: column; align-items: flex-start; padding: 14px 20px; gap: 10px; }
  :is(.top, .bottom) > .line .body { padding-inline-end: 32px !important; }
  :is(.top, .bottom) > .line .close { top: 10px; transform: none; }
}
/* A phone held sideways, or a page at 400 %: beside the buttons there is no room for what is asked. All of it scrolls. */
@media (max-height: 440px) {
  .panel { overflow: auto; }
  .panel > * { flex: none; }
  .body { overflow: visible; }
}
@media (pointer: coarse) { .panel .line .button, .button { min-height: 44px; } }
@media (prefers-color-scheme: dark) {
  .panel, .layer {
    --accent: var(--engage-accent, var(--theme-accent, #5767e4)); --back: var(--engage-background, var(--theme-background, #1c1e26));
    --text: var(--engage-text, var(--theme-text, #f0f1f5)); --muted: var(--engage-muted, var(--theme-text, #abb1c0));
    --line: var(--engage-border, var(--theme-border, #363a47));
    --field: var(--theme-field, #7d8496); --shade: rgb(0 0 0 / .5); color-scheme: var(--theme-scheme, dark);
  }
}
@media (prefers-reduced-motion: no-preference) {
  .panel { animation: come .28s cubic-bezier(.2, .8, .2, 1); }
  dialog::backdrop { animation: fade .2s; }
  .button, .close, .scale span, .choice > span { transition: background-color .12s, border-color .12s, color .12s; }
  .bar i { transition: width .25s; }
  :host([inline]) .panel { animation: none; }
}
@keyframes come { from { opacity: 0; transform: translateY(10px); } }
@keyframes fade { from { opacity: 0; } }
@media (forced-colors: active) {
  .numbers input:checked + span, .faces input:checked + span { forced-color-adjust: none; background: Highlight; color: HighlightText; }
  .choice input:checked + span { border-color: Highlight; }
  .stars .on { color: Highlight; }
  .fault { font-weight: 650; }
  .bar i { background: Highlight; }
  .ring { outline: 3px solid Highlight; }
  .button { border-color: ButtonText; }
}
`;

let made: CSSStyleSheet | undefined;

/** One sheet for all views. Not a `<style>`: a strict policy forbids those. */
export function sheet(): CSSStyleSheet {
  if (!made) (made = new CSSStyleSheet()).replaceSync(STYLES);
  return made;
}
