import { type RefCallback, useCallback, useState } from "react";

/** Returns whether an element is on screen, and the `ref` to give to that element. */
export function useOnScreen(): [boolean, RefCallback<HTMLElement>] {
  const [isOnScreen, setOnScreen] = useState(false);
  const observe = useCallback((element: HTMLElement) => {
    const observer = new IntersectionObserver((entries) => setOnScreen(entries.at(-1)?.isIntersecting ?? false));
    observer.observe(element);
    return () => observer.disconnect();
  }, []);
  return [isOnScreen, observe];
}
