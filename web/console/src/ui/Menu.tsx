import { Menu as BaseMenu } from "@base-ui/react/menu";
import { ChevronDown } from "lucide-react";
import type { ReactNode } from "react";

export interface MenuItem {
  label: string;
  run: () => void;
  isDangerous?: boolean;
}

/** A button that opens a list of actions. Items that are false are left out. */
export function Menu({ label, items }: { label: ReactNode; items: (MenuItem | false)[] }): ReactNode {
  return (
    <BaseMenu.Root>
      <BaseMenu.Trigger className="button">
        {label} <ChevronDown />
      </BaseMenu.Trigger>
      <BaseMenu.Portal container={document.getElementById("main")}>
        <BaseMenu.Positioner className="positioner" sideOffset={4} align="end">
          <BaseMenu.Popup className="popup">
            {items
              .filter((item) => item !== false)
              .map(({ label, run, isDangerous }) => (
                <BaseMenu.Item key={label} className={isDangerous ? "item text-danger" : "item"} onClick={run}>
                  {label}
                </BaseMenu.Item>
              ))}
          </BaseMenu.Popup>
        </BaseMenu.Positioner>
      </BaseMenu.Portal>
    </BaseMenu.Root>
  );
}
