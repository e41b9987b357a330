// A cursor of the outcome feed is `<shard>-<sequence>.<positions>`, with one LEB128 position per shard in base64url.
// Positions can exceed 32 bits, so this module uses no bit shifts.

/** Returns the part of a cursor that identifies its outcome. */
export const outcomeId = (cursor: string): string => cursor.split(".")[0] ?? "";

export function locateOutcome(cursor: string): { shard: number; sequence: number } {
  const [shard = 0, sequence = 0] = outcomeId(cursor).split("-").map(Number);
  return { shard, sequence };
}

/** Returns the last sequence number that was read in each shard. */
export function decodeCursor(cursor: string): number[] {
  const positions: number[] = [];
  let [position, unit] = [0, 1];
  for (const character of atob((cursor.split(".")[1] ?? "").replaceAll("-", "+").replaceAll("_", "/"))) {
    const byte = character.charCodeAt(0);
    position += (byte % 128) * unit;
    unit *= 128;
    if (byte >= 128) continue;
    positions.push(position);
    [position, unit] = [0, 1];
  }
  return positions;
}

const toBytes = (value: number): number[] =>
  value < 128 ? [value] : [(value % 128) + 128, ...toBytes(Math.floor(value / 128))];

export function encodeCursor(positions: readonly number[]): string {
  const base64 = btoa(String.fromCharCode(...positions.flatMap(toBytes)));
  return `0-${positions[0]}.${base64.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "")}`;
}

/** Returns the cursor before a cluster's first outcome. */
export const startCursor = (shardCount: number): string => encodeCursor(new Array(shardCount).fill(0));
