// The user that is looked at: found by id, and read again every few seconds while the view is open.

import { Refused } from "./api.js";
import { readTargeting } from "./user-targeting.js";
import { keyOf } from "./view-users.js";

/** Deliveries of a page. */
const PAGE = 50;
const PAGES_MAX = 10;
/** Timelines that are open at once; the oldest closes. */
const OPEN_MAX = 8;
const path = (user) => `v1/users/${encodeURIComponent(user)}`;

/** Nothing was looked for. */
export function nothing() {
  return { id: null, typed: null, user: null, isMissing: false, near: null, targeting: null, deliveries: [], cursor: null, pages: 1, timelines: new Map(), open: new Set(), said: "", isBad: false };
}

/** Reads all that is shown of a user anew. What is known stays where the node can't be reached. */
export async function read(api, search) {
  const [found, targeting] = await Promise.all([readDeliveries(api, search), readTargeting(api, search.id, search.targeting)]);
  const hasOnlyAttributes = found.isMissing && Object.keys(targeting?.attributes ?? {}).length > 0;
  return { ...found, targeting, ...(hasOnlyAttributes && { said: `User ${search.id} has no deliveries and no connected devices.` }) };
}

async function readDeliveries(api, search) {
  try {
    const [user, page] = await Promise.all([api.get(path(search.id)), pages(api, search)]);
    const ids = new Set([...search.open].map((key) => page.deliveries.find((one) => keyOf(one) === key)?.id).filter(Boolean));
    const timelines = new Map(await Promise.all([...ids].map(async (id) => [id, (await engagement(api, search.id, id))?.timeline ?? []])));
    return { ...search, user, isMissing: false, near: null, ...page, timelines, said: "", isBad: false };
  } catch (error) {
    if (error instanceof Refused && error.status === 404) {
      // Looked for once: it takes the node some work.
      const near = search.near ?? (await api.get(`v1/users?contains=${encodeURIComponent(search.id)}`).catch(() => null));
      return { ...nothing(), id: search.id, isMissing: true, near, said: `User ${search.id} was not found. The ledger has no record of this user, and none of their devices are connected.` };
    }
    if (error instanceof Refused && error.status === 401) throw error;
    return { ...search, said: `Could not load the user: ${error.message}.`, isBad: true };
  }
}

async function pages(api, { id, pages: wanted }) {
  let deliveries = [],
    cursor = null;
  for (let page = 0; page < Math.min(wanted, PAGES_MAX); page += 1) {
    const answer = await api.get(`${path(id)}/engagements?limit=${PAGE}${cursor === null ? "" : `&after=${cursor}`}`);
    deliveries = [...deliveries, ...answer.deliveries];
    cursor = answer.cursor;
    if (cursor === null) break;
  }
  return { deliveries, cursor: wanted < PAGES_MAX ? cursor : null };
}

async function engagement(api, user, id) {
  return api.get(`${path(user)}/engagements/${encodeURIComponent(id)}`).catch(() => null);
}

/** Opens or closes the timeline of a delivery. */
export function toggled(search, delivery) {
  const key = keyOf(delivery);
  const open = new Set(search.open);
  if (!open.delete(key)) open.add(key);
  return { ...search, open: new Set([...open].slice(-OPEN_MAX)) };
}
