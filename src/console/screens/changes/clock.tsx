// Countdowns by the clock of the cluster. That of the browser may be wrong.

import type { VNode } from "preact";
import { useNow } from "../../ui/layout";

let offsetMs = Date.now() - performance.now();

export function setClock(headers: Headers): void {
  // The header has whole seconds. Following each one would make a countdown jump.
  const seen = Date.parse(headers.get("Date") ?? "") + 500 - performance.now();
  if (Math.abs(seen - offsetMs) > 1500) offsetMs = seen;
}

export function clusterNow(): number {
  return performance.now() + offsetMs;
}

export function localTime(time: string): string {
  return new Date(time).toLocaleString(undefined, { dateStyle: "medium", timeStyle: "long" });
}

/** Like "in 9:58", "in 1:00:00" or "in 2 d 3:00:00". */
export function Countdown({ to }: { to: string }): VNode {
  useNow(250);
  const left = Math.ceil((Date.parse(to) - clusterNow()) / 1000);
  const days = Math.floor(left / 86_400);
  const clock = new Date((left % 86_400) * 1000).toISOString().slice(11, 19);
  const text = days > 0 ? `${days} d ${clock.replace(/^0/, "")}` : clock.replace(/^(00:)?0?/, "");
  return (
    <strong role="timer" class="changes-timer">
      {left > 0 ? `in ${text}` : "now"}
    </strong>
  );
}
