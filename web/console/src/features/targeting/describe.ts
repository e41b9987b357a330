import type { Campaign, Definition, Engagement, Schemas } from "@/api/types";
import { describePlacement } from "@/features/content/describe";
import { asBuiltIn } from "@/features/content/payload";
import { defaultSettleOn } from "@/features/content/settling";
import { describeGoal, describeVariants, shippedPayload, type Winner } from "@/features/experiments/variants";
import { questionsOf } from "@/features/results/questions/model";
import { formatList, formatNumber, humanize, plural } from "@/lib/format";
import { defaultDevices, findDevicePreset } from "./devices";
import { describeCondition, describeUsers, describeValue } from "./rules/sentences";
import { describeDuration, toMs } from "./values";

/** Sentences by label. A setting that is not in use has a falsy value. */
type Sentences = Record<string, string | false | 0 | null | undefined>;

export const QUOTAS = ["completed", "dismissed", "shown", "offered"] as const;
const QUOTA_VERBS = { completed: "completed by", dismissed: "dismissed by", shown: "shown to", offered: "offered to" };
const SETTLING = { shown: "As soon as it is shown", completed: "Only when the user finishes or closes it" };
const ORDINAL_SUFFIXES: Record<string, string> = { one: "st", two: "nd", few: "rd", other: "th" };

/** Describes who gets a campaign, where and when. */
export function describeCampaign(
  definition: Definition,
  followed: Campaign[] = [],
  winner?: Winner,
): Record<string, string> {
  return {
    ...describePlacement(shippedPayload(definition, winner)),
    ...describeSettings(definition, followed, winner),
  };
}

/** Describes every setting except name, draft and payload, by label. Lists are never shortened. */
export function describeSettings(
  definition: Definition,
  followed: Campaign[] = [],
  winner?: Winner,
): Record<string, string> {
  const { name, draft, engagement, audience, percent, trigger, ignore_cap, visitors, automatic, on_request, ...rest } =
    definition;
  const { starts_at, ends_at, stop_after, record, again, variants, goal, remember, personalize, ...unknown } = rest;
  const numbers = new Map(
    questionsOf(engagement.payload).map(({ id, type, title }, index) => [
      id,
      type === "buttons" ? title : `Question ${index + 1}`,
    ]),
  );
  const devices = engagement.show_on ?? defaultDevices(engagement);
  const quotas = QUOTAS.flatMap((key) =>
    stop_after?.[key] ? [`${QUOTA_VERBS[key]} ${plural(stop_after[key], "user")}`] : [],
  );
  const sentences: Sentences = {
    Audience: describeAudience(audience, followed),
    "Signed-out visitors": visitors && "Included",
    Percentage: (percent ?? 100) !== 100 && `${percent}% of the audience`,
    Devices: findDevicePreset(devices) ?? `Devices where ${describeCondition(devices)}`,
    "Recorded attributes": record && formatList(record.map(describeValue), "and", Infinity),
    Opening: describeOpening(definition),
    Trigger: trigger
      ? `Shown ${describeTrigger(trigger)}`
      : automatic !== false && "Shown without waiting for an event",
    "Trigger expiry": trigger && describeExpiry(trigger),
    Start: starts_at ? describeTime(starts_at) : "At launch",
    End: ends_at ? describeTime(ends_at) : "No end date",
    Quota: quotas.length > 0 && `Stops once ${formatList(quotas, "or")}`,
    "Global cap": ignore_cap && "Ignored: the cap neither delays nor counts this campaign",
    "Ask again": again && "Users who completed or dismissed it get it again",
    Variants: variants && describeVariants(variants, winner),
    Goal: goal && describeGoal(goal),
    "Confidence interval": goal?.tuning && `Tuned for ${plural(goal.tuning, "user")}`,
    "Remembered answers": remember && formatList(remember.map((id) => numbers.get(id) ?? id)),
    "Personalised with": personalize && formatList(personalize.map(describeValue), "and", Infinity),
    ...describeDelivery(engagement),
    ...(isUserPaced(definition) && !engagement.window && { Repeat: false }),
    ...describeUnknown(unknown),
  };
  return Object.fromEntries(Object.entries(sentences).flatMap(([label, text]) => (text ? [[label, text]] : [])));
}

/** Whether only the user decides how often the campaign is shown. */
export const isUserPaced = ({ automatic, on_request }: Definition): boolean =>
  automatic === false && on_request === "repeat";

function describeOpening({ automatic, on_request }: Definition): string | false {
  if (!on_request) return automatic === false && "Only through personal links";
  const limit = on_request === "repeat" ? "any number of times" : "until the user has completed it";
  return `${automatic === false ? "Only" : "Automatically and"} on request, ${limit}`;
}

export function describeAudience(audience: Definition["audience"], followed: Campaign[] = []): string {
  if (typeof audience === "string") return audience === "listed" ? "A list of users" : humanize(audience);
  if ("match" in audience) return describeUsers(audience.match, followed);
  const tests = Object.entries(audience.tags).map(([name, values]) => [name, { $in: [values].flat() }]);
  return `Users with login details where ${describeCondition(Object.fromEntries(tests))}`;
}

/** `10 seconds after the 3rd checkout event where total is more than 50` */
export function describeTrigger({ event, match, count, delay }: Schemas["Trigger"]): string {
  const wait = delay && toMs(delay) !== 0 ? describeDuration(delay) : "right";
  const suffix = ORDINAL_SUFFIXES[new Intl.PluralRules("en", { type: "ordinal" }).select(count ?? 1)];
  const ordinal = (count ?? 1) === 1 ? "first" : `${formatNumber(count)}${suffix}`;
  const where = match && Object.keys(match).length > 0 ? ` where ${describeCondition(match)}` : "";
  return `${wait} after the ${ordinal} ${describeValue(event)} event${where}`;
}

function describeExpiry({ expires }: Schemas["Trigger"]): string {
  const limit = expires
    ? describeDuration(expires)
    : "1 hour, or 7 days if your backend sends the event while the user is offline";
  return `Waits for the next event if not shown within ${limit}`;
}

function describeDelivery(engagement: Engagement): Sentences {
  const { payload, show_on, steps, settle_on, window, snooze, priority, group, ...rest } = engagement;
  const { spacing, unseen_after, not_before, ttl, max_offers, targets, ...unknown } = rest;
  const view = asBuiltIn(payload);
  return {
    Repeat: window && window !== "forever" ? `Every ${describeDuration(window)}` : "Once per user",
    Snooze: snooze && `Shown again ${describeDuration(snooze)} after it is dismissed`,
    Priority: priority && String(priority),
    Group: group && describeValue(group),
    Spacing: spacing && `At least ${describeDuration(spacing)} after another campaign of its group`,
    Unseen: unseen_after && `Reported if not shown within ${describeDuration(unseen_after)}`,
    "Not before": not_before && describeTime(not_before),
    Expiry: ttl && `Removed if the user has not finished it within ${describeDuration(ttl)}`,
    Attempts: max_offers && `Sent to a user at most ${plural(max_offers, "time")} until it is finished`,
    "Several devices": targets === "all" && "Shown on all of a user's devices at the same time",
    // The steps of a built-in view follow from its payload.
    Steps: !view && (steps ?? 1) > 1 && String(steps),
    "Counts as done": settle_on && settle_on !== defaultSettleOn(view, steps ?? 1) && SETTLING[settle_on],
    ...describeUnknown(unknown),
  };
}

/** Lists the settings of a newer node as JSON. */
function describeUnknown(settings: object): Sentences {
  return Object.fromEntries(
    Object.entries(settings).map(([key, value]) => [key, value !== null && JSON.stringify(value)]),
  );
}

/** Names the time zone, and includes seconds only if the time has them. */
function describeTime(ms: number): string {
  return new Date(ms).toLocaleString("en-GB", {
    day: "numeric",
    month: "short",
    year: "numeric",
    hour: "2-digit",
    minute: "2-digit",
    second: ms % 60_000 ? "2-digit" : undefined,
    fractionalSecondDigits: ms % 1000 ? 3 : undefined,
    timeZoneName: "short",
  });
}
