//! The choices of the nodes about secrets that the log shows: which values they encrypt, and which rotations succeed.
//!
//! Source: the guide on environments, "Secrets", that on deployment, "Master keys", and that on hooks.

use confman_core::base::{GroupId, LogId};

use super::Model;
use super::environments::is_secret;
use super::logs::Does;
use super::request::{Name, Op, Write};
use super::state::{Change, Id};
use crate::exemptions::Exemption;
use crate::model::{Answered, Exchange};

impl Model {
    /// Checks that a write without the member `secret` has made a secret only if its leader can have seen one.
    pub(super) fn check_sealed(&self, exchange: &Exchange) -> Result<(), String> {
        let Some(at) = self.executions.effect_of(&exchange.id) else { return Ok(()) };
        let contents = match &exchange.request.op {
            Op::Write(Write::Set(name, content, _)) => vec![(name, content)],
            Op::Write(Write::Txn { ops, .. }) => {
                ops.iter().filter_map(|(name, content)| Some((name, content.as_ref()?))).collect()
            }
            _ => return Ok(()),
        };
        let makes_secret = |change: &&Change| change.after.as_deref().is_some_and(is_secret);
        for (name, _) in contents.into_iter().filter(|(_, content)| content.secret.is_none()) {
            let changes = Vec::from_iter(self.state.changes(&Id::Entry(name.clone())).filter(|it| it.stamp.at <= at));
            let Some((_, earlier)) = changes.split_last().filter(|(own, _)| makes_secret(own)) else { continue };
            if changes.last().is_some_and(|own| own.stamp.at != at) || self.may_override_secret(exchange, name, at) {
                continue;
            }
            let Some(last_secret) = earlier.iter().rposition(makes_secret) else {
                return Err(format!("it has encrypted {}, which neither was a secret nor overrides one", name.1));
            };
            let Some(delete) = earlier.get(last_secret + 1).map(|change| change.stamp.at) else { continue };
            if self.leader_knows(exchange, delete, at) {
                return Err(format!("it has encrypted {}, whose secret was deleted at {delete}", name.1));
            }
        }
        Ok(())
    }

    /// Whether the leader of the entry `at` had applied an earlier one when a request began. The log does not name the
    /// leader, so all nodes must have shown it.
    fn leader_knows(&self, exchange: &Exchange, earlier: LogId, at: LogId) -> bool {
        let was_shown = |version: LogId| version.group() == earlier.group() && version >= earlier;
        let knows = self.shown.nodes().map(|node| self.shown.before(Some(node), exchange.began).any(was_shown));
        earlier.term == at.term && knows.reduce(|one, other| one && other) == Some(true)
    }

    /// Whether the leader of the entry `at` can have seen that a value is a new override of a secret.
    fn may_override_secret(&self, exchange: &Exchange, name: &Name, at: LogId) -> bool {
        let sealed = self.logs.entry(at).map_or(&[][..], |logged| &logged.sealed);
        let is_unknown = |change: &Change| !self.leader_knows(exchange, change.stamp.at, at);
        self.state.inherited_secret_before(name, sealed, (&self.logs, at), is_unknown)
    }

    /// Checks that a hook reaches the log only with encrypted credentials. All nodes have a master key.
    pub(super) fn check_hook_is_sealed(&self, exchange: &Exchange) -> Result<(), String> {
        let Some(at) = self.last_entry_of(exchange) else { return Ok(()) };
        if self.logs.entry(at).is_some_and(|logged| logged.exposes_hook) {
            return Err(format!("its log entry {at} has the URL or the signing key of the hook as plain text"));
        }
        Ok(())
    }

    /// A rotation succeeds exactly if its entry has replaced the keyring. Of two at once, one is refused.
    pub(super) fn check_rotation(&self, exchange: &Exchange, told: &Answered) -> Result<(), String> {
        let own = Does::Keyring(exchange.id.clone());
        let replacements = self.executions.keyrings.iter().copied();
        let replacements = Vec::from_iter(replacements.filter_map(|at| Some((at, self.logs.entry(at)?))));
        let has_replaced = replacements.iter().any(|(_, logged)| logged.does == own);
        match (has_replaced, told.status.as_u16()) {
            (true, 200) => return Ok(()),
            (true, _) => return Err("it has replaced the keyring, and must succeed".to_owned()),
            (false, 409) => {}
            (false, _) => return Err("it has not replaced the keyring, and must be refused with 409".to_owned()),
        }
        let shown = self.shown.before(None, exchange.began).find(|version| version.group() == GroupId::MAIN);
        if replacements.iter().any(|(at, logged)| Some(*at) > shown && logged.seen <= exchange.ended()) {
            return Ok(());
        }
        if told.slug() != "secret-conflict" {
            return Err("it must succeed, because no other rotation has come between".to_owned());
        }
        // Without a new master key, only a forced rotation replaces a keyring. No client installs one.
        let is_unforced = exchange.request.op == Op::Write(Write::RotateKeyring { is_forced: false });
        if !is_unforced || replacements.iter().all(|(_, logged)| logged.seen > exchange.ended()) {
            self.excuses().grant(Exemption::MasterKeys);
        }
        Ok(())
    }
}
