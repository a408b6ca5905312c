// Countdowns by the clock of the cluster.

import type { VNode } from "preact";
import { clusterNow } from "../../api/clock";
import { useNow } from "../../ui/layout";

export function localTime(time: string): string {
  return new Date(time).toLocaleString(undefined, { dateStyle: "medium", timeStyle: "long" });
}

/** The time, unless it has passed. */
export function upcoming(time?: string): string | undefined {
  return time && Date.parse(time) > clusterNow() ? time : undefined;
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
