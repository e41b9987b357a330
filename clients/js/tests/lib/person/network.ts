/**
 * One device's network. It delays messages, keeps their order, and can stall or silently lose a connection.
 */
import type { SocketLike } from "../../../src/types.ts";
import type { ClientMessage, ServerMessage } from "../../../src/protocol/wire.ts";
import type { Connection, Server } from "./server.ts";
import type { Process, Timeline } from "./timeline.ts";

export const LATENCY_MAX_MS = 50;

/** The server notices a dead connection after two heartbeats. */
const SILENCE_MS = 50_000;

/** A `stalled` network delivers everything later. One that is `down` loses its connections without any event. */
export type NetworkState = "up" | "stalled" | "down";

export class Network {
  state: NetworkState = "up";
  isAsleep = false;
  /** The latest connection. */
  socket: Socket | undefined;
  /** When the server sent the latest `pong` or `caught_up` that has reached the device. */
  confirmedAt = 0;
  /** The messages that the device has sent on its sockets. */
  readonly sent: ClientMessage[] = [];

  constructor(
    readonly time: Timeline,
    readonly server: Server,
    readonly random: () => number,
  ) {}

  set(state: NetworkState): void {
    this.state = state;
    if (state === "down") this.socket?.die();
    this.time.unblock();
  }

  /** Runs `arrive` on the other side. */
  carry(process: Process | undefined, arrive: () => void): void {
    const isReady = (): boolean => this.state !== "stalled" && !this.isAsleep;
    this.time.schedule(5 + this.random() * (LATENCY_MAX_MS - 5), { process, isReady, run: arrive });
  }

  /** Returns a page's `WebSocket`. */
  socketClass(page: Process): new () => SocketLike {
    const network = this;
    return class extends Socket {
      constructor() {
        super(network, page);
      }
    };
  }

  sendBeacon(body: string): boolean {
    if (this.state === "up") this.carry(undefined, () => this.server.post(body));
    return true;
  }
}

export class Socket implements SocketLike {
  onopen: SocketLike["onopen"] = null;
  onmessage: SocketLike["onmessage"] = null;
  onclose: SocketLike["onclose"] = null;
  onerror: SocketLike["onerror"] = null;
  /** A dead socket loses everything that is sent from now on, and neither side is told. */
  isDead = false;
  isClosed = false;
  private readonly toServer: (() => void)[] = [];
  private readonly toClient: (() => void)[] = [];

  /** The server's end. */
  readonly connection: Connection = {
    send: (message) => {
      const sentAt = this.network.time.now;
      this.down(() => this.receive(message, sentAt));
    },
    close: (code) => {
      this.isClosed ||= !this.isDead;
      this.down(() => this.end(code));
    },
    probe: (onResponse) => this.isDead || this.network.carry(undefined, onResponse),
  };

  constructor(
    private readonly network: Network,
    private readonly page: Process,
  ) {
    network.socket = this;
    const isRejected = network.state === "down";
    this.down(() => (isRejected ? this.end(1006) : this.onopen?.({})));
  }

  send(text: string): void {
    const messages = [JSON.parse(text) as ClientMessage | ClientMessage[]].flat();
    this.network.sent.push(...messages);
    this.up(() => this.network.server.receive(this.connection, messages));
  }

  close(): void {
    this.isClosed = true;
    this.up(() => this.network.server.detach(this.connection, "closed"));
  }

  die(): void {
    this.isDead = true;
    this.network.time.after(SILENCE_MS, () => this.network.server.detach(this.connection, "lost"));
  }

  private receive(message: ServerMessage, sentAt: number): void {
    if (!this.onmessage) return;
    if (message.type === "pong" || message.type === "caught_up") this.network.confirmedAt = sentAt;
    this.onmessage({ data: JSON.stringify(message) });
  }

  private end(code: number): void {
    this.isClosed = true;
    this.onclose?.({ code, reason: "" });
  }

  private up(arrive: () => void): void {
    this.enqueue(this.toServer, undefined, arrive);
  }

  private down(arrive: () => void): void {
    this.enqueue(this.toClient, this.page, arrive);
  }

  /** Each arrival takes the oldest entry, so random delays cannot change the order. */
  private enqueue(queue: (() => void)[], process: Process | undefined, arrive: () => void): void {
    if (this.isDead) return;
    queue.push(arrive);
    this.network.carry(process, () => queue.shift()?.());
  }
}
