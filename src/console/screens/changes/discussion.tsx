import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { me } from "../../api/me";
import { Button, Field } from "../../ui/controls";
import { Icon } from "../../ui/icon";
import { Age, count } from "../../ui/layout";
import { Failure, useAction } from "../../ui/load";
import { Person } from "../../ui/person";
import { useLeaveGuard } from "../../ui/route";
import { type Change, countedApprovals, lacksFor, namespacesOf, takeStep } from "./steps";

/** Unsent comments, by principal and change. A look at another change must not lose one. */
const unsent = new Map<string, string>();

/** The approvals and comments of a change. */
export function Discussion({ change, onDone }: { change: Change; onDone: (change: Change) => void }): VNode {
  const { approvals, approvalsNeeded, comments } = change;
  const name = `${me.get().principal} ${change.id}`;
  const [text, show] = useState(unsent.get(name) ?? "");
  const setText = (text: string): void => {
    unsent.set(name, text);
    show(text);
  };
  const { run, busy, error } = useAction();
  useLeaveGuard(text.trim() !== "");
  const comment = async (): Promise<void> => {
    onDone(await takeStep(change, "comments", { text: text.trimEnd() }));
    if (unsent.get(name) === text) setText("");
  };
  const forbidden = lacksFor("writer", change);
  const needed = `${countedApprovals(change)} of ${count(approvalsNeeded, "approval")}`;
  return (
    <div class="stack">
      <section class="card stack">
        <h2>{approvalsNeeded > 0 ? needed : "Needs no approval"}</h2>
        {namespacesOf(change).length > 1 &&
          change.approvalsMissing?.map((it) => (
            <p key={it.namespace}>
              {it.namespace} needs {count(it.count, "more approval")}.
            </p>
          ))}
        {approvals.map(({ principal, timestamp }) => (
          <p>
            <span class="changes-approved">
              <Icon name="check" />
            </span>{" "}
            <strong>
              <Person principal={principal} />
            </strong>{" "}
            <span class="muted">
              approved <Age time={timestamp} />
            </span>
          </p>
        ))}
      </section>
      <section class="card stack">
        <h2>{comments.length > 0 ? count(comments.length, "comment") : "No comments"}</h2>
        {comments.map(({ author, timestamp, text }) => (
          <article>
            <strong>
              <Person principal={author} />
            </strong>{" "}
            <span class="muted">
              <Age time={timestamp} />
            </span>
            <p class="text">{text}</p>
          </article>
        ))}
        {!forbidden && <Field compact type="multiline" label="Your comment" value={text} onInput={setText} />}
        <Failure error={error} />
        <div>
          <Button
            writes
            busy={busy}
            whyNot={forbidden ?? (text.trim() ? undefined : "Write a comment first.")}
            onClick={() => run(comment)}
          >
            Comment
          </Button>
        </div>
      </section>
    </div>
  );
}
