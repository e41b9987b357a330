import { type ComponentProps, type ReactNode, useSyncExternalStore } from "react";
import { Table } from "./Table";

const phone = matchMedia("(max-width: 640px)");

function subscribe(onChange: () => void): () => void {
  phone.addEventListener("change", onChange);
  return () => phone.removeEventListener("change", onChange);
}

/** A table that shows one card per row on a phone. */
export function CardTable<Row>(props: ComponentProps<typeof Table<Row>>): ReactNode {
  const isPhone = useSyncExternalStore(subscribe, () => phone.matches);
  if (!isPhone || props.rows.length === 0) return <Table {...props} />;
  const columns = props.columns.filter((column) => column !== false);
  return (
    <ol className="table-cards" aria-label={props.label}>
      {props.rows.map((row, position) => (
        <li key={props.rowKey(row, position)}>
          <dl>
            {columns.map(({ header, cell, isNumeric }, index) => {
              const content = cell(row);
              if (!content && content !== 0) return null;
              return (
                // biome-ignore lint/suspicious/noArrayIndexKey: headers can repeat, and a cell has no state
                <div key={index} className={isNumeric ? "numeric" : undefined}>
                  <dt className="muted small">{header}</dt>
                  <dd>{content}</dd>
                </div>
              );
            })}
          </dl>
        </li>
      ))}
    </ol>
  );
}
