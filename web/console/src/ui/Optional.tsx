// Settings that most users leave alone. They are collapsed while they have their defaults.

import { type ReactNode, useLayoutEffect, useRef } from "react";

interface OptionalProps {
  title: ReactNode;
  description?: ReactNode;
  /** Opens the section if it is truthy. Only the user closes it, so that clearing a field does not hide the field. */
  isSet: unknown;
  children?: ReactNode;
}

export function Optional({ title, description, isSet, children }: OptionalProps): ReactNode {
  const details = useRef<HTMLDetailsElement>(null);
  const opens = Boolean(isSet);
  useLayoutEffect(() => {
    if (opens && details.current) details.current.open = true;
  }, [opens]);
  return (
    <details ref={details}>
      <summary>{title}</summary>
      <div className="stack">
        {description && <p className="muted">{description}</p>}
        {children}
      </div>
    </details>
  );
}

/** A region with an `h2`, like `Card`. */
export function OptionalCard({ title, ...props }: OptionalProps & { title: string }): ReactNode {
  return (
    <section className="card optional" aria-label={title}>
      <Optional title={<h2>{title}</h2>} {...props} />
    </section>
  );
}
