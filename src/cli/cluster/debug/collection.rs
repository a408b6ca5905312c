//! Asks each node for its files.

use std::collections::BTreeMap;

use confman_client::{Client, Error, Survey};
use confman_core::wire::{Cluster, Slug};
use futures_util::future::{join, join_all};
use serde::Serialize;

use crate::nodes::journal::redaction::redacted;

const CLUSTER: &str = "cluster.json";
const METRICS: &str = "metrics.txt";
const REPORT: &str = "report.json";

/// All that the nodes have sent.
pub(super) struct Collection {
    /// The merged status. `None` if no node has one, for example because all are starting.
    pub cluster: Option<Cluster>,
    pub nodes: Vec<NodeFiles>,
}

/// The files of one node, and its item in the manifest.
#[derive(Default, Serialize)]
pub(super) struct NodeFiles {
    /// `None` for an address that has not said which node it is.
    node: Option<u64>,
    pub url: String,
    version: Option<String>,
    pub folder: String,
    #[serde(skip)]
    pub files: BTreeMap<&'static str, String>,
    /// The reason for each file that it lacks.
    pub missing: BTreeMap<&'static str, String>,
    #[serde(skip)]
    refusal: Option<Error>,
}

impl Collection {
    /// Fails if no node sends anything, or if the key is refused.
    pub async fn of(client: &Client) -> Result<Collection, Error> {
        let survey = client.survey().await;
        let mut nodes = match &survey {
            Ok(survey) => nodes_of(survey),
            Err(error @ Error::Unavailable { .. }) => {
                let addresses = client.addresses().iter().enumerate();
                addresses.map(|(n, url)| NodeFiles::of_address(n, url, error)).collect()
            }
            Err(error) => return Err(error.clone()),
        };
        let asked = nodes.iter_mut().filter(|node| !node.missing.contains_key(REPORT));
        join_all(asked.map(|node| node.fetch(client))).await;
        // A single node that is stale may not know the key.
        if nodes.iter().all(|node| !node.files.contains_key(REPORT))
            && let Some(refusal) = nodes.iter().find_map(|node| node.refusal.clone())
        {
            return Err(refusal);
        }
        match survey {
            Err(error) if nodes.iter().all(|node| node.files.is_empty()) => Err(error),
            survey => Ok(Collection { cluster: survey.ok().map(|survey| redact(survey.cluster)), nodes }),
        }
    }
}

/// The members, and then all other nodes and addresses.
fn nodes_of(Survey { cluster, views, .. }: &Survey) -> Vec<NodeFiles> {
    let mut urls = BTreeMap::from_iter(cluster.nodes.iter().map(|member| (member.node, &member.url)));
    let view_at = |url: &String| views.get(url)?.as_ref().ok().filter(|view| view.cluster == cluster.cluster);
    for url in views.keys() {
        // The URL of a member is preferred, because another address may be that of a load balancer.
        if let Some(view) = view_at(url)
            && urls.get(&view.node).and_then(|own| view_at(own)).is_none_or(|own| own.node != view.node)
        {
            urls.insert(view.node, url);
        }
    }
    let mut nodes = Vec::new();
    for (id, url) in &urls {
        let mut known = view_at(url).into_iter().chain([cluster]).flat_map(|view| &view.nodes);
        let version = known.find(|known| known.node == *id).and_then(|known| known.version.clone());
        let folder = format!("node-{id}");
        let mut node = NodeFiles { node: Some(*id), url: url.to_string(), version, folder, ..NodeFiles::default() };
        if let Some(view) = views.get(*url) {
            node.add(CLUSTER, view.clone().map(|view| pretty(&redact(view))));
        } else {
            // The API key must not go from HTTPS to HTTP.
            let why = "its URL was not asked: add it to --address";
            node.missing.extend([CLUSTER, METRICS, REPORT].map(|name| (name, why.to_owned())));
        }
        nodes.push(node);
    }
    for (n, (url, view)) in views.iter().enumerate() {
        if let Err(error) = view
            && urls.values().all(|known| *known != url)
        {
            nodes.push(NodeFiles::of_address(n, url, error));
        }
    }
    nodes
}

impl NodeFiles {
    fn of_address(n: usize, url: &str, error: &Error) -> NodeFiles {
        let mut node = NodeFiles { url: url.to_owned(), folder: format!("address-{}", n + 1), ..NodeFiles::default() };
        node.add(CLUSTER, Err(error.clone()));
        node
    }

    /// A node without a status may still have these: it serves its metrics while it starts.
    async fn fetch(&mut self, client: &Client) {
        let (report, metrics) = join(client.debug_report(&self.url), client.metrics(&self.url)).await;
        match report {
            Ok(report) if !report["node"].is_u64() || self.node.is_some_and(|node| report["node"] != node) => {
                self.missing.extend([REPORT, METRICS].map(|name| (name, "another node has its URL".to_owned())));
                return;
            }
            report => self.add(REPORT, report.map(|report| pretty(&report))),
        }
        self.add(METRICS, metrics);
    }

    fn add(&mut self, name: &'static str, text: Result<String, Error>) {
        match text {
            Ok(text) => _ = self.files.insert(name, text),
            Err(error) => {
                self.missing.insert(name, redacted(&error.to_string()));
                if error.slug() == Some(Slug::Forbidden) {
                    self.refusal = Some(error);
                }
            }
        }
    }
}

/// The texts of a status can quote errors of any kind.
fn redact(mut cluster: Cluster) -> Cluster {
    let alarms = cluster.alarms.iter_mut().map(|alarm| &mut alarm.detail);
    let warnings = cluster.warnings.iter_mut().map(|warning| &mut warning.detail);
    let errors = cluster.nodes.iter_mut().filter_map(|node| node.error.as_mut());
    alarms.chain(warnings).chain(errors).for_each(|text| *text = redacted(text));
    cluster
}

pub(super) fn pretty(value: &impl Serialize) -> String {
    serde_json::to_string_pretty(value).expect("these types have only texts as keys") + "\n"
}
