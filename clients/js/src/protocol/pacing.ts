/**
 * The rate at which a device sends. It is below the node's limit for a connection: 50 messages a second, bursts of 256.
 */
export const BURST = 200;
export const PER_MS = 0.04;
/** The part of the burst that events may not use, so that acks never wait for them. */
export const RESERVED = 100;
/** The wait when the rate limit leaves no capacity. */
export const PACE_MS = 250;
/** The minimum wait after a temporary error. The maximum is twice as long. */
export const RETRY_MS = 2_000;
