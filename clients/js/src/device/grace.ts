/**
 * Follows the server's grace period, in which a hidden device keeps its deliveries.
 *
 * A hidden page ends its event stream. The server takes that for a lost connection, whose deliveries cannot move before
 * its lease has expired. So a page that holds any keeps its stream until the server has had its chance to move them.
 */
import type { Found } from "../platform/environment.ts";

/** A second longer than the server's grace period. */
const GRACE_MS = 8000;

export interface GraceTimer {
  /** Starts the period when the device becomes hidden, and cancels it when the device no longer is. */
  update(isHidden: boolean): void;
  isRunning(): boolean;
}

export function createGraceTimer({ setTimeout, clearTimeout }: Found, onEnd: () => void): GraceTimer {
  let phase: "not_hidden" | "running" | "over" = "not_hidden";
  let timer: unknown;

  const end = (): void => {
    phase = "over";
    onEnd();
  };

  return {
    update(isHidden) {
      if (!isHidden) {
        phase = "not_hidden";
        clearTimeout(timer as never);
      } else if (phase === "not_hidden") {
        phase = "running";
        timer = setTimeout(end, GRACE_MS);
      }
    },
    isRunning: () => phase === "running",
  };
}
