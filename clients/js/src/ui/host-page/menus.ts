/**
 * Finds the menus that the user has opened in the app.
 *
 * Roles alone do not identify them, because a permanent sidebar can have `role="menu"` too. A menu therefore counts
 * only if it floats above the page, and has appeared just after a press, a key, or the pointer's move onto a control.
 * It counts until it closes, or until it outlasts a press outside it. `hover-menus.ts` finds those without a role.
 */
import { findFloatingAt, isHoverMenu } from "./hover-menus.ts";
import { pageVersion } from "./page-changes.ts";
import { closest, findAll, isFloating, isRendered } from "./target.ts";

const MENU = "[role=menu],[role=listbox],[role=dialog]";
const OPENER = "a,button,[aria-haspopup],[aria-expanded]";

/** An app may load a menu's items before it opens the menu. */
const OPENS_WITHIN_MS = 2000;

interface Input {
  readonly isPress: boolean;
  /** The element that got the input, and its ancestors. */
  readonly targets: readonly EventTarget[];
  readonly path: string;
  readonly at: number;
}

export interface MenuWatch {
  /** Call it regularly. It searches only after the page has changed. Menus without a role count only beneath `view`. */
  findOpen(view: Element): readonly Element[];
  /** Ignores the menus that are open now. */
  reset(): void;
}

let lastInput: Input | undefined;
let lastHover: Input | undefined;

/** Listens to the page until `signal` aborts. */
export function watchMenuInput(signal: AbortSignal): void {
  const record = (event: Event): void => {
    const isPress = event.type === "pointerdown";
    const targets = event.composedPath();
    const isIn = (selector: string): boolean => targets.some((target) => (target as Element).matches?.(selector));
    // An arrow key or a move in a menu that has just opened must not replace the input that opened it.
    if (!isPress && isIn(MENU)) return;
    const input = { isPress, targets, path: location.pathname, at: performance.now() };
    if (event.type !== "pointerover") lastInput = input;
    else if (isIn(OPENER)) lastHover = input;
  };
  for (const type of ["pointerdown", "keydown", "pointerover"]) {
    addEventListener(type, record, { capture: true, passive: true, signal });
  }
}

/** Returns the elements that a control names as its list or menu. */
export function controlledBy(control: Element): Element[] {
  const ids = (control.getAttribute("aria-controls") ?? control.getAttribute("aria-owns"))?.split(/\s+/) ?? [];
  return ids.flatMap((id) => (control.getRootNode() as Document).getElementById(id) ?? []);
}

/** Some libraries mark only the button, and put the menu right after it. */
const menusOf = (control: Element): Element[] => [...controlledBy(control), control.nextElementSibling].filter((menu) => menu !== null);

function findRendered(): Set<Element> {
  const menus = findAll(`${MENU},[aria-expanded=true]`).flatMap((element) => (element.matches(MENU) ? element : menusOf(element)));
  return new Set(menus.filter(isRendered));
}

function isOpenedBy({ targets, path, at }: Input, menu: Element): boolean {
  if (performance.now() - at > OPENS_WITHIN_MS || path !== location.pathname) return false;
  // A section that expands in a fixed sidebar floats only together with its button.
  const floating = closest(menu, isFloating);
  return !!floating && !targets.includes(floating);
}

/** A dialog or a list may appear for other reasons while the pointer moves, so a hover opens only `role="menu"`. */
const isOpenedByUser = (menu: Element): boolean =>
  [lastInput, menu.matches("[role=menu]") && lastHover].some((input) => input && isOpenedBy(input, menu));

export function createMenuWatch(): MenuWatch {
  let rendered: Set<Element> | undefined;
  let open: Element[] = [];
  let searchedVersion: number | undefined;
  let handledInput: Input | undefined;

  return {
    findOpen(view) {
      const input = lastInput;
      if (input !== handledInput && input?.isPress && !open.some((menu) => input.targets.includes(menu))) {
        // A press on the hovered opener does not close its menu.
        open = open.filter(isHoverMenu);
      }
      handledInput = input;
      if (searchedVersion === pageVersion()) return open;
      searchedVersion = pageVersion();

      const marked = findRendered();
      const now = new Set([...marked, ...findFloatingAt(view.getBoundingClientRect())]);
      const appeared = [...now].filter((element) => rendered && !rendered.has(element));
      const opened = appeared.filter((element) => (marked.has(element) && isOpenedByUser(element)) || isHoverMenu(element));
      open = [...open.filter((menu) => now.has(menu)), ...opened];
      rendered = now;
      return open;
    },
    reset() {
      open = [];
    },
  };
}
