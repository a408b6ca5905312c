type Chunk = typeof import("./index");

let failures = 0;

/** Loads the editor and its checks, which are larger than all the rest. */
export async function loadEditor(): Promise<Chunk> {
  try {
    // A browser remembers that a URL has failed.
    return (await import(new URL(`editor.js#${failures}`, import.meta.url).href)) as Chunk;
  } catch {
    failures += 1;
    throw new Error("The editor could not be loaded from the node.");
  }
}
