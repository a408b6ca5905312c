// Loading, and its states on the screen.

import type { ComponentChildren, VNode } from "preact";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { ApiError } from "../api/client";
import { expired } from "../api/credential";
import { Button } from "./controls";

export interface Load<T> {
  /** The last result for these inputs. It remains while a reload runs or fails. */
  data?: T;
  error?: unknown;
  /** When `data` was loaded. Present only while it is out of date, because a reload has failed or is overdue. */
  staleSince?: Date;
  reload: () => void;
}

interface State<T> {
  /** Identifies the inputs. */
  of?: object;
  data?: T;
  loadedAt?: Date;
  error?: unknown;
  isOverdue?: boolean;
}

/** A request is repeated for much longer before it fails. Until then, old data would look current. */
const OVERDUE_MS = 5000;

/** A hook: runs `load` when the inputs change, and again `everyMs` after each end. */
export function useLoad<T>(load: (signal: AbortSignal) => Promise<T>, inputs: unknown[], everyMs?: number): Load<T> {
  const identity = useMemo(() => ({}), inputs);
  const [state, setState] = useState<State<T>>({});
  const [round, setRound] = useState(0);
  const reload = (): void => setRound((round) => round + 1);
  useEffect(() => {
    const abort = new AbortController();
    const markOverdue = (): void => setState((old) => ({ ...old, isOverdue: true }));
    let timer = everyMs === undefined ? undefined : window.setTimeout(markOverdue, OVERDUE_MS);
    const end = (result: State<T>): void => {
      if (abort.signal.aborted) return;
      clearTimeout(timer);
      setState(({ of, data, loadedAt }) => ({ ...(of === identity && { data, loadedAt }), of: identity, ...result }));
      if (everyMs !== undefined) timer = window.setTimeout(reload, everyMs);
    };
    load(abort.signal).then(
      (data) => end({ data, loadedAt: new Date() }),
      (error: unknown) => end({ error }),
    );
    return () => {
      abort.abort();
      clearTimeout(timer);
    };
  }, [identity, round, expired.use()]);
  if (state.of !== identity) return { reload };
  const { data, loadedAt, error, isOverdue } = state;
  return { data, error, staleSince: isOverdue || error !== undefined ? loadedAt : undefined, reload };
}

export interface Action {
  /** Does nothing while another one runs. */
  run: (work: () => Promise<unknown>) => void;
  busy: boolean;
  error?: unknown;
}

/** A hook for what a button starts. */
export function useAction(): Action {
  const [state, setState] = useState<{ busy: boolean; error?: unknown }>({ busy: false });
  const running = useRef(false);
  const run = (work: () => Promise<unknown>): void => {
    if (running.current) return;
    running.current = true;
    setState({ busy: true });
    const end = (error?: unknown): void => {
      running.current = false;
      setState({ busy: false, error });
    };
    work().then(() => end(), end);
  };
  return { run, ...state };
}

/** Shows the loading state, the error, or the data. */
export function Loaded<T>({ of, children }: { of: Load<T>; children: (data: T) => ComponentChildren }): VNode {
  return (
    <>
      <Failure error={of.error} retry={of.reload} />
      {of.staleSince && (
        <p class="notice warning" aria-live="polite">
          Out of date. This was loaded at {of.staleSince.toLocaleString()}.
        </p>
      )}
      {of.data !== undefined ? children(of.data) : of.error === undefined && <Loading />}
    </>
  );
}

export function Loading(): VNode {
  return (
    <p class="loading" role="status">
      Loading…
    </p>
  );
}

export function messageOf(error: unknown): string {
  const text = error instanceof Error ? error.message : String(error);
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/** Shows nothing without an error. */
export function Failure({ error, retry }: { error: unknown; retry?: () => void }): VNode | null {
  if (error === undefined) return null;
  const problem = error instanceof ApiError ? error.problem : undefined;
  return (
    <div class="notice danger" role="alert">
      <div class="grow">
        {problem && <strong>{problem.title}. </strong>}
        {messageOf(error)}
        {problem?.violations?.map(({ key, pointer, message }) => (
          <div>
            <code>{key + pointer}</code> {message}
          </div>
        ))}
      </div>
      {problem?.docs && (
        <a href={`.${problem.docs}`} target="_blank">
          Help
        </a>
      )}
      {retry && <Button onClick={retry}>Try again</Button>}
    </div>
  );
}
