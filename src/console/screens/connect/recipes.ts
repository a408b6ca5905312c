// The ways to connect an application. A new one is one more row.

import { base, pathOf, search } from "../../api/client";
import type { Needs } from "./needs";

export interface Recipe {
  title: string;
  text: string;
  /** Why it fails in this namespace. */
  warning?: string;
  /** The tests run those of the kind `shell`, from top to bottom. */
  kind: "shell" | "python" | "typescript" | "properties" | "go" | "rust";
  lines: string[];
}

/** A word for a shell. */
export function word(text: string): string {
  return /^[\w.:/,-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
}

/** The lines never contain a key: people paste them into chats and scripts. */
export function recipesOf(namespace: string, addresses: string[], { resolves, secrets, clash }: Needs): Recipe[] {
  // The name of a key is unique, and has at most 64 characters.
  const name = `${namespace
    .replace(/[^a-z\d]+/gi, "-")
    .toLowerCase()
    .slice(0, 46)}-reader-$(date +%s)`;
  const curl = (path: string): string =>
    `curl -fsS -H "X-API-Key: $CONFMAN_KEY" -o config.yaml \\\n  ${word(`${base}api/v1/${path}`)}`;
  const cache = `${namespace.split("/")[0]}.cache`;
  const hasSecrets = secrets.length > 0;
  const ifResolving = (text: string): string => (resolves ? text : "");
  const ifSecrets = (text: string): string => (hasSecrets ? text : "");
  // A cache that lacks a secret starts nothing, and the user must choose to store secrets in one.
  const ifCached = (text: string): string => (hasSecrets ? "" : text);
  const python = ifResolving(", resolve=True") + ifCached(`, cache="${cache}"`);
  const typescript = ifResolving(", resolve: true") + ifCached(`, cache: "${cache}"`);
  const spring = ifResolving("\nconfman.resolve=true") + ifCached(`\nconfman.cache=${cache}`);
  const go = ifResolving(", confman.Resolve()") + ifCached(`, confman.Cache("${cache}")`);
  const rights = secrets.map((it) => ` --secrets ${word(it)}`).join("");
  const file = search({ format: "yaml", effective: true, resolve: resolves || undefined });
  return [
    {
      title: "Python",
      text:
        "Live, typed values that take part in rollouts. Settings is your pydantic model. The address and the key come from the variables below." +
        ifSecrets(" To start during an outage, add cache and cache_secrets. That file has the secrets in plain text."),
      kind: "python",
      lines: [
        "# With the wheel of a release: pip install ./confman-*.whl",
        "import confman",
        "",
        `config = confman.live("${namespace}", parse=Settings.model_validate${python})`,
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
        `const config = await live("${namespace}", { parse: Settings.parse${typescript} });`,
        "config.get().pool.size;",
      ],
    },
    {
      title: "Spring Boot",
      text: "The same for Java, in application.properties. Your @ConfigurationProperties validate each value, and then follow it.",
      kind: "properties",
      lines: [
        "# With the jars of a release, and the dependency confman:confman-spring-boot-starter",
        `spring.config.import=confman:${namespace}${spring}`,
      ],
    },
    {
      title: "Go",
      text: "The same for Go. Settings is your struct. Put this in func run(ctx context.Context) (err error), and return from it on SIGTERM.",
      kind: "go",
      lines: [
        "// With the archive of a release: go mod edit -replace confman.invalid/confman=./confman-go",
        `config, err := confman.Live[Settings](ctx, "${namespace}"${go})`,
        "if err != nil {",
        "\treturn err",
        "}",
        "defer func() { config.CloseWithError(err) }()",
        "fmt.Println(config.Get().Pool.Size)",
      ],
    },
    {
      title: "Create a key",
      text:
        "Run this with the key of an admin in CONFMAN_KEY. The new key replaces it, and can only read." +
        ifSecrets(` It gets the right to the secrets of ${secrets.join(" and ")}.`),
      kind: "shell",
      lines: [
        `export CONFMAN_ADDRESS=${word(addresses.join())}`,
        // After a failure, the variable must not keep the admin's key. If it were empty, a saved login would apply.
        `CONFMAN_KEY=$(confman key create "${name}" --grant reader:${namespace}${rights}) ||`,
        "  CONFMAN_KEY=not-created",
        "export CONFMAN_KEY",
      ],
    },
    {
      title: "Environment variables",
      text: "Replace env with your command. It gets db.url as DB_URL. With --watch, it is restarted after each change. Then add --health-url http://localhost:8080/health, so that a rollout stops a value that breaks it.",
      warning:
        clash &&
        `The keys ${clash.join(" and ")} would be one variable, so this fails. Rename one, or add --names keep.`,
      kind: "shell",
      lines: [`confman run --namespace ${namespace}${ifResolving(" --resolve")} -- env`],
    },
    {
      title: "A file",
      text:
        "The other formats are json, properties, env and dotenv." +
        ifSecrets(" The file has the secrets in plain text."),
      kind: "shell",
      lines: [curl(pathOf("config", namespace) + file)],
    },
    {
      title: "Follow changes",
      text:
        "Prints each change once and in order, also when a node fails." +
        ifResolving(" It shows references as they are stored."),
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
        `let entries = client.effective()${ifResolving(".resolved()")}.list("${namespace}", "")?.all().await?;`,
      ],
    },
  ];
}
