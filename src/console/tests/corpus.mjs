// Files, and what they mean. An entry is like `port number 80`, and a note has its kind and line.

const base64 = (text) => Buffer.from(text).toString("base64");
const utf16 = (text) => Buffer.from(`\ufeff${text}`, "utf16le");

export const CORPUS = [
  {
    name: "application.yaml",
    content: `\ufeffbase: &base {pool: 1.10, tls: True}
db:
  <<: *base
  pool: 12345678901234567890
  hosts: [a, {b: 0.5}, ~]
  mode: 0644
  empty: {}
__proto__: no
motd: |
  one
  two
`.replaceAll("\n", "\r\n"),
    entries: [
      '__proto__ boolean false {"yaml.value":"yes/no"}',
      "base.pool number 1.10",
      "base.tls boolean true",
      "db.empty json {}",
      'db.hosts json ["a",{"b":0.5},null]',
      'db.mode string 0644 {"yaml.value":"plain"}',
      "db.pool number 12345678901234567890",
      "db.tls boolean true",
      "motd string one\ntwo\n",
    ],
    warnings: ["file 6", "file 8"],
  },
  {
    name: "profiles.yaml",
    content: "spring.profiles.active: dev\nport: 80\n---\nspring.config.activate.on-profile: prod\nport: 443\n",
    entries: ["port number 80", "spring.profiles.active string dev"],
    warnings: ["file 4"],
  },
  {
    name: "pulled.yaml",
    content: `confman: namespace/v1
entries:
  country: "NO"
  db:
    mode: 0644
    port: 5432
  limits: '{ "perDay": 100 }'
types:
  limits: json
labels:
  db.port:
    promote: never
`,
    entries: [
      "country string NO",
      "db.mode string 0644",
      'db.port number 5432 {"promote":"never"}',
      'limits json { "perDay": 100 }',
    ],
    warnings: ["file 5"],
  },
  {
    name: "appsettings.json",
    content: utf16('{ // c\n\t"a": {"b": [1.10, 2], "c": "\\u00e9//", "d": null},\n"n": 1E3,}').swap16(),
    entries: ["a.b json [1.10,2]", "a.c string é//", "a.d json null", "n number 1E3"],
  },
  {
    name: "windows.env",
    content: utf16(`export A="x\\ny" # c\r\nB= b c # d\r\nC='1\r\n2'\r\nD=\r\nE=a#b\r\nB=again\r\n`),
    entries: ["A string x\ny", "B string again", "C string 1\n2", "D string ", "E string a#b"],
    warnings: ["file 6", "file 7"],
  },
  {
    name: "escapes.properties",
    content: "! c\na.b : café \nc\\:d=1,\\\n   2\\u20ac\\t\ne\n",
    entries: ["a.b string café ", "c:d string 1,2€\t", "e string "],
    warnings: ["file 2"],
  },
  {
    name: "doubtful.properties",
    content: "db.password=correct-horse-7\ndb.url=a\nDB_URL=b\n",
    entries: ["DB_URL string b", "db.password string correct-horse-7", "db.url string a"],
    warnings: ["credential 1", "variable-clash 2"],
  },
  {
    name: "config.toml",
    content: "since = 2024-01-02\n[db]\nports = [1, 2]\npool = 1_000\n",
    entries: ["db.pool number 1000", "db.ports json [1,2]", 'since string 2024-01-02 {"toml.value":"plain"}'],
    warnings: ["file 1"],
  },
  { name: "php.ini", content: "; c\n[db]\nhost = a\ntls = On\n", entries: ["db.host string a", "db.tls string On"] },
  {
    name: "export.ndjson",
    content: `{"namespace":"old","key":"doc","type":"yaml","value":"a: 1 # c\\n","labels":{"team":"shop"}}
{"namespace":"old","key":"pin","type":"string","value":"k8Zq2","secret":true}
`,
    entries: ['doc yaml a: 1 # c\n {"team":"shop"}', "pin string k8Zq2 (secret)"],
  },
  {
    name: "etcd-export",
    content: JSON.stringify({
      header: { revision: 7 },
      kvs: [{ key: base64("/app/a"), value: base64("é") }],
      count: 1,
    }),
    entries: ["/app/a string é"],
  },
  {
    name: "consul-export",
    content: JSON.stringify([{ key: "app/a", flags: 0, value: base64("1") }]),
    entries: ["app/a string 1"],
  },
  {
    name: "azure-export",
    content: JSON.stringify([{ key: "App:Size", value: "3", label: "prod", tags: {} }]),
    entries: ['App:Size string 3 {"azure.label":"prod"}'],
  },
  {
    name: "configmap",
    content: "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: app\ndata:\n  level: info\n",
    entries: ["level string info"],
  },
  { name: "syntax.yaml", content: "a: 1\nb: c: d\n", problems: ["file 2"] },
  { name: "items.env", content: "A=1\nB\nC D=2\n", problems: ["file 2", "file 3"] },
  { name: "latin.properties", content: Buffer.from("a=\xe9", "latin1"), problems: ["file"] },
  { name: "latin.env", content: Buffer.from("A=\xe9", "latin1"), problems: ["file"] },
];
