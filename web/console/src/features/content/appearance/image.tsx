// The image of a message, question or stop.

import { type ReactNode, useState } from "react";
import { useDebounce } from "use-debounce";
import { TYPING_PAUSE_MS } from "@/lib/typing";
import type { Problem } from "@/ui/Field";
import { at, type Binding, optionalObject } from "../binding";
import { checkImageUrl, errorIf, isImageUrl } from "../checks";
import { StringInput, TextInputs } from "../fields/inputs";
import type { Image } from "../payload";
import { optionalText, type TextEntry } from "../texts";

type ImageBinding = Binding<Image | undefined>;

export const imageTexts = (image: ImageBinding): TextEntry[] =>
  image.value ? [optionalText("Image description", "title", at(optionalObject(image), "alt"))] : [];

export function checkImage(image: ImageBinding): Problem[] {
  const url = at(optionalObject(image), "url");
  return [
    ...errorIf(image.value && !url.value, url.path, "Enter a URL, or clear the description."),
    ...checkImageUrl(url),
  ];
}

export function ImageFields(image: ImageBinding): ReactNode {
  const url = at(optionalObject(image), "url");
  return (
    <div className="fields">
      <ImageUrlInput label="Image URL" {...url} />
      <TextInputs entries={imageTexts(image)} />
    </div>
  );
}

export function ImageUrlInput({ set, ...props }: Binding<string | undefined> & { label: string }): ReactNode {
  const [url] = useDebounce(props.value ?? "", TYPING_PAUSE_MS);
  const [brokenUrl, setBrokenUrl] = useState<string>();
  const hint = url === brokenUrl && "The image could not be loaded. Use the public address of an image file.";
  return (
    <>
      <StringInput {...props} set={(text) => set(text?.trim())} placeholder="https://…" hint={hint} />
      {isImageUrl(url) && (
        <img hidden alt="" referrerPolicy="no-referrer" src={url} onError={() => setBrokenUrl(url)} />
      )}
    </>
  );
}
