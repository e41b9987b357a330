/**
 * Estimates which IDs, classes and attributes are the same for every user and survive a reload and a deploy.
 */

/** Words in kebab, snake or camel case. Counters, hashes and the output of React's `useId` do not match. */
const WORDS = /^[A-Za-z][a-z]+((-|__?|[.:])[A-Za-z][a-z]*|[A-Z][a-z]+)*$/;

/** Stricter than `WORDS`, because CSS modules and styled-components generate names from letters of both cases. */
const CLASS_WORDS = /^[a-z]{3,}((-|__?)[a-z]+)*$|^([A-Z][a-z]{2,}){2,}(-[a-z]+)*$/;

/** A project's prefix, as in `js-export`. Those of spacing, colour and icon utilities do not match. */
const NAMESPACE = /^(?![mp][xytblrse]?-|(bg|fa|fs|fw|h|is|to)-)[a-z]{1,2}-/;

const anyOf = (words: string): string => `(${words.trim().split(/\s+/).join("|")})`;

const LIBRARIES = anyOf("astro base-ui css emotion headlessui jsx mantine radix react-aria sc svelte v");
const GENERATED = new RegExp(`^${LIBRARIES}-|-module_`);

/** Words for a state, a place in a list, or a kind of screen. */
const STATES = anyOf(`
  active busy checked closed collapsed collapsing current desktop dirty disabled dragging empty error escaped expanded
  fade first focus focused has hidden highlighted hover hovered invalid last loading mobile mod open opened phone pressed
  selected show showing state status tablet touched unread valid visible`);
const STATE = new RegExp(`(^|[-_])${STATES}($|-)`);

/** The first words of Tailwind's and Bootstrap's utilities. `CLASS_WORDS` already excludes short ones such as `bg`. */
const UTILITIES = anyOf(`
  absolute accent align animate antialiased appearance aspect auto backdrop basis block blur border bottom box break
  capitalize clearfix col container contents cursor dark decoration divide drop ease end fill fixed flex float flow font
  from full gap grid group grow hstack inline inset invisible isolate italic items justify lead leading left light line list
  lowercase max min object outline overflow overscroll peer place pointer position prose relative resize right ring
  rounded row scroll select self shadow shrink size small snap space start static sticky stroke tabular text top touch
  tracking transform transition truncate underline uppercase vstack whitespace will wrap`);
const VARIANTS = anyOf(`
  auto basic center compact danger dark fluid ghost info large lg light md mini muted primary secondary sm success tiny
  warning xl xs`);
const UTILITY = new RegExp(`^${UTILITIES}($|-)|(^|-)${VARIANTS}$|^btn$`);

const LAYOUT_ATTRIBUTE = /(^|-)(align|color|look|orientation|placement|popper|side|size|theme|variant)$/;

/** The values of these attributes are translated, or name a user or a record. */
const CONTENTS = anyOf(`
  account content label message org owner placeholder project repo slug team tenant text tip title tooltip user username
  workspace`);
const CONTENT_ATTRIBUTE = new RegExp(`(^|-)${CONTENTS}$`);

/** Attributes that developers add in order to identify an element. */
export const isMarker = (name: string): boolean => /^data-(tour|engage|test|cy|qa)(-?id)?$/.test(name);

export const isStableId = (id: string): boolean => WORDS.test(id) && !GENERATED.test(id);

export function isStableClass(name: string): boolean {
  const bare = name.replace(NAMESPACE, "");
  return CLASS_WORDS.test(bare) && !GENERATED.test(name) && !STATE.test(bare) && !UTILITY.test(bare);
}

/** Labels such as `aria-label` do not count, because they change with the user's language. */
export function isStableAttribute(name: string, value: string): boolean {
  if (isMarker(name)) return /^[\w ./:-]*$/.test(value) && !/\d{3}/.test(value);
  if (/^(for|name|role)$/.test(name)) return isStableId(value);
  if (name === "type") return value !== "button" && isStableId(value);
  const key = /^data-([a-z-]+?)(-value)?$/.exec(name)?.[1];
  if (!key || [GENERATED, STATE, LAYOUT_ATTRIBUTE].some((pattern) => pattern.test(key))) return false;
  if (value === "") return true;
  return isStableId(value.replace(/^#/, "")) && !/^(true|false)$/.test(value) && !CONTENT_ATTRIBUTE.test(key);
}
