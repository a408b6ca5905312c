/** The keys that an application reads only at its start, and which of them have other values since. */

import type { Entry } from "./protocol.js";

export class RestartKeys {
  readonly #patterns: readonly string[];
  readonly #expressions: RegExp[];
  #first: Map<string, string> | undefined;

  constructor(patterns: string | readonly string[] = []) {
    this.#patterns = [patterns].flat();
    this.#expressions = this.#patterns.map((pattern) => {
      const parts = pattern.split("*").map((part) => part.replace(/[\\^$.+?()[\]{}|]/g, "\\$&"));
      return new RegExp(`^${parts.join(".*")}([.[].*)?$`, "s");
    });
  }

  get isEmpty(): boolean {
    return !this.#patterns.length;
  }

  /** The first call is for the entries with which the application starts. */
  changed(entries: Entry[]): readonly string[] {
    const covered = entries.filter((entry) => this.#covers(entry));
    const now = new Map(covered.map(({ key, type, value }) => [key, `${type}:${value}`]));
    const first = (this.#first ??= now);
    const keys = [...new Set([...first.keys(), ...now.keys()])];
    return Object.freeze(keys.filter((key) => first.get(key) !== now.get(key)).sort());
  }

  /** Whether a pattern names the entry, a key above it, or a member of its document. */
  #covers({ key, type }: Entry): boolean {
    const isMember = (pattern: string): boolean => pattern.startsWith(`${key}.`) || pattern.startsWith(`${key}[`);
    if (["json", "yaml"].includes(type) && this.#patterns.some(isMember)) return true;
    return this.#expressions.some((expression) => expression.test(key));
  }
}
