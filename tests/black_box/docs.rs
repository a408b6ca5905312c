//! Runs the guides as they are written: the `sh` blocks of a page, from top to bottom, in one shell, against real
//! nodes. `support/hosts.sh` replaces only what a test cannot have. Other machines are folders and addresses of the
//! loopback network, a service is a process, and nothing runs as root.

use std::collections::BTreeSet;
use std::fs;
use std::io::Write;
use std::net::TcpListener;
use std::os::unix::fs::symlink;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicU16, Ordering};
use std::time::Duration;

use serde_json::json;
use tempfile::TempDir;

use crate::environments::{KEY_FILE, give_keys, master_key};
use crate::oidc::Provider;
use crate::support::browser::read_request;
use crate::support::dev::Dev;
use crate::support::machine::Share;
use crate::support::network::Network;
use crate::support::node::signal;
use crate::support::{ADMIN, Cluster, binary, skip, wait_up_to};

/// How long a whole page may take on a busy machine.
const PATIENCE: Duration = Duration::from_secs(300);
const STAND_INS: &[&str] = &["install", "journalctl", "scp", "ssh", "sudo", "systemctl", "useradd"];

/// Waits until all nodes of `confman dev` have applied all writes. A person is much slower from one block to the next.
const CATCH_UP: &str = r#"for dev_node in http://127.0.0.1:7400 http://127.0.0.1:7401 http://127.0.0.1:7402; do
  curl -fsS --retry 5 "$dev_node/api/v1/namespaces?consistency=linearizable" \
    -H "X-API-Key: $(jq -r .adminKey ~/repository/confman-data/dev.json)" > /dev/null
done
"#;

/// Each page continues from the previous one.
#[test]
fn three_hosts_and_operating_them_as_the_pages_say() {
    let pages = ["src/docs/deploy.md", "src/docs/upgrade.md", "src/docs/operate.md", "src/docs/backup.md"];
    let Some(tried) = Tried::pages(&pages, false) else { return };
    tried.says("replaced node 3 with node 4");
    tried.says("hello from there");
    tried.says("correct-horse");
    let backups = fs::read_dir(tried.folder.hosts()[0].join("var/backups/confman")).expect("a folder");
    assert!(backups.count() > 0, "the unit has made no backup");
    tried.says("Later writes that only other nodes had are missing");
    tried.says("added node 5 as a learner");
    tried.says("this node was removed from the cluster");
    tried.says_problems(&["not-a-member"]);
    for host in tried.folder.hosts() {
        let files = fs::read_dir(host.join("home")).expect("a folder").map(|file| file.expect("a file").file_name());
        assert_eq!(BTreeSet::from_iter(files), ["own.key".into(), "own.pem".into()].into(), "{}", host.display());
        for file in ["own.key", "authority.key", "admin.key"] {
            assert!(!host.join("etc/confman").join(file).exists(), "{file} is on {}", host.display());
        }
    }
}

#[test]
fn the_rest_guide_as_it_says() {
    let Some(tried) = Tried::pages(&["src/docs/api.md"], true) else { return };
    tried.says("304");
    tried.says("\"valid\":true");
    tried.says("\"outcome\":\"deleted\"");
    tried.says_problems(&[
        "idempotency-mismatch",
        "invalid-value",
        "membership-conflict",
        "namespace-not-empty",
        "not-found",
        "precondition-failed",
        "version-unknown",
    ]);
}

#[test]
fn scoped_keys_as_the_page_says() {
    let Some(tried) = Tried::pages(&["src/docs/access.md"], true) else { return };
    tried.says("payments-ci\treader:shared writer:teams/payments");
    tried.says("requires reader on teams/billing");
    tried.says("revoked API key payments-eu");
    tried.says("key.revoke");
}

#[test]
fn groups_as_the_page_says() {
    let Some(tried) = Tried::pages(&["src/docs/groups.md"], true) else { return };
    tried.says("would move 2 entries in 1 namespace\n1 transaction in the history changed both sides");
    tried.says("created group 2 with slots 128-255");
    tried.says("the namespaces are in groups");
}

#[test]
fn the_first_screen_as_it_says() {
    let Some(tried) = Tried::pages(&["README.md"], true) else { return };
    tried.says("updated demo/greeting: version 2");
    tried.says_problems(&[]);
}

#[test]
fn the_guide_prints_what_it_shows() {
    try_the_guide(&binary());
}

/// Runs the guide with the commands of a program. The first stage of the rollout has no time, so only a rejection or
/// `change advance` ends it.
pub fn try_the_guide(commands: &Path) {
    let later = ["import", "environments", "secrets", "connect", "review", "rollout", "incident"];
    let pages = later.map(|name| format!("src/docs/guide-{name}.md"));
    let pages = Vec::from_iter(["src/docs/tutorial.md"].into_iter().chain(pages.iter().map(String::as_str)));
    let prelude = format!("ln -sf '{}' \"$STAND_INS/confman\"\n", commands.display());
    let Some(tried) = Tried::pages_after(&prelude, &pages, true) else { return };
    pages.iter().for_each(|page| tried.prints_what_is_shown(page));
    for (text, times) in
        [("correct-horse", 0), ("battery-staple", 0), ("started with a pool of 0", 1), ("3 current", 5)]
    {
        assert_eq!(tried.output.matches(text).count(), times, "{text:?} in\n{}", tried.output);
    }
}

#[test]
fn the_command_line_as_the_page_says() {
    let Some(tried) = Tried::pages(&["src/docs/cli.md"], true) else { return };
    tried.says("created payments/db.url");
    tried.says_problems(&[]);
}

#[test]
fn a_reviewed_change_as_the_page_says() {
    let Some(python) = python_with_webhooks() else {
        skip("the commands of src/docs/reviews.md: the Python package standardwebhooks is not installed");
        return;
    };
    let prelude = format!("PATH=\"$STAND_INS\":'{}':\"$PATH\"\n", python.display());
    let Some(tried) = Tried::pages_after(&prelude, &["src/docs/reviews.md"], true) else { return };
    for refusal in ["direct write", "zero", "not approved"] {
        tried.says(&format!("{refusal}: exit code 3"));
    }
    tried.says("verified policy.set by");
    for step in ["create", "approve", "schedule", "publish", "revert"] {
        tried.says(&format!("verified change.{step} by"));
    }
    tried.says("the change is reverted");
    tried.says("the limit is 100");
}

#[test]
fn a_bad_value_and_a_good_one_as_the_page_says() {
    let Some(tried) = Tried::pages(&["src/docs/rollouts.md"], true) else { return };
    tried.says("Reporting: 20 names, 20 processes, 1 principal");
    tried.says("aborted: exit code 1");
    let starts = tried.output.lines().filter(|line| line.starts_with("shop-") && !line.contains('\t'));
    let starts = Vec::from_iter(starts.map(|line| line.rsplit_once(' ').expect("a time").0));
    let canary = starts[0].split(' ').next().expect("a name");
    assert_eq!(starts, [format!("{canary} 0"), format!("{canary} 10")]);
    tried.says(&format!("is a draft: the rollout was aborted at stage 1 of 2: the canary {canary} rejected pool.size"));
    tried.says("20 of 20 starts have the new value");
}

#[test]
fn plans_as_the_page_says() {
    let Some(tried) = Tried::pages(&["src/docs/plans.md"], true) else { return };
    let shown = include_str!("../../src/docs/plans.md").split("```\n").nth(2).expect("the output of the dry run");
    assert!(shown.contains("+ db.password: (secret)"), "{shown}");
    tried.says(shown);
    tried.says("add --allow-warning placeholder");
    tried.says("exit code 3");
    tried.says(r#"["timeout","60","90",["prod/eu"]]"#);
    tried.says(r#""outcome":"set""#);
}

#[test]
fn an_erasure_as_the_page_says() {
    let Some(tried) = Tried::pages(&["src/docs/environments.md"], true) else { return };
    tried.says("erased the earlier values of prod/shop/mail.password");
    assert!(!tried.output.contains("stored-by-mistake"), "{}", tried.output);
}

/// With the `[[auth.issuers]]` of the page, and a stand-in for the service that gives a job its token.
#[test]
fn configuration_in_git_as_the_page_says() {
    let (provider, page) = (Provider::start(), include_str!("../../src/docs/git.md"));
    let oidc = page.split("```toml\n").nth(1).and_then(|rest| rest.split("```").next()).expect("the settings");
    let oidc = oidc.replace("https://token.actions.githubusercontent.com", &provider.issuer);
    let mut cluster = Cluster::prepare(1, &format!("{oidc}{KEY_FILE}"));
    give_keys(&mut cluster, 1, &master_key('1'));
    let cluster = cluster.run_all();

    let tokens = TcpListener::bind("127.0.0.1:0").expect("a port");
    let url = format!("http://{}/token?version=2", tokens.local_addr().expect("an address"));
    let jobs = ["pull_request", "ref:refs/heads/main"].map(|job| {
        json!({ "value": provider.sign(json!({ "sub": format!("repo:example@123/config@456:{job}") }), 3600) })
            .to_string()
    });
    std::thread::spawn(move || {
        for (n, mut stream) in tokens.incoming().map_while(Result::ok).enumerate() {
            let (head, _) = read_request(&mut stream).expect("a request");
            assert!(head.contains("audience=confman") && head.contains("Bearer of-the-job"), "{head}");
            let body = &jobs[n.min(1)];
            _ = write!(stream, "HTTP/1.1 200 OK\r\nContent-Length: {}\r\nConnection: close\r\n\r\n{body}", body.len());
        }
    });
    let prelude = format!(
        "export CONFMAN_ADDRESS={} CONFMAN_KEY={ADMIN} ACTIONS_ID_TOKEN_REQUEST_URL='{url}' \
         ACTIONS_ID_TOKEN_REQUEST_TOKEN=of-the-job\ngit config --global user.name Tester\n\
         git config --global user.email tester@example.org\n",
        cluster.url(1)
    );
    let Some(tried) = Tried::pages_after(&prelude, &["src/docs/git.md"], false) else { return };
    tried.says("could not check what only a write to shop/prod/web would show");
    tried.says("```diff\n- timeout [from shop/base/web]: 30\n+ timeout: 60\n```");
    tried.says("created change");
    tried.says("github:repo:example@123/config@456:ref:refs/heads/main");
    tried.says("the timeout is 60");
    tried.says("nothing to change");
}

/// The folder of a `python3` that has the package `standardwebhooks`.
fn python_with_webhooks() -> Option<PathBuf> {
    let tools = std::env::var_os("CONFMAN_TOOLS").map(|tools| PathBuf::from(tools).join("python/bin"));
    let path = std::env::var_os("PATH").expect("a PATH");
    let mut folders = Vec::from_iter(tools);
    folders.extend(std::env::split_paths(&path));
    folders.into_iter().find(|folder| {
        // Isolated, because the pages run without the environment and the home folder of this process.
        let imported = Command::new(folder.join("python3")).args(["-I", "-c", "import standardwebhooks"]).output();
        imported.is_ok_and(|imported| imported.status.success())
    })
}

/// Pages that were run, and the output of their commands.
struct Tried {
    output: String,
    folder: Folder,
}

impl Tried {
    /// Runs whole pages, in a folder where `confman dev` runs or in an empty one. `None` if this system does not meet
    /// their requirements.
    fn pages(pages: &[&str], dev: bool) -> Option<Tried> {
        Tried::pages_after("", pages, dev)
    }

    /// Like [`Tried::pages`], after some commands of the test.
    fn pages_after(prelude: &str, pages: &[&str], dev: bool) -> Option<Tried> {
        if let Some(why) = missing() {
            skip(&format!("the commands of {}: {why}", pages.join(" and ")));
            return None;
        }
        let mut folder = Folder::new();
        let mut script = script(pages, if dev { CATCH_UP } else { "" });
        script.insert_str(0, prelude);
        if dev {
            for (port, url) in (7400..).zip(folder.run_dev()) {
                script = script.replace(&format!("http://127.0.0.1:{port}"), &url);
            }
        }
        let (script_file, output_file) = (folder.path().join("script"), folder.path().join("output"));
        fs::write(&script_file, script).expect("a file");
        let output = fs::File::create(&output_file).expect("a file");
        let mut shell = folder
            .command("bash")
            .arg(&script_file)
            .stdout(output.try_clone().expect("a file"))
            .stderr(output)
            .process_group(0)
            .spawn()
            .expect("a shell");
        // The process group ends with the folder, so that loops that wait for something end too.
        folder.shell = Some(shell.id());
        let output = || fs::read_to_string(&output_file).expect("what was printed");
        let ended =
            wait_up_to(PATIENCE, "the commands to end", || shell.try_wait().expect("a child").ok_or_else(output));
        folder.shell = None;
        let output = output();
        assert!(ended.success(), "{ended:?}\n{}\n{output}", folder.logs());
        Some(Tried { output, folder })
    }

    #[track_caller]
    fn says(&self, what: &str) {
        assert!(self.output.contains(what), "{what:?} is not in\n{}\n{}", self.folder.logs(), self.output);
    }

    /// Checks that the commands of a page have printed the lines of its `text` blocks, in their order.
    #[track_caller]
    fn prints_what_is_shown(&self, page: &str) {
        let text = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(page)).expect("a page of the guides");
        let blocks = text.split("```text\n").skip(1).filter_map(|rest| rest.split("```").next());
        let (_, own) = self.output.split_once(&format!("---- {page}:")).expect("the page has run");
        let mut printed = own.lines().map(without_what_varies);
        for line in blocks.flat_map(str::lines).filter(|line| !line.is_empty()) {
            let shown = without_what_varies(line);
            assert!(printed.any(|it| it == shown), "{page} shows {line:?}, which is not in\n{own}");
        }
    }

    /// Checks that exactly the expected problems occurred.
    #[track_caller]
    fn says_problems(&self, expected: &[&str]) {
        let slugs = self.output.split("https://confman/errors/").skip(1);
        let slugs: BTreeSet<&str> = slugs.filter_map(|rest| rest.split('"').next()).collect();
        let expected: BTreeSet<&str> = expected.iter().copied().collect();
        // A readiness check may arrive before the node is ready.
        let passing = ["no-leader", "version-not-reached"];
        let refused: BTreeSet<&str> = slugs.into_iter().filter(|slug| !passing.contains(slug)).collect();
        assert_eq!(refused, expected, "{}", self.output);
    }
}

/// The words of a line, without revisions, times, IDs and the names of instances.
fn without_what_varies(line: &str) -> Vec<&str> {
    let varies = |word: &&str| word.contains(|c: char| c.is_ascii_digit()) && word.contains([':', '-']);
    line.split_whitespace().filter(|word| !varies(word)).collect()
}

/// A requirement of the pages that this system does not meet.
fn missing() -> Option<String> {
    if !cfg!(target_os = "linux") {
        return Some("all of 127.0.0.0/8 is needed".to_owned());
    }
    let tools = ["bash", "curl", "git", "jq", "openssl", "pkill", "setsid"];
    let absent = |tool: &&str| !Command::new("which").arg(tool).output().is_ok_and(|found| found.status.success());
    tools.iter().find(|tool| absent(tool)).map(|tool| format!("{tool} is not installed"))
}

/// The commands of the pages, with addresses of their own.
fn script(pages: &[&str], before_block: &str) -> String {
    let (first, second) = (Network::claim(), Network::claim());
    let mut script = String::from("set -euo pipefail\n");
    for page in pages {
        let text = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(page)).expect("a page of the guides");
        let mut lines = text.lines().enumerate();
        while let Some((number, line)) = lines.next() {
            if line != "```sh" {
                continue;
            }
            script += before_block;
            script += &format!("echo '---- {page}:{}'\n", number + 1);
            for (_, line) in lines.by_ref().take_while(|(_, line)| *line != "```") {
                script += &line.replace("10.0.0.", first.prefix()).replace("10.0.1.", second.prefix());
                script.push('\n');
            }
        }
    }
    script
}

/// The folder in which the pages run. Its nodes end when this is dropped.
struct Folder {
    dev: Option<Dev>,
    /// The process id of the shell, while it runs.
    shell: Option<u32>,
    folder: TempDir,
    _machine: Share,
}

impl Folder {
    fn new() -> Folder {
        let folder = Folder {
            dev: None,
            shell: None,
            folder: tempfile::tempdir().expect("a temporary folder"),
            _machine: Share::take(),
        };
        let stand_ins = folder.path().join("bin");
        for made in [&stand_ins, &folder.path().join("repository")] {
            fs::create_dir(made).expect("a folder");
        }
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/support/hosts.sh");
        for name in STAND_INS {
            symlink(&script, stand_ins.join(name)).expect("a link");
        }
        symlink(binary(), stand_ins.join("confman")).expect("a link");
        folder
    }

    /// A command in the folder where the page begins. It does not inherit the environment of this process.
    fn command(&self, program: &str) -> Command {
        let stand_ins = self.path().join("bin");
        let path = std::env::var("PATH").expect("a PATH");
        let mut command = Command::new(program);
        command
            .current_dir(self.path().join("repository"))
            .env_clear()
            .env("PATH", format!("{}:{path}", stand_ins.display()))
            .env("HOME", self.path())
            .env("HOSTS", self.path())
            .env("STAND_INS", stand_ins)
            .stdin(Stdio::null());
        command
    }

    /// Runs `confman dev` in the folder, as after `make dev`. Returns the URLs of its nodes.
    fn run_dev(&mut self) -> Vec<String> {
        // A cluster takes its ports from a block of 200.
        static NEXT_PORT: AtomicU16 = AtomicU16::new(28_000);
        let (binary, port) = (binary(), NEXT_PORT.fetch_add(200, Ordering::Relaxed));
        let built = self.path().join("repository/target/debug");
        fs::create_dir_all(&built).expect("a folder");
        symlink(&binary, built.join("confman")).expect("a link");
        let data = self.path().join("repository/confman-data");
        let cluster = self.dev.insert(Dev::spawn_calm(&data, port, &["--json"])).json();
        let nodes = cluster["nodes"].as_array().expect("nodes");
        nodes.iter().map(|node| node["url"].as_str().expect("a URL").to_owned()).collect()
    }

    fn path(&self) -> &Path {
        self.folder.path()
    }

    /// The folders of the hosts.
    fn hosts(&self) -> Vec<PathBuf> {
        let entries = fs::read_dir(self.path()).expect("a folder");
        let mut hosts: Vec<_> = entries.map(|entry| entry.expect("an entry").path()).collect();
        hosts.retain(|host| host.join("home").exists());
        hosts.sort();
        hosts
    }

    /// The last lines of all nodes' logs.
    fn logs(&self) -> String {
        let mut text = String::new();
        for host in self.hosts() {
            let log = fs::read_to_string(host.join("log")).unwrap_or_default();
            let lines: Vec<_> = log.lines().collect();
            let last = lines[lines.len().saturating_sub(8)..].join("\n");
            text += &format!("---- the end of the log of {}\n{last}\n", host.display());
        }
        text
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        if let Some(shell) = self.shell {
            signal(shell.wrapping_neg(), libc::SIGKILL);
        }
        for host in self.hosts() {
            let pid = fs::read_to_string(host.join("confman.pid")).ok().and_then(|pid| pid.trim().parse().ok());
            if let Some(pid) = pid {
                signal(pid, libc::SIGKILL);
            }
        }
    }
}
