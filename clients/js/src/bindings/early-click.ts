/**
 * Keeps the last click on a `data-engage-request` button while `<Engage>` loads the views.
 */

const ATTRIBUTE = "data-engage-request";

/** Listens until `signal` aborts. Returns a function that passes the click to the views, once they run. */
export function keepEarlyClick(signal: AbortSignal): () => void {
  let id: string | null | undefined;
  const onClick = ({ target }: Event): void => {
    const source = target instanceof Element && target.closest(`[${ATTRIBUTE}]:not(:disabled,[aria-disabled=true])`);
    if (source) id = source.getAttribute(ATTRIBUTE);
  };
  addEventListener("click", onClick, { capture: true, signal });
  return () => {
    removeEventListener("click", onClick, { capture: true });
    if (!id) return;
    // A second click on the app's own element would run the app's handlers again.
    const substitute = document.body.appendChild(document.createElement("span"));
    substitute.setAttribute(ATTRIBUTE, id);
    substitute.dispatchEvent(new MouseEvent("click"));
    substitute.remove();
  };
}
