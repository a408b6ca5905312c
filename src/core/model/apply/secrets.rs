//! A secret is never replaced by plain text, and is overridden by it only on request. Apply has no key: the leader
//! encrypts such a value, and proposes it again.

use std::borrow::Cow;
use std::collections::BTreeSet;

use super::Transition;
use crate::base::{Level, LogId};
use crate::model::overrides::{assignments, secret_overrides};
use crate::model::{
    ChangeRequest, Content, Denial, Key, KeyState, Missing, Namespace, NewValues, Op, Outcome, Resource, Role,
    SchemaPolicies, TxnOp, View,
};

impl<V: View> Transition<'_, V> {
    /// The content to write over `before`, or the outcome if it is refused. `overrides` are the
    /// [`secret_overrides`] of the write, and `source` is that of [`NewValues`].
    pub(super) fn kept_secret<'c>(
        &self,
        (namespace, key): (&Namespace, &Key),
        content: &'c Content,
        before: Option<&KeyState>,
        overrides: &BTreeSet<(Namespace, Key)>,
        source: Option<LogId>,
    ) -> Result<Cow<'c, Content>, Box<Outcome>> {
        let is_secret = matches!(before, Some(KeyState::Live(entry)) if entry.content.is_sealed)
            || (!overrides.is_empty() && overrides.contains(&(namespace.clone(), key.clone())));
        if !content.is_sealed && !is_secret {
            return Ok(Cow::Borrowed(content));
        }
        let (name, clearance) = ((namespace.clone(), key.clone()), self.command.write.clearance.as_deref());
        if clearance.is_some_and(|clearance| clearance.plain.contains(&name)) {
            let why = format!("{namespace}/-/{key} is a secret, and cannot become plain. Delete it first");
            return Err(Box::new(Denial::Secret(why).into()));
        }
        if content.is_sealed {
            return Ok(Cow::Borrowed(content));
        }
        let sealed = clearance.and_then(|it| it.sealed.as_ref()).filter(|sealed| Some(sealed.source) == source);
        let value = sealed.and_then(|sealed| sealed.values.get(&name)).ok_or_else(|| Box::new(Outcome::Unchecked))?;
        let mut content = content.clone();
        content.seal(value.clone());
        Ok(Cow::Owned(content))
    }

    /// The outcome if the schema of a descendant would check a stored secret that the request may not read. The admin of
    /// that descendant could otherwise guess the secret, one schema after the other.
    pub(super) fn refused_as_guess(&self, schemas: &SchemaPolicies) -> Result<Option<Outcome>, V::Error> {
        for (namespace, key, content) in self.stored_values()? {
            let is_checked = schemas.matching(&namespace, &key).any(|(prefix, _)| !namespace.is_within(prefix));
            if content.is_sealed
                && is_checked
                && let Err(Missing(grant)) = self.grants.require(Role::Secrets, Some(&namespace))
            {
                return Ok(Some(Denial::Forbidden(grant).into()));
            }
        }
        Ok(None)
    }

    /// The values of the command that its client has not sent.
    fn stored_values(&self) -> Result<Vec<(Namespace, Key, Content)>, V::Error> {
        let op = &self.command.write.op;
        let review = match op {
            Op::Review(review) => review,
            Op::Rollback { .. } | Op::Rollout { .. } => return Ok(NewValues::of(self.view, op)?.values),
            _ => return Ok(Vec::new()),
        };
        let Some(draft) = review.draft() else { return Ok(NewValues::of(self.view, op)?.values) };
        if self.command.write.assessment.is_some() {
            return Ok(NewValues::of(self.view, op)?.values);
        }
        // Each encryption is another text, so an edit has kept the secrets that are equal.
        let old = self.view.resource(ChangeRequest::KIND.byte, &review.id)?.filter(|_| self.has_teams());
        let mut kept = old.map(|old| old.body::<ChangeRequest>().draft.txn.ops().to_vec()).unwrap_or_default();
        kept.retain(|op| draft.txn.ops().contains(op));
        Ok(NewValues::set_by(kept, None).values)
    }

    /// [`Self::kept_secret`] for each operation.
    #[expect(clippy::type_complexity, reason = "the store can fail, and the command can be refused")]
    pub(super) fn kept_secrets<'c>(
        &self,
        ops: &'c [TxnOp],
        source: Option<LogId>,
    ) -> Result<Result<Cow<'c, [TxnOp]>, Box<Outcome>>, V::Error> {
        let mut kept = Cow::Borrowed(ops);
        let overrides = secret_overrides(self.view, &self.command.write, &assignments(ops))?;
        for (n, op) in ops.iter().enumerate().filter(|_| self.view.level() >= Level::ENVIRONMENTS) {
            let TxnOp::Set { namespace, key, content } = op else { continue };
            let before = self.view.key(namespace, key)?;
            match self.kept_secret((namespace, key), content, before.as_ref(), &overrides, source) {
                Ok(Cow::Borrowed(_)) => {}
                Ok(Cow::Owned(content)) => {
                    kept.to_mut()[n] = TxnOp::Set { namespace: namespace.clone(), key: key.clone(), content }
                }
                Err(refusal) => return Ok(Err(refusal)),
            }
        }
        Ok(Ok(kept))
    }
}
