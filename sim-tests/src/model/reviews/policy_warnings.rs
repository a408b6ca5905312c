//! The warnings of a new policy: its stages have no principals or no effect, or Spring reads around it.

use std::collections::BTreeMap;

use serde_json::Value;

use super::items;
use super::policies::Policies;
use super::warnings::WAIT_MIN;
use crate::exemptions::Exemption;
use crate::model::state::{Cut, Id, text};
use crate::model::{Answered, Exchange, Model};

const NO_PRINCIPALS: &str = "names no principals of canaries";
const BELOW_STAGES: &str = "requires its own stages";
const OF_SPRING: &str = "Spring applications that read";

/// The namespaces in a warning about the sources of Spring.
fn open_sources(warning: &str) -> Vec<&str> {
    let rest = warning.split_once(" from ").or(warning.split_once(" do not get ")).map(|(_, rest)| rest);
    let list = rest.and_then(|rest| rest.split_once(", with fewer approvals"));
    list.map_or(Vec::new(), |(list, _)| list.split(", ").collect())
}

impl Model {
    pub(in crate::model) fn check_policy_warnings(
        &self,
        path: &str,
        exchange: &Exchange,
        told: &Answered,
    ) -> Result<(), String> {
        let policy = &told.body;
        let warnings = Vec::from_iter(items(&policy["warnings"]).iter().map(text));
        let has = |part: &str| warnings.iter().any(|warning| warning.contains(part));
        let lacks_principals = policy["rolloutRequired"] == true && items(&policy["rollout"]["principals"]).is_empty();
        if has(NO_PRINCIPALS) != lacks_principals {
            return Err(format!("it must warn {NO_PRINCIPALS:?} exactly if it requires stages without principals"));
        }
        let cuts = self.states_of_request(path, exchange);
        let parent = path.rsplit_once('/').map(|(parent, _)| parent);
        let lacks = |what: String| {
            if !self.logs.has_groups() && exchange.ended() < exchange.began + WAIT_MIN {
                return Err(what);
            }
            self.excuses().grant(Exemption::Unchecked);
            Ok(())
        };

        let is_below_stages = |cut: &Cut| {
            policy["rollout"].is_object() && Policies::above(&self.state, cut, parent).required_plan().is_some()
        };
        if has(BELOW_STAGES) && !cuts.iter().any(is_below_stages) {
            return Err("it has no stages, or no policy above it requires stages".to_owned());
        }
        if !has(BELOW_STAGES) && cuts.iter().all(is_below_stages) {
            return lacks(format!("it must warn that a policy above it {BELOW_STAGES}"));
        }

        let is_open = |source: &str, cut: &Cut| self.is_less_protected(source, policy, cut);
        let named = Vec::from_iter(warnings.iter().filter(|it| it.contains(OF_SPRING)).flat_map(|it| open_sources(it)));
        let was_open = |source: &str| self.states_of_request(source, exchange).iter().any(|cut| is_open(source, cut));
        if let Some(source) = named.iter().find(|source| !was_open(source)) {
            return Err(format!("it warns of {source}, whose policies demand as much"));
        }
        let is_for_spring = policy["spring"] != false && !self.has_setting("protocols.spring", "off");
        let Some(application) = parent.filter(|_| is_for_spring) else {
            return Ok(());
        };
        let exists = |cut: &Cut| self.state.row(&Id::Namespace(application.to_owned()), cut).is_some();
        if !named.contains(&application) && cuts.iter().all(|cut| exists(cut) && is_open(application, cut)) {
            return lacks(format!("it must warn that Spring also reads {application}, whose policies demand less"));
        }
        Ok(())
    }

    /// The states of a namespace that a node can have read for a request. A replica on another node can lag.
    fn states_of_request(&self, namespace: &str, exchange: &Exchange) -> Vec<Cut> {
        let shown = self.shown.before(exchange.node, exchange.began).map(|version| version.index.0).max();
        let least = if self.logs.has_groups() { 0 } else { shown.unwrap_or(0) };
        self.state.states(&self.logs, self.logs.owner(namespace), least, exchange.ended())
    }

    fn is_less_protected(&self, namespace: &str, policy: &Value, cut: &Cut) -> bool {
        let needed = Policies(BTreeMap::from([(String::new(), policy)]));
        !Policies::above(&self.state, cut, [namespace]).cover(&needed)
    }
}
