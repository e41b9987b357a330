// The roles that can use the console, and the views and actions that each role is allowed.

import { Refused } from "./api.js";

/**
 * @typedef {object} Caller The API key that is logged in.
 * @property {string | null} name Null on a node that does not report it.
 * @property {string} role
 */

const CONSOLE_ROLES = ["read", "editor", "admin"];
export const OPERATIONS_VIEWS = ["overview", "nodes", "shards"];
const ADMIN_VIEWS = [...OPERATIONS_VIEWS, "webhooks", "audit"];

/** The key is valid, but its role cannot read what the console shows. */
export class UnsupportedRole extends Error {
  /** @param {string} role */
  constructor(role) {
    super(`This key has the role ${role}, which can't use the console. Log in with a read, editor or admin key.`);
  }
}

/**
 * Returns the name and role of the API key, or throws if the key cannot use the console.
 * @param {import("./api.js").Api} api
 * @returns {Promise<Caller>}
 */
export async function identify(api) {
  /** @type {Caller} */
  let caller;
  try {
    caller = await api.get("v1/key");
  } catch (error) {
    if (!(error instanceof Refused && error.status === 404)) throw error;
    // An older node has no such route. Only an admin key may read the cluster.
    await api.get("v1/cluster");
    return { name: null, role: "admin" };
  }
  if (!CONSOLE_ROLES.includes(caller.role)) throw new UnsupportedRole(caller.role);
  return caller;
}

/** @type {(caller: Caller | null) => boolean} */
export const isAdmin = (caller) => caller?.role === "admin";

/** @type {(caller: Caller | null) => boolean} */
export const mayManageCampaigns = (caller) => isAdmin(caller) || caller?.role === "editor";

/** @type {(caller: Caller | null, view: string) => boolean} */
export const mayOpen = (caller, view) => caller !== null && (isAdmin(caller) || !ADMIN_VIEWS.includes(view));
