// Only the compiler runs this: the types know what is frozen.

import { type Fixed, type Immutable, type Live, live, type Snapshot } from "confman";

interface Pool {
  size: number;
  hosts?: { name: string }[];
}
declare const value: Immutable<{ pool: Pool; pair: [string, Pool]; list: string[]; url: URL; map: Map<string, Pool> }>;
declare const snapshot: Immutable<Snapshot>;
declare const others: Immutable<[number & { brand: "port" }, () => number, boolean, unknown]>;

// @ts-expect-error An interface.
value.pool.size = 1;
// @ts-expect-error An array.
value.list.sort();
// @ts-expect-error An object in an array.
value.pool.hosts?.forEach((host) => (host.name = ""));
// @ts-expect-error A tuple.
value.pair[0] = "";

value.url.port = value.pair[0];
value.map satisfies Map<string, Pool>;
snapshot satisfies Snapshot;
others satisfies readonly [number, () => number, boolean, unknown];

// Views stay assignable, also in generic code.
declare const wider: Fixed<{ size: number; name: string }>;
wider satisfies Live<{ size: number }>;
wider satisfies Live<unknown>;
export const open = <T,>(parse: (values: unknown) => T): Promise<Live<T>> => live("shop", { parse });
export const read = <T,>(view: Live<T>): Immutable<T> | undefined => view.get();
export const refuse = <T,>(view: Live<T>): unknown => view.onChange((it) => view.reject("no", it));
