// A grant, hook, policy or quota may name a namespace that is created later. More often, such a name is mistyped.

import { isWithin } from "../api/me";
import { namespaces } from "../api/namespaces";

/** A hook: warns of the first name that covers no namespace. An empty name and `*` cover all. */
export function useAbsenceWarning(...names: string[]): string | undefined {
  const all = namespaces.use();
  const absent = names.find((name) => name && name !== "*" && all?.every(({ path }) => !isWithin(path, name)));
  return absent && `The namespace ${absent} does not exist. Check the spelling.`;
}
