/** The selection of past outcomes. `id`, `user` and `outcome` are comma-separated lists, or empty for all. */
export interface OutcomeFilter {
  from: "newest" | "oldest";
  id: string;
  user: string;
  outcome: string;
}

/** Returns whether the feed can select an ID. It reads a comma as a separator. */
export const isFilterable = (id: string): boolean => !id.includes(",");

/** Returns the query parameters of `/v1/outcomes`. */
export function toQuery({ id = "", user = "", outcome = "" }: Partial<OutcomeFilter>): Record<string, string> {
  return Object.fromEntries(Object.entries({ id, user, outcome }).filter(([, value]) => value !== ""));
}

export function pastOutcomesPath(filter: Partial<OutcomeFilter>): string {
  return `/outcomes/${new URLSearchParams({ from: filter.from ?? "newest", ...toQuery(filter) })}`;
}

/** Parses the part of the path after `/outcomes/`. */
export function parseFilter(segment: string): OutcomeFilter {
  const get = (name: string): string => new URLSearchParams(segment).get(name)?.trim() ?? "";
  const from = get("from") === "oldest" ? "oldest" : "newest";
  return { from, id: get("id"), user: get("user"), outcome: get("outcome") };
}
