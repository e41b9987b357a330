import type { components } from "../../../generated/api";

export type { paths } from "../../../generated/api";

export type Schemas = components["schemas"];
/** A campaign with its state and totals. */
export type Campaign = Schemas["CampaignAnswer"];
/** A campaign's settings, as PUT accepts them. */
export type Definition = Schemas["Campaign"];
export type Engagement = Definition["engagement"];
export type Revision = Schemas["RevisionAnswer"];
