const simplify = (name: string): string => name.toLowerCase().replace(/[^\p{L}\p{N}]/gu, "");

/** Counts the insertions, deletions and replacements that turn one text into the other. */
export function editDistance(from: string, to: string): number {
  let row = Array.from({ length: to.length + 1 }, (_, index) => index);
  for (let line = 0; line < from.length; line += 1) {
    const above = row;
    row = [line + 1];
    for (let column = 0; column < to.length; column += 1) {
      const replacement = (above[column] ?? 0) + Number(from[line] !== to[column]);
      row.push(Math.min(replacement, (above[column + 1] ?? 0) + 1, (row[column] ?? 0) + 1));
    }
  }
  return row[to.length] ?? 0;
}

/** Returns the known name that `typed` is most likely a misspelling of. Case and separators do not count. */
export function findCloseMatch(typed: string, known: readonly string[]): string | undefined {
  const simple = simplify(typed);
  const tolerance = Math.min(2, Math.floor(simple.length / 3));
  const [closest] = known
    .filter((name) => Math.abs(simplify(name).length - simple.length) <= tolerance)
    .map((name) => ({ name, distance: editDistance(simple, simplify(name)) }))
    .sort((a, b) => a.distance - b.distance);
  return closest && closest.distance <= tolerance ? closest.name : undefined;
}
