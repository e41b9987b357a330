/**
 * Matches a `where` pattern against the page's path, query and hash.
 */

/** Decodes percent-escapes, because a URL has `%C3%BC` for `ü` and a pattern may have either. */
const decode = (text: string): string =>
  text.replace(/(%[\da-f]{2})+/gi, (part) => {
    try {
      return decodeURI(part);
    } catch {
      return part;
    }
  });

const split = (text: string, separator: string): [before: string, after?: string] => {
  const at = text.indexOf(separator);
  return at < 0 ? [text] : [text.slice(0, at), text.slice(at + 1)];
};

export const barePath = (address: string): string => address.replace(/[?#].*/s, "");

/** Returns an address's path and the route of a hash router. Parameters and other fragments may hold private values. */
export const pageOf = (address: string): string => barePath(address) + (/^[^#]*(#!?\/[^?#&;=]*)/.exec(address)?.[1] ?? "");

/** Whether the app's `path` option returns the route in the fragment, instead of the page's path. */
export const isHashRoute = (path: string): boolean =>
  barePath(path) !== location.pathname && barePath(path) === barePath(location.hash.replace(/^#!?/, ""));

/**
 * Whether a view with this `where` belongs on the page. The query and the hash count only if the pattern has them.
 * They come from `location`, unless the app's own `path` includes them.
 */
export function belongs(where: unknown, path: string): boolean {
  if (typeof where !== "string") return true;
  if (!/[?#]/.test(where)) return matchesPath(where, barePath(path)) || matchesPath(where, path.replace(/\?[^#]*/g, ""));
  if (matchesPath(where, path)) return true;
  const address = /[?#]/.test(path) ? path : path + location.search + location.hash;
  const [wantedRoute, wantedHash] = split(where, "#");
  const [route, hash = ""] = split(address, "#");
  return matchesRoute(wantedRoute, route) && (wantedHash === undefined || matchesRoute(wantedHash, hash));
}

/** Returns the patterns of a payload's `except`, without invalid values. */
export const exceptions = (except: unknown): string[] => (Array.isArray(except) ? except.filter((one) => typeof one === "string") : []);

/** Each parameter of the pattern must be present, in any order. A parameter without a value matches any value. */
function matchesRoute(pattern: string, route: string): boolean {
  const [wantedPath, wantedQuery] = split(pattern, "?");
  const [path, query] = split(route, "?");
  const parameters = [...new URLSearchParams(query)];
  const isPresent = ([wantedName, wantedValue]: [string, string]): boolean =>
    parameters.some(([name, value]) => matches(wantedName, name) && matches(wantedValue || "*", value));
  return matchesPath(wantedPath, path) && [...new URLSearchParams(wantedQuery)].every(isPresent);
}

/** Ignores a trailing slash in the path, so `/reports/*` matches `/reports` and everything below it. */
export function matchesPath(pattern: string, path: string): boolean {
  const [wanted, bare] = [decode(pattern), decode(path).replace(/\/+$/, "")];
  return matches(wanted, bare) || matches(wanted, `${bare}/`);
}

/** Matches `*` wildcards without backtracking, so that no pattern can freeze the page. */
function matches(pattern: string, text: string): boolean {
  const [first, ...rest] = pattern.split("*") as [string, ...string[]];
  const last = rest.pop();
  if (last === undefined) return text === pattern;
  if (!text.startsWith(first)) return false;
  let at = first.length;
  for (const part of rest) {
    const found = text.indexOf(part, at);
    if (found < 0) return false;
    at = found + part.length;
  }
  return text.length - last.length >= at && text.endsWith(last);
}
