// The numbers of a tour that records its stops.

import type { Schemas } from "@/api/types";
import { formatNumber, plural } from "@/lib/format";
import type { Metric } from "../metrics";
import type { Group } from "../questions/view";
import { STOP_LABELS } from "./stops";

export const STOP_COUNTS = { ...STOP_LABELS, left: "Left here", open: "Still here" };
export type StopCount = keyof typeof STOP_COUNTS;

const usersOf = (group: Group | undefined): number => group?.tour?.users ?? 0;

function shareMetric(id: string, label: string, count: (tour: Schemas["TourSummary"]) => number): Metric {
  return {
    id,
    label,
    read: (group) => (group?.tour?.users ? Math.round((100 * count(group.tour)) / group.tour.users) : null),
    format: (percent) => `${percent}%`,
    domain: [0, 100],
    basis: "users",
    sizeOf: usersOf,
  };
}

export const USERS: Metric = { id: "users", label: "Users", read: usersOf, format: formatNumber };
export const RATES = {
  completed: shareMetric("completed", "Completion rate", (tour) => tour.completed),
  dismissed: shareMetric("dismissed", "Dismissal rate", (tour) => tour.dismissed),
};

/** Returns the metrics of the whole tour, followed by those of each stop. */
export function tourMetrics(titles: string[]): Metric[] {
  const ofStops = titles.flatMap((title, index) =>
    (["left", "missing", "skipped"] as const).map((name) => ({
      ...shareMetric(`${index + 1}.${name}`, STOP_COUNTS[name], (tour) => tour.stops[index]?.[name] ?? 0),
      subject: `${index + 1}. ${title}`,
    })),
  );
  return [RATES.completed, RATES.dismissed, USERS, ...ofStops];
}

/** Compares the unfiltered summary with the number of users to whom the tour was shown. */
export function describeCoverage({ tour, responses }: Group, shown: number): string {
  const users = tour?.users ?? 0;
  if (users === 0 && shown === 0) return "No stops have been recorded yet.";
  // The totals can be a moment older than the summary.
  const all = Math.max(shown, responses);
  if (users >= all) return `The recorded stops cover every user who saw the tour (${formatNumber(users)}).`;
  const causes = [
    all > responses &&
      "A user is left out if recording was off, if the app had older views, or if the response was deleted.",
    responses > users && `${plural(responses - users, "response has", "responses have")} no stops.`,
  ];
  return [`The recorded stops cover ${formatNumber(users)} of the ${plural(all, "user")} who saw the tour.`, ...causes]
    .filter(Boolean)
    .join(" ");
}
