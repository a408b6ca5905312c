//! `render`: who can read the file, what `--check` gets, and `--entry`.

use std::path::Path;

use rustix::fs::{XattrFlags, getxattr, setxattr};

use super::unix::with_input;
use super::*;
use crate::support::READER;

const ACL: &str = "system.posix_acl_access";

/// The namespace `app` has the plain entry `a`, and the secret `a.key`.
fn with_secret() -> (Cluster, App) {
    let mut cluster = Cluster::prepare(1, KEY_FILE);
    give_keys(&mut cluster, 1, &master_key('1'));
    let cluster = cluster.run_all();
    let app = App::of(&cluster);
    cluster.set("app", "a", "new");
    with_input(&app, "set app a.key --secret", "hunter2");
    (cluster, app)
}

/// An ACL that lets a named user read, but not the group.
fn acl_with_one_reader() -> Vec<u8> {
    let mut acl = 2_u32.to_le_bytes().to_vec();
    for (tag, permissions) in [(1, 6), (2, 4), (4, 0), (16, 4), (32, 0)] {
        let id = if tag == 2 { rustix::process::getuid().as_raw() } else { u32::MAX };
        acl.extend([tag, 0_u8, permissions, 0]);
        acl.extend(id.to_le_bytes());
    }
    acl
}

fn acl_of(file: &Path) -> Option<Vec<u8>> {
    let mut buffer = [0_u8; 256];
    let length = getxattr(file, ACL, &mut buffer).ok()?;
    Some(buffer[..length].to_vec())
}

#[test]
fn a_file_keeps_its_acl_and_does_not_get_that_of_its_folder() {
    let (_cluster, app) = with_secret();
    let folder = app.folder.path();
    let acl = acl_with_one_reader();
    app.write("with", "old");
    app.write("without", "old");
    setxattr(folder.join("with"), ACL, &acl, XattrFlags::empty()).expect("a file system with ACLs");
    for key in ["a", "a.key"] {
        app.says(&format!("render -n app --entry {key} --out with"), 0, "wrote");
        assert_eq!(acl_of(&folder.join("with")).as_ref(), Some(&acl), "{key}");
    }
    setxattr(folder, "system.posix_acl_default", &acl, XattrFlags::empty()).expect("a default ACL");
    app.says("render -n app --entry a --out without", 0, "wrote");
    assert_eq!(acl_of(&folder.join("without")), None);
    app.says("render -n app --entry a.key --out first", 0, "wrote");
    assert_eq!(app.metadata("first").mode() & 0o777, 0o600);
}

#[test]
fn a_check_gets_a_copy_outside_the_folder_that_finds_its_includes() {
    let (_cluster, app) = with_secret();
    let folder = app.folder.path().join("conf");
    fs::create_dir(&folder).expect("a folder");
    fs::set_permissions(&folder, fs::Permissions::from_mode(0o710)).expect("a mode");
    app.write("conf/near", "near ");
    app.write("far", "far ");
    let check = r#"dirname "$1" >mirror; ls -A conf; cd "${1%/*}"; stat -c %a .; cat near ../far app.yml; false"#;
    let mirror_is_gone = || !Path::new(app.read("mirror").trim()).exists();
    let render = "render -n app --entry a --out conf/app.yml --check";
    for temporary in [folder.clone(), folder.join("missing")] {
        let output = app.command(render).arg(check).env("TMPDIR", temporary).output().expect("it runs");
        assert_eq!(String::from_utf8_lossy(&output.stdout), "near\n710\nnear far new");
        assert!(mirror_is_gone());
    }
    let running = app.start(render, r#"dirname "$1" >mirror; echo checking; exec sleep 600"#);
    app.wait_until_has("log", "checking");
    assert_eq!(running.stop(), Some(128 + libc::SIGTERM));
    assert!(mirror_is_gone());
    assert_eq!(fs::read_dir(&folder).expect("a folder").count(), 1);
}

#[test]
fn the_copy_of_a_check_that_was_killed_is_deleted_by_the_next_one() {
    let (_cluster, app) = with_secret();
    let temporary = tempfile::tempdir().expect("a folder");
    fs::set_permissions(&temporary, fs::Permissions::from_mode(0o755)).expect("a mode");
    let render = |check| {
        let mut command = app.command("render -n app --entry a.key --out out --check");
        command.arg(check).env("TMPDIR", temporary.path()).output().expect("it runs").status.code()
    };
    let copies = || fs::read_dir(&temporary).expect("a folder").count();
    assert_eq!((render(r#"test -s "$1" && kill -9 $PPID"#), copies()), (None, 1));
    assert_eq!((render(r#"test -s "$1""#), copies()), (Some(0), 0));
}

#[test]
fn an_entry_is_written_as_it_is_and_longer_keys_do_not_matter() {
    let (cluster, app) = with_secret();
    for value in ["", "\u{feff}b: ${x}\r\n\n  a: 1", "one"] {
        cluster.set("app", "a", value);
        app.says("render -n app --entry a --out out", 0, "wrote");
        assert_eq!(app.read("out"), value);
    }
    app.says("render -n app --entry a.k --out out", 3, "the entry a.k does not exist");
    assert_eq!(app.metadata("out").mode(), app.metadata("input").mode());

    let mut watch =
        app.command("render -n app --entry a --out out --resolve --cache cache --watch --exec cat<out>>log");
    let _running = Running(watch.env("CONFMAN_KEY", READER).stderr(Stdio::null()).spawn().expect("it runs"));
    app.wait_until_has("cache", "one");
    cluster.set("app", "a.old", "${missing}");
    assert_eq!(app.says("render -n app --entry a --out - --resolve", 0, ""), "one");
    cluster.set("app", "a", "two");
    app.wait_until_has("log", "two");
    assert_eq!(app.read("log"), "two");
    app.says("render -n app --entry a --out - --prefix a", 2, "--prefix");
}
