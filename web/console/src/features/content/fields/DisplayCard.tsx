import type { ReactNode } from "react";
import { Card } from "@/ui/Page";
import { at, type Binding } from "../binding";
import { defaultSlot, type Payload, SLOT_LABELS, type Slot } from "../payload";
import { FlagInput, OptionInput, StringInput } from "./inputs";

interface DisplayProps<T> {
  view: Binding<T>;
  slot?: Binding<Slot | undefined>;
  isAlwaysClosable?: boolean;
  children?: ReactNode;
}

export function DisplayCard<T extends Payload>({ view, slot, isAlwaysClosable, children }: DisplayProps<T>): ReactNode {
  return (
    <Card title="Display">
      <div className="fields">
        {slot && (
          <OptionInput label="Position" {...slot} fallback={defaultSlot(view.value.kind)} options={SLOT_LABELS} />
        )}
        <StringInput label="Pages" {...at(view, "where")} placeholder="All pages" hint="A path such as /reports/*" />
      </div>
      {!isAlwaysClosable && <FlagInput label="Show a close button" {...at(view, "closable")} fallback />}
      {children}
    </Card>
  );
}
