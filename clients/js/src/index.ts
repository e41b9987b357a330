/**
 * The main entry: `connect`, `fetchToken` and their types.
 */
export { connect } from "./engage.ts";
export { fetchToken, type FetchTokenOptions } from "./fetch-token.ts";

export type * from "./types.ts";
