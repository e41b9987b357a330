/**
 * Turns a subset of Markdown into DOM nodes, in linear time: bold, italics, links, flat lists and backslash escapes.
 */
import { link, make } from "./dom.ts";

/**
 * The alternatives, with their groups:
 * 1. A backslash and a punctuation character, which is group 1.
 * 2. A link, with its label in group 2 and its target in group 3. The target may contain pairs of parentheses.
 * 3. A run of `*` or `_`, which is group 4.
 * 4. Other text, up to the next character that may start one of these.
 */
const TOKEN = /\\([!-/:-@[-`{-~])|\[((?:\\.|[^\\[\]])+)\]\(((?:[^\s()]|\([^\s()]*\))+)\)|(\*+|_+)|[\s\S][^\\[*_]*/g;
const LIST_MARKER = /^ *(?:[-*+]|(\d+)[.)]) +/;

/** A marker is `**` or `__` for bold, and `*` or `_` for italics. */
const isBold = (marker: string): boolean => marker.length > 1;

/**
 * Whether a run of markers can be at one end of an emphasis, given its neighbours inside and outside of that emphasis.
 * It must touch the emphasised text, and an underscore must not be inside a word.
 */
const canDelimit = (run: string, inside: string, outside: string): boolean =>
  /\S/.test(inside) && !(run.startsWith("_") && /[\p{L}\p{N}]/u.test(outside));

function inline(line: string): HTMLElement {
  const parent = make("span", {});
  /** The latest opening marker of each kind. It stays as text unless it is closed. */
  const openers: Record<string, Text> = {};
  /** Closing an emphasis removes its opener from `parent`, along with the later ones. */
  const isOpen = (marker: string): boolean => openers[marker]?.parentNode === parent;
  let lastOpened = "";
  for (const { 0: token, 1: escaped, 2: label, 3: href, 4: run, index } of line.matchAll(TOKEN)) {
    if (label) parent.append(link(href, { part: "link" }, inline(label)) ?? inline(label));
    else if (!run || run.length > 3) parent.append(escaped ?? token);
    else {
      const before = line[index - 1] ?? " ";
      const after = line[index + run.length] ?? " ";
      const canOpen = canDelimit(run, after, before);
      const canClose = (marker: string): boolean => canDelimit(run, before, after) && isOpen(marker);
      // `***` is split into bold and then italics. If it closes, the emphasis that was opened last comes first.
      const markers = run.match(/..?/g) as string[];
      if (markers.some(canClose) && !isBold(lastOpened)) markers.reverse();
      for (const marker of markers) {
        if (canClose(marker)) wrapAfter(openers[marker] as Text, make(isBold(marker) ? "strong" : "em", {}));
        else if (canOpen) {
          lastOpened = marker;
          openers[marker] = parent.appendChild(new Text(marker));
        } else parent.append(marker);
      }
    }
  }
  return parent;
}

/** Replaces `opener` with `wrapper`, and moves the nodes that follow into it. */
function wrapAfter(opener: Text, wrapper: HTMLElement): void {
  while (opener.nextSibling) wrapper.append(opener.nextSibling);
  opener.replaceWith(wrapper);
}

export function markdown(text: string): HTMLElement {
  const parent = make("span", {});
  // Each line keeps its line break, which the styles preserve.
  for (const line of text.split(/^/m)) {
    const [marker = "", start] = LIST_MARKER.exec(line) ?? [];
    const content = inline(line.slice(marker.length));
    const list = start ? "ol" : "ul";
    if (marker && !parent.lastElementChild?.matches(list)) parent.append(make(list, { start }));
    if (marker) parent.lastElementChild?.append(make("li", {}, content));
    else parent.append(content);
  }
  return parent;
}
