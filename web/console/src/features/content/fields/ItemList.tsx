import { ArrowDown, ArrowUp, Copy, Plus, Trash2 } from "lucide-react";
import { type ReactNode, useContext, useRef } from "react";
import { flushSync } from "react-dom";
import { Button, IconButton } from "@/ui/Button";
import { useUndo } from "@/ui/useUndo";
import { type Binding, itemsOf } from "../binding";
import { ContentContext } from "./context";

export interface ItemListProps<T> {
  list: Binding<T[]>;
  /** The name of an item in labels, as in "Remove choice 2". */
  noun: string;
  min?: number;
  max?: number;
  /** Functions that create an item, by the label of their button. */
  add: Record<string, () => NoInfer<T>>;
  /** Selects the items that stay at the end of the list when another is added. */
  staysLast?: (item: T) => boolean;
  /** Returns the copy of an item and its position. Without it, items cannot be duplicated. */
  copy?: (item: T) => { item: T; index: number };
  isLocked?: boolean;
  canMove?: boolean;
  layout?: "rows" | "boxes" | "cards";
  children: (item: Binding<T>, index: number) => ReactNode;
}

const FIRST_FIELD = "input, select";

/** A list whose items can be added, moved, removed and restored. The focus follows each change. */
export function ItemList<T>(props: ItemListProps<T>): ReactNode {
  const { list, noun, min = 0, max = 20, add, copy, canMove = true, layout = "boxes", children } = props;
  const { isVariant } = useContext(ContentContext);
  const isLocked = props.isLocked || (isVariant && !/\.(next|except)$/.test(list.path));
  const items = list.value;
  const root = useRef<HTMLDivElement>(null);
  const undo = useUndo<{ item: T; index: number }>(
    ({ item, index }) => change(items.toSpliced(index, 0, item), Math.min(index, items.length), FIRST_FIELD),
    () => items.length >= max && `To restore it, there must be fewer than ${max} ${noun}s.`,
  );

  function change(next: T[], focusIndex: number, selector: string): void {
    flushSync(() => list.set(next));
    const item = root.current?.querySelectorAll(":scope > fieldset")[focusIndex];
    item?.querySelector(":scope > details")?.setAttribute("open", "");
    (item?.querySelector<HTMLElement>(selector) ?? root.current?.querySelector("button"))?.focus();
  }
  function insert({
    item,
    index = items.findLastIndex((other) => !props.staysLast?.(other)) + 1,
  }: {
    item: T;
    index?: number;
  }): void {
    change(items.toSpliced(index, 0, item), index, FIRST_FIELD);
  }
  function remove(item: T, index: number): void {
    undo.remember(`${noun} ${index + 1}`, { item, index });
    change(items.toSpliced(index, 1), Math.min(index, items.length - 2), FIRST_FIELD);
  }
  function moveButton(item: T, index: number, direction: "up" | "down"): ReactNode {
    const target = direction === "up" ? index - 1 : index + 1;
    const moved = items.toSpliced(index, 1).toSpliced(target, 0, item);
    return (
      <IconButton
        name={direction}
        icon={direction === "up" ? ArrowUp : ArrowDown}
        label={`Move ${noun} ${index + 1} ${direction}`}
        disabled={target < 0 || target === items.length}
        onClick={() => change(moved, target, `:scope > .content-actions [name=${direction}]`)}
      />
    );
  }

  return (
    <div ref={root} className={`stack content-list content-${layout}`} data-path={list.path} tabIndex={-1}>
      {itemsOf(list).map((item, index) => (
        <fieldset key={item.path} aria-label={`${noun} ${index + 1}`}>
          {children(item, index)}
          {!isLocked && (
            <div className="content-actions">
              {canMove && moveButton(item.value, index, "up")}
              {canMove && moveButton(item.value, index, "down")}
              {copy && (
                <IconButton
                  icon={Copy}
                  label={`Duplicate ${noun} ${index + 1}`}
                  disabled={items.length >= max}
                  onClick={() => insert(copy(item.value))}
                />
              )}
              <IconButton
                icon={Trash2}
                label={`Remove ${noun} ${index + 1}`}
                disabled={items.length <= min}
                onClick={() => remove(item.value, index)}
              />
            </div>
          )}
        </fieldset>
      ))}
      {!isLocked && items.length < max && (
        <div className="row">
          {Object.entries(add).map(([label, create]) => (
            <Button key={label} isRepeatable onClick={() => insert({ item: create() })}>
              <Plus /> <span className="visually-hidden">Add</span> {label}
            </Button>
          ))}
        </div>
      )}
      {!isLocked && undo.notice}
    </div>
  );
}
