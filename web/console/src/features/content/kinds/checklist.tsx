import type { ReactNode } from "react";
import { EventField } from "@/features/targeting/events";
import { formatList } from "@/lib/format";
import { Card } from "@/ui/Page";
import { at, type Binding, itemsOf } from "../binding";
import { checkLink, type Inspection } from "../checks";
import { DisplayCard } from "../fields/DisplayCard";
import { ItemList } from "../fields/ItemList";
import { FlagInput, LinkInput, OverrideInput, StringInput, TextInput, TextInputs } from "../fields/inputs";
import { RequestInput } from "../fields/RequestInput";
import { newId } from "../ids";
import type { Checklist, ChecklistItem } from "../payload";
import { optionalText, requiredText, type TextEntry, withPrefix } from "../texts";

const SIDES = { left: "Left", right: "Right" };

const newItem = (): ChecklistItem => ({ id: newId(), text: "" });
const itemText = (item: Binding<ChecklistItem>): TextEntry => requiredText("Task", "title", at(item, "text"));
const checklistTexts = (checklist: Binding<Checklist>): [TextEntry, TextEntry, TextEntry] => [
  optionalText("Title", "title", at(checklist, "title")),
  optionalText("Introduction", "body", at(checklist, "text")),
  optionalText("Message after the last tick", "body", at(checklist, "thanks")),
];

export function inspectChecklist(checklist: Binding<Checklist>): Inspection {
  const [title, introduction, thanks] = checklistTexts(checklist);
  const items = itemsOf(at(checklist, "items"));
  const texts = items.flatMap((item, index) => withPrefix(`Item ${index + 1}`, [itemText(item)]));
  return {
    texts: [title, introduction, ...texts, thanks],
    problems: items.flatMap((item) => checkLink(at(item, "href"))),
  };
}

export function ChecklistFields(checklist: Binding<Checklist>): ReactNode {
  const [title, introduction, thanks] = checklistTexts(checklist);
  return (
    <>
      <Card title="Checklist">
        <TextInputs entries={[title, introduction]} />
        <h3>Items</h3>
        <ItemList list={at(checklist, "items")} noun="item" min={1} max={10} add={{ Item: newItem }}>
          {(item) => <ItemFields {...item} />}
        </ItemList>
        <TextInput entry={thanks} />
        <OverrideInput label="Side" {...at(checklist, "side")} unset="Start of the reading direction" options={SIDES} />
      </Card>
      <DisplayCard view={checklist} isAlwaysClosable>
        <FlagInput
          label="Users can dismiss it"
          hint="They can always collapse it to a button."
          {...at(checklist, "closable")}
          fallback
        />
      </DisplayCard>
    </>
  );
}

function describeTick({ request, event, done }: ChecklistItem): string {
  const causes = [
    request && "the user completes the campaign",
    event && "the page tracks the event",
    done && "the attribute is true",
  ].flatMap((cause) => cause || []);
  return `Ticked when ${causes.length > 0 ? formatList(causes, "or") : "the user clicks it"}.`;
}

function ItemFields(item: Binding<ChecklistItem>): ReactNode {
  const event = at(item, "event");
  const done = at(item, "done");
  return (
    <div className="stack">
      <TextInput entry={itemText(item)} />
      <div className="fields">
        <LinkInput {...at(item, "href")} />
        <RequestInput {...at(item, "request")} />
      </div>
      <div className="fields">
        <EventField
          label="Tick on event"
          placeholder="None"
          path={event.path}
          value={event.value ?? ""}
          onChange={(name) => event.set(name.trimStart() || undefined)}
          onBlur={() => event.set(event.value?.trim())}
        />
        <StringInput
          label="Tick on attribute"
          placeholder="None"
          path={done.path}
          value={done.value?.replace(/^\{\{|\}\}$/g, "")}
          set={(name) => done.set(name?.replace(/[{}]/g, "").replace(/.+/, "{{$&}}") || undefined)}
        />
      </div>
      <p className="muted small">{describeTick(item.value)}</p>
    </div>
  );
}
