// What somebody has changed of something, laid over what others have made of it meanwhile. Of plain data, in whose lists things are known by their `key`. Pure.

/** Whether two say the same. */
export const isLike = (one, other) => one === other || JSON.stringify(one) === JSON.stringify(other);

const isObject = (value) => typeof value === "object" && value !== null && !Array.isArray(value);

/** `now`, with what differs between `before` and `mine` as it is in `mine`. */
export function laidOver(now, before, mine) {
  if (isLike(mine, before)) return now;
  if (isLike(now, before)) return mine;
  const all = [now, before, mine];
  if (all.every(Array.isArray)) return listOver(now, before, mine);
  if (!all.every(isObject)) return mine;
  const names = [...new Set([...Object.keys(now), ...Object.keys(mine)])];
  const fields = names.map((name) => [name, laidOver(now[name], before[name], mine[name])]);
  return Object.fromEntries(fields.filter(([, value]) => value !== undefined));
}

const keyOf = (one) => one?.key ?? one;
const byKey = (list) => new Map(list.map((one) => [keyOf(one), one]));

/** In the order of `mine`. What others have added stands where they have it; what they have removed goes, unless it was changed in `mine`. */
function listOver(now, before, mine) {
  const [there, old, own] = [now, before, mine].map(byKey);
  // What has no id has another key once others have changed it: what was changed in `mine`, too, is then known by its place.
  const isSame = (one, was) => own.has(keyOf(was)) && !isLike(own.get(keyOf(was)), was) && !there.has(keyOf(was)) && !old.has(keyOf(one)) && isEdited(one, was);
  const keyNow = (one, index) => keyOf(now.length === before.length && isSame(one, before[index]) ? before[index] : one);
  const theirs = new Map(now.map((one, index) => [keyNow(one, index), one]));
  const isThere = ([key, one]) => theirs.has(key) || !isLike(one, old.get(key));
  const laid = ([key, one]) => (theirs.has(key) ? laidOver(theirs.get(key), old.get(key), one) : one);
  const all = [...own].filter(isThere).map(laid);
  for (const [index, [key, one]] of [...theirs].entries()) if (!own.has(key) && !old.has(key)) all.splice(index, 0, one);
  return all;
}

/** Whether something without an id is the other one with one field changed, beside its key. With more it may be something else, which nobody's change is for. */
function isEdited(one, was) {
  return !("id" in one) && Object.keys(one).filter((name) => !isLike(one[name], was[name])).length <= 2;
}
