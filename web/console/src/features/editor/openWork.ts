import { allCampaignsQuery, campaignsQuery, revisionsQuery } from "@/api/campaigns";
import { queryClient } from "@/api/queryClient";
import { fetchSettings } from "@/api/settings";
import { asBuiltIn, isKind, type Theme } from "@/features/content/payload";
import { TEMPLATES } from "@/features/content/templates";
import { findCampaign, findEditable } from "@/features/history/stored";
import { isEventProperty, RECORD_MAX } from "@/features/targeting/form";
import { findRecord } from "@/features/unsaved/choice";
import { plural } from "@/lib/format";
import { adoptTabWork, type OpenWork, restoreWork } from "./useWork";
import { type Source, startWork, type Work, workKey } from "./work";

/** Returns the unsaved work that `owner` has for `source`, or starts new work. */
export async function openWork(owner: string, source: Source): Promise<OpenWork> {
  const record = adoptTabWork(owner, source) ?? findRecord(owner, workKey(source));
  return record ? { owner, record, work: restoreWork(record) } : openFresh(owner, source);
}

export async function openFresh(owner: string, source: Source): Promise<OpenWork> {
  const open = { campaign: openCampaign, copy: openCopy, template: openTemplate }[source.kind];
  return { owner, record: null, work: await open(workKey(source), source.id) };
}

async function openCampaign(key: string, id: string): Promise<Work> {
  const saved = await findEditable(id);
  if (saved) return startWork(key, saved.definition, saved);
  if (await findCampaign(id)) throw new Error("An ended or deleted campaign cannot be edited. Duplicate it instead.");
  throw new Error(`The campaign ${id} does not exist.`);
}

async function openCopy(key: string, id: string): Promise<Work> {
  // A deleted campaign has revisions, but no definition.
  const [campaign, [newest]] = await Promise.all([findCampaign(id), queryClient.fetchQuery(revisionsQuery(id))]);
  if (!campaign || !newest) throw new Error(`The campaign ${id} does not exist.`);
  const { starts_at, ends_at, ...settings } = newest.definition;
  const name = settings.name ?? id;
  const view = asBuiltIn(settings.engagement.payload);
  const notes = [
    `This is a copy of “${name}”.`,
    settings.audience === "listed" && "The user list is not copied.",
    campaign.totals.imported &&
      `The original has ${plural(campaign.totals.imported, "user")} marked as finished, and the marks are not copied. Exclude users who saw the original, or save the copy as a draft and mark these users there too.`,
    (starts_at || ends_at) && "The start and end dates are not copied.",
    ["running", "scheduled"].includes(campaign.state) &&
      "The original keeps running. Pause or end it, or users will get both.",
    view?.kind === "tour" &&
      (view.if_missing === "wait" || !view.record_stops) &&
      "Under “Tour options”, the copy can stay visible if a target is missing, and record each user's stops.",
  ];
  const mayAskAgain = campaign.state !== "draft" && settings.automatic !== false;
  return {
    ...startWork(key, { ...settings, name: `${name} (copy)` }),
    note: notes.filter(Boolean).join(" "),
    original: mayAskAgain ? { id, hasHistory: !campaign.archived_at && !campaign.deleted_at } : undefined,
  };
}

/** Returns the theme of the newest campaign that uses a built-in view. */
async function previousTheme(): Promise<Theme | undefined> {
  const { campaigns } = await queryClient.fetchQuery({ ...allCampaignsQuery, staleTime: 0 });
  const [newest] = campaigns
    .filter(({ kind, deleted_at }) => isKind(kind) && !deleted_at)
    .sort((a, b) => b.created_at - a.created_at);
  return newest && asBuiltIn((await findCampaign(newest.id))?.engagement?.payload)?.theme;
}

/** Returns the attributes that the team's surveys record, with the most common first. */
async function recordedBySurveys(): Promise<string[]> {
  const { campaigns } = await queryClient.fetchQuery({ ...campaignsQuery, staleTime: 0 });
  const names = campaigns.flatMap(({ kind, deleted_at, record }) => (kind === "survey" && !deleted_at ? record : []));
  const counts = new Map<string, number>();
  for (const name of names) counts.set(name, (counts.get(name) ?? 0) + 1);
  return [...counts]
    .filter(([name]) => !isEventProperty(name))
    .sort(([, a], [, b]) => b - a)
    .slice(0, RECORD_MAX)
    .map(([name]) => name);
}

async function openTemplate(key: string, id: string): Promise<Work> {
  const template = TEMPLATES.find((candidate) => candidate.id === id);
  if (!template) throw new Error(`The template ${id} does not exist.`);
  const { engagement } = template.definition;
  const view = asBuiltIn(engagement.payload);
  const theme = view && ((await fetchSettings()).settings.theme ?? (await previousTheme()));
  const payload = theme ? { ...view, theme } : engagement.payload;
  const definition = { name: template.label, ...template.definition, engagement: { ...engagement, payload } };
  const record = view?.kind === "survey" || view?.kind === "tour" ? await recordedBySurveys() : [];
  return startWork(key, record.length > 0 ? { ...definition, record } : definition);
}
