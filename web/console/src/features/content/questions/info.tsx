import type { ReactNode } from "react";
import { at, type Binding } from "../binding";
import { checkLink, type Inspection } from "../checks";
import { LinkInput, TextInput } from "../fields/inputs";
import type { InfoQuestion } from "../payload";
import { optionalText, type TextEntry } from "../texts";

const buttonText = (page: Binding<InfoQuestion>): TextEntry =>
  optionalText("Button label", "label", at(page, "button"));

export function inspectInfo(page: Binding<InfoQuestion>): Inspection {
  return { texts: [buttonText(page)], problems: checkLink(at(page, "href")) };
}

export function InfoFields(page: Binding<InfoQuestion>): ReactNode {
  return (
    <div className="fields">
      <TextInput entry={buttonText(page)} />
      <LinkInput {...at(page, "href")} />
    </div>
  );
}
