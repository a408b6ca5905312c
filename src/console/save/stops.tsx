// The warnings that stop a write until the user accepts them. The node says which ones do.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { Checkbox } from "../ui/controls";
import { Notice } from "../ui/layout";
import { keysText } from "./notes";
import type { Note } from "./plan";

export interface Stops {
  /** Whether the user has accepted each of these warnings that stops. */
  allows: (warnings: Note[]) => boolean;
  whyNot?: string;
  /** The checkbox. Missing if no warning stops. */
  field?: VNode;
}

function idOf({ kind, namespace, key, message }: Note): string {
  return JSON.stringify([kind, namespace, key, message]);
}

/** A hook. The user accepts only the warnings on the screen, so a new one stops again. */
export function useStops(warnings: Note[] = []): Stops {
  const [accepted, setAccepted] = useState(new Set<string>());
  const allows = (notes: Note[]): boolean => notes.every((note) => !note.stops || accepted.has(idOf(note)));
  const stopping = warnings.filter(({ stops }) => stops);
  if (stopping.length === 0) return { allows };
  const keys = [...new Set(stopping.flatMap(({ key }) => key ?? []))];
  const subject = stopping.length === 1 ? "the warning" : "the warnings";
  const field = (
    <Notice tone="danger">
      <Checkbox
        label={`Accept ${subject}${keys.length > 0 ? ` about ${keysText(keys)}` : ""}`}
        checked={allows(stopping)}
        onInput={(isAccepted) => setAccepted(new Set(isAccepted ? stopping.map(idOf) : []))}
      />
    </Notice>
  );
  return { allows, field, whyNot: allows(stopping) ? undefined : `Correct the cause, or accept ${subject}.` };
}
