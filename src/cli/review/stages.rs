//! The options that give a change or a policy its stages, and the stages as text.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::config::{format_duration, parse_duration};
use confman_core::wire::{ChangeRequest, DraftRequest, Rollout, RolloutStage};

use crate::Failure;

/// The ids of the options.
pub(super) const OPTIONS: [&str; 5] =
    ["rollout", "rollout_timeout", "rollout_tolerate", "rollout_principal", "rollout_min_outcomes"];

#[derive(clap::Args, Default, PartialEq)]
pub(crate) struct RolloutOptions {
    /// Roll out in stages, like 5%:5m,100%:10m. Each has a share of the instances, how long they must run the change, and
    /// optional labels: 5%:5m:zone=a:tier=web. A stage without a time waits for `change advance`.
    /// '' removes the stages.
    #[arg(long, value_name = "STAGES", value_parser = stages, help_heading = "Rollout")]
    rollout: Option<Stages>,
    /// How long a stage may take beyond its time, before the rollout is aborted [default: 5m].
    #[arg(long, value_name = "DURATION", value_parser = duration, help_heading = "Rollout")]
    rollout_timeout: Option<String>,
    /// The share of canaries that may fail or be silent [default: 0%].
    #[arg(long, value_name = "PERCENT", value_parser = percent, help_heading = "Rollout")]
    rollout_tolerate: Option<u64>,
    /// Pick only the instances of this principal as canaries. Can be repeated. '' removes the principals.
    #[arg(long, value_name = "NAME", help_heading = "Rollout")]
    rollout_principal: Vec<String>,
    /// A stage also waits until its canaries have recorded this many requests. 0 removes the minimum.
    #[arg(long, value_name = "COUNT", help_heading = "Rollout")]
    rollout_min_outcomes: Option<u64>,
}

#[derive(Clone, Debug, PartialEq)]
struct Stages(Vec<RolloutStage>);

impl RolloutOptions {
    pub fn is_given(&self) -> bool {
        *self != RolloutOptions::default()
    }

    /// What is not given is taken from `old`.
    pub fn over(&self, old: Rollout) -> Rollout {
        let principals = if self.rollout_principal.is_empty() { &old.principals } else { &self.rollout_principal };
        let principals = BTreeSet::from_iter(principals.iter().filter(|name| !name.is_empty()).cloned());
        Rollout {
            stages: self.rollout.clone().map_or(old.stages, |Stages(stages)| stages),
            timeout: self.rollout_timeout.clone().or(old.timeout),
            tolerate_percent: self.rollout_tolerate.unwrap_or(old.tolerate_percent),
            principals: principals.into_iter().collect(),
        }
    }

    pub fn min_outcomes(&self) -> Option<u64> {
        self.rollout_min_outcomes
    }

    /// Adds what the options say to a new draft, or to an edit of `old`.
    pub fn add_to(&self, draft: DraftRequest, old: Option<&ChangeRequest>) -> Result<DraftRequest, Failure> {
        let rollout_min_outcomes = self.rollout_min_outcomes;
        let names_plan = *self != RolloutOptions { rollout_min_outcomes, ..RolloutOptions::default() };
        let rollout = match self.over(old.and_then(|old| old.rollout.clone()).unwrap_or_default()) {
            _ if !names_plan => None,
            new if !new.stages.is_empty() => Some(Some(new)),
            _ if self.rollout.is_some() => Some(None),
            _ => {
                let what = "--rollout-timeout, --rollout-tolerate and --rollout-principal require --rollout";
                return Err(Failure::invalid(what));
            }
        };
        Ok(DraftRequest { rollout, rollout_min_outcomes, ..draft })
    }
}

fn percent(text: &str) -> Result<u64, String> {
    let number = text.strip_suffix('%').unwrap_or(text).trim().parse().ok().filter(|number| *number <= 100);
    number.ok_or_else(|| format!("expected a whole percentage like 5%, and found {text:?}"))
}

/// In the form in which a node shows it.
fn duration(text: &str) -> Result<String, String> {
    let time = parse_duration(text).filter(|time| !time.is_zero());
    time.map(format_duration).ok_or_else(|| format!("expected a duration like 30s or 5m, and found {text:?}"))
}

fn stages(text: &str) -> Result<Stages, String> {
    let stage = |text: &str| {
        let mut parts = text.split(':').map(str::trim).peekable();
        // Without the sign, it could be meant as a number of instances.
        let share = parts.next().filter(|it| it.ends_with('%')).and_then(|it| percent(it).ok()).filter(|it| *it > 0);
        let percent = share.ok_or_else(|| format!("the stage {text:?} must begin with 1% to 100%, like 5%:5m"))?;
        let bake = parts.next_if(|part| !part.contains('=')).map(duration).transpose()?;
        let label = |part: &str| match part.split_once('=') {
            Some((name, value)) => Ok((name.trim().to_owned(), value.trim().to_owned())),
            None => Err(format!("expected a label like zone=a, and found {part:?}")),
        };
        let (count, labels) = (parts.clone().count(), parts.map(label).collect::<Result<BTreeMap<_, _>, _>>()?);
        if labels.len() < count {
            return Err(format!("the stage {text:?} has a label twice. An instance must have all labels of a stage"));
        }
        Ok(RolloutStage { percent, bake, labels })
    };
    text.split(',').filter(|_| !text.is_empty()).map(stage).collect::<Result<_, _>>().map(Stages)
}

/// The stages in the syntax of `--rollout`, and all that differs from the defaults.
pub(super) fn describe(
    Rollout { stages, timeout, tolerate_percent, principals, .. }: &Rollout,
    min_outcomes: Option<u64>,
) -> String {
    let stage = |RolloutStage { percent, bake, labels, .. }: &RolloutStage| {
        let labels = labels.iter().map(|(name, value)| format!("{name}={value}"));
        Vec::from_iter([format!("{percent}%")].into_iter().chain(bake.clone()).chain(labels)).join(":")
    };
    let parts = [
        (!stages.is_empty()).then(|| Vec::from_iter(stages.iter().map(stage)).join(",")),
        timeout.as_ref().map(|timeout| format!("timeout {timeout}")),
        (*tolerate_percent > 0).then(|| format!("tolerates {tolerate_percent}%")),
        (!principals.is_empty()).then(|| format!("principals {}", principals.join(" "))),
        min_outcomes.map(|count| format!("min outcomes {count}")),
    ];
    Vec::from_iter(parts.into_iter().flatten()).join("; ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stages_are_read_as_people_type_them() {
        let read = |text| stages(text).map(|Stages(stages)| describe(&Rollout { stages, ..Rollout::default() }, None));
        assert_eq!(read("5 % : 300s :zone = a, 50%,100%:tier=web").unwrap(), "5%:5m:zone=a,50%,100%:tier=web");
        assert_eq!(read("").unwrap(), "");
        for wrong in [
            "5:5m",
            "0%:5m",
            "101%",
            "2.5%:5m",
            "5%:5",
            "5%:0s",
            "5%:5m,",
            "5%:5m:zone",
            "5%:a=1:a=2",
            "5%:5m;50%:5m",
            " ",
        ] {
            assert!(read(wrong).is_err(), "{wrong}");
        }
    }
}
