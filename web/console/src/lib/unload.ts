import { useEffect } from "react";

/** A `beforeunload` listener that makes the browser ask before it leaves the page. */
export function confirmUnload(event: BeforeUnloadEvent): void {
  event.preventDefault();
  // Chrome before 119 needs this too.
  event.returnValue = true;
}

export function useConfirmUnload(isNeeded: boolean): void {
  useEffect(() => {
    if (!isNeeded) return;
    // Each caller needs its own listener, so that it removes only that.
    const listener = (event: BeforeUnloadEvent): void => confirmUnload(event);
    addEventListener("beforeunload", listener);
    return () => removeEventListener("beforeunload", listener);
  }, [isNeeded]);
}
