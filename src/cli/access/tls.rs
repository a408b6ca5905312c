//! `confman tls new`: a certificate authority, and certificates for nodes and clients.

use std::path::PathBuf;

use clap::Subcommand;

use super::authority::{Authority, Holder, is_of_node};
use crate::{Failure, output};

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    command: Command,
}

const EXAMPLES: &str = "\
The first call creates the authority, later ones use it. A certificate that exists is renewed, and keeps its private
key. Running nodes read a changed certificate within seconds.

Examples:
  confman tls new --authority tls --host config-1.internal,config-2.internal,config-3.internal
  confman tls new --authority tls --host config-1.internal+10.0.0.1     one certificate for a name and an address
  confman tls new --authority tls --client ci";

#[derive(Subcommand)]
enum Command {
    /// Create certificates for nodes and clients. Prints the files, and the sections for the configuration file.
    New {
        /// The folder of the certificate authority. It is created if it does not exist.
        #[arg(long, value_name = "DIR")]
        authority: PathBuf,
        /// Hosts, separated by commas: each gets a certificate. Join the names and addresses of one host with `+`.
        #[arg(long, value_name = "NAMES", value_delimiter = ',', required_unless_present = "client")]
        host: Vec<String>,
        /// Clients, separated by commas: each gets a certificate with this name.
        #[arg(long, value_name = "NAMES", value_delimiter = ',')]
        client: Vec<String>,
        /// How long the certificates are valid. The authority is valid for ten years.
        #[arg(long, default_value_t = 365, value_parser = clap::value_parser!(i64).range(1..=3650))]
        days: i64,
    },
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let Command::New { authority: folder, host, client, days } = &arguments.command;
    let hosts: Vec<Vec<String>> = host.iter().map(|host| host.split('+').map(str::to_owned).collect()).collect();
    for name in hosts.iter().flatten().chain(client) {
        check_name(name)?;
    }
    let is_node = |name: &&String| {
        hosts.iter().any(|names| names[0] == **name) || is_of_node(&folder.join(format!("{name}.pem")))
    };
    if let Some(name) = client.iter().find(is_node) {
        return Err(Failure::invalid(format!("the client {name} would replace the certificate of the node {name}"))
            .advise("Choose another name for the client"));
    }
    let authority = Authority::open(folder)?;
    if let Some(warning) = authority.early_end(*days) {
        output::remark(&warning);
    }
    let in_folder = |file: &str| folder.join(file).display().to_string();
    let mut text = format!("{}\n  the authority: copy it to all nodes and clients\n", in_folder("authority.pem"));
    text += &format!("{}\n  its private key: keep it secret, and on no node\n", in_folder("authority.key"));
    for names in &hosts {
        authority.issue(&names[0], Holder::Node(names), *days)?;
        let (files, names) = (in_folder(&format!("{}.{{pem,key}}", names[0])), names.join(", "));
        text += &format!("{files}\n  the certificate of the node at {names}, and its private key\n");
    }
    for name in client {
        authority.issue(name, Holder::Client(name), *days)?;
        text += &format!(
            "{}\n  the certificate of the client {name}, and its private key\n",
            in_folder(&format!("{name}.{{pem,key}}"))
        );
    }
    if let Some(names) = hosts.first() {
        text += &sections(&names[0]);
    }
    output::print(&text)
}

/// The name becomes part of a file name.
fn check_name(name: &str) -> Result<(), Failure> {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || ".-_:@".contains(c);
    if !name.is_empty() && !name.starts_with('.') && name.chars().all(is_plain) && name != "authority" {
        return Ok(());
    }
    Err(Failure::invalid(format!("invalid name {name:?}: expected a host name, an IP address or the name of a client")))
}

/// The sections for the configuration file of a node.
fn sections(name: &str) -> String {
    format!(
        "\n# Add these sections to the configuration file of each node, with its own certificate next to that file. To \
         change a\n# running cluster, follow the steps for it in the manual, which each node has at /docs/tls.\n\
         [http.tls]\nmode = \"required\"\ncertificate = \"{name}.pem\"\nkey = \"{name}.key\"\n\n\
         [peer.tls]\nmode = \"required\"\ncertificate = \"{name}.pem\"\nkey = \"{name}.key\"\nauthority = \
         \"authority.pem\"\n"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_cannot_leave_the_folder() {
        for name in ["config-1.internal", "10.0.0.1", "::1", "ci@example.com"] {
            assert!(check_name(name).is_ok(), "{name}");
        }
        for name in ["", "..", "a/b", ".hidden", "a b", "authority"] {
            assert!(check_name(name).is_err(), "{name}");
        }
    }

    #[test]
    fn a_client_does_not_replace_the_certificate_of_a_node() {
        let folder = tempfile::tempdir().expect("a folder");
        let refused = |host: Vec<String>| {
            let (authority, client) = (folder.path().to_owned(), vec!["a.example".to_owned()]);
            run(&Arguments { command: Command::New { authority, host, client, days: 1 } }).expect_err("refused").what
        };
        let why = "the client a.example would replace the certificate of the node a.example";
        assert_eq!(refused(vec!["a.example+10.0.0.1".to_owned()]), why);
        let authority = Authority::open(folder.path()).expect("an authority");
        authority.issue("a.example", Holder::Node(&["a.example".to_owned()]), 1).expect("a certificate");
        assert_eq!(refused(Vec::new()), why);
        authority.issue("ci", Holder::Client("ci"), 1).expect("a certificate");
        assert!(!is_of_node(&folder.path().join("ci.pem")), "it can be renewed");
    }

    #[test]
    fn the_sections_are_valid_toml() {
        let table: toml::Table = sections("a").parse().expect("the sections are TOML");
        assert_eq!(table["peer"]["tls"]["authority"].as_str(), Some("authority.pem"));
    }
}
