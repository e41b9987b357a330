/**
 * Keeps a checklist's state on this device: whether it is collapsed, and its ticks, which the server may lack. Ticks
 * are not sent before the checklist is shown.
 */

export interface Remembered {
  readonly isCollapsed: boolean;
  readonly ticks: readonly string[];
}

export interface Memory {
  read(): Remembered;
  /** Without a state, removes the entry. */
  write(state?: Remembered): void;
}

const NOTHING: Remembered = { isCollapsed: false, ticks: [] };

/** There is one entry per checklist. `delivery` identifies the user's delivery, so that no other inherits the entry. */
export function createMemory(id: string, delivery: string): Memory {
  const key = `engage.checklist:${id}`;
  return {
    read() {
      try {
        const [owner, isCollapsed, ticks] = JSON.parse(localStorage.getItem(key) ?? "[]");
        return owner === delivery ? { isCollapsed: !!isCollapsed, ticks: [...ticks] } : NOTHING;
      } catch {
        return NOTHING;
      }
    },
    write(state) {
      try {
        if (state) localStorage.setItem(key, JSON.stringify([delivery, state.isCollapsed, state.ticks]));
        else localStorage.removeItem(key);
      } catch {
        // If storage is blocked or full, the state lasts for this page, and the server still gets the ticks.
      }
    },
  };
}
