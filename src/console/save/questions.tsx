// Asks whether the strays of a plan are meant.

import type { VNode } from "preact";
import { Button } from "../ui/controls";
import { count, Notice } from "../ui/layout";
import type { Planning } from "./plan";

/** Further questions appear as these are answered. */
const SHOWN_MAX = 5;

export function Questions({ of: { questions, answer } }: { of: Planning }): VNode {
  const keys = questions.map(([key]) => key);
  return (
    <>
      {questions.slice(0, SHOWN_MAX).map(([key, { description }]) => (
        <Notice key={key} tone="warning">
          <span class="save-say" role="alert">
            The value of <code>{key}</code> {description}.
          </span>
          <Button onClick={() => answer([key], "remove")}>Remove it</Button>
          <Button onClick={() => answer([key], "keep")}>Keep it</Button>
        </Notice>
      ))}
      {keys.length > SHOWN_MAX && (
        <Notice tone="warning">
          <span class="save-say">{count(keys.length, "value")} have such characters.</span>
          <Button onClick={() => answer(keys, "remove")}>Remove all</Button>
          <Button onClick={() => answer(keys, "keep")}>Keep all</Button>
        </Notice>
      )}
    </>
  );
}
