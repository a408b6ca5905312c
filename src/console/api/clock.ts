// The clock of the cluster. That of the browser may be wrong.

let offsetMs = Date.now() - performance.now();

export function setClock(headers: Headers): void {
  // The header has whole seconds. Following each one would make a countdown jump.
  const seen = Date.parse(headers.get("Date") ?? "") + 500 - performance.now();
  if (Math.abs(seen - offsetMs) > 1500) offsetMs = seen;
}

export function clusterNow(): number {
  return performance.now() + offsetMs;
}
