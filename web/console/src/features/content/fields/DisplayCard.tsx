import type { ReactNode } from "react";
import { OptionalCard } from "@/ui/Optional";
import { at, type Binding, optionalList } from "../binding";
import { defaultSlot, type Payload, SLOT_LABELS, type Slot } from "../payload";
import { ItemList } from "./ItemList";
import { FlagInput, NumberInput, OptionInput, StringInput } from "./inputs";

const FIELDS = ["slot", "where", "except", "delay", "closable", "push", "record_page"];

interface DisplayProps<T> {
  view: Binding<T>;
  slot?: Binding<Slot | undefined>;
  isAlwaysClosable?: boolean;
  /** Whether a setting in `children` that is outside the payload differs from its default. */
  isSet?: boolean;
  children?: ReactNode;
}

export function DisplayCard<T extends Payload>({
  view,
  slot,
  isAlwaysClosable,
  isSet,
  children,
}: DisplayProps<T>): ReactNode {
  return (
    <OptionalCard title="Display" isSet={isSet || FIELDS.some((name) => name in view.value)}>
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
    </OptionalCard>
  );
}
