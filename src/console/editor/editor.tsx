import type { VNode } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { submitAround } from "../ui/dialog";
import { Failure, useLoad } from "../ui/load";
import { typedBy } from "../ui/typing";
import { loaded, loadEditor } from "./load";
import "./style.css";
import type { Problem, Selected, Settings, TextView } from "./view";

interface Props extends Settings {
  onInput?: (value: string) => void;
  /** JSON Schemas for the value. */
  schemas?: unknown[];
  /** Further errors to mark. */
  problems?: Problem[];
  onProblems?: (messages: string[]) => void;
  tall?: boolean;
  /** Takes the focus, with this selection. */
  autofocus?: Selected;
}

const PROBLEMS_SHOWN = 5;

/** Focuses the editor in the form of this field. */
export function focusEditor({ form }: HTMLInputElement): void {
  form?.querySelector(".editor")?.shadowRoot?.querySelector<HTMLElement>("[role=textbox]")?.focus();
}

/** An editor that marks errors in place, and keeps the line ends of the value. */
export function Editor(props: Props): VNode {
  const { value, language, schemas = [], problems = [] } = props;
  const [host, latest] = [useRef<HTMLDivElement>(null), useRef(props)];
  const chunk = useLoad(loadEditor, []);
  const [view, setView] = useState<TextView>();
  const [found, setFound] = useState<Problem[]>([]);
  latest.current = props;
  useLayoutEffect(() => {
    if (!loaded || !host.current) return;
    const view = new loaded.TextView(
      host.current,
      (value) => latest.current.onInput?.(value),
      () => submitAround(host.current),
    );
    setView(view);
    return () => view.destroy();
  }, [loaded]);
  useLayoutEffect(() => view?.show(props));
  // The host holds the focus while the editor loads, and continues a value that was begun in a table.
  const onKeyDown = (event: KeyboardEvent): void => {
    const typed = typedBy(event);
    if (typed === undefined || props.autofocus !== "end") return;
    event.preventDefault();
    props.onInput?.(event.key === "Backspace" ? value.replace(/.$/su, "") : value + typed);
  };
  const holder = props.autofocus && !view ? { autofocus: true, tabIndex: -1, onKeyDown } : {};
  useLayoutEffect(() => {
    const hasMoved = document.activeElement?.matches("dialog :is(input, select, textarea)");
    if (props.autofocus && !hasMoved) view?.focus(props.autofocus);
  }, [view]);
  useEffect(() => {
    if (!view) return;
    const timer = setTimeout(() => {
      const found = view.mark(schemas, problems);
      setFound(found);
      latest.current.onProblems?.(found.map(({ message }) => message));
    }, 200);
    return () => clearTimeout(timer);
  }, [view, value, language, JSON.stringify([schemas, problems])]);
  return (
    <div class="field">
      <Failure error={chunk.error} retry={chunk.reload} />
      <div ref={host} class={`editor ${props.tall ? "tall" : ""}`} aria-busy={!view} {...holder} />
      <div class="problem" role="status">
        {found.slice(0, PROBLEMS_SHOWN).map(({ line, message }) => (
          <div>{`Line ${line}: ${message}`}</div>
        ))}
        {found.length > PROBLEMS_SHOWN && "More errors are marked in the text."}
      </div>
    </div>
  );
}
