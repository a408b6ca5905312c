//! The keyring of the cluster: its creation with the first secret, its rotation, and which nodes can open it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use confman_core::base::limits::limits;
use confman_core::base::{GroupId, NodeId, RequestId};
use confman_core::model::{Denial, Grants, Key, Keyring, Namespace, Op, Role, Write};
use futures_util::future::join_all;
use futures_util::stream::{FuturesUnordered, StreamExt};
use serde::{Deserialize, Serialize};

use crate::features::SubmitError;
use crate::replica::{Keys, LeaderRequest, OnFollower, ReadError, WriteError};
use crate::routing::locator::Locator;
use crate::routing::resources::Resources;
use crate::routing::rpc::{NodeRpc, NodeRpcKind};
use crate::routing::transport::Transport;
use crate::routing::write::Writes;
use crate::routing::{Found, ResourceQuery, Wanted};
use crate::secrets::{DataKeys, MasterKey};

limits! {
    /// How long a member may take to name its master keys.
    STATUS_TIMEOUT: Duration = Duration::from_secs(2);
}

/// The master keys of a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyStatus {
    /// `None` before the first secret.
    pub keyring: Option<Keyring>,
    /// The ids of the keys of each member, oldest first. `None` if it does not respond.
    pub members: BTreeMap<NodeId, Option<Vec<String>>>,
}

/// Keeps the keyring, and encrypts relayed responses with it.
pub struct Secrets {
    groups: Arc<Locator>,
    transport: Arc<Transport>,
    resources: Arc<Resources>,
    writes: Arc<Writes>,
}

impl Secrets {
    pub(crate) fn new(
        groups: &Arc<Locator>,
        transport: &Arc<Transport>,
        resources: &Arc<Resources>,
        writes: &Arc<Writes>,
    ) -> Arc<Secrets> {
        Arc::new(Secrets {
            groups: groups.clone(),
            transport: transport.clone(),
            resources: resources.clone(),
            writes: writes.clone(),
        })
    }

    /// The keys for a new secret. The first one creates the keyring.
    pub(crate) async fn data_keys(&self, request_id: &RequestId) -> Result<Arc<DataKeys>, SubmitError> {
        let vault = self.groups.main().vault();
        let keys = async || self.groups.main().vault().current_keys().await.map_err(|_| WriteError::Overloaded);
        if let Keys::Unused = keys().await? {
            self.groups.main().catch_up().await?;
        }
        if let Keys::Unused = keys().await? {
            let masters = vault.master_keys();
            let master = masters.newest().ok_or_else(no_master_key)?;
            let creation = |master: &MasterKey| {
                let keyring = vault.with_rng(|rng| DataKeys::new(rng).wrap(master, rng));
                Write::from(Op::set_resource(Keyring::NAME, None, &keyring))
            };
            let mut operation = creation(master);
            if let Some(id) = Box::pin(self.key_of_others(&master.id())).await {
                operation = creation(masters.find(&id).ok_or(SubmitError::Denied(Denial::Locked(id)))?);
            }
            let actor = "confman".to_owned();
            let request_id = request_id.clone();
            let request = LeaderRequest { operation, actor, request_id, on_follower: OnFollower::Forward, trace: None };
            // The write of the client was not executed.
            self.writes
                .route(request)
                .await
                .map_err(|error| if error == WriteError::OutcomeUnknown { WriteError::NoLeader } else { error })?;
        }
        opened(keys().await?)
    }

    /// The newest master key of a majority of the voters, if they all lack `own`. A wrong key file on one machine must
    /// not lock the others out of all secrets.
    async fn key_of_others(&self, own: &String) -> Option<String> {
        let status = self.groups.main().members();
        let majority = status.voters.len() / 2 + 1;
        let mut responses = FuturesUnordered::new();
        for node in status.voters.iter() {
            responses.push(self.transport.call(*node, GroupId::MAIN, ListMasterKeys, STATUS_TIMEOUT.get()));
        }
        let mut votes = BTreeMap::<String, usize>::new();
        while let Some(response) = responses.next().await {
            let ids = response.unwrap_or_default();
            let Some(choice) = (if ids.contains(own) { Some(own) } else { ids.last() }) else { continue };
            let count = votes.entry(choice.clone()).or_default();
            *count += 1;
            if *count == majority {
                return (choice != own).then(|| choice.clone());
            }
        }
        None
    }

    /// The keyring with the newest master key of this node, and one more data key. The caller writes it.
    pub async fn rotated_keyring(&self) -> Result<Keyring, SubmitError> {
        self.groups.main().catch_up().await?;
        let vault = self.groups.main().vault();
        let masters = self.groups.main().vault().master_keys();
        let old = match vault.current_keys().await.map_err(|_| WriteError::Overloaded)? {
            Keys::Unused => None,
            keys => Some(opened(keys)?),
        };
        let master = masters.newest().ok_or_else(no_master_key)?;
        Ok(vault
            .with_rng(|rng| old.map(|old| old.rotated(rng)).unwrap_or_else(|| DataKeys::new(rng)).wrap(master, rng)))
    }

    /// A keyring with the newest master key of this node, that has none of the data keys so far. The caller writes it.
    pub fn keyring_after_loss(&self, lost: &Keyring) -> Result<Keyring, SubmitError> {
        let masters = self.groups.main().vault().master_keys();
        let master = masters.newest().ok_or_else(no_master_key)?;
        Ok(self.groups.main().vault().with_rng(|rng| DataKeys::after_loss(lost, rng).wrap(master, rng)))
    }

    /// Encrypts a response with secrets for its way to a gateway.
    pub async fn seal_response(&self, text: String) -> Result<String, ReadError> {
        let (Keys::Open(keys), vault) =
            (self.groups.main().vault().current_keys().await?, self.groups.main().vault().clone())
        else {
            return Err(ReadError::Overloaded);
        };
        let (namespace, key) = response_name();
        Ok(self.groups.host().compute(text.len(), move || vault.seal(&keys, (&namespace, &key), &text)).await)
    }

    /// The opposite of [`Secrets::seal_response`].
    pub async fn open_response(&self, sealed: String) -> Result<String, ReadError> {
        if !matches!(self.groups.main().vault().current_keys().await?, Keys::Open(keys) if keys.has_key_of(&sealed)) {
            self.groups.main().catch_up().await.map_err(|_| ReadError::NoLeader)?;
        }
        let (Keys::Open(keys), (namespace, key)) = (self.groups.main().vault().current_keys().await?, response_name())
        else {
            return Err(ReadError::Overloaded);
        };
        self.groups
            .host()
            .compute(sealed.len(), move || keys.open((&namespace, &key), &sealed).map_err(|_| ReadError::Overloaded))
            .await
    }

    /// Asks all members.
    pub async fn key_status(&self, wanted: &Wanted) -> Result<KeyStatus, ReadError> {
        let query = ResourceQuery::one::<Keyring>(Arc::new(Grants::everywhere(Role::Admin)), Keyring::NAME);
        let found = self.resources.resources(&query, wanted).await?.1.found.pop();
        let keyring =
            found.and_then(|found| if let Found::Record(record) = found { Some(record.body()) } else { None });
        let ask = async |node| {
            (node, self.transport.call(node, GroupId::MAIN, ListMasterKeys, STATUS_TIMEOUT.get()).await.ok())
        };
        let members =
            join_all(self.groups.main().members().members.keys().copied().collect::<Vec<_>>().into_iter().map(ask))
                .await;
        Ok(KeyStatus { keyring, members: members.into_iter().collect() })
    }
}

fn response_name() -> (Namespace, Key) {
    Namespace::parse("relayed").ok().zip(Key::parse("response").ok()).expect("both are valid names")
}

fn opened(keys: Keys) -> Result<Arc<DataKeys>, SubmitError> {
    match keys {
        Keys::Open(keys) => Ok(keys),
        Keys::Locked(master_key) => Err(SubmitError::Denied(Denial::Locked(master_key))),
        Keys::Unused => Err(WriteError::Overloaded.into()),
    }
}

fn no_master_key() -> SubmitError {
    let why = "this node has no master key. Create one with `confman secrets new-key`, and name its file in \
               secrets.keyFile on all nodes";
    SubmitError::Denied(Denial::Secret(why.to_owned()))
}

/// Requests the ids of the master keys of a node.
#[derive(Serialize, Deserialize)]
pub(crate) struct ListMasterKeys;

impl NodeRpc for ListMasterKeys {
    const KIND: NodeRpcKind = NodeRpcKind::MasterKeys;
    type Response = Vec<String>;
}
