import { type ReactNode, useContext } from "react";
import { Notice } from "@/ui/Notice";
import { Card } from "@/ui/Page";
import { checkImage, ImageFields, imageTexts } from "../appearance/image";
import { at, type Binding, itemsOf } from "../binding";
import { checkLink, checkPages, checkSelector, errorIf, type Inspection } from "../checks";
import { ContentContext } from "../fields/context";
import { DisplayCard } from "../fields/DisplayCard";
import { FlagInput, OptionInput, StringInput, TextInput, TextInputs } from "../fields/inputs";
import { StepList } from "../fields/StepList";
import type { Stop, Tour } from "../payload";
import { PickButton } from "../picker/PickButton";
import { optionalText, requiredText, type TextEntry, withPrefix } from "../texts";

const ADVANCES = { button: "The Next button", click: "A click on the target" };

const newStop = (): Stop => ({ title: "" });
const describe = (stop: Stop): string => stop.target ?? "Centered";
const tourTitle = (tour: Binding<Tour>): TextEntry => optionalText("Tour title", "title", at(tour, "title"));
const stopTexts = (stop: Binding<Stop>): TextEntry[] => [
  requiredText("Title", "title", at(stop, "title")),
  optionalText("Text", "body", at(stop, "text")),
];

export function inspectTour(tour: Binding<Tour>): Inspection {
  const stops = itemsOf(at(tour, "stops"));
  return {
    texts: [
      tourTitle(tour),
      ...stops.flatMap((stop, index) =>
        withPrefix(`Stop ${index + 1}`, [...stopTexts(stop), ...imageTexts(at(stop, "image"))]),
      ),
    ],
    problems: stops.flatMap((stop) => [
      ...checkSelector(at(stop, "target")),
      ...checkImage(at(stop, "image")),
      ...checkPages(at(stop, "where")),
      ...checkLink(at(stop, "href")),
      ...errorIf(
        stop.value.advance === "click" && !stop.value.target,
        `${stop.path}.advance`,
        "Set a target to click.",
      ),
    ]),
  };
}

export function TourFields(tour: Binding<Tour>): ReactNode {
  const { isLocked } = useContext(ContentContext);
  return (
    <>
      <Card title="Stops">
        {isLocked && (
          <Notice>
            You cannot add, remove or reorder stops, because users may be partway through. To use other stops, duplicate
            the campaign.
          </Notice>
        )}
        <StepList list={at(tour, "stops")} noun="stop" add={{ Stop: newStop }} describe={describe} isLocked={isLocked}>
          {(stop) => <StopFields {...stop} />}
        </StepList>
        <TextInput entry={tourTitle(tour)} />
      </Card>
      <DisplayCard view={tour} />
    </>
  );
}

function StopFields(stop: Binding<Stop>): ReactNode {
  return (
    <>
      <TextInputs entries={stopTexts(stop)} />
      <ImageFields {...at(stop, "image")} />
      <StringInput label="Target" {...at(stop, "target")} hint="A CSS selector such as #export" placeholder="None" />
      <PickButton stop={stop} />
      <div className="fields">
        <OptionInput label="Advance with" {...at(stop, "advance")} fallback="button" options={ADVANCES} />
        <StringInput label="Pages of this stop" {...at(stop, "where")} placeholder="Same as before" />
      </div>
      {(stop.value.href !== undefined || stop.value.where?.includes("*")) && (
        <StringInput label="Address to open" {...at(stop, "href")} hint="Next takes users there from other pages." />
      )}
      <FlagInput label="Skip this stop if its element is missing" {...at(stop, "optional")} />
    </>
  );
}
