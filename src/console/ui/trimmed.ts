/** The fields of a form without white space at their ends. In a name, a number or a reason, nobody means it. */
export function trimmed<T extends object>(fields: T): T {
  const pairs = Object.entries(fields).map(([name, it]: [string, unknown]) => [
    name,
    typeof it === "string" ? it.trim() : it,
  ]);
  return Object.fromEntries(pairs) as T;
}
