use bytes::Bytes;
use confman_core::wire::{
    AuditEvent, Cluster, DiffItem, Entry, Erasure, FullEntry, Health, HistoryItem, Namespace, NewValue, Ready,
    RollbackRequest, SetNamespaceRequest, SetRequest, Slug, TxnAnswer, TxnRequest, ValueType,
};
use http::{Method, Response, StatusCode};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::call::Call;
use super::environments::Shows;
use super::verdict::refusal;
use super::{Client, Error, Pages, path};

/// The result of a write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Written<T> {
    /// The new state.
    pub now: T,
    /// Whether it was created by this write.
    pub created: bool,
}

/// The result of a delete.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Deleted {
    /// The revision of the delete.
    pub revision: String,
}

/// The result of a rollback.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(clippy::large_enum_variant, reason = "programs match on these variants")]
pub enum RolledBack {
    Set(Written<Entry>),
    /// The entry was deleted, because the revision is a deletion.
    Deleted(Deleted),
}

impl Client {
    /// Reads an entry. `None` if it does not exist.
    pub async fn get(&self, namespace: &str, key: &str) -> Result<Option<Entry>, Error> {
        self.read_entry(path::entry(namespace, key)?).await
    }

    /// Reads an entry at a revision or a time. `None` if it did not exist.
    pub async fn get_at(&self, namespace: &str, key: &str, at: &str) -> Result<Option<Entry>, Error> {
        self.read_entry(path::with_query(&path::entry(namespace, key)?, &[("at", at)])).await
    }

    /// Reads an entry with all its members, now or `at` a revision or a time. `None` if it does not exist.
    pub async fn entry(&self, namespace: &str, key: &str, at: Option<&str>) -> Result<Option<FullEntry>, Error> {
        let path = path::entry(namespace, key)?;
        match at {
            Some(at) => self.read_entry(path::with_query(&path, &[("at", at)])).await,
            None => self.read_entry(path).await,
        }
    }

    /// The revisions of an entry, including deletions, newest first. If the key was never set, the request is refused
    /// with [`Slug::NotFound`].
    pub fn revisions(&self, namespace: &str, key: &str) -> Result<Pages<HistoryItem>, Error> {
        Ok(Pages::new(self.clone(), path::of_entry(namespace, key, "history")?, &[]).showing(Shows::Secrets))
    }

    /// Erases all earlier values of an entry for good. A dry run only returns the warnings.
    pub async fn erase(&self, namespace: &str, key: &str, is_dry_run: bool) -> Result<Erasure, Error> {
        let path = path::of_entry(namespace, key, "erase")? + if is_dry_run { "?dryRun=true" } else { "" };
        parse(&self.must_find(&Call::write(Method::POST, path, Bytes::new())).await?, !is_dry_run)
    }

    /// The keys of a namespace whose type or value differs between two revisions or times, in byte order. An empty `to`
    /// means now. All pages compare the same two revisions.
    pub fn diff(&self, namespace: &str, from: &str, to: &str) -> Result<Pages<DiffItem>, Error> {
        Ok(Pages::new(self.clone(), path::diff(namespace)?, &[("from", from), ("to", to)]).showing(Shows::Namespace))
    }

    /// Rolls an entry back to one of its revisions. An unknown revision is refused with [`Slug::NotFound`].
    pub async fn rollback(&self, namespace: &str, key: &str, revision: &str) -> Result<RolledBack, Error> {
        let body = json(&RollbackRequest { revision: revision.to_owned() });
        let path = path::of_entry(namespace, key, "rollback")?;
        let response = self.must_find(&Call::write(Method::POST, path, body)).await?;
        match response.status() {
            StatusCode::NO_CONTENT => Ok(RolledBack::Deleted(deleted(&response)?)),
            status => {
                Ok(RolledBack::Set(Written { now: parse(&response, true)?, created: status == StatusCode::CREATED }))
            }
        }
    }

    /// Sets an entry. The value must parse as its type.
    pub async fn set(
        &self,
        namespace: &str,
        key: &str,
        value: &str,
        value_type: ValueType,
    ) -> Result<Written<Entry>, Error> {
        let new = SetRequest { value: value.to_owned(), value_type, ..SetRequest::default() };
        self.set_entry(namespace, key, &new).await
    }

    /// Like [`Client::set`], with everything that an entry can have.
    pub async fn put_entry(&self, namespace: &str, key: &str, new: &NewValue) -> Result<Written<FullEntry>, Error> {
        self.put(put(path::entry(namespace, key)?, new)).await
    }

    /// Like [`Client::set`], with labels.
    pub async fn set_entry(&self, namespace: &str, key: &str, new: &SetRequest) -> Result<Written<Entry>, Error> {
        self.put(put(path::entry(namespace, key)?, new)).await
    }

    /// Deletes an entry. `None` if it does not exist.
    pub async fn delete(&self, namespace: &str, key: &str) -> Result<Option<Deleted>, Error> {
        self.remove(Call::write(Method::DELETE, path::entry(namespace, key)?, Bytes::new())).await
    }

    /// Applies several changes at one revision, or none of them. If a comparison fails, the transaction is refused with
    /// [`Slug::PreconditionFailed`].
    pub async fn txn(&self, txn: &TxnRequest) -> Result<TxnAnswer, Error> {
        self.txn_at("/api/v1/txn", txn).await
    }

    /// Like [`Client::txn`], for exported entries. Unlike new values, old ones may have duplicate keys in their JSON or
    /// YAML.
    pub async fn restore(&self, txn: &TxnRequest) -> Result<TxnAnswer, Error> {
        self.txn_at("/api/v1/txn?duplicates=true", txn).await
    }

    /// Makes all checks of [`Client::restore`], and writes nothing.
    pub async fn dry_run(&self, txn: &TxnRequest) -> Result<TxnAnswer, Error> {
        self.txn_at("/api/v1/txn?dryRun=true&duplicates=true", txn).await
    }

    async fn txn_at(&self, path: &str, txn: &TxnRequest) -> Result<TxnAnswer, Error> {
        Ok(self.put(Call::write(Method::POST, path.to_owned(), json(txn))).await?.now)
    }

    /// The entries of a namespace whose keys begin with `prefix`, in byte order. Empty for an unknown namespace. All
    /// pages show the same revision.
    pub fn list(&self, namespace: &str, prefix: &str) -> Result<Pages<Entry>, Error> {
        Ok(Pages::new(self.clone(), path::list(namespace)?, &[("prefix", prefix)]).showing(Shows::Namespace))
    }

    /// Like [`Client::list`], of entries that have all of these labels: `name:value`, or `name` with any value.
    pub fn list_with_labels<L: AsRef<str>>(
        &self,
        namespace: &str,
        prefix: &str,
        labels: &[L],
    ) -> Result<Pages<Entry>, Error> {
        self.list_as(namespace, prefix, labels)
    }

    /// Like [`Client::list_with_labels`], with all members of each entry.
    pub fn entries(&self, namespace: &str, prefix: &str, labels: &[String]) -> Result<Pages<FullEntry>, Error> {
        self.list_as(namespace, prefix, labels)
    }

    fn list_as<T: DeserializeOwned>(
        &self,
        namespace: &str,
        prefix: &str,
        labels: &[impl AsRef<str>],
    ) -> Result<Pages<T>, Error> {
        let labels = labels.iter().map(|label| ("label", label.as_ref()));
        let query: Vec<(&str, &str)> = [("prefix", prefix)].into_iter().chain(labels).collect();
        Ok(Pages::new(self.clone(), path::list(namespace)?, &query).showing(Shows::Namespace))
    }

    /// Like [`Client::list`], at a revision or a time.
    pub fn list_at(&self, namespace: &str, prefix: &str, at: &str) -> Result<Pages<Entry>, Error> {
        Ok(Pages::new(self.clone(), path::list(namespace)?, &[("prefix", prefix), ("at", at)])
            .showing(Shows::Namespace))
    }

    /// The audit log of a namespace, newest first. `None` is the log of all namespaces, which requires an admin key.
    pub fn audit(&self, namespace: Option<&str>) -> Result<Pages<AuditEvent>, Error> {
        Ok(Pages::new(self.clone(), path::audit(namespace)?, &[]))
    }

    /// The events of a namespace, and those of its ancestors that have changed what it inherits.
    pub fn effective_audit(&self, namespace: &str) -> Result<Pages<AuditEvent>, Error> {
        Ok(Pages::new(self.clone(), path::audit(Some(namespace))?, &[("effective", "true")]))
    }

    /// The namespaces whose paths begin with `prefix`, in byte order. All pages show the same revision.
    pub fn namespaces(&self, prefix: &str) -> Pages<Namespace> {
        Pages::new(self.clone(), "/api/v1/namespaces".to_owned(), &[("prefix", prefix)])
    }

    /// Reads a namespace. `None` if it does not exist.
    pub async fn namespace(&self, namespace: &str) -> Result<Option<Namespace>, Error> {
        self.read(path::namespace(namespace)?).await
    }

    /// Sets the description and the owner of a namespace. Creates it if it does not exist.
    pub async fn set_namespace(
        &self,
        namespace: &str,
        description: &str,
        owner: &str,
    ) -> Result<Written<Namespace>, Error> {
        self.put(set_namespace(namespace, description, owner)?).await
    }

    /// Like [`Client::set_namespace`], but only if the namespace still has the revision of `found`, or, with `None`,
    /// does not exist. Otherwise the write is refused with [`Slug::PreconditionFailed`].
    pub async fn update_namespace(
        &self,
        namespace: &str,
        found: Option<&Namespace>,
        description: &str,
        owner: &str,
    ) -> Result<Written<Namespace>, Error> {
        let call = set_namespace(namespace, description, owner)?;
        self.put(call.if_revision(found.map(|found| found.revision.as_str()))).await
    }

    /// Deletes a namespace. `None` if it does not exist. A namespace with entries is refused with
    /// [`Slug::NamespaceNotEmpty`].
    pub async fn delete_namespace(&self, namespace: &str) -> Result<Option<Deleted>, Error> {
        self.remove(Call::write(Method::DELETE, path::namespace(namespace)?, Bytes::new())).await
    }

    /// The state of the cluster, as one node sees it.
    pub async fn cluster(&self) -> Result<Cluster, Error> {
        self.must_read(super::survey::PATH).await
    }

    /// Whether a node responds. Needs no API key.
    pub async fn health(&self) -> Result<Health, Error> {
        self.must_read("/health").await
    }

    /// Whether a node has caught up and knows the leader, and who the leader is. Needs no API key.
    pub async fn ready(&self) -> Result<Ready, Error> {
        self.must_read("/health/ready").await
    }

    pub(super) async fn read<T: DeserializeOwned>(&self, path: String) -> Result<Option<T>, Error> {
        self.read_call(Call::read_state(path), Shows::Neither).await
    }

    async fn read_entry<T: DeserializeOwned>(&self, path: String) -> Result<Option<T>, Error> {
        self.read_call(Call::read_state(path), Shows::Namespace).await
    }

    async fn read_call<T: DeserializeOwned>(&self, call: Call, shows: Shows) -> Result<Option<T>, Error> {
        let response = self.show(call, shows).await?;
        if response.status() == StatusCode::NOT_FOUND { Ok(None) } else { parse(&response, false).map(Some) }
    }

    pub(super) async fn must_read<T: DeserializeOwned>(&self, path: &str) -> Result<T, Error> {
        let not_found = || Error::Unexpected { what: format!("404 for {path}"), may_have_happened: false };
        self.read_call(Call::get(path.to_owned()), Shows::Neither).await?.ok_or_else(not_found)
    }

    /// Like [`Client::must_read`], for replicated state: it prefers a node that a majority confirms.
    pub(super) async fn must_read_state<T: DeserializeOwned>(&self, path: &str) -> Result<T, Error> {
        let not_found = || Error::Unexpected { what: format!("404 for {path}"), may_have_happened: false };
        self.read(path.to_owned()).await?.ok_or_else(not_found)
    }

    /// Executes a write for which the API defines no 404. A 404 also says nothing about an earlier attempt.
    pub(super) async fn put<T: DeserializeOwned>(&self, call: Call) -> Result<Written<T>, Error> {
        let response = self.exchange(&call).await?;
        if response.status() == StatusCode::NOT_FOUND {
            let what = format!("404 {} for a write", Slug::NotFound);
            return Err(Error::Unexpected { what, may_have_happened: true });
        }
        Ok(Written { now: parse(&response, true)?, created: response.status() == StatusCode::CREATED })
    }

    /// Executes a delete. `None` if there was nothing to delete.
    pub(super) async fn remove(&self, call: Call) -> Result<Option<Deleted>, Error> {
        let response = self.exchange(&call).await?;
        if response.status() == StatusCode::NOT_FOUND { Ok(None) } else { deleted(&response).map(Some) }
    }

    /// Executes a call. A 404 is [`Error::Refused`].
    pub(super) async fn must_find(&self, call: &Call) -> Result<Response<Bytes>, Error> {
        found(self.exchange(call).await?)
    }
}

/// A 404 is [`Error::Refused`].
pub(super) fn found(response: Response<Bytes>) -> Result<Response<Bytes>, Error> {
    if response.status() == StatusCode::NOT_FOUND { Err(refusal(&response)) } else { Ok(response) }
}

/// The body of a request.
pub(super) fn json(request: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(request).expect("a request is plain data with string keys")
}

fn put(path: String, body: &impl Serialize) -> Call {
    Call::write(Method::PUT, path, json(body))
}

fn set_namespace(namespace: &str, description: &str, owner: &str) -> Result<Call, Error> {
    let body = SetNamespaceRequest { description: description.to_owned(), owner: owner.to_owned() };
    Ok(put(path::namespace(namespace)?, &body))
}

fn deleted(response: &Response<Bytes>) -> Result<Deleted, Error> {
    let version = response.headers().get("x-confman-version").and_then(|version| version.to_str().ok());
    let what = || "a delete without X-Confman-Version".to_owned();
    let missing = || Error::Unexpected { what: what(), may_have_happened: true };
    Ok(Deleted { revision: version.ok_or_else(missing)?.to_owned() })
}

/// Parses the body of a successful response.
pub(super) fn parse<T: DeserializeOwned>(response: &Response<Bytes>, is_write: bool) -> Result<T, Error> {
    serde_json::from_slice(response.body()).map_err(|error| Error::Unexpected {
        what: format!("{} with an invalid body: {error}", response.status().as_u16()),
        may_have_happened: is_write,
    })
}
