//! Commands on a terminal.

use std::fs::File;
use std::io::{Read, Write};
use std::os::fd::{FromRawFd, OwnedFd};
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};

use crate::environments::{KEY_FILE, give_keys, master_key};
use crate::support::node::{heed_interrupts, wait_end};
use crate::support::{ADMIN, Cluster, binary, confman, wait_for};

/// A shell on its own terminal.
struct Screen {
    shell: Child,
    keys: File,
    seen: std::sync::mpsc::Receiver<Vec<u8>>,
    text: String,
}

impl Screen {
    fn start(cluster: &Cluster, script: &str) -> Screen {
        heed_interrupts();
        let (mut ours, mut theirs) = (0, 0);
        let none = std::ptr::null_mut();
        // SAFETY: openpty(3) fills the two descriptors, which nobody else owns.
        let (ours, theirs) = unsafe {
            assert_eq!(libc::openpty(&mut ours, &mut theirs, none, none.cast(), none.cast()), 0, "a terminal");
            (OwnedFd::from_raw_fd(ours), OwnedFd::from_raw_fd(theirs))
        };
        let stdio = || Stdio::from(theirs.try_clone().expect("a descriptor"));
        let mut command = Command::new("sh");
        command.args(["-c", script]).stdin(stdio()).stdout(stdio()).stderr(stdio());
        command.env("CONFMAN", binary()).env("CONFMAN_ADDRESS", cluster.url(1)).env("CONFMAN_KEY", ADMIN);
        // SAFETY: both calls are async-signal-safe. The terminal is the shell's standard input by then.
        unsafe {
            command.pre_exec(|| {
                rustix::process::setsid()?;
                Ok(rustix::process::ioctl_tiocsctty(rustix::stdio::stdin())?)
            });
        }
        let shell = command.spawn().expect("a shell");
        let keys = File::from(ours);
        let (mut screen, (tell, seen)) = (keys.try_clone().expect("a descriptor"), std::sync::mpsc::channel());
        // Fails once all processes have closed the terminal.
        std::thread::spawn(move || {
            let mut buffer = [0; 4096];
            while let Ok(length @ 1..) = screen.read(&mut buffer) {
                if tell.send(buffer[..length].to_vec()).is_err() {
                    return;
                }
            }
        });
        Screen { shell, keys, seen, text: String::new() }
    }

    fn press(&mut self, keys: &str) {
        self.keys.write_all(keys.as_bytes()).expect("the terminal takes it");
    }

    /// Waits for a text after the one of the last call. Returns all that has appeared between them.
    fn wait_for(&mut self, text: &str) -> String {
        wait_for(&format!("{text:?} on the screen"), || {
            self.text.extend(self.seen.try_iter().map(|seen| String::from_utf8_lossy(&seen).into_owned()));
            let end = self.text.find(text).ok_or_else(|| self.text.clone())? + text.len();
            Ok(self.text.drain(..end).collect())
        })
    }
}

#[test]
fn the_command_can_use_the_terminal() {
    let cluster = Cluster::start(1, "");
    cluster.set("app", "a", "1");
    let run = "$CONFMAN run --namespace app --watch --";
    let reads = "sh -c 'echo \"$A reads\"; while read line; do echo \"$A got $line\"; done'";

    // Ctrl-Z stops confman and the command, and `fg` continues them. Ctrl-C reaches the command and the waiting shell.
    let mut screen = Screen::start(&cluster, &format!("set -m; {run} {reads}; echo \"now $?\"; fg; echo \"end $?\""));
    screen.press("x\n");
    screen.wait_for("1 got x");
    screen.press("\x1a");
    screen.wait_for("now 1");
    screen.press("y\n");
    screen.wait_for("1 got y");
    // After a restart, the command can still use the terminal.
    cluster.set("app", "a", "2");
    screen.wait_for("restarting the command");
    // Until then, the old command may still take a key.
    screen.wait_for("2 reads");
    screen.press("z\n");
    screen.wait_for("2 got z");
    screen.press("\x03");
    screen.wait_for("end 130");
    assert!(screen.shell.wait().expect("it ends").success());

    // Ctrl-C also works in a pipeline. The command starts no process, because a shell can lose a signal meanwhile.
    let mut screen = Screen::start(&cluster, &format!("{run} sh -c 'echo begun; read line' | cat; echo after"));
    screen.wait_for("begun");
    screen.press("\x03");
    wait_end("the pipeline", &mut screen.shell);
}

#[test]
fn apply_asks_and_keeps_what_has_changed_since_its_plan() {
    let (cluster, folder) = (Cluster::start(1, ""), tempfile::tempdir().expect("a folder"));
    cluster.set("app", "k", "old");
    std::fs::write(folder.path().join("app.yaml"), "k: planned\nother: 1\n").expect("a file");
    let script =
        format!(r#"$CONFMAN apply {}; echo "code $?"; $CONFMAN export app; echo end"#, folder.path().display());
    let mut screen = Screen::start(&cluster, &script);
    screen.wait_for("Make 2 changes in 1 namespace? [y/N]");
    cluster.set("app", "k", "faster");
    screen.press("y\n");
    screen.wait_for("somebody has changed app/k");
    screen.wait_for("code 3");
    screen.wait_for("\"faster\"}\r\nend");
    wait_end("the shell", &mut screen.shell);
}

#[test]
fn a_person_is_asked_before_a_split_and_sees_values_as_text() {
    let cluster = Cluster::start(1, "");
    cluster.set("app", "k", "\x1b[2J");
    let mut screen = Screen::start(
        &cluster,
        r#"$CONFMAN get app k; $CONFMAN set app j 1; $CONFMAN group split app; echo "code $?""#,
    );
    screen.wait_for(r"\u001b[2J");
    screen.wait_for(&format!("sent to {}", cluster.url(1)));
    screen.wait_for("moves 2 entries");
    screen.wait_for("cannot be undone. [y/N]");
    screen.press("n\n");
    screen.wait_for("code 1");
    wait_end("the shell", &mut screen.shell);
}

#[test]
fn a_person_sees_default_stages_and_the_reason_of_an_override() {
    let cluster = Cluster::start(1, "");
    let script = "$CONFMAN policy set app --approvals 1 --rollout 50%:5m,100%:5m; $CONFMAN set app k 1 --override hurry; \
                  echo listed; $CONFMAN audit app; \
                  echo piped; $CONFMAN audit app | cat; $CONFMAN policy list | cat; echo ended";
    let mut screen = Screen::start(&cluster, script);
    for text in ["STAGES", "50%:5m", "listed", "override: \"hurry\"", "piped"] {
        screen.wait_for(text);
    }
    let piped = screen.wait_for("ended");
    assert!(piped.contains("config.set\tapp") && !piped.contains("hurry") && !piped.contains("50%"), "{piped}");
    assert!(wait_end("the shell", &mut screen.shell).success());
}

#[test]
fn an_import_asks_before_it_stores_a_password_in_plain_text() {
    let cluster = crate::environments::with_keys(1);
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("app.env");
    std::fs::write(&file, "DB_PASSWORD=lantern-otter-5521\nMAIL_PASSWORD=walnut-heron-7734\n").expect("a file");
    let import = format!("$CONFMAN import {} --namespace app", file.display());
    let script = format!(
        "{import}; echo \"refused $?\"; $CONFMAN history --namespace app DB_PASSWORD; echo \"history $?\"; {import}; \
         $CONFMAN list app"
    );
    let mut screen = Screen::start(&cluster, &script);
    let offer = "Store as secret: DB_PASSWORD, MAIL_PASSWORD?";
    screen.wait_for(offer);
    screen.press("\n");
    screen.wait_for("Write despite 2 warnings (credential)?");
    screen.press("\n");
    screen.wait_for("refused 1");
    screen.wait_for("history 1");
    screen.press("y\n");
    screen.wait_for("2 changes");
    screen.wait_for("MAIL_PASSWORD  secret");
    assert!(wait_end("the shell", &mut screen.shell).success());
}

#[test]
fn a_pasted_secret_is_stored_whole_and_leaves_nothing_for_the_shell() {
    let mut cluster = Cluster::prepare(1, KEY_FILE);
    give_keys(&mut cluster, 1, &master_key('1'));
    let cluster = cluster.run_all();
    let secret = format!("first\n\n{}\nlast\n", "long".repeat(2000));
    let paste = secret.replace('\n', "\r");
    let script = r#"export TERM=xterm
                    for key in marked plain cancelled; do $CONFMAN set app $key --secret; echo "code $?"; done
                    read line; echo "the shell got $line.""#;
    let mut screen = Screen::start(&cluster, script);
    assert!(screen.wait_for("Secret value: ").contains("\x1b[?2004h"), "the terminal is asked to mark pastes");
    screen.press(&format!("\x1b[200~{paste}\x1b[201~"));
    assert!(!screen.wait_for("code 0").contains("first"));
    screen.wait_for("Secret value: ");
    screen.press(&paste);
    screen.wait_for("end with Ctrl-D");
    screen.press("\x04");
    screen.wait_for("code 0");
    screen.wait_for("Secret value: ");
    screen.press(&format!("\x03{paste}"));
    screen.wait_for("code 130");
    screen.press("this\n");
    screen.wait_for("the shell got this.");
    for key in ["marked", "plain"] {
        let words = ["get", "app", key, "--address", cluster.url(1), "--key", ADMIN];
        assert_eq!(String::from_utf8_lossy(&confman(&words).stdout), secret, "{key}");
    }
    wait_end("the shell", &mut screen.shell);
}
