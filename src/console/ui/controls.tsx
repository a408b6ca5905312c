// Buttons and fields.

import type { ComponentChildren, VNode } from "preact";
import { useId, useLayoutEffect, useState } from "preact/hooks";
import { namespaces } from "../api/namespaces";
import { Icon, type IconName } from "./icon";
import { toast } from "./toast";
import { isCommand, isTyped } from "./typing";

interface ButtonProps {
  children?: ComponentChildren;
  kind?: "primary" | "danger" | "quiet";
  icon?: IconName;
  /** The name of a button without text. */
  label?: string;
  /** Why it cannot be used, like the result of `lacks`. It keeps the focus, and a click shows the reason. */
  whyNot?: string;
  busy?: boolean;
  submit?: boolean;
  /** Only a click or Ctrl+Enter presses a button that writes, and no typing. It defaults to `submit`. */
  writes?: boolean;
  /** Tells the dialog which button has submitted it. */
  name?: string;
  autofocus?: boolean;
  /** The keys that press it, like `Control+Enter`. */
  shortcut?: string;
  onClick?: () => void;
}

export function Button(props: ButtonProps): VNode {
  const { children, kind, icon, label, whyNot, busy, submit, writes = submit, onClick } = props;
  const click = (event: MouseEvent): void => {
    const name = label ?? (event.currentTarget as HTMLElement).textContent;
    const refusal = whyNot || (writes && isTyped(event) ? `Press Ctrl+Enter, or click "${name}".` : undefined);
    if (!refusal && !busy) return onClick?.();
    event.preventDefault();
    if (refusal) toast(refusal);
  };
  const press = (event: KeyboardEvent): void => {
    if (event.key !== "Enter" || !isCommand(event)) return;
    event.preventDefault();
    if (!event.repeat) (event.currentTarget as HTMLElement).click();
  };
  return (
    <button
      type={submit ? "submit" : "button"}
      class={`button ${kind ?? ""} ${children === undefined ? "square" : ""}`}
      name={props.name}
      aria-label={label}
      aria-disabled={Boolean(whyNot || busy)}
      aria-busy={busy}
      aria-keyshortcuts={props.shortcut}
      autofocus={props.autofocus}
      title={whyNot ?? label}
      onClick={click}
      onKeyDown={writes ? press : undefined}
    >
      {icon && <Icon name={icon} />}
      {children}
    </button>
  );
}

export function CopyButton({ text, label = "Copy" }: { text: string; label?: string }): VNode {
  const copy = async (): Promise<void> => {
    try {
      await navigator.clipboard.writeText(text);
      toast("Copied.");
    } catch {
      toast("The browser does not allow copying here. Select the text instead.");
    }
  };
  return <Button kind="quiet" icon="copy" label={label} onClick={() => void copy()} />;
}

interface FieldProps {
  label: string;
  value: string;
  onInput: (value: string) => void;
  hint?: string;
  /** Shown instead of the hint, for a value that is valid but probably not meant. */
  warning?: string;
  /** Shown instead of the hint and the warning. */
  problem?: string;
  type?: "text" | "password" | "number" | "search" | "datetime-local" | "multiline";
  /** With these, it is a selection. Each has a value and a title. */
  options?: (readonly [string, string])[];
  suggestions?: string[];
  placeholder?: string;
  required?: boolean;
  autofocus?: boolean;
  /** Hides the label, for a toolbar. */
  compact?: boolean;
  /** The key that focuses it. */
  shortcut?: string;
}

function warnOfLines({ clipboardData }: ClipboardEvent): void {
  const hasLines = clipboardData?.getData("text/plain").trim().includes("\n");
  if (hasLines) toast("This field has one line. The pasted lines were joined with spaces.");
}

export function Field(props: FieldProps): VNode {
  const { label, value, onInput, hint, warning, type = "text", options, suggestions, compact } = props;
  // A date without a time has the empty value, and the browser sends no input event for it.
  const [isPartial, setPartial] = useState(false);
  const checkPartial = (event: Event): void => setPartial((event.currentTarget as HTMLInputElement).validity.badInput);
  const problem = isPartial && !value ? "Enter both the date and the time." : props.problem;
  const [id, note] = [useId(), problem ?? warning ?? hint];
  // The browser ignores `autofocus` in a dialog that is already open.
  useLayoutEffect(() => void (props.autofocus && document.getElementById(id)?.focus()), []);
  const shared = {
    id,
    value,
    required: props.required,
    autofocus: props.autofocus,
    "aria-keyshortcuts": props.shortcut,
    "aria-invalid": problem !== undefined,
    "aria-describedby": note && `${id}-note`,
    onInput: (event: Event) => onInput((event.currentTarget as HTMLInputElement).value),
  };
  const typed = { ...shared, placeholder: props.placeholder ?? (compact ? label : undefined), spellcheck: false };
  return (
    <div class="field">
      <label for={id} class={compact ? "hidden" : undefined}>
        {label}
      </label>
      {options ? (
        <select {...shared}>
          {options.map(([value, title]) => (
            <option value={value}>{title}</option>
          ))}
        </select>
      ) : type === "multiline" ? (
        <textarea {...typed} rows={3} />
      ) : (
        <input
          {...typed}
          {...({ type } as object)}
          autocomplete="off"
          onPaste={warnOfLines}
          {...(type === "datetime-local" && { onKeyUp: checkPartial, onBlur: checkPartial })}
          list={suggestions && `${id}-list`}
        />
      )}
      {suggestions && (
        <datalist id={`${id}-list`}>
          {suggestions.map((value) => (
            <option value={value} />
          ))}
        </datalist>
      )}
      {note && (
        <small id={`${id}-note`} class={problem ? "problem" : warning ? "caution" : "muted"}>
          {note}
        </small>
      )}
    </div>
  );
}

/** A field that suggests the names of namespaces. */
export function NamespaceField(props: Omit<FieldProps, "suggestions">): VNode {
  const matching = (namespaces.use() ?? []).filter(({ path }) => path.includes(props.value));
  return <Field {...props} suggestions={matching.slice(0, 50).map(({ path }) => path)} />;
}

export function Checkbox(props: { label: string; checked: boolean; onInput: (checked: boolean) => void }): VNode {
  return (
    <label class="checkbox">
      <input type="checkbox" checked={props.checked} onInput={(event) => props.onInput(event.currentTarget.checked)} />
      {props.label}
    </label>
  );
}

/** A hook for the fields of a form: `<Field label="Name" {...bind("name")} />`. */
export function useForm<T extends object>(initial: T): Form<T> {
  const [values, setValues] = useState(initial);
  const set = (changes: Partial<T>): void => setValues((old) => ({ ...old, ...changes }));
  return {
    values,
    set,
    bind: (name) => ({ value: values[name], onInput: (value) => set({ [name]: value } as unknown as Partial<T>) }),
  };
}

export interface Form<T> {
  values: T;
  set: (changes: Partial<T>) => void;
  bind: <K extends keyof T>(name: K) => { value: T[K]; onInput: (value: T[K]) => void };
}
