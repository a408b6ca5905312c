// Forms that keep what was typed while they are closed. A reload loses it.

import { useLayoutEffect } from "preact/hooks";
import { me } from "../api/me";
import { type Form, useForm } from "./controls";

const unsent = new Map<string, object>();

const keyOf = (name: string): string => `${me.get().principal} ${name}`;

/** A hook like `useForm`. It starts with the last values of the form with this name. */
export function useUnsent<T extends object>(name: string, initial: T): Form<T> {
  const form = useForm({ ...initial, ...unsent.get(keyOf(name)) });
  useLayoutEffect(() => void unsent.set(keyOf(name), form.values), [form.values]);
  return form;
}

export function forgetUnsent(name: string): void {
  unsent.delete(keyOf(name));
}
