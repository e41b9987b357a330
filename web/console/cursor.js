// Cursors of the outcome feed: `<shard>-<sequence>.<positions>`. Readers keep them over upgrades, so this form stays. The page reads them to go back in a feed that only goes forward.

/** The shard and the place in it of the outcome that a cursor names. */
export function named(cursor) {
  const [shard, sequence] = cursor.split(".")[0].split("-").map(Number);
  return { shard, sequence };
}

/** For each shard, the place after which it is read on. */
export function positions(cursor) {
  const text = atob(cursor.split(".")[1].replaceAll("-", "+").replaceAll("_", "/"));
  const found = [];
  let number = 0,
    unit = 1;
  // Seven bits in a byte, the lowest first; the top bit says that more follow. No shifts: they would end at 32 bits.
  for (const byte of Array.from(text, (sign) => sign.charCodeAt(0))) {
    number += (byte % 128) * unit;
    unit *= 128;
    if (byte < 128) {
      found.push(number);
      [number, unit] = [0, 1];
    }
  }
  return found;
}

/** The cursor of these places. */
export function cursorAt(places) {
  const bytes = [];
  for (const place of places) {
    let left = place;
    for (; left > 127; left = Math.floor(left / 128)) bytes.push((left % 128) + 128);
    bytes.push(left);
  }
  const text = btoa(String.fromCharCode(...bytes));
  return `0-${places[0]}.${text.replaceAll("+", "-").replaceAll("/", "_").replace(/=+$/, "")}`;
}

/** The cursor before all that a cluster with so many shards ever noted. */
export function start(shards) {
  return cursorAt(new Array(shards).fill(0));
}
