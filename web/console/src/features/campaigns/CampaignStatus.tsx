import type { ReactNode } from "react";
import { Link } from "react-router";
import { useCaller } from "@/api/caller";
import type { Campaign, Schemas } from "@/api/types";
import { formatBytes, formatPercent, humanize, LOCAL_ZONE, plural, type Zone } from "@/lib/format";
import { Badge, Notice, type Tone } from "@/ui/Notice";

type Status = Campaign["state"] | "archived" | "deleted";

export const RESULTS_KEPT = "Responses are kept until you delete the campaign, or for your team's retention period.";

/** The API does not report the node's setting. */
export const RETENTION = "the retention period (7 days by default)";
const STORAGE_WARNING_RATIO = 0.8;
const TONES: Partial<Record<Status, Tone>> = { running: "good", scheduled: "info", paused: "warning" };
const ENDED_BY: Record<string, string> = {
  publisher: "was ended manually",
  ends_at: "reached its end time",
  stop_after: "reached its user limit",
};
const BLOCKED_BY: Record<string, string> = {
  storage: "is not being offered to more users, because the response store is full",
  ledger: "cannot reach some users, because a shard is at or near its memory limit",
};

export const isBlockedForVisitorsOnly = ({ blocked_by }: Campaign): boolean =>
  blocked_by === "visitor_storage" || blocked_by === "visitor_ledger";

export const isBlockedForUsers = (campaign: Campaign): boolean =>
  Boolean(campaign.blocked_by) && !isBlockedForVisitorsOnly(campaign);

/** The API reports an archived or deleted campaign as `ended`. */
export function statusOf({ deleted_at, archived_at, state }: Campaign): Status {
  if (deleted_at) return "deleted";
  return archived_at ? "archived" : state;
}

export const nameOf = ({ id, name }: Pick<Campaign, "id" | "name">): string => name ?? id;

/** Returns the next scheduled change, or null. */
export function describeSchedule({ state, starts_at, ends_at }: Campaign, zone = LOCAL_ZONE): string | null {
  if (state === "scheduled" && starts_at) return `Starts ${zone.dateTime(starts_at)}`;
  return state !== "ended" && ends_at ? `Ends ${zone.dateTime(ends_at)}` : null;
}

export function StatusBadge({ campaign }: { campaign: Campaign }): ReactNode {
  const status = statusOf(campaign);
  return (
    <>
      <Badge tone={TONES[status]}>{humanize(status)}</Badge>{" "}
      {isBlockedForUsers(campaign) && <Badge tone="danger">Blocked</Badge>}
      {isBlockedForVisitorsOnly(campaign) && <Badge tone="warning">Visitors blocked</Badge>}
    </>
  );
}

/** Explains why users do not get the campaign. */
export function StatusNotice({ campaign, zone }: { campaign: Campaign; zone: Zone }): ReactNode {
  const { deleted_at, archived_at, ended_by, blocked_by, held_by_cap, state } = campaign;
  if (deleted_at) {
    return (
      <Notice tone="warning">
        This campaign was deleted on {zone.date(deleted_at)}. Its results are removed after {RETENTION}. Export them if
        you need them longer.
      </Notice>
    );
  }
  if (archived_at) {
    return (
      <Notice>
        This campaign was archived on {zone.date(archived_at)}. Its results are final. {RESULTS_KEPT}
      </Notice>
    );
  }
  if (ended_by) {
    return (
      <Notice>
        This campaign {ENDED_BY[ended_by] ?? "ended"}. {RESULTS_KEPT}
      </Notice>
    );
  }
  if (isBlockedForVisitorsOnly(campaign)) return <VisitorsBlockedNotice campaign={campaign} />;
  if (blocked_by) {
    const problem = BLOCKED_BY[blocked_by] ?? `is blocked by ${blocked_by}`;
    return <Notice tone="danger">This campaign {problem}. Users who have it open can finish.</Notice>;
  }
  if (held_by_cap) return <CapNotice count={held_by_cap} />;
  return state === "draft" && <Notice>This campaign is a draft. Users do not get it until it is launched.</Notice>;
}

function VisitorsBlockedNotice({ campaign: { blocked_by, held_by_cap } }: { campaign: Campaign }): ReactNode {
  return (
    <>
      {blocked_by === "visitor_storage" ? (
        <Notice tone="warning">
          This campaign is not being offered to more visitors, because the response store is at least half full.
          Signed-in users still get it, because the other half is reserved for them. Delete campaigns that you no longer
          need, or ask an operator to raise <code>responses.max_bytes</code>.
        </Notice>
      ) : (
        <Notice tone="warning">
          This campaign cannot reach some visitors, because a shard has used at least half of its memory limit.
          Signed-in users still get it, because the other half is reserved for them.
        </Notice>
      )}
      {held_by_cap ? <CapNotice count={held_by_cap} /> : null}
    </>
  );
}

function CapNotice({ count }: { count: number }): ReactNode {
  const { canEdit } = useCaller();
  return (
    <Notice tone="warning">
      The global cap is holding this campaign back for about {plural(count, "connected user")}. They get it when the cap
      allows another campaign, highest priority first.{" "}
      {canEdit && (
        <>
          If it is urgent, choose “Ignore the global cap” in its Timing step, or{" "}
          <Link to="/settings">change the cap</Link>.
        </>
      )}
    </Notice>
  );
}

export function StorageWarning({ storage }: { storage: Schemas["StorageAnswer"] }): ReactNode {
  const { bytes, max_bytes, full } = storage;
  if (!full && bytes < max_bytes * STORAGE_WARNING_RATIO) return null;
  const level = full ? "full" : `${formatPercent(bytes / max_bytes)} full`;
  return (
    <Notice tone={full ? "danger" : "warning"}>
      <strong>{`The response store is ${level} (${formatBytes(bytes)} of ${formatBytes(max_bytes)}).`}</strong> While it
      is full, campaigns that collect responses are not offered to more users. Stored responses are kept. Delete
      campaigns that you no longer need, or ask an operator to raise <code>responses.max_bytes</code>.
    </Notice>
  );
}
