import type { VNode } from "preact";

const PATHS = {
  add: "M8 3v10M3 8h10",
  audit: "M4 2h8v12H4zM6 5h4M6 8h4M6 11h2",
  book: "M8 4.5C6.5 3 4.5 3 2 3v9.5c2.5 0 4.5 0 6 1.5 1.5-1.5 3.5-1.5 6-1.5V3c-2.5 0-4.5 0-6 1.5zM8 4.5V14",
  check: "M3 8.5l3.5 3.5L13 4.5",
  close: "M4 4l8 8M12 4l-8 8",
  cluster: "M6 2h4v3.5H6zM1.5 10.5h4V14h-4zM10.5 10.5h4V14h-4zM7 5.5l-3 5M9 5.5l3 5M5.5 12.2h5",
  compare: "M2 3h5v10H2zM9 3h5v10H9z",
  copy: "M6 6h7v8H6zM10 6V2.5H3V11h3",
  delete: "M3 4.5h10M6 4.5V2.5h4v2M4.5 4.5l.5 9h6l.5-9",
  down: "M4 6l4 4 4-4",
  edit: "M3 13l.7-3L11 2.7 13.3 5 6 12.3z",
  history: "M8 2a6 6 0 100 12A6 6 0 008 2zM8 4.5V8l2.5 1.5",
  home: "M2.5 7L8 2.5 13.5 7v6.5H10v-4H6v4H2.5z",
  hook: "M14 2L2 7l5 2 2 5zM14 2L7 9",
  key: "M5 8a3 3 0 100 6 3 3 0 000-6zM7.2 8.8L13.5 2.5M11 5l2 2",
  lock: "M3.5 7h9v7h-9zM5.5 7V4.5a2.5 2.5 0 015 0V7",
  menu: "M2 4h12M2 8h12M2 12h12",
  more: "M3 7.6v.8M8 7.6v.8M13 7.6v.8M2.6 8h.8M7.6 8h.8M12.6 8h.8",
  person: "M8 2.5a2.5 2.5 0 100 5 2.5 2.5 0 000-5zM3 13.5c0-2.2 2.2-3.8 5-3.8s5 1.6 5 3.8",
  policy: "M8 2l5 2v4c0 3-2 5-5 6-3-1-5-3-5-6V4z",
  quota: "M3.5 13V9M8 13V3M12.5 13V6",
  reveal: "M1.5 8S4 3.5 8 3.5 14.5 8 14.5 8 12 12.5 8 12.5 1.5 8 1.5 8zM8 6.5a1.5 1.5 0 100 3 1.5 1.5 0 000-3z",
  review: "M2 3h12v8H7l-3 3v-3H2zM5.5 7l2 2 3-3.5",
  right: "M6 4l4 4-4 4",
  search: "M7 2.5a4.5 4.5 0 100 9 4.5 4.5 0 000-9zM10.5 10.5L14 14",
  undo: "M6 3L3 6l3 3M3 6h6.5a3.5 3.5 0 010 7H6",
  warning: "M8 2l6.5 11.5h-13zM8 6.5v3M8 11.4v.2",
};

export type IconName = keyof typeof PATHS;

export function Icon({ name }: { name: IconName }): VNode {
  return (
    <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}
