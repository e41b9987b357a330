/**
 * The picker's styles. A strict Content Security Policy allows constructed style sheets.
 */
import { FRAMES } from "./elements.ts";

export function createSheet(css: string): CSSStyleSheet {
  const sheet = new CSSStyleSheet();
  sheet.replaceSync(css);
  return sheet;
}

/**
 * Applies to the page while picking. Controls keep their own cursor, which identifies them. A click inside a frame
 * could not be intercepted.
 */
export const PAGE_CSS = `:root { cursor: crosshair } ${FRAMES} { pointer-events: none !important }`;

export const TOOLBAR_CSS = `
:host { all: initial !important; display: contents !important }
* { box-sizing: border-box }
[hidden] { display: none !important }
.overlay {
  position: fixed; inset: 0; z-index: 2147483647; width: auto; height: auto; border: 0; overflow: hidden;
  background: none; pointer-events: none;
}
.hovered, .selected { position: fixed; border-radius: 3px; outline: 2px dashed #4f46e5; box-shadow: 0 0 0 3px #fff }
.selected { outline-style: solid; background: #4f46e526 }
section {
  position: fixed; inset: auto 12px 12px; display: grid; gap: 8px; max-width: 780px; margin: auto; padding: 12px;
  border: 1px solid #52525b; border-radius: 12px; background: #18181b; color: #fafafa; box-shadow: 0 8px 24px #0005;
  font: 14px/1.4 system-ui, sans-serif; overflow-wrap: anywhere; pointer-events: auto;
}
section.top { inset: 12px 12px auto }
p { margin: 0 }
small { color: #b4b4bc; font-size: 12px }
.warning { color: #fcd34d }
.buttons { display: flex; flex-wrap: wrap; justify-content: flex-end; gap: 6px }
.modes { margin-right: auto; border-radius: 6px; background: #3f3f46 }
button {
  padding: 6px 12px; border: 0; border-radius: 6px; background: #3f3f46; color: inherit; font: inherit; cursor: pointer;
}
button:focus-visible { outline: 2px solid #a5b4fc; outline-offset: 1px }
[aria-pressed=true] { background: #fafafa; color: #18181b }
[aria-disabled=true] { opacity: .45; cursor: default }
.primary { background: #4f46e5 }
`;
