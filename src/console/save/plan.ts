// Plans come from the node: it reads files, and decides what is written in which order.

import { useRef, useState } from "preact/hooks";
import { request, type Schemas } from "../api/client";
import { replacing } from "../api/secrets";
import { useLoad } from "../ui/load";
import { type Content, type Edit, labelsText, own } from "./edit";

export type Wanted = Schemas["PlanRequest"];
export type Step = Schemas["PlanStep"];
export type Note = Schemas["PlanNote"];
/** Whether the value of a key is stored as a secret. */
export type Choices = Map<string, boolean>;

export interface Plan extends Readonly<Schemas["Plan"]> {
  /** The plain values that could be secrets, and whether this plan makes them one. */
  offers: Choices;
}

/** The warnings that storing the value as a secret resolves. */
const OFFERS = ["overrides-secret", "credential"];

/** The plan has one namespace. Without a choice, a value that overrides a secret becomes one. */
export async function planOf(wanted: Wanted, choices: Choices, signal?: AbortSignal): Promise<Plan> {
  const ask = (body: Wanted): Promise<Schemas["Plan"]> => request("POST", "plans", { body, signal, isRead: true });
  let plan = await ask(wanted);
  const offered = new Set(plan.warnings.filter(({ kind }) => OFFERS.includes(kind)).map(({ key }) => key));
  const isOffered = ({ key }: Step): boolean => offered.has(key);
  const isChosen = ({ key, before }: Step): unknown => replacing({ secret: choices.get(key) }, before).secret;
  const chosen = new Set(plan.steps.filter((step) => isOffered(step) && isChosen(step)).map(({ key }) => key));
  const { namespace, file } = wanted;
  if (chosen.size > 0 && file) {
    plan = await ask({ namespace, file: { ...file, secretKeys: [...(file.secretKeys ?? []), ...chosen] } });
  } else if (chosen.size > 0) {
    const edits = writesOf(plan).map(({ key, set }) => ({
      key,
      set: set && chosen.has(key) ? { ...set, secret: true } : set,
    }));
    const { steps, warnings, problems, transactions } = await ask({ namespace, edits });
    plan = { ...plan, steps, warnings, problems: [...plan.problems, ...problems], transactions };
  }
  return { ...plan, offers: new Map(plan.steps.filter(isOffered).map(({ key, after }) => [key, !!after?.secret])) };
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

export function wantedBy(namespace: string, edits: Edit[]): Wanted {
  const setOf = ({ key, before, after }: Edit): Schemas["PlanEdit"]["set"] => {
    if (!after) return undefined;
    if (after.value === undefined) throw new Error(`The value of the secret ${key} is not known.`);
    const labels = labelsText(before) === labelsText(after) ? undefined : (after.labels ?? {});
    return { value: after.value, type: after.type, labels, secret: after.secret || undefined };
  };
  return { namespace, edits: edits.map((edit) => ({ key: edit.key, set: setOf(edit) })) };
}

/** The values that the user has declined to make secrets. */
export function choicesIn(contents: Iterable<readonly [string, Content | undefined]>): Choices {
  return new Map([...contents].filter(([, content]) => content?.secret === false).map(([key]) => [key, false]));
}

/** Whether a step replaces another entry than the user has edited. */
export function isOutrun({ steps }: Plan, edits: Edit[]): boolean {
  const seen = new Map(edits.map(({ key, before }) => [key, before?.revision]));
  return steps.some(({ key, before }) => own(before)?.revision !== seen.get(key));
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
}

/** A hook: plans again when `wanted` is another object, and after each choice. */
export function usePlan(wanted: Wanted, initial: Choices = new Map()): Planning {
  const [choices, setChoices] = useState(initial);
  const { data: plan, error, reload } = useLoad((signal) => planOf(wanted, choices, signal), [wanted, choices]);
  const shown = useRef<Plan | undefined>(undefined);
  if (plan || error !== undefined) shown.current = plan;
  const choose = (key: string, isSecret: boolean): void => setChoices((old) => new Map(old).set(key, isSecret));
  return { plan, shown: shown.current, error, reload, choices, choose };
}
