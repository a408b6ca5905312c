// YAML documents as trees, with aliases and merge keys resolved.

import { isAlias, isScalar, isSeq, LineCounter, type ParsedNode, parseAllDocuments } from "yaml";
import { DEPTH_MAX, Invalid, type Member, type Node, plain } from "./tree";

/** An alias shares the node of its anchor. These limit what copies would add. */
const ALIAS_NODES_MAX = 1_000_000;
const ALIAS_TEXT_MAX = 16 << 20;

/** The root of each document that has more than comments. */
export function parseYaml(original: string): Node[] {
  const [text, lineCounter] = [original.replaceAll("\r\n", "\n"), new LineCounter()];
  const lineAt = (offset: number): number => Math.max(1, lineCounter.linePos(offset).line);
  // The library's check for duplicate keys takes quadratic time.
  const options = { lineCounter, schema: "failsafe", uniqueKeys: false, prettyErrors: false, resolveKnownTags: false };
  const anchors = new Map<string, { node: Node; nodes: number; length: number; depth: number }>();
  const [total, added] = [
    { nodes: 0, length: 0, depth: 0 },
    { nodes: 0, length: 0 },
  ];

  function convert(from: ParsedNode | null, level: number, near: number): Node {
    if (!from) return { line: near, text: "", isPlain: true };
    const line = lineAt(from.range[0]);
    const shared = isAlias(from) ? anchors.get(from.source) : undefined;
    const depth = level + (shared?.depth ?? 0);
    if (depth > DEPTH_MAX) throw new Invalid(line, `more than ${DEPTH_MAX} levels deep`);
    const before = { ...total };
    total.depth = depth;
    let node: Node;
    if (isAlias(from)) {
      if (!shared) throw new Invalid(line, `the alias *${from.source} needs a complete anchor before it`);
      for (const sum of [total, added]) {
        sum.nodes += shared.nodes;
        sum.length += shared.length;
      }
      if (added.nodes > ALIAS_NODES_MAX) throw new Invalid(line, "aliases add more than 1,000,000 nodes");
      if (added.length > ALIAS_TEXT_MAX) throw new Invalid(line, "aliases add more than 16 MiB");
      node = shared.node;
    } else {
      if (from.anchor) anchors.delete(from.anchor);
      const child = (it: ParsedNode | null): Node => convert(it, level + 1, line);
      node = { line, tag: from.tag?.replace("tag:yaml.org,2002:", "!!") };
      if (isScalar(from)) {
        node.text = from.source;
        node.isPlain = from.type === "PLAIN";
        if (node.isPlain && !node.tag) node.doubt = doubtOf(node.text);
      } else if (isSeq(from)) node.items = from.items.map(child);
      else node.members = membersOf(from.items.map(({ key, value }) => [child(key), child(value)]));
      if (isScalar(from) || from.flow) node.source = text.slice(from.range[0], from.range[1]);
      total.nodes += 1;
      total.length += node.text?.length ?? 0;
      const [nodes, length] = [total.nodes - before.nodes, total.length - before.length];
      if (from.anchor) anchors.set(from.anchor, { node, nodes, length, depth: total.depth - level });
    }
    total.depth = Math.max(total.depth, before.depth);
    return node;
  }

  const documents = parseAllDocuments(text, options);
  const [error] = "empty" in documents ? documents.errors : documents.flatMap(({ errors }) => errors);
  if (error) throw new Invalid(lineAt(error.pos[0]), error.message);
  return documents.map(({ contents }) => convert(contents, 0, 1)).filter((root) => root.text !== "");
}

/** A merged member replaces neither an own member nor one that was merged before. */
function membersOf(pairs: [Node, Node][]): Member[] {
  const [members, merged]: [Member[], Node[]] = [[], []];
  for (const [{ text, line, tag, isPlain }, node] of pairs) {
    if (text === undefined) throw new Invalid(line, "a key must be a string");
    if (tag ? tag !== "!!merge" : !isPlain || text !== "<<") members.push({ name: text, line, node });
    else for (const other of node.items ?? [node]) merged.push({ ...other, line });
  }
  const names = new Set(merged.length > 0 ? members.map(({ name }) => name) : []);
  for (const other of merged) {
    if (!other.members) throw new Invalid(other.line, "<< requires a mapping");
    for (const member of other.members) if (!names.has(member.name)) members.push(member);
    for (const { name } of other.members) names.add(name);
  }
  return members;
}

/** Says how common parsers differ from YAML 1.2 for a plain scalar. */
export function doubtOf(text: string): string | undefined {
  if (/^(yes|no|on|off)$/i.test(text)) return "read as a string, but YAML 1.1 reads a boolean";
  if (/^\d{4}-\d\d?-\d\d?([Tt \t]+\d\d?:\d\d:\d\d|$)/.test(text)) return "read as a string, but YAML 1.1 reads a date";
  const isNumeric = /^[-+]?(0b[01_]+|0x[\da-f_]+|\d[\d_]*(:[0-5]?\d)*(\.[\d_]*)?(e[-+]?\d+)?|\.inf|\.nan)$/i.test(text);
  if (plain(text).type === "string") return isNumeric ? "read as a string, but some programs read a number" : undefined;
  const isNew = /^0o|^[-+]\.|^[-+]?\d+[eE]|^[-+\d.]+[eE]\d/.test(text);
  return isNew ? "read as a number, but YAML 1.1 reads a string" : undefined;
}
