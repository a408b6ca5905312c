//! The commands of a release work against a cluster of this version, and this version has all of their flags.

use std::collections::BTreeSet;
use std::fs;
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use confman::base::Level;

use super::{Release, items, members};
use crate::groups::{run, run_with};
use crate::support::{ADMIN, Cluster, confman, printed};

pub(super) fn its_commands_and_flags_are_all_there(release: &Release) {
    for (command, flags) in members(&release.record().json("cli.json")) {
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

/// Commands of all releases, each with a part of its output. `FIRST` is the first revision of `app/url`.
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
    ("status", env!("CARGO_PKG_VERSION")),
    ("cluster transfer 1", "1"),
];

/// Commands of the releases with format level 2.
const COMMANDS_OF_LEVEL_2: &[(&str, &str)] = &[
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
];

/// Commands of the releases with format level 3. `CHANGE` is the newest change, and `NODE` is the URL of a node.
const COMMANDS_OF_LEVEL_3: &[(&str, &str)] = &[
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
];

/// Commands of the releases with format level 4.
const COMMANDS_OF_LEVEL_4: &[(&str, &str)] = &[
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
];

/// Commands of the releases with format level 5.
const COMMANDS_OF_LEVEL_5: &[(&str, &str)] = &[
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
];

pub(super) fn its_commands_work(release: &Release) {
    let (old, cluster, folder) = (release.binary(), release.prepare(3, "").run_all(), release.scratch.path());
    let first = cluster.set("app", "url", "one").header("x-confman-version").to_owned();
    let txn = r#"{"ops":[{"set":{"namespace":"app","key":"both","value":"1"}}]}"#;
    let entry = r#"{"namespace":"app","key":"imported","type":"string","value":"from a file"}"#;
    for (name, text) in [("txn.json", txn), ("new.ndjson", entry), ("password.txt", "hunter2")] {
        fs::write(folder.join(name), format!("{text}\n")).expect("a file");
    }
    let output = |words: &str| {
        // Not all commands have an option for their consistency, so they ask the leader.
        let (mut command, leader) = (Command::new(&old), cluster.wait_ready());
        let mut words = words.replace("FIRST", &first).replace("NODE", cluster.url(1));
        if words.contains("CHANGE") {
            words = words.replace("CHANGE", cluster.pages(leader, "/changes")[0]["id"].as_str().expect("an id"));
        }
        command.args(words.split(' ')).current_dir(folder);
        command.env("CONFMAN_ADDRESS", cluster.url(leader)).env("CONFMAN_KEY", ADMIN);
        command.output().expect("the program starts")
    };
    let by_level = [COMMANDS, COMMANDS_OF_LEVEL_2, COMMANDS_OF_LEVEL_3, COMMANDS_OF_LEVEL_4, COMMANDS_OF_LEVEL_5];
    for (words, expected) in by_level[..usize::from(release.level.0)].concat() {
        let shown = printed(&output(words), 0);
        assert!(shown.contains(expected), "{words}: {shown}");
    }
    if release.level > Level::FIRST {
        // The command verifies all rows, so it must know their format level.
        let backup = output("backup all.backup");
        assert_eq!(folder.join("all.backup").exists(), release.level == Level::NEWEST, "{backup:?}");
        if release.level == Level::NEWEST {
            printed(&backup, 0);
            printed(&output("restore all.backup --data restored"), 0);
        } else {
            release.assert_refused(&backup);
        }
        // A slow machine needs a longer run to complete a request.
        let bench = |duration| output(&format!("bench --duration {duration} --writes 100 --keys 10 --connections 2"));
        let mut runs = ["300ms", "4s", "40s"].into_iter().map(bench);
        let run = runs.find(|run| !String::from_utf8_lossy(&run.stderr).contains("no request succeeded in this time"));
        assert!(printed(&run.expect("a request succeeds"), 0).contains("put"));
    }
}

pub(super) fn its_commands_work_on_a_split_cluster(release: &Release) {
    let (old, cluster) = (release.binary(), Cluster::start(1, ""));
    let old_run = |words: &str| printed(&run_with(&old, &cluster, words), 0);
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
    let mut watch = Command::new(&old);
    watch.args(["watch", "pay", "--from", &first, "--address", cluster.url(1)]).env("CONFMAN_KEY", ADMIN);
    let mut watch = watch.stdout(Stdio::piped()).spawn().expect("it starts");
    let lines =
        Vec::from_iter(BufReader::new(watch.stdout.take().expect("a pipe")).lines().map_while(Result::ok).take(2));
    watch.kill().and_then(|()| watch.wait()).expect("it ends");
    assert!(matches!(&lines[..], [two, three] if two.ends_with("two") && three.ends_with("three")), "{lines:?}");
}
