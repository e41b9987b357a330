// Banners, toasts and modals, which have the same fields.

import { type ReactNode, useContext } from "react";
import { Checkbox, Segmented } from "@/ui/Field";
import { Card } from "@/ui/Page";
import { checkImage, ImageFields, imageTexts } from "../appearance/image";
import { at, type Binding, itemsOf, optionalList, patch } from "../binding";
import { checkLink, errorIf, type Inspection } from "../checks";
import { ContentContext, LOCKED_HINT } from "../fields/context";
import { DisplayCard } from "../fields/DisplayCard";
import { ItemList } from "../fields/ItemList";
import { FlagInput, LinkInput, OptionInput, TextInput, TextInputs } from "../fields/inputs";
import { RequestInput } from "../fields/RequestInput";
import { newId } from "../ids";
import { defaultSlot, type Message, type MessageButton } from "../payload";
import { defaultSettleOn, type SettleOn } from "../settling";
import { optionalText, requiredText, type TextEntry, withPrefix } from "../texts";

const KINDS = { banner: "Banner", toast: "Toast", modal: "Modal" };
const ACTIONS = { complete: "Complete", dismiss: "Dismiss or snooze" };

const isAtTop = ({ kind, slot = defaultSlot(kind) }: Message): boolean => slot === "top";
const newButton = (): MessageButton => ({ id: newId(), text: "" });
const buttonText = (button: Binding<MessageButton>): TextEntry => requiredText("Label", "label", at(button, "text"));
const messageTexts = (message: Binding<Message>): TextEntry[] => [
  optionalText("Title", "title", at(message, "title")),
  optionalText("Text", "body", at(message, "text")),
];

export function inspectMessage(message: Binding<Message>): Inspection {
  const buttons = itemsOf(optionalList(at(message, "buttons")));
  const labels = buttons.flatMap((button, index) => withPrefix(`Button ${index + 1}`, [buttonText(button)]));
  const problems = [
    ...errorIf(!message.value.title && !message.value.text, `${message.path}.title`, "Enter a title or a text."),
    ...checkImage(at(message, "image")),
    ...buttons.flatMap((button) => checkLink(at(button, "href"))),
  ];
  return { texts: [...messageTexts(message), ...imageTexts(at(message, "image")), ...labels], problems };
}

export function MessageFields(props: Binding<Message> & { settleOn: Binding<SettleOn | undefined> }): ReactNode {
  const { value, path, settleOn } = props;
  const { isLocked, isVariant } = useContext(ContentContext);
  const set = (next: Message): void => props.set(isAtTop(next) ? next : patch(next, { push: undefined }));
  const message = { value, path, set };
  const buttons = optionalList(at(message, "buttons"));
  const settlesOn = settleOn.value ?? defaultSettleOn(value);
  const hasButtons = buttons.value.length > 0;
  return (
    <>
      <Card title="Message">
        <Segmented label="Type" options={KINDS} value={value.kind} onChange={at(message, "kind").set} />
        <TextInputs entries={messageTexts(message)} />
        <ImageFields {...at(message, "image")} />
        <h3>Buttons</h3>
        <ItemList list={buttons} noun="button" max={2} add={{ Button: newButton }}>
          {(button) => <ButtonFields {...button} />}
        </ItemList>
      </Card>
      <DisplayCard
        view={message}
        slot={at(message, "slot")}
        isAlwaysClosable={!hasButtons}
        isSet={settlesOn !== defaultSettleOn(value)}
      >
        {isAtTop(value) && <FlagInput label="Push the page down" {...at(message, "push")} />}
        {!isVariant && (!hasButtons || (settleOn.value && !isLocked)) && (
          <Checkbox
            label="Keep showing until it is closed or the campaign ends"
            hint={isLocked ? LOCKED_HINT : "Otherwise, each user sees it once."}
            disabled={isLocked}
            value={settlesOn === "completed"}
            onChange={(isOn) => settleOn.set(isOn ? "completed" : hasButtons ? "shown" : undefined)}
          />
        )}
      </DisplayCard>
    </>
  );
}

function ButtonFields(button: Binding<MessageButton>): ReactNode {
  const hint = button.value.does === "dismiss" ? "Set the snooze under Timing." : undefined;
  return (
    <div className="fields">
      <TextInput entry={buttonText(button)} />
      <LinkInput {...at(button, "href")} />
      <RequestInput {...at(button, "request")} />
      <OptionInput label="Action" {...at(button, "does")} fallback="complete" options={ACTIONS} hint={hint} />
    </div>
  );
}
