/** Parses JSON without rounding a number. */

const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/** Large integers become bigints. Throws if another number would lose digits. */
export function parseExactly(json: string): unknown {
  // Node 20 does not give a reviver the text of a number. So each one is replaced by its index in this list.
  const numbers: (number | bigint)[] = [];
  const indexed = json.replace(STRING_OR_NUMBER, (it) => (it.startsWith('"') ? it : `${numbers.push(exact(it)) - 1}`));
  return JSON.parse(indexed, (_, value: unknown) => (typeof value === "number" ? numbers[value] : value));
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
