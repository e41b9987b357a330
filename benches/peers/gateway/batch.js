/**
 * Returns a function that writes one item. Items that arrive during a write form the next batch.
 * @template Item, Result
 * @param {(items: Item[]) => Promise<Result[]>} writeAll Resolves with one result per item, in the same order.
 * @returns {(item: Item) => Promise<Result>}
 */
export function batchWrites(writeAll) {
  /** @type {{item: Item, resolve: (result: Result) => void}[]} */
  const queue = [];
  let isFlushing = false;

  async function flush() {
    while (queue.length > 0) {
      const batch = queue.splice(0);
      const results = await writeAll(batch.map(({ item }) => item));
      for (const [index, result] of results.entries()) batch[index]?.resolve(result);
    }
    isFlushing = false;
  }

  return (item) => {
    if (!isFlushing) setImmediate(flush);
    isFlushing = true;
    return new Promise((resolve) => queue.push({ item, resolve }));
  };
}
