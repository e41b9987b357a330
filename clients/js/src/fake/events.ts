/**
 * The events that clients have tracked on the fake server.
 */

/** The server's deduplication window. */
const DEDUPLICATION_MS = 24 * 3_600_000;
const EVENTS_MAX = 10_000;

/** An event that a client tracked. */
export interface TrackedEvent {
  /** The event name. */
  readonly event: string;
  /** The properties, or an empty object if there were none. */
  readonly properties: Readonly<Record<string, unknown>>;
}

/** The fields of a `track` message. */
export type TrackFields = Partial<TrackedEvent> & { readonly id?: string };

export class EventLog {
  private entries: (TrackFields & TrackedEvent & { readonly user: string; readonly at: number })[] = [];

  /** Records an event, unless the user sent the same name and ID within the deduplication window. */
  record(user: string, { event = "", properties = {}, id }: TrackFields, at: number): void {
    const isDuplicate =
      id !== undefined &&
      this.entries.some((one) => one.id === id && one.user === user && one.event === event && at - one.at < DEDUPLICATION_MS);
    if (isDuplicate) return;
    this.entries.push({ user, event, properties, id, at });
    if (this.entries.length > EVENTS_MAX) this.entries.shift();
  }

  of(user: string): TrackedEvent[] {
    return this.entries.filter((one) => one.user === user).map(({ event, properties }) => ({ event, properties }));
  }

  erase(user: string): void {
    this.entries = this.entries.filter((one) => one.user !== user);
  }
}
