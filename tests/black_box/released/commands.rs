//! The commands of the previous release work against a cluster of this version, and the other way round. This version has
//! all of their flags.

use std::collections::BTreeSet;
use std::fs;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Output, Stdio};

use super::{Release, items, members};
use crate::groups::{run, run_with};
use crate::support::{ADMIN, Cluster, binary, confman, printed};

#[test]
fn the_commands_and_flags_of_the_previous_release_are_all_there() {
    for (command, flags) in members(&Release::previous().record().json("cli.json")) {
        let arguments: Vec<&str> = command.split_whitespace().chain(["--help"]).collect();
        let help = printed(&confman(&arguments), 0);
        // Rows like `-o, --output <FORMAT>  Output format`.
        let rows = help.lines().map(str::trim_start).filter(|line| line.starts_with('-'));
        let names = rows.flat_map(|row| row.split("  ").next().unwrap_or_default().split([' ', ',']));
        let names: BTreeSet<&str> = names.filter(|name| name.starts_with('-')).collect();
        for flag in items(flags) {
            let flag = flag.as_str().expect("a flag");
            assert!(names.contains(flag), "`confman {command}` no longer has {flag}:\n{help}");
        }
    }
}

/// Commands, each with a part of its output. `FIRST` is the first revision of `app/url`, `CHANGE` is the newest change, and
/// `NODE` is the URL of a node.
const COMMANDS: &[(&str, &str)] = &[
    ("set app url two", "version 2"),
    ("set app limit 5 --type number", "version 1"),
    ("get app url --consistency linearizable", "two"),
    ("get app url --at FIRST", "one"),
    ("list app", "limit\tnumber"),
    ("history app url", "one"),
    ("diff app --from FIRST", "limit"),
    ("rollback app url FIRST", "version 3"),
    ("txn txn.json", "version 1"),
    ("import new.ndjson", "imported"),
    ("export app", r#""key":"imported","type":"string","value":"from a file""#),
    ("run --namespace app -- printenv URL", "one"),
    ("delete app limit", "limit"),
    ("audit app", "config.delete"),
    ("namespaces set team --owner us --description ours", "us"),
    ("namespaces list", "team"),
    ("namespaces get team", "ours"),
    ("namespaces delete team", "team"),
    ("status", "leader"),
    ("cluster transfer 1", "1"),
    ("set app routes[0].id a --label env:prod", "version 1"),
    ("list app --label env:prod", "routes[0].id"),
    ("export app --format env", "URL="),
    ("key create ci --grant writer:app", "cfm_"),
    ("key rotate ci", "cfm_"),
    ("key list", "writer:app"),
    ("key revoke ci", "revoked"),
    ("quota set app --entries 100", "100"),
    ("quota list", "app"),
    ("quota delete app", "app"),
    ("group split other", "created group 1"),
    ("group list", "other"),
    ("group show 1", "other"),
    ("namespaces set heir --parent app", "app"),
    ("get heir url", "one"),
    ("set heir password --secret --file password.txt", "version 1"),
    ("export heir --reveal", "hunter2"),
    ("secrets rotate --force", "master key"),
    ("secrets status", "master key"),
    ("render --namespace heir --format env --out heir.env", ""),
    ("run --namespace app -- cat heir.env", "hunter2"),
    ("run --namespace heir --cache heir.cache -- printenv URL", "one"),
    ("diff app heir --effective", "password"),
    ("search imported", "app\timported"),
    ("promote app copy --yes", "imported"),
    ("pull pulled --namespace copy", "copy"),
    ("set copy url drifted", "version 2"),
    ("apply pulled --yes", "drifted"),
    ("rollback app --to FIRST --dry-run", "imported"),
    ("namespaces delete copy --recursive --yes", "copy"),
    ("policy set app --approvals 1 --self-approval", "app"),
    ("policy list", "app"),
    ("policy show app", "app"),
    ("policy check app", "no value violates"),
    ("set app url urgent --override outage", "version 4"),
    ("set app url unwanted --propose first", "change"),
    ("change reject CHANGE", "rejected"),
    ("change new --file txn.json --reason second", "change"),
    ("change edit CHANGE --file txn.json --reason edited --confirm-within 1h", "change"),
    ("change comment CHANGE agreed", "change"),
    ("change list", "edited"),
    ("change show CHANGE", "agreed"),
    ("change approve CHANGE", "1 of 1 approvals"),
    ("change publish CHANGE", "published"),
    ("change confirm CHANGE", "confirmed"),
    ("policy delete app", "app"),
    ("change revert CHANGE", "reverted"),
    ("hook set quiet NODE/health --namespace never", "whsec_"),
    ("hook list", "never"),
    ("hook show quiet", "never"),
    ("hook delete quiet", "quiet"),
    ("set wide größe 7", "version 1"),
    ("set wide url db://${größe}", "version 1"),
    ("get wide url --resolve", "db://7"),
    ("set wide leaked mistake", "version 1"),
    ("set wide leaked --secret --file password.txt", "version 2"),
    ("erase wide leaked --yes", "erased"),
    ("history wide leaked", "erased"),
    ("policy set wide --require url --rollout 10%:5m", "wide"),
    ("policy update wide --check-formats", "wide"),
    ("policy show wide", "10%"),
    ("set wide url staged --propose third --rollout 50%:1m", "change"),
    ("change edit CHANGE --keep --reason kept", "change"),
    ("change show CHANGE", "50%"),
    ("change publish CHANGE --no-rollout", "published"),
    ("instances wide", ""),
    ("set app passed-down 1", "version 1"),
    ("audit heir --effective", "passed-down"),
    ("hook set heirs NODE/health --namespace never --effective", "whsec_"),
    ("hook rotate heirs", "whsec_"),
    ("set fifth password --secret --file password.txt", "version 1"),
    ("set fifth dsn ${password}@${port:5432}", "version 1"),
    ("get fifth dsn --resolve", "@5432"),
    ("import --whole txn.json --namespace fifth", ""),
    ("render --entry txn.json --namespace fifth --out -", "both"),
    ("recent", "fifth"),
    ("policy set fifth --approvals 1 --self-approval", "fifth"),
    ("set fifth port 1 --propose fourth", "change"),
    ("change approve CHANGE", ""),
    ("change withdraw CHANGE", "withdr"),
    ("change reject CHANGE --reason unneeded", "rejected"),
    ("policy set staged --rollout 50%:1m --rollout-principal shop --rollout-required", "staged"),
    ("policy show staged", "required"),
    ("whoami", "admin"),
    ("key create nightly --backups", "cfm_"),
    ("grant list", ""),
];

#[test]
fn the_previous_commands_pass_the_guide() {
    let Some(release) = Release::previous().with_program() else { return };
    crate::docs::try_the_guide(release.binary());
}

#[test]
fn the_previous_commands_work_with_this_version() {
    let Some(release) = Release::previous().with_program() else { return };
    let cluster = release.prepare(3, "").run_all();
    let folder = release.scratch.path();
    let output = try_commands(release.binary(), &cluster, folder);
    // The command verifies all rows, so it must know their format level.
    release.assert_refused(&output("backup all.backup"));
    assert!(!folder.join("all.backup").exists());
}

#[test]
fn these_commands_work_with_the_previous_release() {
    let Some(release) = Release::previous().with_program() else { return };
    let (program, cluster) = (binary(), release.start(3, ""));
    let output = try_commands(&program, &cluster, release.scratch.path());
    printed(&output("backup all.backup"), 0);
    printed(&output("restore all.backup --data restored"), 0);
}

/// Runs [`COMMANDS`] and a benchmark in a folder. Returns a function that runs more commands there.
fn try_commands(program: &Path, cluster: &Cluster, folder: &Path) -> impl Fn(&str) -> Output {
    let first = cluster.set("app", "url", "one").header("x-confman-version").to_owned();
    let txn = r#"{"ops":[{"set":{"namespace":"app","key":"both","value":"1"}}]}"#;
    let entry = r#"{"namespace":"app","key":"imported","type":"string","value":"from a file"}"#;
    for (name, text) in [("txn.json", txn), ("new.ndjson", entry), ("password.txt", "hunter2")] {
        fs::write(folder.join(name), format!("{text}\n")).expect("a file");
    }
    let output = move |words: &str| {
        // Not all commands have an option for their consistency, so they ask the leader.
        let (mut command, leader) = (Command::new(program), cluster.wait_ready());
        let mut words = words.replace("FIRST", &first).replace("NODE", cluster.url(1));
        if words.contains("CHANGE") {
            words = words.replace("CHANGE", cluster.pages(leader, "/changes")[0]["id"].as_str().expect("an id"));
        }
        command.args(words.split(' ')).current_dir(folder);
        command.env("CONFMAN_ADDRESS", cluster.url(leader)).env("CONFMAN_KEY", ADMIN);
        command.output().expect("the program starts")
    };
    for (words, expected) in COMMANDS {
        let shown = printed(&output(words), 0);
        assert!(shown.contains(expected), "{words}: {shown}");
    }
    // A slow machine needs a longer run to complete a request.
    let bench = |duration| output(&format!("bench --duration {duration} --writes 100 --keys 10 --connections 2"));
    let mut runs = ["300ms", "4s", "40s"].into_iter().map(bench);
    let run = runs.find(|run| !String::from_utf8_lossy(&run.stderr).contains("no request succeeded in this time"));
    assert!(printed(&run.expect("a request succeeds"), 0).contains("put"));
    output
}

#[test]
fn the_previous_commands_work_on_a_split_cluster() {
    let Some(release) = Release::previous().with_program() else { return };
    let (old, cluster) = (release.binary(), Cluster::start(1, ""));
    let old_run = |words: &str| printed(&run_with(old, &cluster, words), 0);
    let first = cluster.set("pay", "url", "one").header("x-confman-version").to_owned();
    old_run("set pay url two");
    run(&cluster, "group split pay");
    old_run("set pay url three");
    old_run("set shop url other");
    for (words, expected) in [
        ("get pay url", "three"),
        (&format!("get pay url --at {first}"), "one"),
        ("list pay", "three"),
        ("history pay url", "two"),
        (&format!("diff pay --from {first}"), "three"),
        ("namespaces list", "shop"),
        ("audit", "group.split"),
        ("status", "leader"),
    ] {
        let shown = old_run(words);
        assert!(shown.contains(expected), "{words}: {shown}");
    }
    assert_eq!(old_run("export"), run(&cluster, "export"));
    let mut watch = Command::new(old);
    watch.args(["watch", "pay", "--from", &first, "--address", cluster.url(1)]).env("CONFMAN_KEY", ADMIN);
    let mut watch = watch.stdout(Stdio::piped()).spawn().expect("it starts");
    let lines =
        Vec::from_iter(BufReader::new(watch.stdout.take().expect("a pipe")).lines().map_while(Result::ok).take(2));
    watch.kill().and_then(|()| watch.wait()).expect("it ends");
    assert!(matches!(&lines[..], [two, three] if two.ends_with("two") && three.ends_with("three")), "{lines:?}");
}
