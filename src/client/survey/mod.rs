//! Asks all nodes about the cluster, because a single one may be cut off, stale, or of an old version.

mod merge;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::Bytes;
use confman_core::base::AlarmName;
use confman_core::host::until;
use confman_core::wire::{Cluster, Group, Keyring, Warning};
use futures_util::stream::{FuturesUnordered, StreamExt};
use http::{Response, StatusCode};
use serde::de::DeserializeOwned;

use super::call::Call;
use super::exchange::Attempt;
use super::operations::{found, parse};
use super::{Client, Error, Staleness, verdict};

pub(super) const PATH: &str = "/api/v1/cluster";
/// How much longer than the first node the others may take. A node waits half a second for a silent member.
const LATE_AFTER: Duration = Duration::from_secs(2);
/// The further time for a node that others reach. It may wait for a member on a slow or full link.
const SLOW_LINK_WAIT: Duration = Duration::from_secs(4);

type Views = BTreeMap<String, Result<Cluster, Error>>;

/// What all nodes say about their cluster.
#[derive(Clone, Debug)]
pub struct Survey {
    /// The merged report.
    pub cluster: Cluster,
    /// The response of each address that was asked, by its base URL.
    pub views: Views,
}

impl Survey {
    /// `given` are the addresses of the client, and `unready` those that have responded with 503. `None` if no node has
    /// responded with its view.
    fn of(views: Views, given: &[String], unready: &BTreeSet<String>) -> Option<Survey> {
        let cluster = merge::merge(views.values().flatten().collect())?;
        let mut survey = Survey { cluster, views };
        let asked = survey.members().into_iter().find(|(base, _)| given.contains(base)).map(|(_, view)| view.node);
        survey.cluster.node = asked.unwrap_or(survey.cluster.node);
        let silent = survey.silent_ports(given);
        survey.cluster.warnings.extend(silent);
        survey.quote_unready_nodes(unready);
        Some(survey)
    }

    /// A node that hangs in its start tells the cause only to clients, like a full disk.
    fn quote_unready_nodes(&mut self, unready: &BTreeSet<String>) {
        for warning in self.cluster.warnings.iter_mut().filter(|warning| warning.kind == AlarmName::Unreachable) {
            if let Some(member) = self.cluster.nodes.iter().find(|member| warning.nodes == [member.node])
                && let Some(Err(Error::Unavailable { why })) = self.views.get(&member.url)
                && unready.contains(&member.url)
            {
                warning.detail = format!(
                    "node {} runs, but does not serve ({why}). If that lasts, check its disk and its log. Also, {}",
                    member.node, warning.detail
                );
            }
        }
    }

    /// The members that respond to other nodes, and not to this client.
    fn silent_ports(&self, given: &[String]) -> Vec<Warning> {
        let members = &self.cluster.nodes;
        // Behind a load balancer or a tunnel, the client reaches no member at its own URL.
        let is_direct = members.iter().any(|member| self.views.get(&member.url).is_some_and(Result::is_ok));
        let mut warnings = Vec::new();
        for member in members.iter().filter(|member| member.reachable && (is_direct || given.contains(&member.url))) {
            let node = member.node;
            if let Some(Err(error)) = self.views.get(&member.url)
                && !self.views.values().flatten().any(|view| view.node == node)
            {
                let detail = format!(
                    "node {node} responds to other nodes, but does not serve this client ({error}). Check its http.url, \
                     its certificate, its [auth] settings, the firewall, and its log"
                );
                warnings.push(Warning::new(AlarmName::NoService, [node], detail));
            }
        }
        warnings
    }

    /// The members that have responded, with their base URLs. Those that know most come first.
    pub fn members(&self) -> Vec<(&String, &Cluster)> {
        let mut all = Vec::from_iter(self.views.iter().filter_map(|(base, view)| Some((base, view.as_ref().ok()?))));
        all.retain(|(_, view)| merge::includes(&self.cluster, view));
        all.sort_by_key(|(_, view)| merge::rank(view));
        all
    }

    /// A client for the current members, with the leader first. If there are none, the least stale member is first.
    pub fn at_current_nodes(&self, client: &Client) -> Client {
        let mut members = self.members();
        if self.staleness().is_none() {
            members.retain(|(_, view)| merge::is_current(view));
        }
        client.at(members.into_iter().map(|(base, _)| base.clone()).collect())
    }

    /// A client for the member that knows most about an upgrade.
    pub fn at_newest_node(&self, client: &Client) -> Client {
        let newest = self.members().into_iter().min_by_key(|(_, view)| merge::rank_for_upgrade(view));
        client.at(newest.into_iter().map(|(base, _)| base.clone()).collect())
    }

    /// Set if no member is current.
    pub fn staleness(&self) -> Option<Staleness> {
        let (base, view) = *self.members().first()?;
        (!merge::is_current(view)).then(|| Staleness { node: base.clone(), age: None })
    }

    /// Completes what one node says about a group.
    pub fn complete(&self, group: Group) -> Group {
        // A split or a move may have advanced since the survey.
        let is_same = |known: &Group| known.group == group.group && known.state == group.state;
        if group.group == 0 || self.cluster.groups.iter().any(is_same) { self.cluster.update(group) } else { group }
    }
}

impl Client {
    /// Asks the nodes at all addresses, and all members that they name. Fails if none responds.
    #[doc(hidden)]
    pub async fn survey(&self) -> Result<Survey, Error> {
        let clock = &*self.inner.host.clock;
        let deadline = clock.now().after(self.timeout);
        loop {
            let error = match self.survey_once().await {
                Err(error @ Error::Unavailable { .. }) => error,
                done => return done,
            };
            let timeout = deadline.since(clock.now());
            if timeout.is_zero() {
                return Err(error);
            }
            // An ordinary read waits until a node is back.
            Client { timeout, ..self.clone() }.cluster().await?;
        }
    }

    /// Like [`Client::survey`], without retries.
    #[doc(hidden)]
    pub async fn survey_once(&self) -> Result<Survey, Error> {
        let (views, unready) = self.collect_views().await;
        let errors = Vec::from_iter(views.values().filter_map(|view| view.as_ref().err().cloned()));
        Survey::of(views, &self.inner.config.addresses, &unready).ok_or_else(|| most_telling(&errors))
    }

    /// See [`Survey::at_current_nodes`].
    #[doc(hidden)]
    pub async fn at_current_nodes(&self) -> Result<Client, Error> {
        Ok(self.survey().await?.at_current_nodes(self))
    }

    /// Like [`Client::keyring`] at a current node. Members that it does not reach are asked directly.
    #[doc(hidden)]
    pub async fn keyring_of_all(&self) -> Result<Keyring, Error> {
        let survey = self.survey().await?;
        let mut keyring = survey.at_current_nodes(self).keyring().await?;
        for silent in keyring.nodes.iter_mut().filter(|keys| keys.master_keys.is_none()) {
            if let Some((base, _)) = survey.members().into_iter().find(|(_, view)| view.node == silent.node)
                && let Ok(own) = self.ask_once::<Keyring>(base, "/api/v1/keyring").await
            {
                silent.master_keys =
                    own.nodes.into_iter().find(|it| it.node == silent.node).and_then(|it| it.master_keys);
            }
        }
        Ok(keyring)
    }

    fn at(&self, nodes: Vec<String>) -> Client {
        Client { chosen_nodes: (!nodes.is_empty()).then(|| nodes.into()), ..self.clone() }
    }

    /// Also returns the addresses that have responded with 503.
    async fn collect_views(&self) -> (Views, BTreeSet<String>) {
        let clock = &*self.inner.host.clock;
        let began = clock.now();
        let given = &self.inner.config.addresses;
        let ask = |base: String| async move { (self.attempt_once(&base, PATH).await, base) };
        let mut unready = BTreeSet::new();
        let mut views = Views::from_iter(given.iter().map(|base| (base.clone(), late(base))));
        let mut waiting = FuturesUnordered::from_iter(views.keys().cloned().map(ask));
        let end = began.after(self.timeout);
        let mut late_at = end;
        let mut deadline = end;
        while let Some((attempt, base)) = until(clock, deadline, waiting.next()).await.flatten() {
            if matches!(&attempt, Attempt::Retry(retry) if retry.status == Some(StatusCode::SERVICE_UNAVAILABLE)) {
                unready.insert(base.clone());
            }
            let mut view = response_of(attempt).and_then(|response| parse::<Cluster>(&response, false));
            let is_known = |view: &Cluster| views.values().flatten().any(|other| merge::includes(other, view));
            if !given.contains(&base) && view.as_ref().is_ok_and(|view| !is_known(view)) {
                view = Err(Error::Unavailable { why: format!("{base}: the node there is not a member") });
            }
            if let Ok(view) = &view {
                let mut waits_anew = !views.values().any(Result::is_ok);
                for member in view.nodes.iter().filter(|member| member.node != view.node) {
                    // As with redirects, the API key must not go from HTTPS to HTTP.
                    if verdict::scheme(&member.url) == verdict::scheme(&base) && !views.contains_key(&member.url) {
                        views.insert(member.url.clone(), late(&member.url));
                        waiting.push(ask(member.url.clone()));
                        waits_anew = true;
                    }
                }
                if waits_anew {
                    let now = clock.now();
                    late_at = now.after(now.since(began) + LATE_AFTER);
                }
            }
            views.insert(base, view);
            deadline = end.min(if awaits_running_node(&views) { late_at.after(SLOW_LINK_WAIT) } else { late_at });
        }
        (views, unready)
    }

    /// What one node knows, however stale.
    pub(super) async fn ask_once<T: DeserializeOwned>(&self, base: &str, path: &str) -> Result<T, Error> {
        parse(&self.get_once(base, path).await?, false)
    }

    pub(super) async fn get_once(&self, base: &str, path: &str) -> Result<Response<Bytes>, Error> {
        response_of(self.attempt_once(base, path).await)
    }

    async fn attempt_once(&self, base: &str, path: &str) -> Attempt {
        let call = Call::get(path.to_owned());
        let mut operation = match self.operation(&call) {
            Ok(operation) => operation,
            Err(error) => return Attempt::Done(Err(error)),
        };
        operation.is_linearizable = false;
        operation.is_outside_session = true;
        // An attempt gets half of this. No other node is asked after it, so it may take all the time.
        operation.timeout = operation.timeout.saturating_mul(2);
        Box::pin(self.attempt(&mut operation, base.to_owned())).await
    }
}

fn response_of(attempt: Attempt) -> Result<Response<Bytes>, Error> {
    match attempt {
        Attempt::Done(response) => found(response?),
        Attempt::Stale(stale) => found(stale.response),
        Attempt::Retry(retry) => Err(Error::Unavailable { why: retry.why }),
    }
}

/// The view of an address until it responds.
fn late(base: &str) -> Result<Cluster, Error> {
    Err(Error::Unavailable { why: format!("{base}: no response in time") })
}

fn awaits_running_node(views: &Views) -> bool {
    let mut members = views.values().flatten().flat_map(|view| &view.nodes);
    members.any(|member| member.reachable && views.get(&member.url) == Some(&late(&member.url)))
}

/// The refusal of a node, or else any other response, or else the reasons of all addresses.
fn most_telling(errors: &[Error]) -> Error {
    let mut reasons = Vec::new();
    let mut responses = Vec::new();
    for error in errors {
        match error {
            Error::Unavailable { why } => reasons.push(why.as_str()),
            response => responses.push(response),
        }
    }
    let response = responses.into_iter().min_by_key(|error| error.is_outage());
    response.cloned().unwrap_or_else(|| Error::Unavailable { why: reasons.join("; ") })
}
