/** The cache, in the format of `confman run --cache`. */

import { createHash, randomUUID } from "node:crypto";
import * as fs from "node:fs";
import { ConfmanError, messageOf } from "./errors.js";
import type { Selection } from "./options.js";
import type { Entry, Update } from "./protocol.js";

interface Content {
  addresses: string[];
  selection: Partial<Selection>;
  writtenAt: number;
  provenance?: { revision?: string };
  entries: Entry[];
  ancestors?: string[];
  withheld: string[];
}

export type Cached = Update & { writtenAt: number };

/** The checksum covers the exact text of the content. */
const ENVELOPE = /^\{"format":1,"sha256":"(\w+)","content":(.*)\}\s*$/s;
const sha256 = (text: string): string => createHash("sha256").update(text).digest("hex");
const describe = ({ namespace, prefix, own, resolve = false }: Partial<Selection>): string =>
  JSON.stringify({ namespace, prefix, own, resolve });

export class Cache {
  constructor(
    readonly file: string,
    readonly addresses: string[],
    readonly selection: Selection,
    readonly keepsSecrets: boolean,
  ) {}

  /** The entries, or why they cannot be used. */
  read(): Cached | string {
    try {
      this.#checkRegular();
      const [, sum, text = ""] = ENVELOPE.exec(fs.readFileSync(this.file, "utf8")) ?? [];
      if (sum !== sha256(text)) return "it is damaged";
      const { addresses, selection, withheld, entries, ancestors, provenance, writtenAt } = JSON.parse(text) as Content;
      if (!addresses.some((it) => this.addresses.includes(it))) return `it is of another cluster: ${addresses.join()}`;
      if (describe(selection) !== describe(this.selection)) return `it is of another selection: ${describe(selection)}`;
      if (withheld.length) return `it lacks the secrets ${withheld.join(", ")}`;
      return { entries, ancestors, revision: provenance?.revision ?? "", source: "cache", writtenAt };
    } catch (error) {
      return error instanceof SyntaxError || error instanceof TypeError ? "it is damaged" : messageOf(error);
    }
  }

  /** Returns a warning if the cache will not help in an outage. */
  write({ entries, ancestors, revision }: Update): ConfmanError | undefined {
    const isKept = (entry: Entry): boolean => this.keepsSecrets || !entry.secret;
    const withheld = entries.filter((entry) => !isKept(entry)).map((entry) => entry.key);
    const text = JSON.stringify({
      addresses: this.addresses,
      selection: this.selection,
      writtenAt: Date.now(),
      provenance: { revision },
      entries: entries.filter(isKept),
      ancestors,
      withheld,
    } satisfies Content);
    try {
      this.#replace(`{"format":1,"sha256":"${sha256(text)}","content":${text}}`);
    } catch (error) {
      // The rest of the message is the random name of the temporary file.
      return new ConfmanError("cache", `the cache cannot be written: ${this.file}: ${messageOf(error).split(",")[0]}`);
    }
    const names = withheld.join(", ");
    const why = `the cache cannot be used in an outage, because it leaves out the secrets ${names}. Set cacheSecrets`;
    return withheld.length ? new ConfmanError("cache", why) : undefined;
  }

  /** This blocks, so that an exit cannot interrupt it. */
  #replace(text: string): void {
    this.#checkRegular();
    const temporary = `${this.file}.${randomUUID()}.tmp`;
    const descriptor = fs.openSync(temporary, "wx", 0o600);
    try {
      fs.writeFileSync(descriptor, text);
      // Otherwise a power failure could leave an empty file in place of the last good one.
      fs.fsyncSync(descriptor);
      fs.renameSync(temporary, this.file);
    } finally {
      fs.closeSync(descriptor);
      fs.rmSync(temporary, { force: true });
    }
  }

  /** Reading a pipe would block, and a device or a link must not be replaced. */
  #checkRegular(): void {
    if (fs.lstatSync(this.file, { throwIfNoEntry: false })?.isFile() === false) throw new Error("not a regular file");
  }
}
