const UNITS = ["B", "KiB", "MiB", "GiB", "TiB"];

/** Like "1.5 MiB". With `isExact`, it takes the largest unit that needs no rounding. */
export function sizeText(bytes: number, isExact = false): string {
  const fits = (_: string, power: number): boolean => bytes >= 1024 ** power && !(isExact && bytes % 1024 ** power);
  const power = Math.max(0, UNITS.findLastIndex(fits));
  return `${Number((bytes / 1024 ** power).toFixed(1))} ${UNITS[power]}`;
}

/** Reads a size like "50 MiB". Returns NaN if it is invalid or ambiguous, like "50" and "1.000 KiB". */
export function parseSize(text: string): number {
  const [, number, unit = ""] = /^(\d{1,15}(?:\.\d\d?)?)\s*([KMGT]iB|B)$/i.exec(text) ?? [];
  return Math.round(Number(number) * 1024 ** UNITS.findIndex((known) => known.toLowerCase() === unit.toLowerCase()));
}
