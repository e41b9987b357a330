import { useSearchParams } from "react-router";

type Changes = Record<string, string | string[]>;

/** Returns the URL's parameters, and a function that replaces some of them. An empty value removes a parameter. */
export function useUrlState(): [URLSearchParams, (changes: Changes) => void] {
  const [params, setParams] = useSearchParams();
  function update(changes: Changes): void {
    const next = new URLSearchParams(params);
    for (const [name, values] of Object.entries(changes)) {
      next.delete(name);
      for (const value of [values].flat().filter(Boolean)) next.append(name, value);
    }
    setParams(next, { replace: true });
  }
  return [params, update];
}
