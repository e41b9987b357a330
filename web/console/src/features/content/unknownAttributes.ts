import { useQuery } from "@tanstack/react-query";
import { attributesQuery } from "@/features/targeting/attributes";
import { isEventProperty } from "@/features/targeting/form";
import { findCloseMatch } from "@/lib/closeMatch";

/** Returns a warning for each named attribute that no user has, or undefined while the attributes are loading. */
export function useUnknownAttributes(placeholders: readonly string[]): Map<string, string> | undefined {
  const names = placeholders.filter((name) => !isEventProperty(name));
  const { data, error, isLoading } = useQuery({ ...attributesQuery, enabled: names.length > 0 });
  if (isLoading) return undefined;
  const known = data?.attributes.map(({ name }) => name) ?? [];
  function describe(name: string): string {
    if (!data) return `The attribute “${name}” cannot be checked: ${error?.message}.`;
    const match = findCloseMatch(name, known);
    const missing = `No ${data.exact ? "known" : "sampled"} user has the attribute “${name}”, so users see the fallback text or a gap.`;
    const advice = match ? `Did you mean “${match}”?` : "Login details are known only while a user is connected.";
    return `${missing} ${advice}`;
  }
  // Before the first user connects, every name would be unknown.
  const unknown = data?.known === 0 ? [] : names.filter((name) => !known.includes(name));
  return new Map(unknown.map((name) => [name, describe(name)]));
}
