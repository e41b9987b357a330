/**
 * Estimates which IDs, classes and attributes are the same for every user and survive a reload and a deploy.
 */

/** Words in kebab, snake or camel case. Counters, hashes and the output of React's `useId` do not match. */
const WORDS = /^[A-Za-z][a-z]+((-|__?|\.)[A-Za-z][a-z]*|[A-Z][a-z]+)*$/;

/** Stricter than `WORDS`, because CSS modules and styled-components generate names from letters of both cases. */
const CLASS_WORDS = /^[a-z]{3,}((-|__)[a-z]+)*$/;

const anyOf = (words: string): string => `(${words.trim().split(/\s+/).join("|")})`;

const LIBRARIES = anyOf("astro base-ui css emotion headlessui jsx mantine radix react-aria sc svelte v");
const GENERATED = new RegExp(`^${LIBRARIES}-|-module_`);

const STATES = anyOf(`
  active busy checked closed collapsed collapsing current dirty disabled dragging empty error expanded fade focus
  focused has hidden highlighted hover hovered invalid loading open opened pressed selected show showing state status
  touched valid visible`);
const STATE = new RegExp(`(^|[-_])${STATES}($|-)`);

/** The first words of Tailwind's and Bootstrap's utilities. `CLASS_WORDS` already excludes short ones such as `bg`. */
const UTILITIES = anyOf(`
  absolute accent align animate antialiased appearance aspect auto backdrop basis block blur border bottom box break
  capitalize clearfix col container contents cursor dark decoration divide drop ease end fill fixed flex float flow font
  from gap grid group grow hstack inline inset invisible isolate italic items justify lead leading left light line list
  lowercase max min object outline overflow overscroll peer place pointer position prose relative resize right ring
  rounded row scroll select self shadow shrink size small snap space start static sticky stroke tabular text top touch
  tracking transform transition truncate underline uppercase vstack whitespace will wrap`);
const VARIANTS = anyOf("primary secondary success danger warning info light dark xs sm md lg xl auto center");
const UTILITY = new RegExp(`^${UTILITIES}($|-)|-${VARIANTS}$|^btn$`);

const LAYOUT_ATTRIBUTE = /(^|-)(align|color|orientation|placement|popper|side|size|theme|variant)$/;

/** Attributes that developers add in order to identify an element. */
export const isMarker = (name: string): boolean => /^data-(tour|engage|test|cy|qa)(-?id)?$/.test(name);

export const isStableId = (id: string): boolean => WORDS.test(id) && !GENERATED.test(id);

export const isStableClass = (name: string): boolean =>
  CLASS_WORDS.test(name) && ![GENERATED, STATE, UTILITY].some((pattern) => pattern.test(name));

/** Labels such as `aria-label` do not count, because they change with the user's language. */
export function isStableAttribute(name: string, value: string): boolean {
  if (isMarker(name)) return /^[\w ./:-]*$/.test(value) && !/\d{3}/.test(value);
  if (name === "href") return /^[a-z/#._-]+$/.test(value) && value !== "#";
  if (name === "name" || name === "role") return isStableId(value);
  const key = /^data-([a-z-]+)$/.exec(name)?.[1];
  if (!key || [GENERATED, STATE, LAYOUT_ATTRIBUTE].some((pattern) => pattern.test(key))) return false;
  return value === "" || (isStableId(value.replace(/^#/, "")) && !/^(true|false)$/.test(value));
}
