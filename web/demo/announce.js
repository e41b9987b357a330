// Says what happens to those who listen to the page.

import { by } from "./dom.js";

/** So many stay to be read again. */
const KEPT = 5;

/** Each saying is a line of its own, so that none takes the place of one that was not read out yet. */
export function announce(text) {
  const region = by("announcer");
  const line = document.createElement("p");
  line.textContent = text;
  region.append(line);
  while (region.childElementCount > KEPT) region.firstElementChild.remove();
}
