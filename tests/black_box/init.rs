//! The files of `confman init`. `docs.rs` starts a cluster from them.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::support::{Cluster, binary, confman, printed, skip};

#[track_caller]
fn init(folder: &Path, options: &str, code: i32) -> String {
    let words = ["init", folder.to_str().expect("UTF-8")].into_iter().chain(options.split(' '));
    printed(&confman(&Vec::from_iter(words)), code)
}

/// The content of each file, by its path within the folder.
fn files(folder: &Path) -> BTreeMap<PathBuf, String> {
    let list = |folder: &Path| fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("an entry").path());
    let read = |path: PathBuf| {
        (path.strip_prefix(folder).expect("it is within").to_owned(), fs::read_to_string(&path).expect("a text"))
    };
    list(folder).flat_map(|inner| list(&inner)).map(read).collect()
}

#[test]
fn each_host_gets_only_what_it_needs() {
    let temporary = tempfile::tempdir().expect("a folder");
    let prod = temporary.path().join("prod");
    let said = init(&prod, "--host a.example,b.example --host fd00::3 --issuer https://id.example --client-id c", 0);
    let all = files(&prod);
    let holders = |file: &str| {
        let secret = all[Path::new(file)].trim();
        assert!(!said.contains(secret), "{file} is printed");
        all.values().filter(|content| content.contains(secret)).count()
    };
    for file in ["operator/admin.key", "operator/authority.key", "a.example/node.key"] {
        assert_eq!(holders(file), 1, "{file}");
    }
    assert_eq!(["operator/master.key", "operator/peer.secret"].map(holders), [4, 4]);
    for path in all.keys().filter(|path| path.extension().is_none_or(|extension| extension != "pem")) {
        let mode = fs::metadata(prod.join(path)).expect("a file").permissions().mode();
        assert_eq!(mode & 0o077, 0, "{}", path.display());
    }
    for host in ["a.example", "b.example", "fd00::3"] {
        let config = prod.join(host).join("node.toml");
        let checked = printed(&confman(&["config", "check", "--config", config.to_str().expect("UTF-8")]), 0);
        assert!(checked.contains("https://id.example") && !checked.contains("warning"), "{checked}");
    }
}

#[test]
fn nothing_is_overwritten_and_a_failure_leaves_nothing() {
    let temporary = tempfile::tempdir().expect("a folder");
    let prod = temporary.path().join("prod");
    let refusal = init(&prod, "--host a --issuer http://id.example --client-id c", 2);
    assert!(refusal.contains("error: `auth.oidc.issuer` is") && refusal.contains("https://"), "{refusal}");
    assert!(init(&prod, "--host a,A", 2).contains("named twice"));
    assert!(init(&prod, "--add --host a", 2).contains("is not a folder that confman init has written"));
    assert!(!prod.exists());

    assert!(init(&prod, "--host a", 0).contains("fewer than three nodes"));
    let before = files(&prod);
    assert!(init(&prod, "--host b", 2).contains("use --add"));
    assert!(init(&prod, "--add --host b,a", 2).contains("exists already"));
    assert_eq!(files(&prod), before);
}

#[test]
fn a_later_host_gets_the_edited_settings_and_an_unused_id() {
    let temporary = tempfile::tempdir().expect("a folder");
    let prod = temporary.path().join("prod");
    init(&prod, "--host a,b,c", 0);
    let edited = files(&prod)[Path::new("a/node.toml")].clone() + "\n[history]\nretention = \"77d\"\n";
    fs::write(prod.join("a/node.toml"), edited).expect("a file");
    assert!(init(&prod, "--add --host d", 0).contains("cluster add 4 --peer d:7500 --url https://d:7400"));
    fs::remove_dir_all(prod.join("d")).expect("a folder");
    assert!(init(&prod, "--add --host d", 0).contains("cluster add 5 "));
    let settings = &files(&prod)[Path::new("d/node.toml")];
    assert!(settings.contains("\"77d\"") && settings.matches("[[members]]").count() == 4, "{settings}");
}

/// Runs the `install.sh` of the host `a` in a cluster's folder. The files of that host are below `root`.
#[track_caller]
fn install(cluster: &Path, root: &Path, code: i32) -> String {
    let copy = tempfile::tempdir().expect("a folder");
    for (path, mut text) in files(cluster).into_iter().filter(|(path, _)| path.starts_with("a")) {
        for folder in ["/etc/", "/usr/", "/var/"] {
            if path.extension().is_some_and(|extension| extension == "sh" || extension == "toml") {
                text = text.replace(folder, &format!("{}{folder}", root.display()));
            }
        }
        fs::write(copy.path().join(path.file_name().expect("a name")), text).expect("a file");
    }
    let stand_ins = root.join("usr/local/bin");
    if !stand_ins.exists() {
        fs::create_dir_all(&stand_ins).expect("a folder");
        fs::create_dir_all(root.join("etc/systemd/system")).expect("a folder");
        symlink(binary(), stand_ins.join("confman")).expect("a link");
        for name in ["install", "systemctl", "useradd"] {
            symlink(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/support/hosts.sh"), stand_ins.join(name))
                .expect("a link");
        }
    }
    let path = format!("{}:{}", stand_ins.display(), std::env::var("PATH").expect("a PATH"));
    let mut shell = Command::new("sh");
    shell.arg(copy.path().join("install.sh")).env("PATH", path).env("STAND_INS", stand_ins);
    printed(&shell.output().expect("a shell"), code)
}

#[test]
fn a_host_keeps_its_master_keys_and_its_cluster() {
    let temporary = tempfile::tempdir().expect("a folder");
    let [prod, again, renamed, root] =
        ["prod", "again/prod", "renamed", "root"].map(|name| temporary.path().join(name));
    let keys = prod.join("a/master.key");
    let read = |path: &Path| fs::read_to_string(path).expect("a file");
    let installed = || read(&root.join("etc/confman/master.key"));
    init(&prod, "--host a", 0);
    install(&prod, &root, 0);
    let old = installed();
    fs::create_dir(temporary.path().join("again")).expect("a folder");
    init(&again, "--host a", 0);
    assert!(install(&again, &root, 3).contains("lacks the newest master key"));

    printed(&confman(&["secrets", "new-key", keys.to_str().expect("UTF-8")]), 0);
    install(&prod, &root, 0);
    let both = read(&keys);
    fs::write(&keys, &old).expect("a file");
    assert!(install(&prod, &root, 3).contains("lacks the newest master key"));
    fs::write(&keys, both.replace(&old, "")).expect("a file");
    assert!(install(&prod, &root, 0).contains("keeps older master keys"));
    assert_eq!(installed(), both);

    fs::write(root.join("var/lib/confman/identity"), r#"{"format":1,"cluster":"prod","node":1,"crc":0}"#)
        .expect("a file");
    install(&prod, &root, 0);
    fs::write(again.join("a/master.key"), &both).expect("a file");
    assert!(install(&again, &root, 3).contains("another certificate authority"));
    init(&renamed, &format!("--host a --master-key {}", keys.display()), 0);
    assert!(install(&renamed, &root, 3).contains("another node or cluster"));
    let settings = prod.join("a/node.toml");
    fs::write(&settings, read(&settings).replace("lib/confman", "lib/other")).expect("a file");
    assert!(install(&prod, &root, 3).contains("empty dataDir"));
}

/// The `install.sh` of 0.6.0 runs this check, and then overwrites the keys of the host.
#[test]
fn the_check_of_a_folder_fails_if_it_lacks_an_installed_master_key() {
    let in_own_mounts = || {
        let mut unshare = Command::new("unshare");
        unshare.args(["--map-root-user", "--mount"]);
        unshare
    };
    if !in_own_mounts().arg("true").status().is_ok_and(|status| status.success()) {
        return skip("the check of installed master keys: unshare cannot give it another /etc");
    }
    let temporary = tempfile::tempdir().expect("a folder");
    let [prod, etc, data] = ["prod", "etc", "data"].map(|name| temporary.path().join(name));
    init(&prod, "--host a", 0);
    let installed = etc.join("confman/master.key");
    fs::create_dir_all(etc.join("confman")).expect("a folder");
    fs::copy(prod.join("a/master.key"), &installed).expect("a file");
    let mut cluster = Cluster::start(1, "");
    cluster.node(1).stop();
    symlink(&cluster.node(1).data, &data).expect("a link");
    let check = |code| {
        let script = r#"mount --bind "$1" /etc && exec "$2" config check --config "$3/a/node.toml""#;
        let mut shell = in_own_mounts();
        shell.args(["sh", "-c", script, "sh"]).args([&etc, &binary(), &prod]).env("CONFMAN_DATA_DIR", &data);
        printed(&shell.output().expect("a shell"), code)
    };
    check(0);
    printed(&confman(&["secrets", "new-key", installed.to_str().expect("UTF-8")]), 0);
    assert!(check(2).contains("lacks the master key"));
}
