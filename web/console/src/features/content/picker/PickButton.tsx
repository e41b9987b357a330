import { Crosshair } from "lucide-react";
import { type ReactNode, useState } from "react";
import { Button } from "@/ui/Button";
import { PickerDialog } from "./PickerDialog";
import type { StopPosition } from "./usePickResult";

export function PickButton(position: StopPosition): ReactNode {
  const [isOpen, setOpen] = useState(false);
  return (
    <div className="row">
      <Button onClick={() => setOpen(true)}>
        <Crosshair /> Pick element
      </Button>
      <span className="muted small">You can pick the following stops in the same walk through your app.</span>
      {isOpen && <PickerDialog {...position} onClose={() => setOpen(false)} />}
    </div>
  );
}
