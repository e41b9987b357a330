/**
 * Turns a subset of Markdown into DOM nodes, in linear time: bold, italics, links, flat lists and backslash escapes.
 */
import { link, make } from "./dom.ts";

/** An escape, a link whose target may contain pairs of parentheses, a run of emphasis markers, or other text. */
const TOKEN = /\\([!-/:-@[-`{-~])|\[((?:\\.|[^\\[\]])+)\]\(((?:[^\s()]|\([^\s()]*\))+)\)|(\*+|_+)|[\s\S][^\\[*_]*/g;
const LIST_MARKER = /^ *(?:[-*+]|(\d+)[.)]) +/;

function inline(line: string): HTMLElement {
  const parent = make("span", {});
  /** The latest unclosed marker of each kind. It stays as text unless it is closed. */
  const openers: Record<string, Text> = {};
  let latest = "";
  for (const { 0: token, 1: escaped, 2: label, 3: href, 4: run, index } of line.matchAll(TOKEN)) {
    if (label) parent.append(link(href, { part: "link" }, inline(label)) ?? inline(label));
    else if (!run || run.length > 3) parent.append(escaped ?? token);
    else {
      const [before = " ", after = " "] = [line[index - 1], line[index + run.length]];
      // A marker must touch its text, and an underscore must not be inside a word.
      const isEdge = (inside: string, outside: string): boolean => /\S/.test(inside) && !/_[\p{L}\p{N}]/u.test(run + outside);
      const canClose = (marker: string): boolean => isEdge(before, after) && openers[marker]?.parentNode === parent;
      const markers = run.match(/..?/g) as string[];
      // Three markers close the inner emphasis first.
      if (markers.some(canClose) && !latest[1]) markers.reverse();
      for (const marker of markers) {
        if (canClose(marker)) wrapAfter(openers[marker] as Text, make(marker[1] ? "strong" : "em", {}));
        else if (isEdge(after, before)) {
          latest = marker;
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
