// Characters that a person cannot see in a value, and has probably not meant.

import type { Content } from "./edit";

/** Joiners and tags after other characters than ASCII belong to their script or emoji. */
const INVISIBLE =
  /(?![\t\n]|\r\n|(?<=\P{ASCII})(?:\u200c|\u200d|[\u{e0020}-\u{e007f}]))[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\u3164]/gu;
const ODD_SPACE = /(?![ \u3000])\p{Zs}/gu;

export interface Strays {
  /** Like "ends with a line break". It quotes nothing, so it can describe a secret. */
  description: string;
  cleaned: string;
}

export function hasInvisible(text: string): boolean {
  return text.search(INVISIBLE) >= 0 || text.search(ODD_SPACE) >= 0;
}

function nameOf(space: string): string {
  return space.includes("\n") ? "a line break" : space.includes("\t") ? "a tab" : "a space";
}

interface Rule {
  clean: (text: string) => string;
  describe: (text: string, cleaned: string) => string;
  /** White space around a document means nothing, or is its indentation. */
  isOfStrings?: boolean;
}

const RULES: Rule[] = [
  { clean: (text) => text.replace(INVISIBLE, ""), describe: () => "has an invisible character" },
  { clean: (text) => text.replace(ODD_SPACE, " "), describe: () => "has a no-break or typographic space" },
  {
    clean: (text) => text.trimStart(),
    describe: (text, rest) => `begins with ${nameOf(text.slice(0, text.length - rest.length))}`,
    isOfStrings: true,
  },
  {
    clean: (text) => {
      const body = text.trimEnd();
      // A text of several lines, like a certificate, can end with one line break.
      return body + (body.includes("\n") ? (/\r?\n/.exec(text.slice(body.length))?.[0] ?? "") : "");
    },
    describe: (text, rest) => `ends with ${nameOf(text.slice(rest.length))}`,
    isOfStrings: true,
  },
  { clean: (text) => text.replaceAll("\r\n", "\n"), describe: () => "has the carriage returns of Windows line ends" },
];

/** The kinds of strays that the `old` value has too are taken as meant. */
export function straysIn({ type, value = "" }: Content, old = ""): Strays | undefined {
  const found: string[] = [];
  let cleaned = value;
  for (const { clean, describe, isOfStrings } of RULES) {
    const next = clean(cleaned);
    if (next === cleaned || (isOfStrings && type !== "string") || clean(old) !== old) continue;
    found.push(describe(cleaned, next));
    cleaned = next;
  }
  return found.length > 0 ? { description: found.join(", and "), cleaned } : undefined;
}
