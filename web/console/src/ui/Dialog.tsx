import { Dialog as BaseDialog } from "@base-ui/react/dialog";
import type { ReactNode, SyntheticEvent } from "react";
import { Button } from "./Button";
import { ErrorNotice } from "./Notice";

interface DialogProps {
  title: string;
  onClose: () => void;
  /** Runs before `onClose` if the user presses Cancel, but not if they press Escape. */
  onCancel?: () => void;
  /** The main button. Without it, the dialog only has Close. */
  action?: { label: string; run: () => void; isDangerous?: boolean; isDisabled?: boolean };
  /** The action's request. The dialog shows its error, and stays open while it is pending. */
  mutation?: { isPending: boolean; isSuccess?: boolean; error: Error | null };
  /** Further buttons, placed before the main one. */
  buttons?: ReactNode;
  isWide?: boolean;
  children: ReactNode;
}

/** A modal form that is open while it is mounted. */
export function Dialog(props: DialogProps): ReactNode {
  const { title, onClose, onCancel, action, mutation, buttons, isWide, children } = props;
  const isPending = mutation?.isPending ?? false;
  const isBlocked = isPending || action?.isDisabled;
  function submit(event: SyntheticEvent): void {
    event.preventDefault();
    event.stopPropagation();
    if (!isBlocked) action?.run();
  }
  function cancel(): void {
    onCancel?.();
    onClose();
  }
  return (
    <BaseDialog.Root open disablePointerDismissal onOpenChange={() => isPending || onClose()}>
      <BaseDialog.Portal>
        <BaseDialog.Backdrop className="backdrop" />
        <BaseDialog.Popup className={`card dialog ${isWide ? "wide" : ""}`}>
          <form className="stack" onSubmit={submit}>
            <BaseDialog.Title>{title}</BaseDialog.Title>
            {children}
            <ErrorNotice error={mutation?.error ?? null} isWrite />
            <div className="row end">
              <Button disabled={isPending} onClick={cancel}>
                {action && !mutation?.isSuccess ? "Cancel" : "Close"}
              </Button>
              {buttons}
              {action && (
                <Button type="submit" variant={action.isDangerous ? "danger" : "primary"} disabled={isBlocked}>
                  {action.label}
                </Button>
              )}
            </div>
          </form>
        </BaseDialog.Popup>
      </BaseDialog.Portal>
    </BaseDialog.Root>
  );
}
