// The ways to connect an application. A new one is one more row.

import { base, pathOf } from "../../api/client";

export interface Recipe {
  title: string;
  text: string;
  /** The tests run those of the kind `shell`, from top to bottom. */
  kind: "shell" | "python" | "typescript" | "rust";
  lines: string[];
}

/** A word for a shell. */
export function word(text: string): string {
  return /^[\w.:/,-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
}

/** The lines never contain a key: people paste them into chats and scripts. */
export function recipesOf(namespace: string, addresses: string[]): Recipe[] {
  const name = `${namespace
    .replace(/[^a-z\d]+/gi, "-")
    .toLowerCase()
    .slice(0, 56)}-reader`;
  const curl = (path: string): string =>
    `curl -fsS -H "X-API-Key: $CONFMAN_KEY" -o config.yaml \\\n  ${word(`${base}api/v1/${path}`)}`;
  const cache = `${namespace.split("/")[0]}.cache`;
  return [
    {
      title: "Python",
      text: "Live, typed values that take part in rollouts. Settings is your pydantic model. The address and the key come from the variables below.",
      kind: "python",
      lines: [
        "# With the wheel of a release: pip install ./confman-*.whl",
        "import confman",
        "",
        `config = confman.live("${namespace}", parse=Settings.model_validate, cache="${cache}")`,
        "config.get().pool.size",
      ],
    },
    {
      title: "TypeScript",
      text: "The same for Node. Settings is your zod schema.",
      kind: "typescript",
      lines: [
        "// With the archive of a release: npm install ./confman-VERSION.tgz",
        'import { live } from "confman";',
        "",
        `const config = await live("${namespace}", { parse: Settings.parse, cache: "${cache}" });`,
        "config.get().pool.size;",
      ],
    },
    {
      title: "Create a key",
      text: `Run this with the key of an admin in CONFMAN_KEY. The new key replaces it, and can only read. If the namespace has secrets, add --secrets ${namespace}.`,
      kind: "shell",
      lines: [
        `export CONFMAN_ADDRESS=${word(addresses.join())}`,
        `NEW_KEY=$(confman key create ${name} --grant reader:${namespace}) &&`,
        `  export CONFMAN_KEY="$NEW_KEY"`,
      ],
    },
    {
      title: "Environment variables",
      text: "Replace env with your command. It gets db.url as DB_URL. With --watch, it is restarted after each change. Then add --health-url http://localhost:8080/health, so that a rollout stops a value that breaks it.",
      kind: "shell",
      lines: [`confman run --namespace ${namespace} -- env`],
    },
    {
      title: "A file",
      text: "The other formats are json, properties, env and dotenv.",
      kind: "shell",
      lines: [curl(`${pathOf("config", namespace)}?format=yaml`)],
    },
    {
      title: "Follow changes",
      text: "Prints each change once and in order, also when a node fails.",
      kind: "shell",
      lines: [`confman watch ${namespace}`],
    },
    {
      title: "Rust",
      text: "The crate confman with the feature client follows the leader, and retries at other nodes.",
      kind: "rust",
      lines: [
        "use confman::client::{Client, ClientConfig};",
        "",
        `let config = ClientConfig::new([${addresses.map((it) => JSON.stringify(it)).join(", ")}])?`,
        `    .with_key(std::env::var("CONFMAN_KEY")?);`,
        "let client = Client::new(config, confman::real::client_host()?);",
        `let entries = client.list("${namespace}", "")?.all().await?;`,
      ],
    },
  ];
}
