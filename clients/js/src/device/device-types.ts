/**
 * The interface between a device and the tab that runs it.
 */
import type { FromTab, Presence, QueuedEvent, ToTab } from "../protocol/hub.ts";
import type { NoticeMessage } from "../protocol/wire.ts";
import type { Line, LineEvents } from "../connection/line.ts";

export interface DeviceEvents extends Pick<LineEvents, "fetchOwn"> {
  /** The claims of the previous leader's connection, if this tab has followed one. */
  inheritedClaims(): string | undefined;
  isCached(): boolean;
  /** The current state of the tab that runs the device. */
  presence(): Presence;
  /** Returns the device ID for the browser's generated ID. They differ if each tab is a separate device. */
  ownId(browserId: string): Promise<string>;
  /** Resolves when this device may speak for the user and device that the name stands for, with what is to be done before it connects. That tells whether another one led before. */
  lead(name: string): Promise<() => Promise<boolean> | undefined>;
  tell(tab: string, message: ToTab): void;
  /** This tab's token is gone, or no good. That says nothing of the others': they go on without it. */
  resign(): void;
  /** Passes a notice to the tab that has taken the lead. */
  forward(notice: NoticeMessage): void;
}

export interface Device {
  readonly line: Line;
  /** Takes a token of this tab for its own posts. Returns false if it is another user's. */
  accept(token: string): boolean;
  /** The user of the accepted tokens, once there is one. */
  user(): string | undefined;
  /** A tab says something. */
  receive(from: string, message: FromTab): void;
  /** Stores and sends an event that was tracked in this tab. */
  submit(event: QueuedEvent): void;
  /** Sends the unconfirmed messages by beacon: those of `tab` if it is given, and otherwise the device's. */
  flush(tab?: Presence): void;
  /** The app is closing the client of `tab`, which runs the device. Unless another tab is visible, the server may move everything. */
  release(tab: string): void;
  /** Others go on: what is kept is in the storage, what is shown is known to the tabs. */
  forget(): void;
  /**
   * Disconnects and forgets everything, so that another tab can lead. A cached or replaced tab also releases the stores.
   * A replaced tab leaves its connection open for the new leader to replace.
   */
  stepDown(isReplaced?: boolean): void;
  /** Rejoins the other tabs after the back/forward cache or a takeover, without waiting for a token. */
  wake(): void;
  /** Ends it; resolves when what is kept is kept. */
  close(): Promise<void>;
}
