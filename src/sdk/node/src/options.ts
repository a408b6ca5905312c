/** Checks the options, and completes them from variables. */

import { hostname } from "node:os";
import { ConfmanError } from "./errors.js";
import type { Options } from "./types.js";

export interface Selection {
  namespace: string;
  prefix: string;
  own: boolean;
  resolve: boolean;
}

const DAY_MS = 86_400_000;
const MS_PER_UNIT: Record<string, number> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: DAY_MS };
const NAMES = `parse prefix own resolve flat restartKeys cache cacheSecrets onError timeoutMs instance labels
  address dev profile key keyFile ca clientCert clientKey`.split(/\s+/);

export function variable(name: string): string | undefined {
  return process.env[`CONFMAN_${name}`]?.trim() || undefined;
}

export function checkNames(options: object): void {
  const unknown = Object.keys(options).find((name) => !NAMES.includes(name));
  if (unknown) throw new TypeError(`unknown option ${unknown}: expected one of ${NAMES.join(", ")}`);
}

export function selectionOf(namespace: string, { prefix, own, resolve }: Options<unknown>): Selection {
  // These would lead to another route.
  if (typeof namespace !== "string" || namespace.split("/").some((part) => ["", "-", ".", ".."].includes(part))) {
    throw new ConfmanError("invalid", `invalid namespace "${namespace}": expected one like shop/prod`);
  }
  return { namespace, prefix: prefix ?? "", own: Boolean(own), resolve: Boolean(resolve) };
}

export function timeoutOf(options: Options<unknown>): number {
  const [, count, unit = ""] = /^(\d+)(ms|s|m|h|d)$/.exec(variable("TIMEOUT") ?? "10s") ?? [];
  const ms = options.timeoutMs ?? Number(count) * (MS_PER_UNIT[unit] ?? 0);
  if (ms > 0) return Math.min(ms, DAY_MS);
  throw new ConfmanError("invalid", "invalid timeout: expected milliseconds above 0, or a CONFMAN_TIMEOUT like 3s");
}

/** The name and the labels of the instance. */
export function identityOf(options: Options<unknown>): object {
  const texts = (variable("INSTANCE_LABELS") ?? "").split(",").filter((text) => text.trim());
  const labels = texts.map((text): [string, string] => {
    const [name = "", ...value] = text.split("=");
    if (name.trim() && value.length) return [name.trim(), value.join("=").trim()];
    throw new ConfmanError("invalid", "invalid CONFMAN_INSTANCE_LABELS: expected a list like zone=a,tier=web");
  });
  const name = options.instance || variable("INSTANCE") || hostname();
  return { name, labels: { ...Object.fromEntries(labels), ...options.labels } };
}
