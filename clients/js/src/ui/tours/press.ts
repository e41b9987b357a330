/**
 * Detects that the user pressed an element of the app, for tour stops that advance on a click.
 */

const isExpanded = (element: Element): boolean => !!element.closest("[aria-expanded=true]");

const isGone = (element: Element): boolean => !element.getClientRects().length;

const isActivation = (event: Event): boolean =>
  event instanceof KeyboardEvent ? event.key === "Enter" || event.key === " " : (event as PointerEvent).button === 0;

/**
 * Calls `pressed` once for each press of the element that `target` returns. A double click or a held key is one press.
 * Returns a function that stops watching.
 */
export function watchPresses(target: () => Element | undefined, pressed: () => void): () => void {
  const watching = new AbortController();
  const options = { capture: true, signal: watching.signal };
  /** The target, while a press that began with its menu closed is in progress. */
  let held: Element | undefined;
  let isKeyRepeating = false;
  let wasPressed = false;
  let presses = 0;

  const hit = (event: Event): Element | undefined => {
    const element = target();
    return element && event.composedPath().includes(element) ? element : undefined;
  };

  const report = (): void => {
    [held, wasPressed] = [undefined, true];
    pressed();
  };

  const down = (event: Event): void => {
    isKeyRepeating = event instanceof KeyboardEvent && event.repeat;
    if (isKeyRepeating) return;
    presses++;
    const element = hit(event);
    held = element && !isExpanded(element) ? element : undefined;
  };

  /** Some menus open before the click and then prevent it. Some run an item and remove it before the click. */
  const up = (event: Event): void => {
    isKeyRepeating = false;
    const press = presses;
    const isOnTarget = !!held && isActivation(event) && (isGone(held) || event.composedPath().includes(held));
    // A click, if there is one, comes first.
    setTimeout(() => {
      if (press !== presses) return;
      const current = target();
      const hasOpened = !!held && held === current && isExpanded(held);
      // A target that the app has only replaced has not run.
      const hasRun = !!held && isOnTarget && isGone(held) && (!current || current === held);
      if (hasOpened || hasRun) report();
      held = undefined;
    });
  };

  const click = (event: MouseEvent): void => {
    if (wasPressed && (event.detail > 1 || isKeyRepeating)) return;
    wasPressed = false;
    if (hit(event)) report();
  };

  for (const type of ["pointerdown", "keydown"]) addEventListener(type, down, options);
  for (const type of ["pointerup", "keyup"]) addEventListener(type, up, options);
  addEventListener("click", click, options);
  return () => watching.abort();
}
