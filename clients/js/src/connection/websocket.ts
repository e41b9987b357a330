/**
 * Messages over a WebSocket.
 */
import type { Found } from "../platform/environment.ts";
import type { Environment } from "../types.ts";
import { type ClientMessage, closeName, messagesOf, type ServerMessage } from "../protocol/wire.ts";

/** What carries messages, one connection long. After `close` it tells of nothing more. */
export interface Wire {
  /** Of what has answers of its own, a wire may tell when these are there. */
  send(messages: readonly ClientMessage[]): Promise<void> | void;
  close(): void;
}

export interface WireEvents {
  opened(): void;
  /** A sign of life, with or without messages. */
  heard(): void;
  came(messages: readonly ServerMessage[]): void;
  /** It ended by itself. */
  closed(code: string, reason: string): void;
}

/** A node's address, for a path over HTTP or a WebSocket. */
export const addressOf = (url: string, scheme: "http" | "ws", path: string): string => url.replace(/^(http|ws)/, scheme).replace(/\/+$/, "") + "/v1/" + path;

export function openSocket({ WebSocket }: Found, url: string, events: WireEvents): Wire {
  const socket = new (WebSocket as Environment["WebSocket"])(addressOf(url, "ws", "connect"), ["engage.v1.json"]);
  socket.onopen = events.opened;
  socket.onmessage = ({ data }) => {
    events.heard();
    try {
      events.came(messagesOf(data as string));
    } catch {
      // No engage node says such a thing.
      socket.close();
    }
  };
  let cause: string | undefined;
  socket.onclose = ({ code, reason }) => events.closed(closeName(code), reason || cause || "lost");
  socket.onerror = async (event) => {
    // React Native has the cause in the close event that follows. Chromium fires none if a CSP blocks the socket.
    cause = (event as Partial<ErrorEvent> | undefined)?.message;
    await 0;
    socket.onclose?.({ code: 1006, reason: "" });
  };
  return {
    send(messages) {
      if (messages[0]) socket.send(JSON.stringify(messages[1] ? messages : messages[0]));
    },
    close() {
      socket.onopen = socket.onmessage = socket.onclose = null;
      // Closing a socket that is still connecting fires an error, which some implementations throw if it has no listener.
      socket.onerror = () => {};
      socket.close(1000);
    },
  };
}
