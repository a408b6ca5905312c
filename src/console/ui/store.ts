import { useLayoutEffect, useReducer } from "preact/hooks";

/** A value that several components share. */
export class Store<T> {
  private readonly listeners = new Set<() => void>();

  constructor(private value: T) {}

  get(): T {
    return this.value;
  }

  set(value: T): void {
    this.value = value;
    this.listeners.forEach((listener) => listener());
  }

  /** A hook: returns the value, and renders the component again when it changes. */
  use(): T {
    const [, render] = useReducer<number, void>((count) => count + 1, 0);
    const seen = this.value;
    useLayoutEffect(() => {
      this.listeners.add(render);
      if (seen !== this.value) render();
      return () => void this.listeners.delete(render);
    }, [this]);
    return seen;
  }
}
