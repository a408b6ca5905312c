/** Parses JSON without rounding a number. */

/** Large integers become bigints. Throws if another number would lose digits. */
export function parseExactly(json: string): unknown {
  return JSON.parse(json, (_, value: unknown, context?: { source: string }) =>
    typeof value === "number" && context ? exact(context.source) : value,
  );
}

function exact(text: string): number | bigint {
  const number = Number(text);
  if (/^-?\d+$/.test(text)) return Number.isSafeInteger(number) ? number : BigInt(text);
  if (Number.isFinite(number) && digits(text) === digits(String(number))) return number;
  throw new RangeError("the number would be rounded");
}

/** The significant digits. */
function digits(text: string): string {
  return /[1-9](\d*[1-9])?/.exec(text.replace(/e.*|\./gi, ""))?.[0] ?? "";
}
