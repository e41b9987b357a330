import type { ReactNode } from "react";
import { Card } from "@/ui/Page";
import { at, type Binding, optionalList } from "../binding";
import { defaultSlot, type Payload, SLOT_LABELS, type Slot } from "../payload";
import { ItemList } from "./ItemList";
import { FlagInput, NumberInput, OptionInput, StringInput } from "./inputs";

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
        <NumberInput
          label="Delay in seconds"
          {...at(view, "delay")}
          placeholder="None"
          hint="Counted while the user is on a matching page."
        />
      </div>
      <ItemList
        list={optionalList<string>(at(view, "except"))}
        noun="excluded page"
        layout="rows"
        canMove={false}
        add={{ "Excluded page": () => "" }}
      >
        {(page, index) => (
          <StringInput
            {...page}
            set={(pattern) => page.set(pattern ?? "")}
            label={`Excluded page ${index + 1}`}
            placeholder="/checkout/*"
          />
        )}
      </ItemList>
      {!isAlwaysClosable && <FlagInput label="Show a close button" {...at(view, "closable")} fallback />}
      {children}
    </Card>
  );
}
