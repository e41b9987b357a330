/**
 * The parts of the platform APIs that the client uses. They belong to the public interface.
 */

/** A function that takes an event, whatever more the platform says about that event. */
export type Handler<Event> = { handle(event: Event): void }["handle"] | null;

/** A WebSocket, as far as it is used. */
export interface SocketLike {
  onopen: Handler<unknown>;
  onmessage: Handler<{ readonly data: unknown }>;
  onclose: Handler<{ readonly code: number; readonly reason: string }>;
  onerror: Handler<unknown>;
  send(text: string): void;
  close(code?: number, reason?: string): void;
}

/** Web Locks, as far as they are used. */
export interface LocksLike {
  request(name: string, options: { ifAvailable?: boolean; steal?: boolean; signal?: AbortSignal }, run: (lock: unknown) => unknown): Promise<unknown>;
}

/** A BroadcastChannel, as far as it is used. */
export interface ChannelLike {
  onmessage: Handler<{ readonly data: unknown }>;
  postMessage(message: unknown): void;
  close(): void;
}

/** An IndexedDB request, as far as it is used. */
export interface RequestLike {
  readonly result: unknown;
  readonly error: unknown;
  onsuccess: Handler<unknown>;
  onerror: Handler<unknown>;
}

/** IndexedDB, as far as it is named here. */
export interface IndexedDbLike {
  open(name: string, version?: number): RequestLike;
}

/** Something that tells of events, like `window`. */
export interface Target {
  addEventListener(name: string, listener: (event: unknown) => void): unknown;
  removeEventListener(name: string, listener: (event: unknown) => void): unknown;
}
