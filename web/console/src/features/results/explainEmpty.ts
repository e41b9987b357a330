// Finds the reasons why a running campaign has not been shown to anyone.

import type { Campaign, Schemas } from "@/api/types";
import { isBlockedForUsers } from "@/features/campaigns/CampaignStatus";
import { asBuiltIn } from "@/features/content/payload";
import { describeTrigger } from "@/features/targeting/describe";
import { findCloseMatch } from "@/lib/closeMatch";
import { formatUtcDateTime, plural } from "@/lib/format";

type Estimate = Schemas["AudienceEstimate"];
type Events = Schemas["EventList"];

interface Reason {
  title: string;
  text: string;
  /** Waiting is unlikely to help. */
  isMistake?: boolean;
}

function explainAudience({ audience, totals }: Campaign, estimate: Estimate | undefined): Reason | null {
  const title = "Nobody is in the audience";
  if (audience === "listed") {
    return totals.listed > 0 ? null : { title, text: "The list is empty. Add users to it.", isMistake: true };
  }
  if (!estimate || estimate.users > 0) return null;
  if (estimate.known === 0) {
    const text = "No user has connected yet. The script tag is under Settings, in Details for developers.";
    return { title: "Waiting for the first user", text };
  }
  if (estimate.needs_tags) {
    const text =
      "The audience tests details that are not stored for any user. Login details are known only while a user is connected. If your app sends no such details, check the rules.";
    return { title: "No matching user is connected", text };
  }
  const known = `${estimate.exact ? "" : "a sample of "}${plural(estimate.known, "known user")}`;
  const text = `Among ${known}, none is selected. Check the rules and the percentage. New users who match still get it.`;
  return { title, text, isMistake: true };
}

function explainTrigger({ trigger, totals }: Campaign, received: Events | undefined): Reason | null {
  if (!trigger || !received) return null;
  const title = "No matching event";
  const event = received.events.find(({ name }) => name === trigger.event);
  if (!event) {
    const similar = findCloseMatch(
      trigger.event,
      received.events.map(({ name }) => name),
    );
    const hint = similar ? `Your app sends “${similar}”, and the` : "The";
    const missing = `No “${trigger.event}” event has arrived since ${formatUtcDateTime(received.since)}.`;
    return { title, text: `${missing} ${hint} trigger needs the exact name.`, isMistake: true };
  }
  if (totals.waiting > 0) return null;
  const last = `The last “${event.name}” event arrived on ${formatUtcDateTime(event.last_at)}`;
  const rule = `It is shown ${describeTrigger(trigger)}, counted from the launch.`;
  return { title, text: `${last}, but no user in the audience has triggered the campaign. ${rule}` };
}

function explainUnshown({ engagement, totals }: Campaign): Reason {
  const view = asBuiltIn(engagement?.payload);
  const stop = view?.kind === "tour" ? view.stops[0] : undefined;
  const where = stop?.where ?? view?.where;
  const reached = `It has reached ${plural(totals.offered, "user")}`;
  if (stop && totals.missing[0]) {
    const text = `${reached}, but their pages lack the element ${stop.target} of the first stop.`;
    return { title: "Waiting for an element", text, isMistake: true };
  }
  if (where) return { title: "Waiting for a page", text: `${reached}, but appears only on pages that match ${where}.` };
  const cause = view
    ? "It waits while the tab is hidden, a dialog is open or another campaign is in its position."
    : "Your app renders this campaign, and must report when it is shown.";
  return { title: "Not shown yet", text: `${reached}. ${cause}` };
}

function explainManual({ id, on_request }: Campaign): Reason {
  const element = `an element with data-engage-request="${id}"`;
  const way = on_request ? `clicks ${element}, or follows a link to it` : "follows a personal link";
  return { title: "Waiting for a request", text: `It never opens automatically, only when a user ${way}.` };
}

export function explainEmpty(campaign: Campaign, estimate?: Estimate, events?: Events): Reason[] {
  if (campaign.totals.offered > 0) return [explainUnshown(campaign)];
  const isManual = campaign.automatic === false;
  // A link needs no audience.
  if (isManual && !campaign.on_request) return [explainManual(campaign)];
  const opening = isManual ? explainManual(campaign) : explainTrigger(campaign, events);
  const reasons = [explainAudience(campaign, estimate), opening].filter((one) => one !== null);
  // The page's own notices explain these two.
  if (reasons.length > 0 || isBlockedForUsers(campaign) || campaign.held_by_cap) return reasons;
  const text = "Users in the audience get it when they are in the app on a matching device, and it is their turn.";
  return [{ title: "Waiting for users", text: `${text} A user's page explains why that user does not have it.` }];
}
