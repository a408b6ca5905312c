use super::*;

#[test]
fn tls_needs_its_files_and_addresses_that_fit() {
    let http = "[http.tls]\nmode = \"required\"\ncertificate = \"a.pem\"\nkey = \"/keys/a.key\"\n";
    let peer = "[peer.tls]\nmode = \"optional\"\ncertificate = \"a.pem\"\nkey = \"a.key\"\nauthority = \"ca.pem\"\n";
    let config = good(&format!("{}{http}{peer}", GOOD.replace("http://", "https://")));
    let tls = config.http.tls.expect("TLS for clients");
    assert_eq!((tls.required, tls.authority), (true, None));
    assert_eq!((tls.certificate, tls.key), ("/etc/confman/a.pem".into(), "/keys/a.key".into()));
    assert_eq!(config.peer.tls.map(|tls| tls.required), Some(false));
    assert!(!config.peer.connects_with_tls);
    let required = peer.replace("optional", "required");
    assert!(good(&format!("{GOOD}{required}")).peer.connects_with_tls);
    assert!(good(&format!("{GOOD}{peer}connect = \"tls\"\n")).peer.connects_with_tls);
    let off = good(&format!("{GOOD}{}", peer.replace("optional", "off")));
    assert_eq!((off.peer.tls, off.peer.connects_with_tls), (None, false));

    refused(
        &format!("{GOOD}{http}"),
        expect![[
            r#"node.toml:14: `http.url` is "http://127.0.0.1:7400", but `http.tls.mode` is "required": it must begin with https://, in [[members]] too"#
        ]],
    );
    refused(
        &format!("{GOOD}{required}connect = \"plain\"\n"),
        expect![[r#"node.toml:19: `peer.tls.connect` is "plain", but `peer.tls.mode` is "required": remove it"#]],
    );
    refused(
        &format!("{GOOD}[peer.tls]\nconnect = \"tls\"\n"),
        expect![[
            r#"node.toml:15: `peer.tls.connect` is "tls", but `peer.tls.mode` is "off": set the mode to "optional" first"#
        ]],
    );
    refused(
        &format!("{GOOD}[peer.tls]\nmode = \"required\"\n[http.tls]\nmode = \"on\"\n"),
        expect![[r#"
        node.toml:14: `peer.tls.certificate` is missing: set it to the file with the certificate. `confman tls new` creates one
        node.toml:14: `peer.tls.key` is missing: set it to the file with the private key of the certificate. `confman tls new` creates one
        node.toml:14: `peer.tls.authority` is missing: set it to the file with the authority that signs the nodes' certificates
        node.toml:17: `http.tls.mode` is "on": it must be one of off, optional, required"#]],
    );
}

#[test]
fn a_client_certificate_stands_for_a_key() {
    let certificate = "[[auth.clientCertificates]]\nsubject = \"ci\"\nrole = \"reader\"\n";
    let keys = good(&format!("{GOOD}{certificate}")).api_keys;
    assert_eq!((keys.len(), keys[1].principal.as_str(), keys[1].role), (2, "ci", Role::Reader));
    assert_eq!(keys[1].sha256, certificate_digest("ci"));
    refused(
        &format!("{GOOD}{certificate}{certificate}[[auth.clientCertificates]]\n"),
        expect![[r#"
            node.toml:18: `auth.clientCertificates.subject` is "ci", which is used twice: remove one of the sections
            node.toml:20: `auth.clientCertificates.subject` is missing: it must be 1 to 128 visible ASCII characters, like "ci.example.com"
            node.toml:20: `auth.clientCertificates.role` is missing: it must be one of reader, admin, backups"#]],
    );
}

#[test]
fn ports_that_others_reach_without_tls_are_known() {
    let secret = "[peer]\nsecret = \"a secret of more than sixteen\"\n";
    let exposed = format!("{}{secret}", GOOD.replace("127.0.0.1:7500", "a:7500"));
    assert_eq!(good(GOOD).unencrypted(), Unencrypted::default());
    assert_eq!(good(&exposed).unencrypted(), Unencrypted { http: false, peer: true });
    let tls = "[peer.tls]\nmode = \"required\"\ncertificate = \"a.pem\"\nkey = \"a.key\"\nauthority = \"ca.pem\"\n";
    assert_eq!(good(&format!("{exposed}{tls}")).unencrypted(), Unencrypted::default());
    let optional = tls.replace("required", "optional");
    assert!(good(&format!("{exposed}{optional}")).unencrypted().peer);
}
