//! Policies.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::view::AsLatest;
use crate::base::LogId;
use crate::model::{self as latest, Key, Namespace, Resource, ResourceKind};
use crate::released::convert::{Convert, twin_structs};
use crate::released::model::{Content, Op, View};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Policy {
    pub approvals: u32,
    pub self_approval: bool,
    pub schemas: BTreeMap<String, String>,
}

twin_structs!(Policy { approvals, self_approval, schemas } added {
    checks_formats, required, rollout, rollout_required, rollout_min_outcomes,
});

#[derive(Clone, Debug, Default)]
pub struct Policies(pub BTreeMap<Namespace, (LogId, Policy)>);

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeirPolicies(pub BTreeSet<Namespace>);

#[derive(Clone, Debug, Default)]
pub struct NewValues {
    pub values: Vec<(Namespace, Key, Content)>,
    pub source: Option<LogId>,
}

#[derive(Clone, Debug, Default)]
pub struct SchemaPolicies {
    pub policies: Policies,
    pub heirs: Option<LogId>,
    latest: latest::SchemaPolicies,
}

impl Resource for Policy {
    const KIND: ResourceKind = latest::Policy::KIND;

    fn describe(&self) -> String {
        self.converted().describe()
    }

    fn audited(&self) -> String {
        self.converted().audited()
    }
}

impl Convert for Policies {
    type Twin = latest::Policies;

    fn convert(self) -> latest::Policies {
        let all = self.0.into_iter().map(|(prefix, (revision, policy))| (prefix, (revision, policy.convert())));
        latest::Policies(all.collect())
    }
}

impl Convert for latest::Policies {
    type Twin = Policies;

    fn convert(self) -> Policies {
        let all = self.0.into_iter().map(|(prefix, (revision, policy))| (prefix, (revision, policy.convert())));
        Policies(all.collect())
    }
}

impl Policies {
    pub fn above<'a, V: View>(view: &V, namespaces: impl IntoIterator<Item = &'a Namespace>) -> Result<Self, V::Error> {
        Ok(latest::Policies::above(&AsLatest(view), namespaces)?.convert())
    }

    pub fn approvals(&self) -> u32 {
        self.converted().approvals()
    }

    pub fn allow_self_approval(&self) -> bool {
        self.converted().allow_self_approval()
    }

    pub fn approvals_of_others(&self) -> u32 {
        self.converted().approvals_of_others()
    }

    pub fn with_schemas(&self) -> BTreeMap<Namespace, LogId> {
        self.converted().with_schemas()
    }
}

impl SchemaPolicies {
    pub fn new<'a, V: View>(
        view: &V,
        policies: Policies,
        namespaces: impl IntoIterator<Item = &'a Namespace>,
    ) -> Result<SchemaPolicies, V::Error> {
        let latest = latest::SchemaPolicies::new(&AsLatest(view), policies.convert(), namespaces)?;
        Ok(SchemaPolicies { policies: latest.policies.converted(), heirs: latest.heirs, latest })
    }

    pub fn is_empty(&self) -> bool {
        self.policies.0.is_empty()
    }

    pub fn applies(&self, prefix: &Namespace, to: &Namespace) -> bool {
        self.latest.applies(prefix, to)
    }
}

impl Resource for HeirPolicies {
    const KIND: ResourceKind = latest::HeirPolicies::KIND;
}

impl HeirPolicies {
    pub fn of<V: View>(view: &V, namespace: &Namespace) -> Result<HeirPolicies, V::Error> {
        Ok(HeirPolicies(latest::Connections::of(&AsLatest(view), namespace)?.0.into_keys().collect()))
    }
}

impl NewValues {
    pub fn of<V: View>(view: &V, op: &Op) -> Result<NewValues, V::Error> {
        let new = latest::NewValues::of(&AsLatest(view), &op.converted())?;
        let values = new.values.into_iter().map(|(namespace, key, content)| (namespace, key, content.convert()));
        Ok(NewValues { values: values.collect(), source: new.source })
    }
}
