// Values that are whole files.

/** A text with this many lines is a file: tables name its length, and diffs number its lines. */
export const FILE_LINES_MIN = 10;

/** A line break at the end begins no further line. */
export function lineCount(text = ""): number {
  let lines = text.endsWith("\n") ? 0 : 1;
  for (let at = text.indexOf("\n"); at >= 0; at = text.indexOf("\n", at + 1)) lines += 1;
  return lines;
}
