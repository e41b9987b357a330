import type { ReactNode } from "react";
import { TextField } from "@/ui/Field";
import type { PickedStop } from "./picked";

interface WalkSummaryProps {
  stops: PickedStop[];
  /** The number of the first stop in the tour. */
  start: number;
  /** The stop that is in the tour already, and keeps its title. */
  existing: PickedStop;
  onTitle: (index: number, title: string) => void;
}

function describe({ target, where, advance, isAdded }: PickedStop, previous: PickedStop | undefined): string {
  const isUnreachable = previous && where?.includes("*") && where !== previous.where && previous.advance !== "click";
  return [
    isAdded && "Added, because you clicked it on the way.",
    advance === "click" && "Advances with a click.",
    isUnreachable && "No click led to this page, and Next cannot open it. Fill in the stop's “Address to open”.",
    target.includes(":nth-") && "It depends on the element's position, which may change.",
  ]
    .filter(Boolean)
    .join(" ");
}

/** Lists the stops that a walk puts into the tour, and asks for the titles of the new ones. */
export function WalkSummary({ stops, start, existing, onTitle }: WalkSummaryProps): ReactNode {
  return (
    <>
      <ol start={start} aria-label="Stops of the walk" className="content-walk">
        {stops.map((stop, index) => (
          // biome-ignore lint/suspicious/noArrayIndexKey: stops can repeat, and have no ID.
          <li key={index}>
            <bdi>{stop.name}</bdi> <code>{stop.target}</code> on <code>{stop.where}</code>
            <div className="muted small">{describe(stop, stops[index - 1])}</div>
            {stop !== existing && (
              <TextField
                label={`Title of stop ${start + index}`}
                hideLabel
                placeholder="Title"
                value={stop.title}
                onChange={(title) => onTitle(index, title)}
              />
            )}
          </li>
        ))}
      </ol>
      {stops.some(({ where }) => where?.includes("*")) && (
        <p className="muted small">A * stands for a part of the address that may differ between users.</p>
      )}
    </>
  );
}
