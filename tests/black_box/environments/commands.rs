//! The commands that compare, copy, undo and find, and what commands do with secrets.

use serde_json::{Value, json};

use super::with_keys;
use crate::groups::run;
use crate::user::{User, set, text};

fn fill(user: &User<'_>, namespace: &str, numbers: std::ops::Range<usize>, value: &str) {
    for part in Vec::from_iter(numbers).chunks(512) {
        let ops = Vec::from_iter(part.iter().map(|n| set(namespace, &format!("k{n:04}"), value)));
        user.send("POST txn", json!({ "ops": ops })).expect(200);
    }
}

#[test]
fn promote_rollback_and_delete_show_and_make_their_changes() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    admin.put("base/inherited", "i");
    admin.inherit("a", &["base"]).expect(201);
    for (path, value) in [("a/new", "1"), ("a/both", "2"), ("a/host", "a"), ("b/both", "0"), ("b/only", "x")] {
        admin.put(path, value);
    }
    admin.send("PUT config/b/host", json!({ "value": "b", "labels": { "promote": "never" } })).expect(201);
    admin.put_secret("a/password", "of-a");
    let before = text(&admin.put_secret("b/password", "of-b")["revision"]).to_owned();
    let original = "both=0 host=b only=x password=of-b";

    admin.says("promote a b --dry-run", 0, "changed\tboth\t0\t2");
    admin.says("promote typo b --prune", 1, "namespace not found");
    assert_eq!(admin.pairs("b"), original);
    admin.says("promote a b", 0, "promoted a to b: 2 changes");
    assert_eq!(admin.pairs("b"), "both=2 host=b new=1 only=x password=of-b");
    assert!(!admin.says("promote a b password host only --prune", 0, "(secret)").contains("of-"));
    assert_eq!(admin.pairs("b"), "both=2 host=b new=1 password=of-a");
    admin.says("promote a b password", 0, "nothing to change");
    admin.says("diff a b", 0, "unknown\tpassword");
    admin.put("c/password", "plain");
    admin.says("promote a c password", 0, "c/password: it was not a secret before");

    let writer = User::create(&cluster, "writer", "writer");
    writer.says(&format!("rollback b --to {before}"), 3, "--keep-secrets");
    admin.says(&format!("rollback b --to {before}"), 0, "4 changes");
    assert_eq!(admin.pairs("b"), original);
    assert_eq!(admin.get("config/b/password")["secret"], true);

    admin.send("PUT policies/b", json!({ "approvals": 1 })).expect(201);
    writer.says("promote a b", 0, "created change");
    writer.says("namespaces delete b --recursive", 0, "when this draft is published");
    assert_eq!(admin.pairs("b"), original);
    admin.says("namespaces delete base --recursive", 3, "a inherits from base");
    assert_eq!(admin.pairs("base"), "inherited=i");
    admin.inherit("empty", &[]).expect(201);
    admin.says("namespaces delete empty --recursive --propose why", 0, "nothing to change");
    admin.ask("GET namespaces/empty").expect(200);
    fill(&admin, "large", 0..600, "v");
    admin.says("namespaces delete large --recursive", 0, "600 changes exceed one transaction");
    admin.ask("GET namespaces/large").expect(404);
}

#[test]
fn comparison_and_search_turn_their_pages_over_groups() {
    let cluster = with_keys(1);
    let admin = User::admin(&cluster);
    fill(&admin, "a", 0..1500, "same");
    fill(&admin, "b", 20..1520, "same");
    fill(&admin, "b", 990..1010, "line\nhost=ÜBER.example.org;x\nline");
    run(&cluster, "group split b");
    let field = |items: &[Value], name: &str| Vec::from_iter(items.iter().map(|item| text(&item[name]).to_owned()));
    let differences = cluster.pages(1, "/diff/b?against=a");
    assert_eq!(field(&differences, "change"), ["removed", "changed", "added"].map(|it| [it; 20]).concat());
    let rows = run(&cluster, "diff a b");
    assert!(rows.contains("added\tk1519\t\tsame"), "{rows}");
    assert_eq!(rows.lines().count(), 60);

    let found = cluster.pages(1, "/search?q=%C3%BCber.EXAMPLE");
    assert_eq!(field(&found, "match"), ["host=ÜBER.example.org;x"; 20]);
    let found = cluster.pages(1, "/search?q=k100");
    assert_eq!(field(&found, "namespace"), [["a"; 10], ["b"; 10]].concat());
    let scoped = User::with(&cluster, json!({ "name": "a", "grants": [{ "role": "reader", "prefix": "a" }] }));
    assert_eq!(scoped.says("search k100", 0, "a\tk1000\tk1000").lines().count(), 10);
    scoped.ask("GET diff/a?against=b").expect(403);
    assert_eq!(admin.get("search?q=.*")["items"], json!([]));
}

#[test]
fn commands_show_and_move_secrets_only_on_request() {
    let cluster = with_keys(1);
    let (admin, writer) = (User::admin(&cluster), User::create(&cluster, "writer", "writer"));
    admin.put("app/password", "old");
    admin.put("app/plain", "p");
    admin.says("set app password on-the-line --secret", 2, "shell's history");
    let (code, printed) = writer.run("set app password --secret", "hunter2");
    assert!(code == 0 && printed.contains("change the password"), "{printed}");
    assert!(!admin.says("export app --format dotenv", 3, "would lack the secrets of app: password").contains("PLAIN"));
    let exports = ["export app", "export app --format dotenv --no-secrets", "export app --format kubernetes"];
    for words in ["list app", "history app password", "diff none app"].into_iter().chain(exports) {
        assert!(!admin.says(words, 0, "secret").contains("hunter2"), "{words}");
    }
    for words in ["get app password", "list app --output json", "export app --reveal"] {
        admin.says(words, 0, "hunter2");
    }
    writer.says("list app --output json", 0, "left out the secrets");
    writer.says("export app --reveal", 3, "requires the right");
    let run = |user: &User<'_>| {
        let mut command = std::process::Command::new(crate::support::binary());
        command.args(["run", "-n", "app", "--address", cluster.url(1), "--", "printenv", "PASSWORD"]);
        let output = command.env("CONFMAN_KEY", &user.key).output().expect("the program starts");
        (output.status.code(), output.stdout)
    };
    assert_eq!([run(&admin), run(&writer)], [(Some(0), b"hunter2\n".to_vec()), (Some(3), Vec::new())]);

    let export = |words| {
        String::from_iter(admin.run(words, "").1.lines().filter(|it| it.starts_with('{')).map(|it| format!("{it}\n")))
    };
    assert_eq!(admin.run("import --prune", &export("export app")).0, 0);
    assert_eq!(admin.run("import --namespace copy", &export("export app --reveal")).0, 0);
    assert_eq!(writer.get("config/copy")["withheld"], json!(["password"]));
    assert_eq!(admin.pairs("app"), "password=hunter2 plain=p");
    let guess = |value: &str| writer.run("import -n app --format env --dry-run", &format!("password={value}\n"));
    assert_eq!(guess("hunter2"), guess("wrong"));
    let manifest = "kind: Secret\nstringData:\n  token: abc\n";
    assert!(admin.run("import -n k8s --format kubernetes --dry-run", manifest).1.contains("add --secret"));
    assert_eq!(admin.run("import -n k8s --format kubernetes --secret", manifest).0, 0);
    assert_eq!(writer.get("config/k8s")["withheld"], json!(["token"]));
}
