/** Reads the TOML of `confman login` and `confman dev`. Numbers and booleans stay text. */

type Table = Record<string, unknown>;

const TOKEN =
  /#.*|"""(?:\\[^]|[^\\])*?"{3,5}|'''[^]*?'{3,5}|"(?:\\.|[^"\\\n])*"|'[^'\n]*'|(?<==\s*)[\w+:.-]+|[\w-]+|\S/g;
const table = (): Table => Object.create(null) as Table;

export function parseToml(text: string): unknown {
  const tokens = (text.match(TOKEN) ?? []).filter((token) => !token.startsWith("#"));
  const take = (token: string): boolean => tokens[0] === token && Boolean(tokens.shift());
  const expect = (token: string): void => {
    if (!take(token)) throw new SyntaxError(`expected ${token}`);
  };

  function scalar(): string {
    const token = tokens.shift() ?? "";
    const [, quote, inner = ""] = /^("""|'''|"|')\r?\n?([^]*)\1$/.exec(token) ?? [];
    if (quote?.startsWith("'")) return inner;
    if (quote) return inner.replace(/\\(u.{4}|.)/g, (escape) => JSON.parse(`"${escape}"`) as string);
    if (/^[\w+-]/.test(token)) return token;
    throw new SyntaxError("expected a name or a value");
  }

  /** The table that a dotted name leads to, and the last part of the name. */
  function place(outer: Table): [Table, string] {
    const name = scalar();
    if (!take(".")) return [outer, name];
    return place([(outer[name] ??= table())].flat().at(-1) as Table);
  }

  function assign(outer: Table): void {
    const [inner, name] = place(outer);
    expect("=");
    inner[name] = value();
  }

  function value(): unknown {
    if (take("[")) {
      const items = [];
      for (; !take("]"); take(",")) items.push(value());
      return items;
    }
    if (!take("{")) return scalar();
    const members = table();
    for (; !take("}"); take(",")) assign(members);
    return members;
  }

  function header(root: Table): Table {
    const [isList, [outer, name], fresh] = [take("["), place(root), table()];
    expect("]");
    if (!isList) return (outer[name] ??= fresh) as Table;
    expect("]");
    ((outer[name] ??= []) as Table[]).push(fresh);
    return fresh;
  }

  const root = table();
  for (let current = root; tokens.length;) {
    if (take("[")) current = header(root);
    else assign(current);
  }
  return root;
}
