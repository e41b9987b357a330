import { ApiError, toSentences } from "@/api/errors";
import type { Campaign } from "@/api/types";
import { withLabels } from "@/features/history/labels";
import { inPlainWords } from "@/lib/plainWords";
import type { Problem } from "@/ui/Field";

/** The node starts a message about a field with the field's path in backticks. */
export function parseProblem(text: string): Problem {
  const [prefix = "", path = ""] = /^`([^`]+)`:? /.exec(text) ?? [];
  return { path, message: toSentences(withLabels(inPlainWords(text.slice(prefix.length)))) };
}

/** Reads a dry run's warning, and replaces the ID of a campaign that it names with the name. */
export function parseWarning(text: string, campaigns: Campaign[]): Problem {
  const named = text.replace(
    /(?<=names the campaign `)[^`]+/,
    (id) => campaigns.find((one) => one.id === id)?.name ?? id,
  );
  return { ...parseProblem(named), isWarning: true };
}

/** Returns the problem that the node reported, or null if the error is not about a field. */
export function toProblem(error: Error | null): Problem | null {
  return error instanceof ApiError && error.problem.field
    ? { ...parseProblem(error.message), path: error.problem.field }
    : null;
}

/** Focuses the field at `path`, or else at its closest parent path. Returns the path of the focused field. */
export function focusField(container: HTMLElement, path: string): string | undefined {
  const pathOf = (field: HTMLElement): string => field.dataset.path ?? "";
  const [field] = [...container.querySelectorAll<HTMLElement>("[data-path]")]
    .filter((candidate) => [".", "["].some((separator) => `${path}.`.startsWith(pathOf(candidate) + separator)))
    .sort((a, b) => pathOf(b).length - pathOf(a).length);
  for (const details of container.querySelectorAll("details")) details.open ||= details.contains(field ?? null);
  container.focus({ preventScroll: true });
  field?.focus();
  if (!field) scrollTo(0, 0);
  return field?.dataset.path;
}
