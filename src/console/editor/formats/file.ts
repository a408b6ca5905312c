// The encoding and the format of a file.

export type Format = "yaml" | "json" | "env" | "properties";

const FILE_BYTES_MAX = 8 << 20;

function formatOfName(name: string): Format | undefined {
  const extension = name.toLowerCase().split(".").at(-1) ?? "";
  if (/^ya?ml$/.test(extension)) return "yaml";
  if (/^jsonc?$/.test(extension)) return "json";
  if (extension === "properties" || extension === "env") return extension;
  return name.startsWith(".env.") ? "env" : undefined;
}

export function detectFormat(text: string, name = ""): Format {
  const named = formatOfName(name);
  if (named) return named;
  const first = /^[ \t]*(?!#|!|\/\/)(\S.*)/m.exec(text)?.[1] ?? "";
  if (/^[{[]/.test(first)) return "json";
  if (!/^(export\s+)?[^\s:=]+\s*=/.test(first)) return "yaml";
  // Variables have no dots in their names, and properties have no quotes.
  return /^[ \t]*[\w-]*[.[][^\s=]*[ \t]*=/m.test(text) && !/^export |^[^=\n]*=\s?["']/m.test(text)
    ? "properties"
    : "env";
}

/** Throws an error that says what to do if the file is not text. `note` names an encoding that was guessed. */
export async function decodeFile(file: File): Promise<{ text: string; note?: string }> {
  const refusal = (why: string): Error => new Error(`The file ${file.name} ${why}.`);
  if (file.size > FILE_BYTES_MAX) throw refusal("is larger than 8 MiB. Use confman import");
  if (/\.(toml|ini|ndjson|jsonl)$/i.test(file.name)) {
    throw refusal("is not YAML, JSON, .env or .properties. Use confman import, which reads more formats");
  }
  const buffer = await file.arrayBuffer().catch(() => Promise.reject(refusal("cannot be read")));
  const bytes = new Uint8Array(buffer);
  const mark = { "255,254": "utf-16le", "254,255": "utf-16be", "239,187": "utf-8" }[bytes.subarray(0, 2).join()];
  let text, note;
  try {
    text = new TextDecoder(mark, { fatal: true }).decode(bytes);
  } catch {
    if (!mark && formatOfName(file.name) === "properties") {
      // The "latin1" of TextDecoder is Windows-1252.
      text = Array.from(bytes, (byte) => String.fromCharCode(byte)).join("");
      note = "The file is not UTF-8, and was read as ISO-8859-1.";
    }
  }
  if (text === undefined ? !mark && bytes.includes(0) : text.includes("\0")) {
    throw refusal("is binary. Choose a text file in UTF-8");
  }
  if (text === undefined) throw refusal("is not valid UTF-8 or UTF-16. Save it as UTF-8");
  return { text: text.includes("\n") ? text : text.replaceAll("\r", "\n"), note };
}
