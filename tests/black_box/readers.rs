//! Compares `confman import` and `export` with the real readers of each format, on generated files.
//!
//! If an import has no problem and no warning, the reader must read the same. One process reads all files.

use std::collections::BTreeMap;
use std::process::Command;

use confman::wire::{FileFormat, FileWriter, ValueType};
use confman_cli::probe_file;
use confman_core::base::Encoding;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde_json::{Value, json};

use crate::cli::{addresses, confman, run};
use crate::support::{ADMIN, Cluster, skip};

const FILES: usize = 600;

type Settings = BTreeMap<String, Value>;

/// A program that prints a line for each of the files `0`, `1`, ...: an object, or null if it refuses the file.
struct Reader {
    name: &'static str,
    /// The first that is installed is used.
    programs: &'static [&'static str],
    /// Arguments that succeed if the reader is installed.
    check: Vec<String>,
    script_name: &'static str,
    script: String,
}

fn python(module: &'static str, read: &str) -> Reader {
    let script = format!(
        "import json, sys, {module}
def flat(value, path):
    if isinstance(value, dict) and (value or not path):
        return {{k: v for name in value for k, v in flat(value[name], path + [name]).items()}}
    return {{'.'.join(path): value}}
def ini(name):
    parser = configparser.ConfigParser(interpolation=None)
    parser.read(name, encoding='utf-8')
    return {{name: dict(parser[name]) for name in parser.sections()}}
for name in map(str, range(int(sys.argv[1]))):
    try:
        print(json.dumps(flat({read}, []), default=repr, allow_nan=False))
    except Exception:
        print('null')
"
    );
    let check = vec!["-c".to_owned(), format!("import {module}")];
    Reader { name: module, programs: &["python-with-readers", "python3"], check, script_name: "read.py", script }
}

fn node() -> Reader {
    let script = "for (let n = 0; n < process.argv[2]; n++)
        console.log(JSON.stringify(require('util').parseEnv(require('fs').readFileSync(`${n}`, 'utf8'))))";
    let check = vec!["-e".to_owned(), "require('util').parseEnv('')".to_owned()];
    Reader { name: "Node", programs: &["node"], check, script_name: "read.cjs", script: script.to_owned() }
}

fn java() -> Reader {
    let script = r#"class Read {
        static String quoted(Object text) {
            var json = new StringBuilder("\"");
            for (char c : text.toString().toCharArray()) json.append("\\u").append(Integer.toHexString(0x10000 + c), 1, 5);
            return json.append('"').toString();
        }
        public static void main(String[] arguments) throws Exception {
            for (int n = 0; n < Integer.parseInt(arguments[0]); n++) {
                var properties = new java.util.Properties();
                try (var file = new java.io.FileInputStream("" + n)) {
                    properties.load(file);
                    var members = new java.util.StringJoiner(",", "{", "}");
                    properties.forEach((key, value) -> members.add(quoted(key) + ":" + quoted(value)));
                    System.out.println(members);
                } catch (IllegalArgumentException error) {
                    System.out.println("null");
                }
            }
        }
    }"#;
    let check = vec!["--describe-module".to_owned(), "jdk.compiler".to_owned()];
    Reader { name: "a JDK", programs: &["java"], check, script_name: "Read.java", script: script.to_owned() }
}

fn php() -> Reader {
    let script = r#"<?php for ($n = 0; $n < $argv[1]; $n++) echo json_encode(@parse_ini_file("$n") ?: null), "\n";"#;
    let check = vec!["--version".to_owned()];
    Reader { name: "PHP", programs: &["php"], check, script_name: "read.php", script: script.to_owned() }
}

impl Reader {
    /// `None` if the reader is not installed.
    fn read(&self, files: &[Vec<u8>]) -> Option<Vec<Option<Settings>>> {
        let works =
            |program: &&&str| Command::new(program).args(&self.check).output().is_ok_and(|it| it.status.success());
        let Some(program) = self.programs.iter().find(works) else {
            skip(&format!("the comparison with {}, which is not installed", self.name));
            return None;
        };
        let folder = tempfile::tempdir().expect("a folder");
        std::fs::write(folder.path().join(self.script_name), &self.script).expect("a file");
        for (n, file) in files.iter().enumerate() {
            std::fs::write(folder.path().join(n.to_string()), file).expect("a file");
        }
        let mut command = Command::new(program);
        let output = command.args([self.script_name, &files.len().to_string()]).current_dir(&folder).output();
        let output = output.expect("it runs");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let lines = String::from_utf8(output.stdout).expect("UTF-8");
        let read: Vec<_> = lines.lines().map(|line| serde_json::from_str(line).expect("a line of JSON")).collect();
        assert_eq!(read.len(), files.len());
        Some(read)
    }

    /// Compares imports of generated files, and exports of generated values.
    fn compare(&self, format: &str, files: Vec<Vec<u8>>) {
        self.compare_in(Encoding::UTF_8, format, files);
    }

    fn compare_in(&self, encoding: Encoding, format: &str, files: Vec<Vec<u8>>) {
        let exports = FileFormat::parse(format).map_or(Vec::new(), exports);
        let all: Vec<Vec<u8>> = files.iter().cloned().chain(exports.iter().map(|(file, _)| file.clone())).collect();
        let Some(read) = self.read(&all) else { return };
        let (mut compared, mut differences) = (0, Vec::new());
        for (file, theirs) in files.iter().zip(&read) {
            // All readers take the last value of a key.
            let is_harmless = |(_, why): &(usize, String)| why.contains("replaces the value");
            let ours = probe_file("file", file, Some(format), encoding).ok();
            let Some(ours) = ours.filter(|it| it.problems.is_empty() && it.warnings.iter().all(is_harmless)) else {
                continue;
            };
            // An import may accept more than the reader.
            let Some(theirs) = theirs else { continue };
            let ours: Settings = ours.entries.into_iter().map(|(key, of, value)| (key, typed(of, &value))).collect();
            if ours != *theirs {
                differences.push(format!("{:?}: {ours:?}, and not {theirs:?}", String::from_utf8_lossy(file)));
            }
            compared += 1;
        }
        assert!(differences.is_empty(), "{} reads these differently:\n{}", self.name, differences.join("\n"));
        assert!(compared > files.len() / 5, "only {compared} files were compared with {}", self.name);
        for ((file, expected), theirs) in exports.iter().zip(&read[files.len()..]) {
            assert_eq!(theirs.as_ref(), Some(expected), "{}: {:?}", self.name, String::from_utf8_lossy(file));
        }
    }
}

fn typed(value_type: ValueType, value: &str) -> Value {
    if value_type == ValueType::String { json!(value) } else { serde_json::from_str(value).expect("JSON") }
}

struct Generator(StdRng);

const PIECES: &[&str] = &[
    "a", "b", "xy", "7", "on", " ", " ", "\t", "#", ";", "=", ":", "'", "\"", "`", "\\", "\\n", "\\t", "$", "${A}",
    "!", "%", "é", "(", "&", "[", "{", ",", "-", "*", "?", "@", "/", "|", "~",
];

impl Generator {
    fn new() -> Generator {
        Generator(StdRng::seed_from_u64(36))
    }

    fn pick<'a>(&mut self, of: &[&'a str]) -> &'a str {
        of[self.0.random_range(0..of.len())]
    }

    fn text(&mut self, more: &[&str]) -> String {
        let pieces = [PIECES, more].concat();
        (0..self.0.random_range(0..4)).map(|_| self.pick(&pieces)).collect()
    }

    /// Files of a header and up to three generated parts.
    fn files(header: &str, mut part: impl FnMut(&mut Generator, usize) -> String) -> Vec<Vec<u8>> {
        let mut random = Generator::new();
        let file = |n: usize| {
            let text = (0..=n % 3).fold(header.to_owned(), |text, line| text + &part(&mut random, line) + "\n");
            if n.is_multiple_of(7) { text.replace('\n', "\r\n") } else { text }.into_bytes()
        };
        (0..FILES).map(file).collect()
    }
}

/// Exported files, with what they must be read as.
fn exports(format: FileFormat) -> Vec<(Vec<u8>, Settings)> {
    let mut random = Generator::new();
    let export = |_| {
        let (value, mut writer) = (random.text(&["\n", "\r", "😀", "\u{85}"]), FileWriter::new(format));
        writer.add("K", ValueType::String, &value).ok()?;
        Some((writer.finish().into_bytes(), Settings::from([("K".to_owned(), json!(value))])))
    };
    (0..FILES / 2).filter_map(export).collect()
}

fn env_files() -> Vec<Vec<u8>> {
    Generator::files("", |random, _| {
        let (start, name) = (random.pick(&["", "", "export ", "# c\n", "\n"]), random.pick(&["A", "B", "C_1"]));
        let (sign, quote) = (random.pick(&["=", "=", " = "]), random.pick(&["", "", "'", "\""]));
        let value = random.text(if quote.is_empty() { &[] } else { &["\n"] });
        format!("{start}{name}{sign}{quote}{value}{quote}{}", random.pick(&["", "", " ", " # c"]))
    })
}

#[test]
fn env_files_are_read_as_by_node() {
    node().compare("dotenv", env_files());
}

#[test]
fn env_files_are_read_as_by_python_dotenv() {
    python("dotenv", "dict(dotenv.dotenv_values(name))").compare("dotenv", env_files());
}

#[test]
fn properties_are_read_as_by_java() {
    let files = Generator::files("", |random, _| {
        let start = random.pick(&["", "", " ", "\x0c", "#c\\\n", "!c\r", "\\\n", "\\\n#", "#---\n"]);
        let (key, sign) =
            (random.pick(&["a", "b.c", r"a\:b", "k\\\n  ey"]), random.pick(&["=", ":", " ", " = ", "\t:"]));
        format!("{start}{key}{sign}{}", random.text(&["\\\n", "\\\n  #", "\\\r", r"\u00e9", r"\u00", r"\\", r"\f"]))
    });
    let latin1 = |file: Vec<u8>| String::from_utf8(file).expect("UTF-8").chars().map(|c| c as u8).collect();
    java().compare_in("latin1".parse().expect("a label"), "properties", files.into_iter().map(latin1).collect());
}

#[test]
fn ini_files_are_read_as_by_configparser() {
    let files = Generator::files("[main]\n", |random, line| {
        let start = random.pick(&["", "", "", "", " ", "; c\n", "# c\n", "\n", "[other]\n", "[DEFAULT]\n"]);
        format!("{start}k{line}{}{}", random.pick(&["=", " = ", ": "]), random.text(&["\n  more"]))
    });
    python("configparser", "ini(name)").compare("ini", files);
}

#[test]
fn yaml_is_read_as_by_pyyaml() {
    const SCALARS: &[&str] = &[
        "1",
        "-7",
        "+1",
        "0x1F",
        "0o17",
        "0644",
        "089",
        "0b1",
        ".5",
        "-.5",
        "1.",
        "01.5",
        "1.50",
        "1e3",
        "1.0e+3",
        "1_000",
        "12:30",
        ".inf",
        "1.2.3",
        "2026-01-02",
        "~",
        "null",
        "",
        "true",
        "False",
        "yes",
        "Off",
        "y",
        "text",
        "'1'",
        "\"a\\tb\"",
        "!!str 1",
        "!!int '2'",
        "*base",
        "[]",
        "{}",
    ];
    let files = Generator::files("base: &base {x: 1, z: [a]}\nmore: &more {x: 2, w: 3}\n", |random, line| {
        let value = if random.0.random_bool(0.8) { random.pick(SCALARS).to_owned() } else { random.text(&[]) };
        let before = random.pick(&[
            " ",
            "\n  a: ",
            "\n  - ",
            "\n  <<: *base\n  x: ",
            "\n  <<: [*more, *base]\n  a: ",
            "\n  - <<: *base\n    z: ",
            " |\n  x",
            " >-\n  x\n  y",
        ]);
        format!("k{line}:{before}{value}")
    });
    python("yaml", "yaml.safe_load(open(name, 'rb'))").compare("yaml", files);
}

#[test]
fn toml_is_read_as_by_tomllib() {
    const VALUES: &[&str] = &[
        "1",
        "+1",
        "-17",
        "1_000",
        "0xff",
        "0o17",
        "0b11",
        "1.5",
        "+1.0",
        "1e3",
        "6.0E-0_2",
        "inf",
        "true",
        "2026-01-02",
        "07:32:00",
        "[]",
        "[1, 'a', [2.5]]",
        "{}",
        "{a = 1, b.c = 'x'}",
        "[{a = 0x10}]",
        "\"\"\"\na\\\n  b\"\"\"",
    ];
    let files = Generator::files("", |random, line| {
        let start = random.pick(&["", "", "a.", "\"q\".", "[t]\n", "[t.u]\n", "[[list]]\n", "# c\n"]);
        let quote = random.pick(&["", "", "'", "\""]);
        let value = if quote.is_empty() { random.pick(VALUES).to_owned() } else { random.text(&[r"\u00e9"]) };
        format!("{start}k{line} = {quote}{value}{quote}")
    });
    python("tomllib", "tomllib.load(open(name, 'rb'))").compare("toml", files);
}

#[test]
fn ini_exports_are_read_by_php_and_configparser() {
    let cluster = Cluster::start(1, "");
    let mut random = Generator::new();
    // An export refuses the others.
    let can_be_written = |value: &String| !(value.contains('\'') && value.contains(['"', '$', '\\']));
    let values = (0..FILES).map(|_| format!("x{}{}x", random.text(&[" no "]), random.text(&[])));
    let values = values.filter(can_be_written).map(|value| value.replace(" #", "#").replace(['\t', ';'], "a;"));
    let values: Settings =
        values.filter(|value| !value.contains(" #")).enumerate().map(|(n, it)| (format!("k{n}"), json!(it))).collect();
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("all.json");
    std::fs::write(&path, json!({ "s": values }).to_string()).expect("a file");
    run(confman(&addresses(&cluster), ADMIN, &["import", path.to_str().expect("UTF-8"), "-n", "app"]), 0);
    let file = [run(confman(&addresses(&cluster), ADMIN, &["export", "app", "--format", "ini"]), 0).into_bytes()];
    if let Some(read) = php().read(&file) {
        let read = read[0].as_ref().expect("PHP accepts the file");
        values.iter().for_each(|(key, value)| assert_eq!(&read[key], value));
    }
    if let Some(read) = python("configparser", "ini(name)").read(&file) {
        let read = read[0].as_ref().expect("Python accepts the file");
        for (key, value) in &values {
            // Python keeps quotes, as the export says.
            let read = read[&format!("s.{key}")].as_str().expect("text");
            assert_eq!(read.trim_matches(['"', '\'']), value);
        }
    }
}
