import type { ComponentChildren, RefObject, VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { type Cursor, useCursor } from "./cursor";
import { isPhone } from "./phone";

/** The height of a row in pixels, as `--row` in the style sheet. */
export const ROW = 34;
/** Rows beyond each edge. Tab reaches the next one, and scrolls to it. */
const MARGIN = 8;

export interface Window {
  ref: RefObject<HTMLDivElement | null>;
  onScroll: () => void;
  start: number;
  end: number;
}

/** A hook for an element that scrolls: the range of its rows that must be rendered. */
export function useWindow(length: number, height: number, reveal = -1): Window {
  const ref = useRef<HTMLDivElement>(null);
  const [first, setFirst] = useState(0);
  const onScroll = (): void => setFirst(Math.floor((ref.current?.scrollTop ?? 0) / height));
  useLayoutEffect(() => {
    const [element, top] = [ref.current, reveal * height];
    if (!element || reveal < 0) return;
    const isVisible = top >= element.scrollTop && top + 2 * height <= element.scrollTop + element.clientHeight;
    if (!isVisible) element.scrollTop = top - element.clientHeight / 3;
    onScroll();
  }, [reveal]);
  const visible = Math.ceil(Math.max(innerHeight, screen.height) / height);
  const start = Math.max(0, Math.min(first, length - visible) - MARGIN);
  return { ref, onScroll, start, end: Math.min(length, start + visible + 2 * MARGIN) };
}

export interface Column<T> {
  /** Empty for a column of buttons. */
  title: ComponentChildren;
  /** A CSS length. The columns without one share the rest. */
  width?: string;
  /** One line. More is cut. */
  cell: (row: T, index: number) => ComponentChildren;
  /** Hidden on a phone. */
  optional?: boolean;
}

interface Props<T> {
  label: string;
  columns: Column<T>[];
  rows: T[];
  keyOf: (row: T) => string;
  /** Like `added`, `changed`, `removed` or `selected`. */
  classOf?: (row: T) => string | undefined;
  /** The index of a row to scroll to. */
  reveal?: number;
  /** With it, the arrow keys move the focus. */
  cursor?: Cursor;
  /** In pixels, for rows of several lines. */
  height?: number;
}

const STACKED_LINE = 22;
const STACKED_PADDING = 12;

/** A table whose cells are the lines of one column on a phone, where names would be cut. Its buttons stay beside them. */
export function StackingTable<T>(props: Omit<Props<T>, "height">): VNode {
  if (!isPhone.use()) return <Table {...props} />;
  const lines = props.columns.filter(({ title, optional }) => title && !optional);
  const stacked: Column<T> = {
    title: lines.map(({ title }, index) => [index > 0 && " · ", title]),
    cell: (row, index) => lines.map(({ cell }) => <div class="clip">{cell(row, index)}</div>),
  };
  const buttons = props.columns.filter(({ title }) => !title);
  return <Table {...props} columns={[stacked, ...buttons]} height={lines.length * STACKED_LINE + STACKED_PADDING} />;
}

/** A table of any length. It renders only the visible rows. */
export function Table<T>({ label, columns, rows, keyOf, classOf, reveal, cursor, height = ROW }: Props<T>): VNode {
  const { ref, onScroll, start, end } = useWindow(rows.length, height, reveal);
  const handlers = useCursor(ref, rows.length, height, cursor);
  const optional = (column: Column<T>): string | undefined => (column.optional ? "optional" : undefined);
  return (
    <div
      class="table"
      ref={ref}
      onScroll={onScroll}
      tabIndex={0}
      role="region"
      aria-label={label}
      aria-keyshortcuts={cursor && "T"}
      {...handlers}
    >
      <table aria-rowcount={rows.length + 1}>
        <thead>
          <tr>
            {columns.map((column) => (
              <th scope="col" class={optional(column)} style={{ width: column.width }}>
                {column.title || <span class="hidden">Actions</span>}
              </th>
            ))}
          </tr>
        </thead>
        <tbody style={{ "--row": `${height}px` }}>
          <tr key="<" aria-hidden="true" style={{ height: `${start * height}px` }} />
          {rows.slice(start, end).map((row, at) => (
            <tr key={keyOf(row)} class={classOf?.(row)} aria-rowindex={start + at + 2}>
              {columns.map((column) => (
                <td class={optional(column)}>{column.cell(row, start + at)}</td>
              ))}
            </tr>
          ))}
          <tr key=">" aria-hidden="true" style={{ height: `${(rows.length - end) * height}px` }} />
        </tbody>
      </table>
    </div>
  );
}
