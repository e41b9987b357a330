import type { UseQueryResult } from "@tanstack/react-query";
import { type ReactNode, useEffect, useId } from "react";
import { ErrorNotice } from "./Notice";

interface SectionProps {
  title: string;
  description?: ReactNode;
  actions?: ReactNode;
  children?: ReactNode;
}

/** A page with its `h1`. It also sets the document's title. */
export function Page({ title, description, actions, children }: SectionProps): ReactNode {
  useEffect(() => {
    document.title = `${title} · Engage`;
  }, [title]);
  return (
    <div className="page">
      <Heading description={description} actions={actions}>
        <h1>{title}</h1>
      </Heading>
      {children}
    </div>
  );
}

type CardProps = SectionProps & { className?: string };

/** A region with an `h2`. Its title must be unique on the page. */
export function Card({ title, description, actions, className, children }: CardProps): ReactNode {
  const id = useId();
  return (
    <section className={className ? `card stack ${className}` : "card stack"} aria-labelledby={id}>
      <Heading description={description} actions={actions}>
        <h2 id={id}>{title}</h2>
      </Heading>
      {children}
    </section>
  );
}

function Heading({ description, actions, children }: Omit<SectionProps, "title">): ReactNode {
  return (
    <div className="heading">
      <div>
        {children}
        {description && <div className="muted">{description}</div>}
      </div>
      {actions && <div className="row">{actions}</div>}
    </div>
  );
}

export function Loading(): ReactNode {
  return (
    <p className="empty" role="status">
      Loading…
    </p>
  );
}

/** Renders a query's data. If a refresh fails, the previous data stays below the error. */
export function Loaded<T>({
  query,
  children,
}: {
  query: UseQueryResult<T>;
  children: (data: T) => ReactNode;
}): ReactNode {
  return (
    <>
      <ErrorNotice error={query.error} />
      {query.data === undefined ? !query.error && <Loading /> : children(query.data)}
    </>
  );
}

/** A list of labelled values. Entries that are null, undefined or false are left out. */
export function Facts({ items }: { items: Record<string, ReactNode> }): ReactNode {
  const entries = Object.entries(items).filter(([, value]) => value !== null && value !== undefined && value !== false);
  return (
    <dl className="facts">
      {entries.map(([label, value]) => (
        <div key={label}>
          <dt>{label}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

/** A headline number. Put several in an element with the class `stats`. */
export function Stat({ label, value, children }: { label: string; value: ReactNode; children?: ReactNode }): ReactNode {
  return (
    <figure className="card stat" aria-label={label}>
      <figcaption className="muted">{label}</figcaption>
      <strong>{value}</strong>
      {children && <div className="muted small">{children}</div>}
    </figure>
  );
}
