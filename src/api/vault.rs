//! The master keys of a node, and the data keys that they open.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use bytes::Bytes;
use rand::RngExt;

use super::{ReadError, State};
use crate::base::limits::limits;
use crate::base::{GroupId, Level, Monotonic, sha256};
use crate::host::{Host, Rng, StoreError, Work};
use crate::keys::{StateView, resources};
use crate::model::{Entry, Key, Keyring, Namespace, Resource};
use crate::secrets::{DataKeys, MasterKeys};

limits! {
    /// A principal that reads the same revision of a secret again and again is logged once in this time.
    READ_LOG_INTERVAL: Duration = Duration::from_secs(60);
    /// The number of reads that are remembered for that.
    READS_KEPT_MAX: usize = 50_000;
}

/// See the module. All replicas of a node share it.
pub struct Vault {
    host: Host,
    /// The state of group 0.
    state: Arc<dyn State>,
    inner: Mutex<Inner>,
}

#[derive(Default)]
struct Inner {
    masters: MasterKeys,
    /// The last row of the keyring, and what came of it.
    known: Option<(Bytes, Keys)>,
    rng: Option<Rng>,
    logged: BTreeSet<[u8; 32]>,
    logged_since: Monotonic,
}

/// What a node can do with secrets.
#[derive(Clone)]
pub enum Keys {
    /// The cluster has never had a secret, by the state of this node.
    Unused,
    /// The node lacks the master key with this id.
    Locked(String),
    Open(Arc<DataKeys>),
}

impl Vault {
    pub(super) fn new(host: Host, state: Arc<dyn State>) -> Vault {
        Vault { host, state, inner: Mutex::default() }
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().expect("no holder of this lock can panic")
    }

    pub fn set_master_keys(&self, masters: MasterKeys) {
        let mut inner = self.lock();
        (inner.masters, inner.known) = (masters, None);
    }

    pub fn master_keys(&self) -> MasterKeys {
        self.lock().masters.clone()
    }

    /// The keys by the newest state of this node.
    pub async fn keys(&self) -> Result<Keys, ReadError> {
        let view = self.state.view();
        let row = match view.read_in_memory(keyring_row) {
            Some(row) => row,
            None => self.host.offload(Work::Read, move || keyring_row(&view)).await,
        };
        self.open(row?)
    }

    /// Like [`Vault::keys`]. `None` if that needs the disk.
    pub(super) fn keys_in_memory(&self) -> Option<Keys> {
        self.open(self.state.view().read_in_memory(keyring_row)?.ok()?).ok()
    }

    fn open(&self, row: Option<Bytes>) -> Result<Keys, ReadError> {
        let Some(row) = row else { return Ok(Keys::Unused) };
        let mut inner = self.lock();
        if let Some((_, keys)) = inner.known.as_ref().filter(|(known, _)| *known == row) {
            return Ok(keys.clone());
        }
        let keyring: Keyring = resources::decode(&row).map_err(|error| ReadError::Failed(error.to_string()))?.body();
        let keys = match DataKeys::unwrap(&keyring, &inner.masters) {
            Some(keys) => Keys::Open(Arc::new(keys)),
            None => {
                tracing::warn!(
                    master_key = keyring.master_key,
                    "this node lacks the master key of the cluster, and can neither read nor write secrets: add the key \
                     to the file of secrets.keyFile, and send SIGHUP"
                );
                Keys::Locked(keyring.master_key)
            }
        };
        inner.known = Some((row, keys.clone()));
        Ok(keys)
    }

    pub(super) fn with_rng<T>(&self, draw: impl FnOnce(&mut Rng) -> T) -> T {
        draw(self.lock().rng.get_or_insert_with(|| self.host.entropy.fork("secrets")))
    }

    pub(super) fn seal(&self, keys: &DataKeys, name: (&Namespace, &Key), value: &str) -> String {
        keys.seal(name, value, self.with_rng(|rng| rng.random()))
    }

    /// Logs that a principal gets the plain text of a secret.
    pub(super) fn log_read(&self, principal: &str, Entry { namespace, key, revision, .. }: &Entry) {
        let index = revision.index.0.to_be_bytes();
        let names = [principal, namespace.as_str(), key.as_str()].map(str::as_bytes);
        let (read, now) = (sha256(&[&index, names[0], &[0], names[1], &[0], names[2]]), self.host.clock.now());
        let mut inner = self.lock();
        if now.since(inner.logged_since) >= READ_LOG_INTERVAL.get() || inner.logged.len() >= READS_KEPT_MAX.get() {
            (inner.logged, inner.logged_since) = (BTreeSet::new(), now);
        }
        let is_new = inner.logged.insert(read);
        drop(inner);
        if is_new {
            tracing::info!(principal, %namespace, %key, %revision, "secret read");
        }
    }
}

fn keyring_row(view: &StateView) -> Result<Option<Bytes>, StoreError> {
    if view.level() < Level::ENVIRONMENTS {
        return Ok(None);
    }
    view.raw().get(&resources::key(GroupId::MAIN, Keyring::KIND.byte, Keyring::NAME))
}
