/**
 * Adapts the views' styles to a WebView: touch targets of 44 px, the host's insets, colour scheme and text size, and a
 * viewport that may be no taller than the view.
 */
import type { Slot } from "../ui/content/payload.ts";
import { sheet } from "../ui/frame/styles.ts";

/** The space around a floating panel. It also holds the panel's shadow, which the WebView would clip. */
const GAP_PX = 8;

/** The numbers of a rating scale no longer fit their buttons above this factor. */
const TEXT_SCALE_MAX = 2;

const CSS = `
.panel {
  --gap: ${GAP_PX}px;
  --top: var(--inset-top, 0px); --right: var(--inset-right, 0px);
  --bottom: var(--inset-bottom, 0px); --left: var(--inset-left, 0px);
  box-shadow: 0 1px 6px rgb(16 20 40 / .22); -webkit-touch-callout: none;
}
.corner {
  inset: auto calc(var(--gap) + var(--right)) calc(var(--gap) + var(--keyboard, 0px) + var(--bottom)) calc(var(--gap) + var(--left));
  width: auto; max-width: 460px; margin-inline: auto; max-height: calc(var(--height, 100vh) - 2 * var(--gap) - var(--bottom));
}
.center {
  inset: var(--top) var(--right) calc(var(--keyboard, 0px) + var(--bottom)) var(--left);
  width: min(460px, 100vw - 2 * var(--gap) - var(--left) - var(--right));
  max-height: calc(var(--height, 100vh) - 2 * var(--gap) - var(--top) - var(--bottom));
}
/* Borders, unlike padding, also move the close button. */
.top, .bottom { padding: 0; max-height: var(--height, 100vh); box-shadow: none; border-color: var(--back); }
.top { border-width: var(--top) var(--right) 1px var(--left); border-bottom-color: var(--line); }
.bottom { border-width: 1px var(--right) var(--bottom) var(--left); border-top-color: var(--line); }
.top > .line .body, .bottom > .line .body { max-height: 100%; }
/* These WebViews grow and shrink at their top edge, so only the distance from the bottom follows the finger. */
:is(.bottom, .corner).shielded::after { top: auto; bottom: var(--click-bottom); }

.body, .center .body { padding: 16px 16px 4px; }
.head, .center .head { padding: 16px 16px 4px; }
.foot, .center .foot { flex: none; padding: 10px 16px 14px; }
h2, .lead { padding-inline-end: 36px; }
.panel .line .button, .optional .button, .button { min-width: 44px; min-height: 44px; }
.close, .center .close { top: 4px; inset-inline-end: 4px; width: 44px; height: 44px; padding: 12px; background: var(--back); }
.line { min-height: 52px; }
.ask .field, .question, .fault { scroll-margin: 3px; }
.field { resize: none; max-height: calc(var(--height, 100vh) - 130px - var(--top) - var(--bottom)); }
/* The close button would cover the field. */
@media (max-height: 240px) {
  .panel:has(.field:focus) .close { visibility: hidden; }
  .panel:not(.measuring):has(.field:focus) .head { display: none; }
}

/* A scale with more than six points takes two rows. The label of its low end goes above them. */
.ask > div:has(.scale > :nth-child(7)) { display: flex; flex-direction: column; }
.scale:has(> :nth-child(7)) { flex-wrap: wrap; justify-content: center; --columns: 4; }
.scale:has(> :nth-child(9)) { --columns: 5; }
.scale:has(> :nth-child(11)) { --columns: 6; }
.scale:has(> :nth-child(7)) label { flex: 0 0 calc(100% / var(--columns) - .1px); }
.numbers:has(> :nth-child(7)) label:nth-child(n) span { margin: 2px; border-radius: var(--small); }
.scale:has(> :nth-child(7)) + .ends { display: contents; }
.scale:has(> :nth-child(7)) + .ends span:first-child { order: -1; }

.panel.measuring, .measuring .field { max-height: none; }
`;

let darkRule: CSSMediaRule | undefined;

/** Call once, before the first view opens. */
export function adaptStyles(): void {
  const styles = sheet();
  const mediaRule = (feature: string): CSSMediaRule | undefined =>
    [...styles.cssRules].filter((rule) => rule instanceof CSSMediaRule).find((rule) => rule.media.mediaText.includes(feature));
  // In a short viewport, the web views scroll their buttons too. Here the buttons must stay above the keyboard.
  const shortViewportRule = mediaRule("max-height");
  if (shortViewportRule) shortViewportRule.media.mediaText = "not all";
  const rules = [...styles.cssRules].map((rule) => rule.cssText).join("\n");
  styles.replaceSync(rules.replace(/(font-size: |font: 400 )(\d+px)/g, "$1calc($2 * var(--text-scale, 1))") + CSS);
  darkRule = mediaRule("prefers-color-scheme");
}

/** Overrides the system's colour scheme, which an app does not always follow. */
export function setColorScheme(scheme: "light" | "dark"): void {
  if (darkRule) darkRule.media.mediaText = scheme === "dark" ? "all" : "not all";
}

/** Enlarges all text. It never shrinks, because iOS zooms into a field whose text is below 16 px. */
export function setTextScale(scale: number): void {
  document.documentElement.style.setProperty("--text-scale", `${scale > 1 ? Math.min(scale, TEXT_SCALE_MAX) : 1}`);
}

/** Returns the viewport height at which the panel does not need to scroll. */
export function naturalHeight(panel: HTMLElement, slot: Slot): number {
  const body = panel.querySelector(".body");
  const scrollTop = body?.scrollTop ?? 0;
  panel.classList.add("measuring");
  const { offsetHeight } = panel;
  panel.classList.remove("measuring");
  if (body) body.scrollTop = scrollTop;
  const inset = (side: string): number => Number.parseFloat(getComputedStyle(panel).getPropertyValue(`--${side}`));
  const margins = { top: 0, bottom: 0, corner: 2 * GAP_PX + inset("bottom"), center: 2 * GAP_PX + inset("top") + inset("bottom") };
  // `offsetHeight` may be rounded down.
  return Math.ceil(offsetHeight + margins[slot]) + 1;
}
