//! Operations on parents and secrets, comparison and search.

use bytes::Bytes;
use confman_core::wire::{ApiKeySecret, DiffItem, Keyring, Namespace, NamespaceSettings, NewApiKey, SearchItem};
use http::{Method, Response};

use super::call::Call;
use super::operations::json;
use super::{Client, Error, Pages, Written, path};

/// Which options of a client apply to a read.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Shows {
    Neither,
    /// Entries that can be secrets.
    Secrets,
    /// Those of one namespace, which can also be inherited.
    Namespace,
}

impl Client {
    /// A client whose entries, lists, diffs and watches of a namespace include what that inherits.
    pub fn effective(&self) -> Client {
        Client { is_effective: true, ..self.clone() }
    }

    /// A client that gets secrets without their values, as [`masked`](confman_core::wire::Entry::masked) entries. That needs no right.
    pub fn masked(&self) -> Client {
        Client { is_masked: true, ..self.clone() }
    }

    /// A client whose entries, lists and live views have references like `${db.host}` replaced with those entries.
    pub fn resolved(&self) -> Client {
        Client { is_resolved: true, ..self.clone() }
    }

    /// Executes a read with the options of this client.
    pub(super) async fn show(&self, call: Call, shows: Shows) -> Result<Response<Bytes>, Error> {
        let resolves = self.is_resolved && shows == Shows::Namespace && call.path.starts_with("/api/v1/config/");
        let options = [
            ("resolve=true", resolves),
            ("effective=true", self.is_effective && shows == Shows::Namespace),
            ("reveal=false", self.is_masked && shows != Shows::Neither),
        ];
        let query = Vec::from_iter(options.into_iter().filter_map(|(text, is_set)| is_set.then_some(text))).join("&");
        if query.is_empty() {
            return self.exchange(&call).await;
        }
        let separator = if call.path.contains('?') { '&' } else { '?' };
        let path = format!("{}{separator}{query}", call.path);
        self.exchange(&call.with_path(path)).await
    }

    /// Sets the parents of a namespace, and those of its other settings that are given. Creates it if it does not exist.
    pub async fn set_settings(&self, namespace: &str, new: &NamespaceSettings) -> Result<Written<Namespace>, Error> {
        self.put(Call::write(Method::PUT, path::namespace(namespace)?, json(new))).await
    }

    /// Like [`Client::set_settings`], on the condition of [`Client::update_namespace`].
    pub async fn update_settings(
        &self,
        namespace: &str,
        found: Option<&Namespace>,
        new: &NamespaceSettings,
    ) -> Result<Written<Namespace>, Error> {
        let call = Call::write(Method::PUT, path::namespace(namespace)?, json(new));
        self.put(call.if_revision(found.map(|found| found.revision.as_str()))).await
    }

    /// Asks for the deletion of a namespace on a condition that never holds. The refusal tells what else would prevent it.
    pub async fn may_delete_namespace(&self, namespace: &str) -> Result<(), Error> {
        let call = Call::write(Method::DELETE, path::namespace(namespace)?, Bytes::new());
        self.remove(call.if_revision(None)).await.map(drop)
    }

    /// Like [`Client::diff`], from one namespace to another. An empty revision or time means now.
    pub fn compare(&self, (one, from): (&str, &str), (other, to): (&str, &str)) -> Result<Pages<DiffItem>, Error> {
        path::diff(one)?;
        let query = [("against", one), ("from", from), ("to", to)];
        Ok(Pages::new(self.clone(), path::diff(other)?, &query).showing(Shows::Namespace))
    }

    /// The entries that have this text in their key or value, ignoring case, in all namespaces that this client may read.
    pub fn search(&self, text: &str) -> Pages<SearchItem> {
        Pages::new(self.clone(), "/api/v1/search".to_owned(), &[("q", text)])
    }

    /// Like [`Client::create_api_key`], with rights to secrets.
    pub async fn create_key(&self, new: &NewApiKey) -> Result<ApiKeySecret, Error> {
        self.change(Method::POST, "/api/v1/keys".to_owned(), false, new).await
    }

    /// The master key of the cluster, and those of each node.
    pub async fn keyring(&self) -> Result<Keyring, Error> {
        self.must_read_state("/api/v1/keyring").await
    }

    /// Makes the newest master key of the nodes that of the cluster. Without `force`, all members must have it.
    pub async fn rotate_keyring(&self, force: bool) -> Result<Keyring, Error> {
        self.change(Method::POST, "/api/v1/keyring/rotate".to_owned(), force, &serde_json::Map::new()).await
    }

    /// Gives up a lost master key, and with it all secrets so far.
    pub async fn reset_keyring(&self, force: bool) -> Result<Keyring, Error> {
        self.change(Method::POST, "/api/v1/keyring/reset".to_owned(), force, &serde_json::Map::new()).await
    }
}
