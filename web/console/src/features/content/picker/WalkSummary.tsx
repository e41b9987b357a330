import type { ReactNode } from "react";
import type { PickedStop } from "./picked";

/** Whether users can only get to a stop's page by themselves. */
const isUnreachable = ({ where }: PickedStop, previous: PickedStop | undefined): boolean =>
  !!previous && !!where?.includes("*") && where !== previous.where && previous.advance !== "click";

/** Lists the stops that a walk puts into the tour. `start` is the number of the first one. */
export function WalkSummary({ stops, start }: { stops: PickedStop[]; start: number }): ReactNode {
  return (
    <ol start={start} aria-label="Stops of the walk">
      {stops.map((stop, index) => (
        // biome-ignore lint/suspicious/noArrayIndexKey: stops can repeat, and never move.
        <li key={index}>
          <code>{stop.target}</code> {stop.label && `“${stop.label}” `}on <code>{stop.where}</code>
          <div className="muted small">
            {stop.isAdded ? "Added, because you clicked it on the way. " : "Picked. "}
            {stop.advance === "click" && "Advances with a click. "}
            {isUnreachable(stop, stops[index - 1]) &&
              "No click led to this page, and Next cannot open it. Fill in the stop's “Address to open”."}
          </div>
        </li>
      ))}
    </ol>
  );
}
