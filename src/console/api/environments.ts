// How namespaces relate: who inherits from whom, and which are the environments of one service.

import { namespaces } from "./namespaces";

/** The usual names of environments, in the order of promotions. */
const STAGES = [
  "base|common|defaults?|shared|global",
  "local|sandbox",
  "dev|devel|develop|development",
  "test|testing|ci|int|integration",
  "qa",
  "uat|acc|acceptance",
  "stage|staging|stg",
  "pre-?prod|pre-?production|canary",
  "prod|production|prd|live",
].map((names) => new RegExp(`(?<![a-z])(${names})(?![a-z])`, "i"));
/** Other names come before staging. */
const UNKNOWN_STAGE = 5.5;
/** More do not fit side by side. */
const ENVIRONMENTS_MAX = 12;

function stageOf(segment: string): number {
  return STAGES.findIndex((names) => names.test(segment));
}

/** All namespaces that inherit from this one, also through others. */
export function descendantsOf(namespace: string): string[] {
  const descendants = new Set<string>();
  for (let known = -1; known < descendants.size;) {
    known = descendants.size;
    for (const { path, parents } of namespaces.get() ?? []) {
      if (parents?.some((it) => it === namespace || descendants.has(it))) descendants.add(path);
    }
  }
  return [...descendants].sort();
}

/** The stage of each name. 0 is that of shared defaults. The segments that all names have say nothing. */
export function stagesOf(names: string[]): (name: string) => number {
  const isCommon = (segment: string): boolean => names.every((name) => name.split("/").includes(segment));
  return (name) => {
    const stage = Math.max(...name.split("/").map((it) => (isCommon(it) ? -1 : stageOf(it))));
    return stage >= 0 ? stage : descendantsOf(name).some((it) => names.includes(it)) ? 0 : UNKNOWN_STAGE;
  };
}

/** From the defaults to production. */
export function inOrder(names: string[]): string[] {
  const stage = stagesOf(names);
  return names.toSorted((a, b) => stage(a) - stage(b));
}

/** The environments of a service like `shop`. Empty if the path is no service. */
export function environmentsOf(service: string): string[] {
  const paths = (namespaces.get() ?? []).map(({ path }) => path);
  const below = paths.filter((path) => path.startsWith(`${service}/`));
  const partsOf = (path: string): string[] => path.slice(service.length + 1).split("/");
  const isNamed = (path: string): boolean => stageOf(partsOf(path)[0] ?? "") >= 0;
  const children = below.filter((path) => partsOf(path).length === 1);
  // An environment has services or regions below it, and a team has services with their environments.
  const isOther = stageOf(service) > 0 || children.length < below.length;
  if (isOther && !below.some(isNamed)) return [];
  const all = below.filter((path) => isNamed(path) || partsOf(path).length === 1);
  const found = all.length > ENVIRONMENTS_MAX ? children : all;
  if (found.length < 2 || found.length > ENVIRONMENTS_MAX) return [];
  return inOrder(paths.includes(service) ? [service, ...found] : found);
}

/** The namespace and its other environments, for names like `shop/prod` and like `prod/shop`. */
export function peersOf(namespace: string): string[] {
  const own = namespace.split("/");
  const isPeer = (path: string): boolean => {
    const parts = path.split("/");
    const fits = (part: string, at: number): boolean =>
      part === own[at] || (stageOf(part) >= 0 && stageOf(own[at] ?? "") >= 0);
    return path !== namespace && parts.length === own.length && parts.every(fits);
  };
  const peers = (namespaces.get() ?? []).map(({ path }) => path).filter(isPeer);
  return inOrder([namespace, ...(peers.length < ENVIRONMENTS_MAX ? peers : [])]);
}
