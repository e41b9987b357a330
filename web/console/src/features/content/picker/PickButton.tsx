import { Crosshair } from "lucide-react";
import { type ReactNode, useState } from "react";
import { Button } from "@/ui/Button";
import type { Binding } from "../binding";
import type { Stop } from "../payload";
import { PickerDialog } from "./PickerDialog";

export function PickButton({ stop }: { stop: Binding<Stop> }): ReactNode {
  const [isOpen, setOpen] = useState(false);
  return (
    <div className="row">
      <Button onClick={() => setOpen(true)}>
        <Crosshair /> Pick element
      </Button>
      {isOpen && <PickerDialog stop={stop} onClose={() => setOpen(false)} />}
    </div>
  );
}
