// The fields for what a policy checks besides its schemas.

import type { VNode } from "preact";
import type { Schemas } from "../../api/client";
import { Checkbox, Field, useForm } from "../../ui/controls";
import { keyProblem } from "../entries/fields";

export type CheckSettings = Pick<Schemas["SetPolicyRequest"], "required" | "checkFormats" | "spring">;

interface Checks {
  /** Only the edited members. The node keeps the others. */
  edited: CheckSettings;
  problem?: string;
  fields: VNode;
}

/** A hook. */
export function useChecks({ required = [], checkFormats = false, spring = true }: CheckSettings = {}): Checks {
  const initial = { required: required.join("\n"), checkFormats, spring };
  const { values, set, bind } = useForm(initial);
  const lines = values.required.split("\n").map((line) => (required.includes(line) ? line : line.trim()));
  const keys = [...new Set(lines.filter(Boolean))];
  const invalid = keys.find((key) => !required.includes(key) && keyProblem(key));
  const problem = invalid && `${invalid}: ${keyProblem(invalid)}`;
  const edited: CheckSettings = {};
  if (values.required !== initial.required) edited.required = keys;
  if (values.checkFormats !== checkFormats) edited.checkFormats = values.checkFormats;
  if (values.spring !== spring) edited.spring = values.spring;
  const fields = (
    <>
      <Field
        label="Required keys"
        type="multiline"
        hint="One key per line, without patterns. No namespace may lose one, unless it then inherits it."
        problem={problem}
        {...bind("required")}
      />
      <Checkbox
        label="Check formats: the keyword format of a schema refuses values"
        checked={values.checkFormats}
        onInput={(checkFormats) => set({ checkFormats })}
      />
      <Checkbox
        label="No application reads this with Spring: allow writes to its less protected sources"
        checked={!values.spring}
        onInput={(isUnused) => set({ spring: !isUnused })}
      />
    </>
  );
  return { edited, problem, fields };
}
