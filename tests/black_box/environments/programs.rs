//! What goes in comes out as its program expects it: nested files, any printable key, and references.

use std::fs;

use serde_json::{Value, json};

use super::with_keys;
use crate::groups::{command, run};
use crate::support::{SuchThat, binary, wait_for};
use crate::user::{User, refused, set, text};

fn printed(user: &User<'_>, words: &str) -> String {
    let output = command(&binary(), user.cluster, words).output().unwrap();
    assert!(output.status.success(), "{words}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn the_command_that_an_import_names_gives_the_file_back() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    let mut document =
        json!({ "Log": { "Level": { "App": "a", "App.Web": "b" } }, "Hosts": ["x", { "y": 1 }], "None": {} });
    for (namespace, options) in [("dots", ""), ("colons", " --separator :")] {
        let import = || admin.run(&format!("import -n {namespace}{options}"), &document.to_string()).1;
        let told = import();
        let way_back = told.split_once("to get the file back: confman ").expect(&told).1.trim();
        assert_eq!(serde_json::from_str::<Value>(&printed(&admin, way_back)).unwrap(), document);
        assert!(import().contains("0 changes"));
    }
    for format in ["json", "yaml --nested", "toml"] {
        let file = printed(&admin, &format!("export dots --format {format}"));
        assert!(
            admin.run(&format!("import -n dots --format {}", &format[..4]), &file).1.contains("0 changes"),
            "{file}"
        );
    }
    admin.inherit("prod", &["dots"]).expect(201);
    run(&cluster, "set prod Log.Level.App.Web c");
    run(&cluster, "set prod Log.Level.App.Web c --label team:web");
    document["Log"]["Level"]["App.Web"] = json!("c");
    assert_eq!(admin.get("config/prod?format=json&nested=true"), document);
    assert_eq!(admin.ask("GET config/prod?format=toml&effective=false").body, "[Log.Level]\n\"App.Web\" = \"c\"\n");
    assert_eq!(admin.ask("GET config/dots?format=properties&indexed=true&prefix=H").body, "Hosts[0]=x\nHosts[1].y=1\n");
    refused(admin.ask("GET config/prdo?format=json"), 404, "not-found");
    admin.put("dots/Hosts.first", "1");
    assert_eq!(
        refused(admin.ask("GET config/dots?format=toml"), 422, "invalid-value")["keys"],
        json!(["Hosts", "Hosts.first"])
    );
}

#[test]
fn variables_sections_and_whole_files_come_back() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    let variables = "HOST=db\nPHRASE='pa$word'\nTF_VAR_region=eu\n";
    for (options, file) in [
        ("-n env --format env --secret-keys PHRASE", variables),
        ("-n ini --format ini --separator /", "[a/b]\nc = 1\n"),
        ("-n one --whole --entry a.yml --prefix etc/", "\u{feff}b: 1\r\n404: ${b}"),
        ("-n two --whole --entry etc/a.yml", "\u{feff}b: 1\r\n404: 2"),
    ] {
        let told = admin.run(&format!("import --strict {options}"), file).1;
        let way_back = told.split_once("to get the file back: confman ").expect(&told).1.trim();
        assert_eq!(printed(&admin, way_back), file);
    }
    assert_eq!(admin.ask("GET config/env?format=dotenv").body, variables);
    let lines = admin.run("diff one two", "").1;
    assert!(lines.contains("\n- 404: ${b}\n+ 404: 2\n"), "{lines}");
}

#[test]
fn a_program_gets_what_its_file_gave_it_and_what_it_inherits() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    assert_eq!(admin.run("import -n base --format env", "HOST=db\nURL=db://${HOST}\nTF_VAR_region=eu\n").0, 0);
    let (code, told) = admin.run("import -n base --format env", "BIN=$HOME/bin\n");
    assert!(code == 3 && told.contains("changes-meaning"), "{told}");
    admin.put_secret("base/TOKEN", "sesame");
    admin.put("base/path", "/shop");
    admin.inherit("prod", &["base"]).expect(201);
    run(&cluster, "set prod TF_VAR_region us");

    let output = command(&binary(), &cluster, "run -n prod").args(["--", "env"]).output().unwrap();
    let variables = String::from_utf8(output.stdout).unwrap();
    for line in ["URL=db://db", "TF_VAR_region=us"] {
        assert!(variables.lines().any(|found| found == line), "{line}");
    }
    assert!(!variables.lines().any(|line| line == "PATH=/shop"));
    for format in ["env", "kubernetes", "yaml", "ini"] {
        let file = printed(&admin, &format!("export prod --reveal --format {format}"));
        assert!(file.contains("sesame") && file.contains("TF_VAR_region"), "{file}");
        let (code, told) = admin.run(&format!("import -n prod --format {format}"), &file);
        assert!(code == 0 && told.contains("0 changes"), "{format}: {told}");
    }
    assert!(admin.ask("GET config/prod?format=env").body.lines().any(|line| line == "path=/shop"));
    assert_eq!(printed(&admin, "export prod --format env --own"), "TF_VAR_region=us\n");
    assert_eq!(admin.ask("GET config/prod?format=env").body, printed(&admin, "export prod --reveal --format env"));

    assert_eq!(admin.run("import -n rails --format yaml", "debug: no\n").0, 0);
    assert_eq!(admin.ask("GET config/rails?format=yaml").body, "debug: no\n");
    assert_eq!(admin.get("config/rails?format=json"), json!({ "debug": false }));
}

#[test]
fn any_printable_key_passes_through_routes_and_formats() {
    let (cluster, folder) = (with_keys(1), tempfile::tempdir().unwrap());
    let admin = User::admin(&cluster);
    let keys = ["%prod.x", "log.\"a.b\".level", "cors[/**].age", "#a=b:c\\", "!?&<<", "größe.名前", "a b", "%2F"];
    admin.send("POST txn", json!({ "ops": keys.map(|key| set("app", key, key)) })).expect(200);
    for key in keys {
        let got = command(&binary(), &cluster, "get app").arg(key).output().unwrap();
        assert_eq!(String::from_utf8_lossy(&got.stdout), key);
    }
    for (n, format) in ["properties", "json", "yaml", "yaml --nested", "toml", "consul", "etcd"].iter().enumerate() {
        let file = printed(&admin, &format!("export app --format {format}"));
        admin.run(&format!("import -n copy{n} --format {}", format.split(' ').next().unwrap()), &file);
        assert_eq!(admin.pairs(&format!("copy{n}")), admin.pairs("app"), "{file}");
    }
    run(&cluster, &format!("pull {}", folder.path().display()));
    let before = admin.get("config/app")["items"].clone();
    run(&cluster, &format!("apply {} --prune --yes", folder.path().display()));
    assert_eq!(admin.get("config/app")["items"], before);
    admin.verify_audit();
    admin.says("set app a\u{202e}b 1", 2, "U+202E");
}

#[test]
fn references_resolve_in_the_effective_namespace_within_the_rights_of_the_reader() {
    let (cluster, folder) = (with_keys(1), tempfile::tempdir().unwrap());
    let admin = User::admin(&cluster);
    admin.put("base/url", "db://${host}/$${x}");
    admin.put_secret("base/password", "sesame");
    admin.inherit("prod", &["base"]).expect(201);
    admin.put_secret("prod/login", "${password}@${url}");
    let first = admin.put("prod/host", "one");
    let etag = |path: &str| {
        admin.ask(&format!("GET config/{path}&resolve=true&effective=true")).expect(200).header("etag").to_owned()
    };
    let paths = ["prod/url?format=raw", "prod?prefix=url", "prod?format=env"];
    let (etags, out) = (paths.map(etag), folder.path().join("out"));
    let words = format!("render -n prod --prefix url --resolve --watch --format properties --out {}", out.display());
    let mut render = command(&binary(), &cluster, &words).spawn().unwrap();
    let rendered =
        |wanted: &str| wait_for(wanted, || fs::read_to_string(&out).unwrap_or_default().such_that(|it| it == wanted));
    rendered("url=db://one/${x}\n");
    admin.put("prod/host", "two");
    rendered("url=db://two/${x}\n");
    render.kill().and_then(|()| render.wait()).unwrap();
    assert!(paths.map(etag).iter().zip(etags).all(|(new, old)| *new != old));
    assert_eq!(printed(&admin, "get prod login --resolve"), "sesame@db://two/${x}");
    assert_eq!(printed(&admin, &format!("get prod url --resolve --at {}", text(&first["revision"]))), "db://one/${x}");
    assert_eq!(printed(&admin, "get prod url"), "db://${host}/$${x}");
    assert!(!admin.ask("GET config/prod?resolve=true&reveal=false").expect(200).body.contains("sesame"));

    let grants = json!([{ "role": "reader", "prefix": "prod" }]);
    let reader = User::with(&cluster, json!({ "name": "app", "grants": grants, "secrets": ["prod"] }));
    assert_eq!(reader.get("config/prod?resolve=true")["withheld"], json!(["login"]));
    refused(reader.ask("GET config/prod?resolve=true&format=json"), 403, "forbidden");
    reader.says("get prod login --resolve", 3, "password is a secret");

    admin.says("get base url --resolve", 3, "\"host\", which does not exist");
    let (_, told) = admin.run("import -n prod --format json --prune --dry-run", r#"{"other":1}"#);
    assert!(told.contains("its references would not resolve"), "{told}");
    admin.put("prod/broken", "${missing}");
    assert_eq!(refused(admin.ask("GET config/prod?resolve=true"), 422, "invalid-value")["keys"], json!(["broken"]));
}
