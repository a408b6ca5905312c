//! The configuration files of the nodes.

use sha2::{Digest, Sha256};
use toml::{Table, Value, toml};

use super::host::Host;

pub(super) const HTTP_PORT: u16 = 7400;
const PEER_PORT: u16 = 7500;

/// A node of the cluster.
pub(super) struct Member {
    pub id: i64,
    pub host: Host,
}

/// The identity provider at which people sign in.
pub(super) struct Provider<'a> {
    pub issuer: &'a str,
    pub client_id: &'a str,
    pub grant_claims: &'a [String],
}

/// The settings that all nodes of a cluster share.
pub(super) struct Settings(Table);

impl Member {
    pub fn url(&self) -> String {
        format!("https://{}", self.host.with_port(HTTP_PORT))
    }

    /// Its section of `[[members]]`.
    pub fn section(&self) -> Table {
        let (id, peer, url) = (self.id, self.host.with_port(PEER_PORT), self.url());
        toml! {
            id = id
            peer = peer
            url = url
        }
    }
}

impl Settings {
    pub fn new(cluster: &str, admin_key: &str, backup_key: &str, provider: Option<Provider<'_>>) -> Settings {
        let [admin_digest, backup_digest] = [admin_key, backup_key].map(|key| hex::encode(Sha256::digest(key)));
        let mut settings = toml! {
            cluster = cluster
            dataDir = "/var/lib/confman"

            [http.tls]
            mode = "required"
            certificate = "node.pem"
            key = "node.key"

            [peer]
            secretFile = "peer.secret"

            [peer.tls]
            mode = "required"
            certificate = "node.pem"
            key = "node.key"
            authority = "authority.pem"

            [secrets]
            keyFile = "master.key"

            [[auth.apiKeys]]
            name = "admin"
            role = "admin"
            keySha256 = admin_digest

            [[auth.apiKeys]]
            name = "backup"
            role = "backups"
            keySha256 = backup_digest
        };
        if let Some(Provider { issuer, client_id, grant_claims }) = provider {
            let grant_claims = grant_claims.to_vec();
            let oidc = toml! {
                issuer = issuer
                clientId = client_id
                grantClaims = grant_claims
            };
            section(&mut settings, "auth").insert("oidc".to_owned(), oidc.into());
        }
        Settings(settings)
    }

    /// Those of the file of any node, with all that its operator has changed.
    pub fn of_node(file: Table) -> Settings {
        Settings(file)
    }

    /// The file of one node. `members` includes it.
    pub fn file_of(&self, node: &Member, members: &[Table]) -> String {
        let mut file = self.0.clone();
        file.insert("node".to_owned(), node.id.into());
        file.insert("members".to_owned(), members.to_vec().into());
        section(&mut file, "http").insert("listen".to_owned(), node.host.listen(HTTP_PORT).into());
        section(&mut file, "peer").insert("listen".to_owned(), node.host.listen(PEER_PORT).into());
        format!("# The settings of the node on {}. `confman config reference` lists all settings.\n\n{file}", node.host)
    }
}

/// The number of the node of a file, and its section of `[[members]]`.
pub(super) fn own_section(file: &Table) -> Option<(i64, &Table)> {
    let id = file.get("node")?;
    let mut members = file.get("members")?.as_array()?.iter().filter_map(Value::as_table);
    Some((id.as_integer()?, members.find(|member| member.get("id") == Some(id))?))
}

fn section<'a>(file: &'a mut Table, name: &str) -> &'a mut Table {
    let section = file.entry(name).or_insert_with(|| Table::new().into());
    section.as_table_mut().expect("the settings were checked, and have a section with this name")
}
