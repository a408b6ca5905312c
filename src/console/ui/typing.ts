// Tells ordinary typing from commands. Typing includes Enter, Tab and Space, and must never write to the cluster.

/** Whether Ctrl or Cmd is held. Windows reports AltGr as Ctrl and Alt. */
export function isCommand(event: KeyboardEvent): boolean {
  return (event.ctrlKey || event.metaKey) && !event.altKey && !event.getModifierState("AltGraph");
}

/** The text that a key types, if any. It is empty for Backspace, and for a key that begins a composition. */
export function typedBy(event: KeyboardEvent): string | undefined {
  if (isCommand(event) || event.metaKey) return undefined;
  // These belong to the menus of the browser. With Option, a Mac reports the resulting character.
  if (event.altKey && !event.ctrlKey && /^[a-z\d]$/i.test(event.key)) return undefined;
  if (["Backspace", "Dead", "Process"].includes(event.key)) return "";
  return [...event.key].length === 1 ? event.key : undefined;
}

/** The typing that the browser is handling. It clicks a button in the same task as the event that causes that. */
let current: Event | undefined;

function record(event: Event): void {
  current = event instanceof KeyboardEvent && isCommand(event) ? undefined : event;
  setTimeout(() => {
    if (current === event) current = undefined;
  });
}

for (const type of ["keydown", "keypress", "keyup", "beforeinput"]) addEventListener(type, record, true);

/** Whether a click comes from Enter or Space on the button, or from Enter in its form. That of a screen reader does not. */
export function isTyped(click: MouseEvent): boolean {
  return click.detail === 0 && current !== undefined;
}
