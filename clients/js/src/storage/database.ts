/**
 * IndexedDB as a {@link Store}. An operation resolves when its transaction has committed.
 */
import type { IndexedDbLike, RequestLike, Store } from "../types.ts";

type Texts = Record<"get" | "put", (...values: string[]) => RequestLike>;

type Transaction = {
  readonly error: unknown;
  oncomplete: unknown;
  onabort: unknown;
  objectStore(name: string): Texts;
  abort(): void;
};

type Connection = {
  createObjectStore(name: string): unknown;
  transaction(name: string, mode: string): Transaction;
  close(): void;
};

export interface Database extends Store {
  /**
   * Aborts the open transactions and closes the connection. In WebKit, a cached page's transaction blocks all other
   * pages. The aborted operations reject with `null`.
   */
  suspend(): void;
}

/** While `isCached` returns true, operations reject with `null`. */
export function openDatabase(factory: IndexedDbLike, isCached: () => boolean): Database {
  const transactions = new Set<Transaction>();
  let opened: Promise<Connection> | undefined;

  const connect = (): Promise<Connection> =>
    new Promise((resolve, reject) => {
      const request = factory.open("engage", 1) as RequestLike & { onupgradeneeded: unknown };
      request.onupgradeneeded = () => (request.result as Connection).createObjectStore("texts");
      request.onsuccess = () => resolve(request.result as Connection);
      request.onerror = () => reject(request.error);
    });

  const transact = async (run: (texts: Texts) => RequestLike): Promise<string | undefined> => {
    let transaction: Transaction | undefined;
    try {
      if (!isCached()) opened ??= connect();
      const connection = await opened;
      if (!connection || isCached()) throw null;
      const begun = connection.transaction("texts", "readwrite");
      transaction = begun;
      transactions.add(begun);
      const request = run(begun.objectStore("texts"));
      await new Promise((resolve, reject) => {
        begun.oncomplete = resolve;
        begun.onabort = () => reject(begun.error);
      });
      return request.result as string | undefined;
    } catch (thrown) {
      // Browsers can close the database, for example while the page is in the background.
      opened = undefined;
      throw thrown;
    } finally {
      transactions.delete(transaction as Transaction);
    }
  };

  return {
    getItem: (key) => transact((texts) => texts.get(key)),
    setItem: (key, value) => transact((texts) => texts.put(value, key)),
    suspend() {
      for (const transaction of transactions) {
        try {
          transaction.abort();
        } catch {
          // The transaction is already committing, which does not need the page.
        }
      }
      opened?.then((connection) => connection.close()).catch(() => {});
      opened = undefined;
    },
  };
}
