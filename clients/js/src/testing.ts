/**
 * The entry for the tests of apps: a server in memory.
 */
export { type Connection, type Engagement, type FakeOptions, FakeServer, type Requestable, type Stored, type TrackedEvent } from "./fake/server.ts";
