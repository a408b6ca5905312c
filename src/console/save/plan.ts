// Plans come from the node: it reads files, and decides what is written in which order.

import { useMemo, useRef, useState } from "preact/hooks";
import { request, type Schemas } from "../api/client";
import { useLoad } from "../ui/load";
import { type Content, type Edit, labelsText, own } from "./edit";
import { type Strays, straysIn } from "./strays";

export type Wanted = Schemas["PlanRequest"];
export type Step = Schemas["PlanStep"];
export type Note = Schemas["PlanNote"];
/** Whether the value of a key is stored as a secret. */
export type Choices = Map<string, boolean>;

export interface Plan extends Readonly<Schemas["Plan"]> {
  /** The plain values that could be secrets, and whether this plan makes them one. */
  offers: Choices;
  /** The offers that look like a credential, or override a secret. */
  suspects: Set<string | undefined>;
}

/** The warnings that storing the value as a secret resolves. */
const OFFERS = ["overrides-secret", "credential", "possible-credential"];
/** The warnings that only the plan of a file has. */
const OF_FILES = ["file", "round-trip", "layout", "changes-meaning"];

/** Without a choice, the override of a secret becomes one, and so does a new credential in a file. */
function isSecretByDefault({ before }: Step, { file }: Wanted, isCredential: boolean): boolean {
  return before?.secret ?? (isCredential && file !== undefined);
}

function overridesSecret({ before, deletes }: Step): boolean {
  return !deletes && before?.secret === true && !own(before);
}

/** Whether the user has neither asked for a secret, nor copies one. */
function mayBePlain({ key, after }: Step, { file, edits, promote }: Wanted): boolean {
  if (!after?.secret) return true;
  if (edits) return !edits.some((edit) => edit.key === key && edit.set?.secret);
  return file ? !file.secretKeys?.length : promote !== undefined && !promote.secrets?.includes(key);
}

export function ask(body: Schemas["PlanRequest"], signal?: AbortSignal): Promise<Schemas["Plan"]> {
  return request("POST", "plans", { body, signal, isRead: true });
}

/** Only a revert can have several namespaces. `cleaned` replaces the values of its keys. */
export async function planOf(
  wanted: Wanted,
  choices: Choices,
  signal?: AbortSignal,
  cleaned?: Map<string, string>,
): Promise<Plan> {
  // A revert brings back exactly what was stored, so it has no offers.
  if (wanted.revert) return { ...(await ask(wanted, signal)), offers: new Map(), suspects: new Set() };
  let plan = await ask(wanted, signal);
  const suspects = new Set(plan.warnings.filter(({ kind }) => OFFERS.includes(kind)).map(({ key }) => key));
  // The node makes the override of a secret a secret too, unless an edit says that it is plain.
  const overrides = plan.steps.filter((step) => overridesSecret(step) && mayBePlain(step, wanted));
  for (const { key } of overrides) suspects.add(key);
  const credentials = new Set(plan.warnings.filter(({ kind }) => kind === "credential").map(({ key }) => key));
  const isChosen = (step: Step): boolean =>
    choices.get(step.key) ?? (suspects.has(step.key) && isSecretByDefault(step, wanted, credentials.has(step.key)));
  const offered = [...plan.steps.filter(({ deletes, after }) => !deletes && !after?.secret), ...overrides];
  const offers = new Map(offered.map((step) => [step.key, isChosen(step)]));
  const switched = new Set(offered.filter((step) => isChosen(step) === !step.after?.secret).map(({ key }) => key));
  if (switched.size > 0 || cleaned?.size) {
    const secretOf = (key: string): boolean | undefined => (switched.has(key) ? offers.get(key) : undefined);
    const edits = writesOf(plan).map(({ key, set }) => ({
      key,
      set: set && { ...set, value: cleaned?.get(key) ?? set.value, secret: secretOf(key) ?? set.secret },
    }));
    const { steps, warnings, problems, transactions } = await ask({ namespace: wanted.namespace, edits }, signal);
    // Only the first plan has read the file.
    const lines = new Map<string | undefined, number | undefined>(plan.steps.map(({ key, line }) => [key, line]));
    const placed = <T extends Step | Note>(items: T[]): T[] => items.map((it) => ({ ...it, line: lines.get(it.key) }));
    const isOfFile = ({ kind, key = "", stops }: Note): boolean => {
      const isPlannedAgain = switched.has(key) || cleaned?.has(key);
      const isRepeated = warnings.some((note) => note.kind === kind && (note.key ?? "") === key);
      return OF_FILES.includes(kind) || (stops === true && !isPlannedAgain && !isRepeated);
    };
    plan = {
      ...plan,
      steps: placed(steps),
      warnings: [...plan.warnings.filter(isOfFile), ...placed(warnings)],
      problems: [...plan.problems, ...placed(problems)],
      transactions,
    };
  }
  return { ...plan, offers, suspects };
}

/** The strays of typed values, and of secrets in a file, which no diff shows. Copies of stored values have none. */
function straysOf(plan: Plan, wanted: Wanted, edits: Edit[] = []): [string, Strays][] {
  const [contents, typed] = [contentsOf(plan), new Set(edits.filter((it) => !it.isExact).map(({ key }) => key))];
  return plan.steps.flatMap(({ key, before }): [string, Strays][] => {
    const content = contents.get(key);
    const strays = content && (wanted.file ? content.secret : typed.has(key)) && straysIn(content, before?.value);
    return strays ? [[key, strays]] : [];
  });
}

function writesOf({ transactions }: Schemas["Plan"]): Schemas["PlanEdit"][] {
  return transactions.flatMap(({ ops }) =>
    ops.map((op) => {
      if ("delete" in op) return { key: op.delete.key };
      const { key, value, type, labels, secret } = op.set;
      return { key, set: { value, type, labels, secret } };
    }),
  );
}

/** What the namespace stores after the steps, with the plain text of secrets. A deleted key has `undefined`. */
export function contentsOf(plan: Plan): Map<string, Content | undefined> {
  const values = new Map(writesOf(plan).map(({ key, set }) => [key, set?.value]));
  return new Map(
    plan.steps.map(({ key, deletes, after }) => [
      key,
      after && !deletes ? { ...after, value: values.get(key) } : undefined,
    ]),
  );
}

/** What the preview of these edits starts with. */
export function startOf(namespace: string, edits: Edit[]): { wanted: Wanted; choices: Choices } {
  const setOf = ({ key, before, after }: Edit): Schemas["PlanEdit"]["set"] => {
    if (!after) return undefined;
    if (after.value === undefined) throw new Error(`The value of the secret ${key} is not known.`);
    const labels = labelsText(before) === labelsText(after) ? undefined : (after.labels ?? {});
    return { value: after.value, type: after.type, labels, secret: after.secret || undefined };
  };
  const wanted = { namespace, edits: edits.map((edit) => ({ key: edit.key, set: setOf(edit) })) };
  return { wanted, choices: choicesIn(edits.map(({ key, after }) => [key, after])) };
}

/** The values that the user has declined to make secrets. */
export function choicesIn(contents: Iterable<readonly [string, Content | undefined]>): Choices {
  return new Map([...contents].filter(([, content]) => content?.secret === false).map(([key]) => [key, false]));
}

/** Whether a step replaces another entry than the user has edited, or a renamed entry no longer exists. */
export function isOutrun({ steps }: Plan, edits: Edit[]): boolean {
  const seen = new Map(edits.map(({ key, before }) => [key, before?.revision]));
  if (steps.some(({ key, before }) => own(before)?.revision !== seen.get(key))) return true;
  const planned = new Set(steps.map(({ key }) => key));
  return edits.some(({ key, before, renamedTo }) => before && renamedTo && !planned.has(key));
}

export interface Planning {
  /** Missing while the node plans. */
  plan?: Plan;
  /** The newest plan. It remains on the screen until the next one arrives, so that the focus does too. */
  shown?: Plan;
  error?: unknown;
  reload: () => void;
  choices: Choices;
  choose: (key: string, isSecret: boolean) => void;
  /** The keys with strays that the user has not decided on. */
  questions: [string, Strays][];
  answer: (keys: string[], answer: "keep" | "remove") => void;
  /** Why the plan cannot be saved yet. */
  whyNot?: string;
}

/** A hook: plans again when `wanted` is another object, and after each choice. `onChoose` can keep a choice. */
export function usePlan(wanted: Wanted, initial: Choices, edits?: Edit[], onChoose?: Planning["choose"]): Planning {
  const [cleaned, setCleaned] = useState(new Map<string, string>());
  const [answered, setAnswered] = useState(new Set<string>());
  const [choices, setChoices] = useState(initial);
  const {
    data: plan,
    error,
    reload,
  } = useLoad((signal) => planOf(wanted, choices, signal, cleaned), [wanted, choices, cleaned]);
  const shown = useRef<Plan | undefined>(undefined);
  if (plan || error !== undefined) shown.current = plan;
  const choose: Planning["choose"] = (key, isSecret) => {
    setChoices((old) => new Map(old).set(key, isSecret));
    onChoose?.(key, isSecret);
  };
  const strays = useMemo(() => (shown.current ? straysOf(shown.current, wanted, edits) : []), [shown.current]);
  const questions = strays.filter(([key]) => !answered.has(key));
  const answer: Planning["answer"] = (keys, answer) => {
    setAnswered(new Set([...answered, ...keys]));
    const values = strays.filter(([key]) => keys.includes(key)).map(([key, it]) => [key, it.cleaned] as const);
    if (answer === "remove") setCleaned(new Map([...cleaned, ...values]));
  };
  const whyNot = questions[0] && `The value of ${questions[0][0]} ${questions[0][1].description}. Remove or keep it.`;
  return { plan, shown: shown.current, error, reload, choices, choose, questions, answer, whyNot };
}
