import { Button as BaseButton } from "@base-ui/react/button";
import { Copy, type LucideIcon } from "lucide-react";
import { type ComponentProps, type ReactNode, useState } from "react";

type ButtonProps = ComponentProps<"button"> & { variant?: "primary" | "danger" | "ghost" };

/** A button. It keeps the focus while it is disabled, so that keyboard users do not lose their place. */
export function Button({ variant, className = "", ...props }: ButtonProps): ReactNode {
  return <BaseButton focusableWhenDisabled className={`button ${variant ?? ""} ${className}`} {...props} />;
}

export function IconButton({
  icon: Icon,
  label,
  ...props
}: ButtonProps & { icon: LucideIcon; label: string }): ReactNode {
  return (
    <Button variant="ghost" className="icon" aria-label={label} title={label} {...props}>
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
