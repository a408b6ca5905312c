type Chunk = typeof import("./index");

let failures = 0;
/** With it, an editor appears before the next key is typed. */
export let loaded: Chunk | undefined;

/** Loads the editor and its checks, which are larger than all the rest. */
export async function loadEditor(): Promise<Chunk> {
  try {
    // A browser remembers that a URL has failed.
    loaded ??= (await import(new URL(`editor.js#${failures}`, import.meta.url).href)) as Chunk;
    return loaded;
  } catch {
    failures += 1;
    throw new Error("The editor could not be loaded from the node.");
  }
}
