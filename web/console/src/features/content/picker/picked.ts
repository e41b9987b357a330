import { patternOf, segmentsOf } from "./pages";

/** A stop that the picker has derived from the author's walk. */
export interface PickedStop {
  target: string;
  label: string | undefined;
  /** The element's text, by which the author recognises the stop. */
  name: string | undefined;
  /** The title if this becomes a new stop. */
  title: string;
  where: string | undefined;
  advance: "click" | undefined;
  /** Whether the author only clicked the element on the way to a pick. */
  isAdded: boolean;
}

export interface Picked {
  /** The clicks that led to the first pick. */
  lead: PickedStop[];
  first: PickedStop;
  /** The path of the page of the first pick. */
  page: string | undefined;
  /** The later picks, with the clicks that led to them. */
  rest: PickedStop[];
}

/** The limits of `target` and `where`, and of `label`, in the payload schema. */
const LENGTH_MAX = 500;
const LABEL_LENGTH_MAX = 200;

/** The author's data must not end up in a title, so an added stop does not quote its element. */
const ADDED_TITLE = "Continue here";

const isLine = (value: unknown, lengthMax = LENGTH_MAX): value is string =>
  typeof value === "string" && value.length <= lengthMax && /^\P{Cc}+$/u.test(value);

const readPath = (value: unknown): string | undefined => (isLine(value) && /^\/(?!\/)/.test(value) ? value : undefined);

function readStop(data: unknown): PickedStop | undefined {
  const { target, label, name = label, where, advance, isAdded }: Record<string, unknown> = Object(data);
  if (!isLine(target) || !(label === undefined || isLine(label, LABEL_LENGTH_MAX))) return undefined;
  return {
    target,
    label,
    name: isLine(name) ? name : undefined,
    title: isAdded === true ? ADDED_TITLE : "",
    where: readPath(where),
    advance: advance === "click" ? advance : undefined,
    isAdded: isAdded === true,
  };
}

/** Validates the data of the picker's ack. Any client of the user can send anything in it. */
export function readPicked(data: unknown): Picked | undefined {
  const { selector, target = selector, label, page: path, stops }: Record<string, unknown> = Object(data);
  const page = readPath(path);
  // A client of 0.8.0 records no walk, so nothing shows that a part of the address is the same for every user.
  const everySegment = segmentsOf(page ?? "").map(() => true);
  const listed = Array.isArray(stops) ? stops : [{ target, label, where: page && patternOf(page, everySegment) }];
  const valid = listed.flatMap((stop) => readStop(stop) ?? []);
  const index = valid.findIndex((stop) => !stop.isAdded);
  const first = valid[index];
  if (!first || valid.length < listed.length) return undefined;
  return { lead: valid.slice(0, index), first, page, rest: valid.slice(index + 1) };
}
