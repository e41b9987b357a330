// Puts the result of a walk into a tour's stops.

import { patch } from "../binding";
import type { Stop } from "../payload";
import type { Picked, PickedStop } from "./picked";

/** The changes that a walk needs beside the stop for which it was started. */
export interface Lead {
  /** Whether the walk clicked the previous stop's target, although that stop advances with Next. */
  advancesPrevious: boolean;
  /** The clicks that the tour does not have yet. */
  stops: PickedStop[];
}

const translationsOf = (label: Stop["label"]): unknown[] =>
  typeof label === "object" ? Object.values(label) : [label];

const hasTarget = (stop: Stop, { target, label }: PickedStop): boolean =>
  stop.target === target && translationsOf(stop.label).includes(label);

/** The author may have repeated the tour's earlier stops on the way to their pick. */
export function findLead(previous: Stop | undefined, { lead }: Picked): Lead {
  const index = lead.findLastIndex((click) => previous && hasTarget(previous, click));
  const hasNext = previous?.advance !== "click" && previous?.event === undefined;
  return { advancesPrevious: index >= 0 && hasNext, stops: lead.slice(index + 1) };
}

/** Returns a stop that points at a picked element. Picking the same label again keeps its translations. */
function withPick(stop: Stop, { target, label, where, advance }: PickedStop): Stop {
  return patch(stop, {
    target,
    label: translationsOf(stop.label).includes(label) ? stop.label : label,
    require_label: label === undefined ? undefined : true,
    where: where ?? stop.where,
    advance: stop.event === undefined ? (advance ?? stop.advance) : stop.advance,
  });
}

const newStop = (picked: PickedStop): Stop => withPick({ title: picked.title }, picked);

interface Change {
  lead: Lead;
  first: PickedStop;
  rest: PickedStop[];
}

/** Returns the stops with the first pick in the one at `index`, and the walk's other stops around it. */
export function applyWalk(stops: readonly Stop[], index: number, { lead, first, rest }: Change): Stop[] {
  return stops.flatMap((stop, position) => {
    if (position === index) return [...lead.stops.map(newStop), withPick(stop, first), ...rest.map(newStop)];
    if (position === index - 1 && lead.advancesPrevious) return patch(stop, { advance: "click" });
    return stop;
  });
}
