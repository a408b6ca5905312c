// The overrides that a rename in a parent leaves under the old key.

import { descendantsOf } from "../api/environments";
import { keysText } from "./notes";
import type { Step } from "./plan";

/** A plan cuts its lists of reached namespaces at about a million names. Those of a smaller plan are complete. */
const NAMES_MAX = 500_000;

/**
 * The descendants that each delete does not reach, if the same namespace also gets a new key. A text or a file has no
 * other sign of a rename.
 */
export function overridesLeftBehind(steps: Step[]): Map<Step, string[]> {
  const found = new Map<Step, string[]>();
  for (const namespace of new Set(steps.filter(({ before }) => !before || before.from).map((step) => step.namespace))) {
    const descendants = descendantsOf(namespace);
    if (descendants.length * steps.length > NAMES_MAX) continue;
    for (const step of steps.filter((step) => step.deletes && step.namespace === namespace)) {
      const reached = new Set(step.reaches);
      const spared = descendants.filter((descendant) => !reached.has(descendant));
      if (spared.length > 0) found.set(step, spared);
    }
  }
  return found;
}

export function leftBehindText(namespaces: string[]): string {
  return `This key is overridden in ${keysText(namespaces)}. If you are renaming it, rename the overrides too. They do not apply to the new key.`;
}
