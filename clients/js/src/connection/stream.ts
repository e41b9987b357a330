/**
 * Messages over server-sent events, and posts for the other direction: for networks that let no WebSocket through.
 *
 * The body of the stream's request is the hello. Posts go one after the other, so that the server hears them in order; what they are answered counts like what the
 * stream says, but says nothing of the stream's life.
 */
import { inTime } from "../platform/deadline.ts";
import type { Found } from "../platform/environment.ts";
import { isFinal, isRefusal } from "./machine.ts";
import type { Environment } from "../types.ts";
import { addressOf, type Wire, type WireEvents } from "./websocket.ts";
import { type ClientMessage, closeName, messagesOf } from "../protocol/wire.ts";

/** A line that is longer comes from no engage node. */
const LINE_MAX = 4e6;

/** For the answer to a post. */
const POST_MS = 10_000;

export function openStream(environment: Found, url: string, events: WireEvents, identity: () => object): Wire {
  const { fetch, setTimeout } = environment;
  const abort = new AbortController();
  let isOver = false;
  /** The last post; none before the hello. */
  let posted: Promise<void> | undefined;
  let postsPending = 0;

  const end = (code: string, reason: string): void => {
    if (isOver) return;
    isOver = true;
    abort.abort();
    events.closed(code, reason);
  };
  const lost = (thrown: unknown): void => end("lost", `${thrown}`);

  /** Resolves with the answer, if it is one. A body that is plain text needs no preflight. */
  const post = async (path: string, body: object): Promise<Response | undefined> => {
    const answer = await (fetch as Environment["fetch"])(addressOf(url, "http", path), { method: "POST", body: JSON.stringify(body), signal: abort.signal });
    if (answer.ok) return answer;
    // A node says why; the close codes of a WebSocket are those of HTTP, and 4000. Whatever else says no is in between, and may be gone tomorrow.
    const { code = "", title, detail } = (await answer.json().catch(() => ({}))) as Readonly<Record<string, string>>;
    end(isFinal(code) || isRefusal(code) ? closeName(4000 + answer.status) : "lost", detail ?? title ?? `${answer.status}`);
    return undefined;
  };

  const listen = async (hello: ClientMessage): Promise<void> => {
    const reader = (await post("stream", hello))?.body?.getReader();
    const decoder = new TextDecoder();
    for (let rest = ""; reader; ) {
      const { done, value } = await reader.read();
      if (done || isOver || rest.length > LINE_MAX) return end("lost", "lost");
      events.heard();
      const lines = (rest + decoder.decode(value, { stream: true })).split("\n");
      rest = lines.pop() as string;
      for (const line of lines) if (/^data:/.test(line)) events.came(messagesOf(line.slice(5)));
    }
  };

  const say = async (messages: readonly ClientMessage[], hasWaited: boolean): Promise<void> => {
    // What has no answer of its own is about this connection: after its end, it would be taken for news of the next one.
    // A release comes just before the end. Unless it has waited for another post, it leaves before any new connection.
    const left = messages.filter((one) => one.ref || !isOver || (one.release && !hasWaited));
    const answer = left[0] && (await post("messages", { ...identity(), messages: left }));
    if (answer) events.came(messagesOf(await answer.text()));
  };

  // Like any other wire it opens later than this function returns.
  setTimeout(() => isOver || events.opened(), 0);
  return {
    send(messages) {
      if (!posted) {
        posted = Promise.resolve();
        listen(messages[0] as ClientMessage).catch(lost);
      } else if (messages[0]) {
        const hasWaited = postsPending++ > 0;
        const sent = posted.then(() => inTime(environment, POST_MS, say(messages, hasWaited)));
        posted = sent.catch(lost).finally(() => postsPending--);
      }
      return posted;
    },
    async close() {
      isOver = true;
      // What was said before goes out, as over a WebSocket, but all of it together gets no more time than one post.
      await inTime(environment, POST_MS, posted).catch(lost);
      abort.abort();
    },
  };
}
