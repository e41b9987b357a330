// What ratings say together: `counts` has how many people gave each number. Pure.

/** `{people, sum}` of those that fit. */
function of(counts, fits = () => true) {
  let people = 0,
    sum = 0;
  for (const [value, count] of counts) {
    if (!fits(value)) continue;
    people += count;
    sum += value * count;
  }
  return { people, sum };
}

/** The part of people whose rating fits; null where nobody gave one. */
function part(counts, fits) {
  const all = of(counts).people;
  return all === 0 ? null : of(counts, fits).people / all;
}

/** Promoters give 9 or 10, detractors 0 to 6; who is neither counts in the whole. */
export const NPS_GROUPS = [
  { name: "promoters", words: "9 and 10", tone: "good", fits: (value) => value >= 9 },
  { name: "passives", words: "7 and 8", tone: "plain", fits: (value) => value === 7 || value === 8 },
  { name: "detractors", words: "0 to 6", tone: "bad", fits: (value) => value <= 6 },
];

/** Each group with its part of all. */
export function npsGroups(counts) {
  return NPS_GROUPS.map(({ fits, ...group }) => ({ ...group, people: of(counts, fits).people, part: part(counts, fits) ?? 0 }));
}

/** -100 to 100: the percentage of promoters less that of detractors; null where nobody rated. */
export function nps(counts) {
  const [promoters, , detractors] = NPS_GROUPS.map(({ fits }) => part(counts, fits));
  return promoters === null ? null : 100 * (promoters - detractors);
}

/** The part of those who are satisfied: who gave 4 or 5 of 5. */
export function csat(counts) {
  return part(counts, (value) => value >= 4);
}

/** The mean; of 1 to 7 it is the CES. */
export function mean(counts) {
  const { people, sum } = of(counts);
  return people === 0 ? null : sum / people;
}
