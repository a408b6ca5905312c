// Lists of instances: those of a namespace, and the canaries of a change.

import { useRef } from "preact/hooks";
import { type Load, useLoad } from "../ui/load";
import { get, type Schemas } from "./client";

export type Instance = Schemas["Instance"];
export type InstanceList = Pick<Schemas["InstanceList"], "items" | "unreachable">;

const PAGE = 1000;

export function idOf({ namespace, name, principal }: Instance): string {
  return JSON.stringify([namespace, name, principal]);
}

/** A hook: keeps reading all pages. Each page asks all nodes, so a long list is read less often. */
export function useInstances(path: string, pausePerPageMs = 1500): Load<InstanceList> {
  const pages = useRef(1);
  const load = async (signal: AbortSignal): Promise<InstanceList> => {
    const all: Schemas["InstanceList"][] = [];
    do {
      all.push(await get(path, { limit: PAGE, cursor: all.at(-1)?.pagination.nextCursor }, signal));
    } while (all.at(-1)?.pagination.nextCursor);
    pages.current = all.length;
    return { items: all.flatMap((it) => it.items), unreachable: [...new Set(all.flatMap((it) => it.unreachable))] };
  };
  return useLoad(load, [path], pages.current * pausePerPageMs);
}
