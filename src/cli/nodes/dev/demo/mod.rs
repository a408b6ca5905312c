//! `confman dev --demo`: the data of a small company, and instances that run with it.

use std::collections::BTreeMap;
use std::error::Error;
use std::num::NonZeroU32;

use confman_client::{Client, ClientConfig, Consistency};
use confman_core::host::ClientHost;
use confman_core::wire::{CreateApiKeyRequest, DraftRequest, NamespaceSettings, SetPolicyRequest, TxnRequest};
use confman_real::TlsOptions;
use serde::Deserialize;
use tokio::runtime::{Builder, Runtime};

use super::folder::Cluster;
use crate::Failure;

const COMPANY: &str = include_str!("company.json");

/// The content of `company.json`, in the order in which it is written.
#[derive(Deserialize)]
struct Company {
    namespaces: Vec<(String, NamespaceSettings)>,
    /// It writes the entries and the change, so that the admin may approve that.
    author: CreateApiKeyRequest,
    transactions: Vec<TxnRequest>,
    policies: BTreeMap<String, SetPolicyRequest>,
    change: DraftRequest,
    /// Namespace, name and zone.
    instances: Vec<(String, String, String)>,
}

/// What the instances need. They reject a pool of 0, and so abort its rollout.
#[derive(Deserialize)]
struct Settings {
    #[serde(rename = "db.poolSize")]
    _pool_size: NonZeroU32,
}

/// The instances run until this is dropped.
pub(super) struct Demo {
    _runtime: Runtime,
    /// What the user should know.
    pub note: &'static str,
}

impl Demo {
    /// Writes the data if the cluster has no namespaces, and starts the instances.
    pub fn start(cluster: &Cluster) -> Result<Demo, Failure> {
        let start = || -> Result<Demo, Box<dyn Error>> {
            let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
            Ok(Demo { note: runtime.block_on(run(cluster))?, _runtime: runtime })
        };
        start().map_err(|error| {
            Failure::failed(format!("cannot start the demo: {error}")).advise("Name a new folder with --data")
        })
    }
}

async fn run(cluster: &Cluster) -> Result<&'static str, Box<dyn Error>> {
    let company: Company = serde_json::from_str(COMPANY)?;
    let config = ClientConfig::new(cluster.nodes.iter().map(|node| &node.url))?;
    let host = match cluster.authority.clone() {
        None => confman_real::client_host()?,
        authority => confman_real::client_host_with_tls(&TlsOptions { authority, ..TlsOptions::default() })?,
    };
    let config = config.with_key(&cluster.admin_key);
    let admin = Client::new(config.clone().with_consistency(Consistency::Linearizable), host.clone());
    if admin.namespaces("").next_page().await?.is_none_or(|page| page.items.is_empty()) {
        write(&company, &admin, config.clone(), host.clone()).await?;
    }
    let (client, mut is_running) = (Client::new(config, host), false);
    admin.version().iter().try_for_each(|version| client.seen(version))?;
    for (namespace, name, zone) in &company.instances {
        if admin.namespace(namespace).await?.is_none() {
            continue;
        }
        // The user may have changed the values so that an instance cannot start. The console shows its reason.
        let view = client.live::<Settings>(namespace).with_instance(name).with_label("zone", zone);
        if let Ok((settings, updates)) = view.start().await {
            is_running = true;
            tokio::spawn(async move {
                let _in_use = settings;
                updates.run(|_| {}).await
            });
        }
    }
    Ok(match is_running {
        true => {
            "Demo: open shop in the console. To see a bad value stop itself, roll out db.poolSize = 0 in shop/staging."
        }
        false => "No demo: this cluster has other data. Name a new folder with --data.",
    })
}

async fn write(
    company: &Company,
    admin: &Client,
    config: ClientConfig,
    host: ClientHost,
) -> Result<(), Box<dyn Error>> {
    for (path, settings) in &company.namespaces {
        admin.set_settings(path, settings).await?;
    }
    let author = Client::new(config.with_key(admin.create_api_key(&company.author).await?.secret), host);
    admin.version().iter().try_for_each(|version| author.seen(version))?;
    for txn in &company.transactions {
        author.txn(txn).await?;
    }
    for (prefix, policy) in &company.policies {
        admin.put_policy(prefix, policy, None, false).await?;
    }
    author.create_change(company.change.clone()).await?;
    Ok(())
}
