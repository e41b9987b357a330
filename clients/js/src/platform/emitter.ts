/**
 * Listeners by name. One that throws harms neither the others nor the client: what it threw is reported as an uncaught error of its own.
 */
import { guarded } from "./error.ts";

export interface Emitter<Events> {
  on<Name extends keyof Events>(name: Name, listener: (event: Events[Name]) => void): () => void;
  has(name: keyof Events, matches?: (listener: object) => boolean): boolean;
  /** Without an event where there is nothing to say of it. */
  emit<Name extends keyof Events>(name: Name, event?: Events[Name]): void;
}

export function createEmitter<Events>(): Emitter<Events> {
  type Listener = readonly [name: keyof Events, listener: (event: never) => void];
  const all = new Set<Listener>();
  return {
    on(name, listener) {
      // The same function twice is two listeners: each has its own undo.
      const one: Listener = [name, listener];
      all.add(one);
      return () => {
        all.delete(one);
      };
    },
    has: (name, matches = () => true) => [...all].some(([eventName, listener]) => eventName === name && matches(listener)),
    emit(name, event) {
      for (const [eventName, listener] of [...all]) if (eventName === name) guarded(() => listener(event as never));
    },
  };
}
