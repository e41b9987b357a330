// Finds the campaigns that a campaign would wait behind, because each position on the page shows one view at a time.

import { useQueries, useQuery } from "@tanstack/react-query";
import { campaignsQuery } from "@/api/campaigns";
import type { Campaign, Definition } from "@/api/types";
import { nameOf } from "@/features/campaigns/CampaignStatus";
import { revisionQuery } from "@/features/campaigns/revisionQuery";
import { asBuiltIn, isKind, type Payload, slotOf } from "@/features/content/payload";
import { formatList } from "@/lib/format";
import type { Problem } from "@/ui/Field";

type Schedule = Pick<Definition, "starts_at" | "ends_at">;

const PRIORITY_MAX = 100;

function runTogether(...schedules: Schedule[]): boolean {
  const start = Math.max(Date.now(), ...schedules.map(({ starts_at }) => starts_at ?? 0));
  return schedules.every(({ ends_at }) => !ends_at || ends_at > start);
}

/** Compares the patterns up to their first wildcard or query, so it can report a page that neither has. */
function maySharePage(...views: Payload[]): boolean {
  const [one = "", other = ""] = views.map(({ where = "" }) => where.replace(/\/?([*?#].*)?$/, ""));
  return one.startsWith(other) || other.startsWith(one);
}

const priorityOf = ({ engagement }: Campaign | Definition): number => engagement?.priority ?? 0;

function waitsBehind(definition: Definition, other: Campaign): boolean {
  const [view, otherView] = [asBuiltIn(definition.engagement.payload), asBuiltIn(other.engagement?.payload)];
  if (!view || !otherView || slotOf(view) !== slotOf(otherView) || !maySharePage(view, otherView)) return false;
  // A banner is expected to displace an open view, but it does that only to another banner.
  return priorityOf(other) >= priorityOf(definition) || (view.kind === "banner" && otherView.kind !== "banner");
}

/** A wait is harmless, unless the campaign can miss its moment or the other view tends to stay open. */
function isWaitHarmful({ engagement, trigger, ends_at }: Definition, other: Campaign): boolean {
  // The campaigns of a group are meant to take turns.
  if (engagement.group && engagement.group === other.engagement?.group) return false;
  const isLasting = other.kind === "banner" && other.engagement?.settle_on === "completed";
  return isLasting || Boolean(trigger || ends_at || engagement.ttl);
}

/** Returns a warning about the campaigns that go first in the same position, if the wait matters. */
export function useOverlapWarnings(id: string, definition: Definition, isWanted: boolean): Problem[] {
  // A campaign that only the user opens is not compared, because the user chooses the moment.
  const enabled = isWanted && definition.automatic !== false && asBuiltIn(definition.engagement.payload) !== null;
  const list = useQuery({ ...campaignsQuery, enabled });
  const isCandidate = (other: Campaign): boolean =>
    other.id !== id &&
    other.automatic !== false &&
    ["running", "scheduled"].includes(other.state) &&
    isKind(other.kind) &&
    runTogether(definition, other);
  const details = useQueries({
    queries: (enabled ? (list.data?.campaigns ?? []) : []).filter(isCandidate).map(revisionQuery),
  });
  const path = "engagement.priority";
  const error = enabled && (list.error ?? details.find((query) => query.error)?.error);
  if (error) return [{ path, message: `Overlaps cannot be checked: ${error.message}.`, isWarning: true }];
  const rivals = details.flatMap(({ data }) =>
    data && waitsBehind(definition, data) && isWaitHarmful(definition, data) ? data : [],
  );
  if (rivals.length === 0) return [];
  const names = formatList(rivals.map((other) => `“${nameOf(other)}”`));
  const highest = Math.max(...rivals.map(priorityOf));
  const sentences = [
    `It shares its position on the page with ${names}, and can wait until a user closes what is there.`,
    highest >= priorityOf(definition) && highest < PRIORITY_MAX
      ? `To show it first, set a priority above ${highest}.`
      : "To avoid that, change its position or schedule.",
  ];
  return [{ path, message: sentences.join(" "), isWarning: true }];
}
