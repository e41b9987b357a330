// The node's HTTP API. The key goes into a header, and nowhere else.

import { WiderTable } from "./wider-table.js";

/** A node that takes longer does not answer. */
const PATIENCE_MS = 6_000;

/** The code of an answer in another form than was asked for, as earlier versions give. */
export const OTHER_FORM = "other_form";

/** The node answered, with a problem. */
export class Refused extends Error {
  constructor(status, problem = {}) {
    super(problem.detail || `the node returned HTTP ${status}`);
    this.status = status;
    this.code = problem.code ?? "unknown";
    this.problem = problem;
  }
}

/** Nobody answered. */
export class Unreachable extends Error {}

/** Whether what failed may be done all the same, by now or soon. */
export function mayBeDone(error) {
  return error instanceof Unreachable || (error instanceof Refused && !(error.status >= 400 && error.status < 500));
}

/** What became of something that failed, in words. `what`: what it was to be. Pure. */
export function notDone(error, what = "The request") {
  if (!mayBeDone(error)) return `${what} failed: ${error.message}.`;
  // What the node advises is said in other words here.
  const why = error.message.replace(/(: [^:]*)?; hint: (send it again|try again|retry).*$/, "");
  return `${what} may or may not have succeeded: ${why}. Try again.`;
}

export class Api {
  #base;
  #key;

  /** `base`: the URL under which `/v1` lies. */
  constructor(base, key) {
    this.#base = base;
    this.#key = key;
  }

  /** The body of a good answer, as JSON, or null where it has none. `body`: what is sent, if anything; `patience`: how long the node may take, in ms. */
  async call(method, path, options) {
    const answer = await this.send(method, path, options);
    if (answer.status === 204) return null;
    if (!/^application\/json/.test(answer.headers.get("content-type") ?? ""))
      throw new Refused(answer.status, { code: OTHER_FORM, detail: "the node does not support this response format" });
    return answer.json().catch(() => {
      throw new Unreachable("the response was incomplete");
    });
  }

  /**
   * Like `call`, but returns the unread response. A `signal` replaces the timeout.
   * @param {string} method
   * @param {string} path
   * @param {{body?: unknown, patience?: number, signal?: AbortSignal}} [options]
   */
  send(method, path, { body, patience = PATIENCE_MS, signal = AbortSignal.timeout(patience) } = {}) {
    const headers = { accept: "application/json", ...(body === undefined ? {} : { "content-type": "application/json" }) };
    return this.#fetch(path, { method, headers, body: body && JSON.stringify(body), signal });
  }

  get(path, options) {
    return this.call("GET", path, options);
  }

  /** A table of any length as a file, with more columns for a spreadsheet; `asked`: what is answered in it; `progress` is told how many bytes have come. */
  async table(path, { asked, signal, progress }) {
    const accept = "text/csv";
    const answer = await this.#fetch(path, { headers: { accept }, signal });
    const type = answer.headers.get("content-type") ?? "";
    if (!type.startsWith(accept)) throw new Refused(answer.status, { code: OTHER_FORM, detail: "the node does not support this response format" });
    const parts = [];
    const wider = new WiderTable(asked);
    const decoder = new TextDecoder();
    let size = 0;
    for await (const part of chunks(answer.body)) {
      parts.push(wider.take(decoder.decode(part, { stream: true })));
      progress((size += part.length));
    }
    parts.push(wider.end());
    return new Blob(parts, { type });
  }

  /** Returns the cursor after the newest outcome. A CSV export reports it in a header, so the body is not read. */
  async feedEnd() {
    const response = await this.#fetch("v1/outcomes", { headers: { accept: "text/csv" }, signal: AbortSignal.timeout(PATIENCE_MS) });
    await response.body.cancel();
    const cursor = response.headers.get("engage-cursor");
    if (!cursor) throw new Error("the response has no Engage-Cursor header");
    return cursor;
  }

  /** The lines of an answer of any length, each read as JSON, until whoever asks has enough or `signal` ends it. */
  async *lines(path, { signal }) {
    const accept = "application/x-ndjson";
    const answer = await this.#fetch(path, { headers: { accept }, signal });
    let text = "";
    for await (const chunk of chunks(answer.body.pipeThrough(new TextDecoderStream()))) {
      const lines = (text + chunk).split("\n");
      text = lines.pop();
      for (const line of lines) if (line !== "") yield JSON.parse(line);
    }
    if (text !== "") yield JSON.parse(text);
  }

  /** The events of a stream, one after the other, until it ends or `signal` ends it: `{id, event, data}`, and before them `{retry}`, with which the node greets. */
  async *events(path, { after, signal }) {
    const headers = { accept: "text/event-stream", ...(after ? { "last-event-id": after } : {}) };
    const answer = await this.#fetch(path, { headers, signal });
    let text = "";
    for await (const chunk of chunks(answer.body.pipeThrough(new TextDecoderStream()))) {
      text += chunk;
      const parts = text.split("\n\n");
      text = parts.pop();
      yield* parts.map(event).filter((it) => it.data !== undefined || it.retry !== undefined);
    }
  }

  async #fetch(path, { headers = {}, ...options }) {
    const url = new URL(path, this.#base);
    let answer;
    try {
      const all = { ...headers, authorization: `Bearer ${this.#key}` };
      answer = await fetch(url, { cache: "no-store", credentials: "omit", redirect: "error", ...options, headers: all });
    } catch (error) {
      // Of a key that no header can hold, too: it is no key of ours.
      if (error instanceof TypeError && /header|ByteString|ISO-8859-1/i.test(error.message)) throw new Refused(401, { code: "unauthorized" });
      throw new Unreachable("the node did not respond");
    }
    if (!answer.ok) throw new Refused(answer.status, await answer.json().catch(() => ({})));
    return answer;
  }
}

/** One event of a stream, which may be a mere comment. */
export function event(text) {
  const fields = {};
  for (const line of text.split("\n")) {
    const [, name, value] = /^([a-z]+): ?(.*)$/.exec(line) ?? [];
    if (name) fields[name] = name in fields ? `${fields[name]}\n${value}` : value;
  }
  return fields;
}

async function* chunks(stream) {
  const reader = stream.getReader();
  try {
    for (;;) {
      const { done, value } = await reader.read();
      if (done) return;
      yield value;
    }
  } finally {
    reader.cancel().catch(() => {});
  }
}
