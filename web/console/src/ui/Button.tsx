import { Button as BaseButton } from "@base-ui/react/button";
import { Copy, type LucideIcon } from "lucide-react";
import { type ComponentProps, type MouseEvent, type ReactNode, useState } from "react";

type ButtonProps = ComponentProps<"button"> & {
  variant?: "primary" | "danger" | "ghost";
  /** Whether users click it several times in quick succession, as they do to add items. */
  isRepeatable?: boolean;
};

/** The second click of a double click would repeat a request, or press the button that has taken the first one's place. */
function ignoreRepeatedClick(event: MouseEvent): void {
  if (event.detail < 2) return;
  event.preventDefault();
  event.stopPropagation();
}

/** A button. It keeps the focus while it is disabled, so that keyboard users do not lose their place. */
export function Button({ variant, isRepeatable, className = "", ...props }: ButtonProps): ReactNode {
  return (
    <BaseButton
      focusableWhenDisabled
      className={`button ${variant ?? ""} ${className}`}
      onClickCapture={isRepeatable ? undefined : ignoreRepeatedClick}
      {...props}
    />
  );
}

export function IconButton({
  icon: Icon,
  label,
  ...props
}: ButtonProps & { icon: LucideIcon; label: string }): ReactNode {
  return (
    <Button variant="ghost" className="icon" isRepeatable aria-label={label} title={label} {...props}>
      <Icon />
    </Button>
  );
}

/** A longer text may scroll, which needs the keyboard's focus. */
const UNSCROLLED_LENGTH_MAX = 200;

/** Shows `text` with a button that copies it. */
export function CopyableText({ text, label }: { text: string; label: string }): ReactNode {
  const [status, setStatus] = useState("");
  async function copy(): Promise<void> {
    try {
      await navigator.clipboard.writeText(text);
      setStatus("Copied.");
    } catch {
      // Browsers offer the clipboard only over HTTPS and on localhost.
      setStatus("Select the text and copy it manually.");
    }
  }
  return (
    <>
      <pre className="copyable" tabIndex={text.length > UNSCROLLED_LENGTH_MAX ? 0 : undefined}>
        {text}
      </pre>
      <div className="row">
        <Button onClick={copy}>
          <Copy /> {label}
        </Button>
        <span className="muted" role="status">
          {status}
        </span>
      </div>
    </>
  );
}
