//! A secret is never replaced by plain text. Apply has no key: the leader encrypts such a value, and proposes it again.

use std::borrow::Cow;

use super::Transition;
use crate::base::{Level, LogId};
use crate::model::{Content, Denial, Key, KeyState, Namespace, Outcome, TxnOp, View};

impl<V: View> Transition<'_, V> {
    /// The content to write over `before`, or the outcome if it is refused. `source` is that of
    /// [`NewValues`](crate::model::NewValues).
    pub(super) fn kept_secret<'c>(
        &self,
        (namespace, key): (&Namespace, &Key),
        content: &'c Content,
        before: Option<&KeyState>,
        source: Option<LogId>,
    ) -> Result<Cow<'c, Content>, Box<Outcome>> {
        let is_secret = matches!(before, Some(KeyState::Live(entry)) if entry.content.is_sealed);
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

    /// [`Self::kept_secret`] for each operation.
    #[expect(clippy::type_complexity, reason = "the store can fail, and the command can be refused")]
    pub(super) fn kept_secrets<'c>(
        &self,
        ops: &'c [TxnOp],
        source: Option<LogId>,
    ) -> Result<Result<Cow<'c, [TxnOp]>, Box<Outcome>>, V::Error> {
        let mut kept = Cow::Borrowed(ops);
        for (n, op) in ops.iter().enumerate().filter(|_| self.view.level() >= Level::ENVIRONMENTS) {
            let TxnOp::Set { namespace, key, content } = op else { continue };
            match self.kept_secret((namespace, key), content, self.view.key(namespace, key)?.as_ref(), source) {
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
