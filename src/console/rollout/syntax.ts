// Stages as text, in the syntax of `--rollout`: `5%:5m:zone=a,50%`.

import type { Schemas } from "../api/client";

export type Rollout = Schemas["Rollout"];
export type Stage = Schemas["RolloutStage"];

const STAGES_MAX = 16;
const UNIT_MS: Record<string, number> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/** 0 for an invalid duration. */
export function durationMs(text: string): number {
  const [, number = 0, unit = ""] = /^(\d{1,9})(ms|[smhd])$/.exec(text) ?? [];
  return Number(number) * (UNIT_MS[unit] ?? 0);
}

export function labelPairs(labels: Stage["labels"] = {}): string[] {
  return Object.entries(labels).map(([name, value]) => `${name}=${value}`);
}

export function stagesText(stages: Stage[] = []): string {
  const parts = stages.map(({ percent, bake, labels }) => [`${percent}%`, bake ?? [], labelPairs(labels)].flat());
  return parts.map((it) => it.join(":")).join(", ");
}

export function parseStages(text: string): { stages: Stage[]; problem?: string } {
  const all = text.trim() === "" ? [] : text.split(",").map(parseStage);
  const tooMany = all.length > STAGES_MAX ? `A rollout has at most ${STAGES_MAX} stages.` : undefined;
  const problem = all.find((it) => typeof it === "string") ?? tooMany;
  return { stages: all.filter((it) => typeof it !== "string"), problem };
}

/** A string is a problem. */
function parseStage(text: string): Stage | string {
  const [share = "", ...parts] = text.split(":").map((part) => part.trim());
  // Without the sign, it could be meant as a number of instances.
  if (!/^([1-9]\d?|100) *%$/.test(share)) return "Each stage begins with 1% to 100%, like 5%:5m.";
  const bake = parts[0]?.includes("=") ? undefined : parts.shift();
  if (bake !== undefined && durationMs(bake) === 0) return "A time has a number and a unit: 30s, 10m, 1h.";
  const labels = new Map<string, string>();
  for (const part of parts) {
    const [, name, value = ""] = /^(.*?) *= *(.*)$/.exec(part) ?? [];
    if (name === undefined) return "A label has a name and a value, like zone=a.";
    labels.set(name, value);
  }
  return { percent: parseInt(share), bake, labels: Object.fromEntries(labels) };
}
