//! Certificates as people make them with openssl: the usual mistakes, and the end of their validity.

use std::fs;
use std::io::{Read, Write};
use std::process::{Command, Output, Stdio};

use tempfile::TempDir;

use crate::support::{ADMIN, Cluster, SuchThat, confman, printed, skip, wait_for};

/// `sign NAME EXTENSIONS OPTIONS...` makes a certificate for `own.key`.
const PREPARE: &str = r#"
set -e
key="-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
openssl req -x509 $key -keyout root.key -subj /CN=root -out root.pem
openssl req -new $key -keyout own.key -subj /CN=own -out own.csr
touch index
printf '[ca]\ndefault_ca=a\n[a]\ndatabase=index\nnew_certs_dir=.\nrand_serial=yes\nunique_subject=no\npolicy=p\n[p]\ncommonName=supplied\n' > ca.cnf
"#;
const SIGN: &str = r#"
sign() {
    name=$1; printf "$2" > ext; shift 2
    openssl ca -batch -notext -config ca.cnf -cert root.pem -keyfile root.key -in own.csr -out $name -md sha256 -days 9 -extfile ext "$@"
}
"#;

struct Folder {
    folder: TempDir,
    cluster: Cluster,
    plain: String,
}

impl Folder {
    fn new() -> Option<Folder> {
        if Command::new("openssl").arg("version").output().is_err() {
            skip("certificates of openssl: it is not installed");
            return None;
        }
        let cluster = Cluster::prepare(1, "[[auth.clientCertificates]]\nsubject = \"ci\"\nrole = \"admin\"\n");
        let plain = fs::read_to_string(&cluster.nodes[0].config).expect("a file");
        let folder = Folder { folder: tempfile::tempdir().expect("a temporary folder"), cluster, plain };
        folder.shell(&format!("{PREPARE}\nsign good.pem \"$NAMES\""));
        Some(folder)
    }

    fn shell(&self, script: &str) {
        let mut command = Command::new("sh");
        command.args(["-c", &format!("{SIGN}{script}")]).current_dir(self.folder.path());
        printed(
            &command
                .env("NAMES", format!("subjectAltName=IP:{}\n", self.cluster.network.host()))
                .output()
                .expect("a shell"),
            0,
        );
    }

    fn file(&self, name: &str) -> String {
        self.folder.path().join(name).display().to_string()
    }

    /// Uses a certificate for both ports, or only for clients, and checks the configuration.
    fn check(&self, certificate: &str, key: &str, is_for_peers: bool) -> Output {
        let files =
            format!("mode = \"optional\"\ncertificate = {:?}\nkey = {:?}\n", self.file(certificate), self.file(key));
        let root = self.file("root.pem");
        let peer = if is_for_peers { format!("[peer.tls]\n{files}authority = {root:?}\n") } else { String::new() };
        let node = &self.cluster.nodes[0];
        node.edit(|_| format!("{}\n[http.tls]\n{files}clientAuthority = {root:?}\n{peer}", self.plain));
        confman(&["config", "check", "--config", node.config.to_str().expect("a plain path")])
    }
}

#[test]
fn config_check_names_the_usual_mistakes() {
    let Some(folder) = Folder::new() else { return };
    assert!(!printed(&folder.check("good.pem", "own.key", true), 0).contains("warning"));
    for (script, words) in [
        ("openssl req -x509 -key own.key -subj /CN=x -addext $NAMES -out it.pem", "is that of an authority"),
        ("sign it.pem basicConstraints=CA:FALSE", "no subject alternative name"),
        ("sign it.pem subjectAltName=DNS:other", "only for other"),
        ("sign it.pem $NAMES -md sha512", "sign it with SHA-256"),
        ("sign it.pem $NAMES -startdate 200101000000Z -enddate 210101000000Z", "expired on"),
        ("sign it.pem \"${NAMES}extendedKeyUsage=serverAuth\"", "another purpose"),
        (
            "openssl req -x509 -key own.key -subj /CN=x -addext $NAMES -addext basicConstraints=CA:FALSE -config /dev/null -out it.pem",
            "not signed by a trusted authority",
        ),
        ("cat root.pem good.pem > it.pem", "wrong order"),
        ("cp root.pem it.pem", "the key belongs to another certificate"),
        ("cp own.key it.pem", "but a private key"),
        ("cp own.csr it.pem", "a request for a certificate"),
        ("openssl x509 -in good.pem -outform der -out it.pem", "like DER"),
        ("head -n 3 good.pem > it.pem", "incomplete"),
    ] {
        folder.shell(script);
        let said = printed(&folder.check("it.pem", "own.key", true), 2);
        assert!(said.contains(words), "{script}: {said}");
    }
    folder.shell("openssl ec -in own.key -aes256 -passout pass:test -out locked.key");
    assert!(printed(&folder.check("good.pem", "locked.key", false), 2).contains("remove its passphrase"));
    // curl accepts this one.
    folder.shell("sign it.pem basicConstraints=CA:FALSE");
    assert!(printed(&folder.check("it.pem", "own.key", false), 0).contains("warning: http.tls"));
    folder.shell(r"printf '\357\273\277' > it.pem; sed 's/$/\r/' good.pem >> it.pem");
    printed(&folder.check("it.pem", "own.key", true), 0);
}

#[test]
fn the_rights_of_a_client_end_with_its_certificate() {
    let Some(mut folder) = Folder::new() else { return };
    printed(&folder.check("good.pem", "own.key", false), 0);
    folder.cluster.node(1).run();
    folder.cluster.wait_ready();
    let (url, [root, key, ci]) =
        (folder.cluster.url(1), ["root.pem", "own.key", "ci.pem"].map(|name| folder.file(name)));

    // The node has not seen a request whose handshake it has refused.
    folder.shell(r"sign ci.pem 'subjectAltName=DNS:ci\nextendedKeyUsage=serverAuth'");
    let connection =
        ["--address", &url.replace("http:", "https:"), "--ca", &root, "--client-cert", &ci, "--client-key", &key];
    let said = printed(&confman(&[&["delete", "app", "k"], &connection[..]].concat()), 4);
    assert!(said.contains("needs clientAuth"), "{said}");

    folder.shell("sign ci.pem subjectAltName=DNS:ci -enddate $(date -u -d '+20 seconds' +%y%m%d%H%M%SZ)");
    let mut command = Command::new("openssl");
    command.args(["s_client", "-quiet", "-connect", url.trim_start_matches("http://"), "-cert", &ci, "-key", &key]);
    let mut client =
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().expect("it starts");
    let (mut input, mut output) = (client.stdin.take().expect("a pipe"), client.stdout.take().expect("a pipe"));
    let mut status = || {
        input.write_all(b"HEAD /api/v1/namespaces HTTP/1.1\r\nHost: node\r\n\r\n").expect("the connection is open");
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            let mut byte = [0];
            output.read_exact(&mut byte).expect("a response");
            head.push(byte[0].into());
        }
        head[9..12].to_owned()
    };
    assert_eq!(status(), "200");
    let metrics = folder.cluster.http.get(&format!("{url}/metrics"), Some(ADMIN)).expect("an answer").body;
    for kind in ["http", "client", "client-authority"] {
        assert!(
            metrics.contains(&format!("confman_certificate_expiry_timestamp_seconds{{kind=\"{kind}\"}}")),
            "{kind}"
        );
    }
    wait_for("the open connection to lose its rights", || status().such_that(|status| status == "401"));
    client.kill().and_then(|()| client.wait()).expect("it ends");
}
