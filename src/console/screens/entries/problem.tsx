// What is wrong with an unsaved value. The dry run of the preview has the last word.

import type { VNode } from "preact";
import { loadEditor } from "../../editor/load";
import type { Content } from "../../save/edit";
import { useLoad } from "../../ui/load";
import { valueProblem } from "./fields";

/** Secrets are left out, because the message of a schema can quote the value. */
export async function problemOf(content: Content | undefined, schemas: unknown[]): Promise<string | undefined> {
  if (content?.value === undefined || content.secret) return undefined;
  const problem = valueProblem(content);
  if (problem || schemas.length === 0) return problem;
  return (await loadEditor()).violationsOf(content, schemas)[0];
}

/** A line below the value in a cell. Shows nothing for a valid value. */
export function Problem({ content, schemas }: { content: Content; schemas: unknown[] }): VNode | null {
  const problem = useLoad(() => problemOf(content, schemas), [content, JSON.stringify(schemas)]).data;
  if (!problem) return null;
  return (
    <span class="entries-note clip problem" title={problem}>
      {problem}
    </span>
  );
}
