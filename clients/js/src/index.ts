/**
 * The main entry: `connect`, `fetchToken` and their types.
 */
export { connect } from "./deliveries/engage.ts";
export { fetchToken, type FetchTokenOptions } from "./users/fetch-token.ts";

export type * from "./types.ts";
