// Who has signed in, and what they may do. The cluster checks each request again.

import { Store } from "../ui/store";
import type { Schemas } from "./client";

export type Role = Schemas["Role"];
export const ROLES: Role[] = ["reader", "writer", "publisher", "admin"];

export const me = new Store<Schemas["Me"]>({ principal: "", grants: [], secrets: [] });

/** Whether a namespace is the prefix, or below it. An empty prefix covers everything. */
export function isWithin(namespace: string, prefix: string | null | undefined): boolean {
  return !prefix || namespace === prefix || namespace.startsWith(`${prefix}/`);
}

/**
 * Says why an action is not allowed, or returns `undefined` if it is. Without a namespace, the role on any one is
 * sufficient. The empty namespace stands for everything.
 */
export function lacks(role: Role, namespace?: string): string | undefined {
  const grants = me.get().grants.filter((grant) => ROLES.indexOf(grant.role) >= ROLES.indexOf(role));
  if (grants.some(({ prefix }) => namespace === undefined || isWithin(namespace, prefix))) return undefined;
  return `Requires the role ${role}${namespace === undefined ? "" : ` on ${namespace || "everything"}`}.`;
}
