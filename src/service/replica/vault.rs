//! The master keys of a node, and the data keys that they open.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::limits::limits;
use confman_core::base::{GroupId, LogIndex, Monotonic, sha256};
use confman_core::host::{Host, Rng, StoreError, Work};
use confman_core::model::{Content, Entry, Key, Keyring, Namespace, Resource};
use confman_storage::keys::{StateView, resources};
use rand::RngExt;

use crate::replica::{ReadError, State};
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
    /// Each read of a secret needs its data key, and a lock is cheaper than a message.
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

impl Keys {
    /// False if the secret was encrypted with a newer keyring.
    pub(crate) fn know(&self, secret: &Content) -> bool {
        match self {
            Keys::Unused => false,
            Keys::Open(_) if secret.unconcealed().or(secret.resolved_secret()).is_some() => true,
            Keys::Locked(_) => true,
            Keys::Open(keys) => keys.has_key_of(&secret.value),
        }
    }
}

impl Vault {
    /// `state` is that of group 0.
    pub fn new(host: Host, state: Arc<dyn State>, masters: MasterKeys) -> Vault {
        Vault { host, state, inner: Mutex::new(Inner { masters, ..Inner::default() }) }
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().expect("no holder of this lock can panic")
    }

    /// Replaces the master keys, after their file has changed.
    pub fn set_master_keys(&self, masters: MasterKeys) {
        let mut inner = self.lock();
        inner.masters = masters;
        let row = inner.known.take().map(|(row, _)| row);
        drop(inner);
        // A key that is still missing must not look present until the next read.
        drop(self.open(row));
    }

    pub fn master_keys(&self) -> MasterKeys {
        self.lock().masters.clone()
    }

    /// The master key of the cluster, if this node lacked it at its last look.
    pub(crate) fn missing_key(&self) -> Option<String> {
        if let Some((_, Keys::Locked(master_key))) = &self.lock().known { Some(master_key.clone()) } else { None }
    }

    /// The keys by the newest state of this node.
    pub async fn current_keys(&self) -> Result<Keys, ReadError> {
        let view = self.state.view();
        let row = match view.read_in_memory(keyring_row) {
            Some(row) => row,
            None => self.host.offload(Work::Read, move || keyring_row(&view)).await,
        };
        self.open(row?)
    }

    /// Like [`Vault::current_keys`], once this node has applied the keyring of all these values. The node that has encrypted one
    /// can be ahead in group 0. The caller limits the wait.
    pub(crate) async fn keys_for(&self, values: &[(Namespace, Key, Content)]) -> Result<Keys, ReadError> {
        loop {
            let next = self.state.status().applied.map_or(LogIndex(0), |applied| applied.index.next());
            let keys = self.current_keys().await?;
            if values.iter().all(|(.., content)| !content.is_sealed || keys.know(content)) {
                return Ok(keys);
            }
            if !self.state.wait_applied(next).await {
                return Err(ReadError::Stopping);
            }
        }
    }

    /// Like [`Vault::current_keys`]. `None` if that needs the disk.
    pub(crate) fn keys_in_memory(&self) -> Option<Keys> {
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

    pub(crate) fn with_rng<T>(&self, draw: impl FnOnce(&mut Rng) -> T) -> T {
        draw(self.lock().rng.get_or_insert_with(|| self.host.entropy.fork("secrets")))
    }

    pub(crate) fn seal(&self, keys: &DataKeys, name: (&Namespace, &Key), value: &str) -> String {
        keys.seal(name, value, self.with_rng(|rng| rng.random()))
    }

    /// Logs that a principal gets the plain text of a secret.
    pub(crate) fn log_read(&self, principal: &str, Entry { namespace, key, revision, .. }: &Entry) {
        let index = revision.index.0.to_be_bytes();
        let names = [principal, namespace.as_str(), key.as_str()].map(str::as_bytes);
        let read = sha256(&[&index, names[0], &[0], names[1], &[0], names[2]]);
        let now = self.host.clock.now();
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
    view.raw().get(&resources::key(GroupId::MAIN, Keyring::KIND.byte, Keyring::NAME))
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use confman_core::base::RequestId;
    use confman_core::host::fake;
    use confman_core::model::{Op, ValueType, Write};

    use super::*;
    use crate::secrets::MasterKey;
    use crate::testing::FakeState;

    #[tokio::test(start_paused = true)]
    async fn a_secret_from_a_node_that_is_ahead_waits_for_its_keyring() {
        let fake = fake::host();
        let state = FakeState::new();
        let master = MasterKey::new([1; 32]);
        let apply = |write: Write| state.apply(write, "confman".to_owned(), RequestId::default());
        let vault = Vault::new(fake.host.clone(), Arc::new(state.clone()), MasterKeys::parse(&master.line()).unwrap());
        let first = vault.with_rng(DataKeys::new);
        let rotated = vault.with_rng(|rng| first.rotated(rng));
        let namespace = Namespace::parse("n").unwrap();
        let key = Key::parse("k").unwrap();
        let mut content = Content::new("", ValueType::String);
        content.seal(vault.seal(&rotated, (&namespace, &key), "plain"));
        let values = [(namespace.clone(), key.clone(), content)];

        let mut keys = pin!(vault.keys_for(&values));
        for data in [first, rotated] {
            assert!(tokio::time::timeout(Duration::from_secs(60), &mut keys).await.is_err());
            let keyring = vault.with_rng(|rng| data.wrap(&master, rng));
            apply(Op::set_resource(Keyring::NAME, None, &keyring).into());
        }
        let Ok(Keys::Open(keys)) = keys.await else { panic!("no keys") };
        assert_eq!(keys.open((&namespace, &key), &values[0].2.value).ok().as_deref(), Some("plain"));
    }
}
