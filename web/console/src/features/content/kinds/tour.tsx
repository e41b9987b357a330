import { type ReactNode, useContext } from "react";
import { Link } from "react-router";
import { EventField } from "@/features/targeting/events";
import { formatList } from "@/lib/format";
import { usePathId } from "@/lib/paths";
import { Checkbox, Select } from "@/ui/Field";
import { Notice } from "@/ui/Notice";
import { Card } from "@/ui/Page";
import { checkImage, ImageFields, imageTexts } from "../appearance/image";
import { at, type Binding, itemsOf, patch } from "../binding";
import { checkLink, checkPages, checkSelector, errorIf, type Inspection } from "../checks";
import { ContentContext } from "../fields/context";
import { DisplayCard } from "../fields/DisplayCard";
import { FlagInput, OverrideInput, StringInput, TextInput, TextInputs } from "../fields/inputs";
import { StepList } from "../fields/StepList";
import type { Stop, Tour } from "../payload";
import { PickButton } from "../picker/PickButton";
import type { StopPosition } from "../picker/usePickResult";
import { byLanguage, optionalText, requiredText, type TextEntry, withPrefix } from "../texts";

const ADVANCES = { button: "The Next button", click: "A click on the target", event: "An event" };
const SIDES = { top: "Top", bottom: "Bottom", left: "Left", right: "Right" };
const IF_MISSING = { show: "Keep the tour visible", wait: "Hide the tour and wait" };

const newStop = (): Stop => ({ title: "" });
const describe = (stop: Stop): string => stop.target ?? "Centered";
const tourTitle = (tour: Binding<Tour>): TextEntry => optionalText("Tour title", "title", at(tour, "title"));
const stopTexts = (stop: Binding<Stop>): TextEntry[] => [
  requiredText("Title", "title", at(stop, "title")),
  optionalText("Text", "body", at(stop, "text")),
];
const targetLabel = (stop: Binding<Stop>): TextEntry => ({
  ...optionalText("Target label", "title", at(stop, "label")),
  isFromApp: true,
});

export function inspectTour(tour: Binding<Tour>): Inspection {
  const stops = itemsOf(at(tour, "stops"));
  return {
    texts: [
      tourTitle(tour),
      ...stops.flatMap((stop, index) =>
        withPrefix(`Stop ${index + 1}`, [...stopTexts(stop), ...imageTexts(at(stop, "image")), targetLabel(stop)]),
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
      ...errorIf(stop.value.event === "", `${stop.path}.event`, "Enter the name of an event."),
    ]),
  };
}

export function TourFields(tour: Binding<Tour>): ReactNode {
  const { isLocked } = useContext(ContentContext);
  const id = usePathId();
  return (
    <>
      <Card title="Stops">
        {isLocked && (
          <Notice>
            You cannot add, remove or reorder stops, because users may be partway through. To use other stops,{" "}
            <Link to={`/new?copy=${encodeURIComponent(id)}`}>duplicate the campaign</Link>. The copy can exclude the
            users who completed or dismissed this tour.
          </Notice>
        )}
        <StepList list={at(tour, "stops")} noun="stop" add={{ Stop: newStop }} describe={describe} isLocked={isLocked}>
          {(stop, index) => <StopFields stop={stop} stops={at(tour, "stops")} index={index} />}
        </StepList>
        <TextInput entry={tourTitle(tour)} />
      </Card>
      <Card title="Tour options">
        <Checkbox
          label="Keep the tour visible if a target is missing"
          hint="From the second stop on, users always have a way to continue. Otherwise the tour hides until the target appears."
          value={tour.value.if_missing !== "wait"}
          onChange={(isOn) => at(tour, "if_missing").set(isOn ? "show" : "wait")}
        />
        <FlagInput
          label="Record each user's stops"
          hint="Stores a response for each user from now on, so that the results have dates, trends and splits."
          {...at(tour, "record_stops")}
        />
      </Card>
      <DisplayCard view={tour} />
    </>
  );
}

function StopFields({ stop, stops, index }: StopPosition & { stop: Binding<Stop> }): ReactNode {
  const event = at(stop, "event");
  return (
    <>
      <TextInputs entries={stopTexts(stop)} />
      <ImageFields {...at(stop, "image")} />
      <StringInput label="Target" {...at(stop, "target")} hint="A CSS selector such as #export" placeholder="None" />
      <PickButton stops={stops} index={index} />
      {(stop.value.target || stop.value.label) && <LabelField {...stop} />}
      <div className="fields">
        <AdvanceSelect {...stop} />
        <StringInput label="Pages of this stop" {...at(stop, "where")} placeholder="Same as before" />
      </div>
      {event.value !== undefined && (
        <EventField
          label="Event"
          hint="Your page must track it. An event from your backend does not count. Users get Skip instead of Next."
          path={event.path}
          value={event.value}
          onChange={(name) => event.set(name.trimStart())}
          onBlur={() => event.set(event.value?.trim())}
        />
      )}
      {(stop.value.href !== undefined || stop.value.where?.includes("*")) && (
        <StringInput label="Address to open" {...at(stop, "href")} hint="Next takes users there from other pages." />
      )}
      <div className="fields">
        <OverrideInput label="Side" {...at(stop, "side")} unset="Automatic" options={SIDES} />
        <OverrideInput
          label="If the target is missing"
          {...at(stop, "if_missing")}
          unset="Same as the tour"
          options={IF_MISSING}
        />
      </div>
      <FlagInput label="Skip this stop if its element is missing" {...at(stop, "optional")} />
    </>
  );
}

function LabelField(stop: Binding<Stop>): ReactNode {
  const { original } = useContext(ContentContext);
  const others = [...byLanguage(stop.value.label, original)].flatMap(([lang, text]) =>
    lang === original ? [] : `“${text}”`,
  );
  const translations =
    others.length > 0
      ? `Its translations under Languages also match: ${formatList(others)}.`
      : "If your app has other languages, translate it under Languages.";
  return (
    <>
      <TextInput
        entry={targetLabel(stop)}
        hint={`If several elements match, the stop uses the one with this text. ${translations}`}
      />
      {stop.value.label && (
        <FlagInput label="Require this text even if only one element matches" {...at(stop, "require_label")} />
      )}
    </>
  );
}

function AdvanceSelect({ value, path, set }: Binding<Stop>): ReactNode {
  return (
    <Select
      label="Advance with"
      path={`${path}.advance`}
      options={ADVANCES}
      value={value.event === undefined ? (value.advance ?? "button") : "event"}
      onChange={(way) =>
        set(patch(value, { advance: way === "click" ? way : undefined, event: way === "event" ? "" : undefined }))
      }
    />
  );
}
