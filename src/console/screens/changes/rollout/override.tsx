// The reason with which an admin leaves out stages that a policy requires.

import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { Query } from "../../../api/client";
import { lacks } from "../../../api/me";
import { Field } from "../../../ui/controls";
import { Notice } from "../../../ui/layout";
import type { Change } from "../steps";

/** A hook. `exception` says when the step needs no override. The cluster decides that, so the field is optional. */
export function useOverride(change: Change, exception: string): { query: Query; field?: VNode } {
  const [typed, setTyped] = useState("");
  if (!change.rolloutRequired) return { query: {} };
  const rule = `A policy requires the stages. This needs the override of its admin, unless ${exception}.`;
  const field = lacks("admin") ? (
    <Notice>{rule}</Notice>
  ) : (
    <Field
      label="Reason for the override"
      hint={`${rule} The audit log records the reason.`}
      value={typed}
      onInput={setTyped}
    />
  );
  return { query: { override: typed.trim() || undefined }, field };
}
