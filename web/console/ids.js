// Ids of questions and choices, made from their words. Pure.

/** As the payload may have it. */
const LONGEST = 32;
/** A longer one is cut between two words. */
const LONG = 24;
/** Words that say little of what is asked. */
const SMALL = new Set(
  "a an and are at be by can could did do does for from had has have how i in is it its me my of on or our should so that the their these they this to us was we were what which will with would you your".split(
    " ",
  ),
);

/** An id that says what the words say, and is none of those `taken`. `letter`: what it begins with where the words have no letters that an id may have. */
export function idOf(words, taken, letter) {
  const all = words
    .normalize("NFKD")
    .replace(/[\p{M}'’]/gu, "")
    .toLowerCase()
    .replaceAll("ß", "ss")
    .split(/[^a-z0-9]+/)
    .filter(Boolean);
  const telling = all.filter((word) => !SMALL.has(word));
  const plain = (telling.length > 0 ? telling : all).join("_");
  const short =
    plain.length <= LONG
      ? plain
      : plain
          .slice(0, LONG + 1)
          .replace(/_[^_]*$/, "")
          .slice(0, LONG);
  if (short === "") return firstFree((number) => `${letter}${number}`, taken);
  const id = /^[a-z]/.test(short) ? short : `${letter}${short}`;
  return taken.has(id) ? firstFree((number) => `${id.slice(0, LONGEST - 3)}_${number + 1}`, taken) : id;
}

function firstFree(made, taken) {
  let number = 1;
  while (taken.has(made(number))) number += 1;
  return made(number);
}
