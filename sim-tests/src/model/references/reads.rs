//! The resolved entries of a response.

use std::borrow::Cow;

use serde_json::{Value, json};

use super::{Resolved, Resolver};
use crate::model::Op;
use crate::model::environments::is_secret;
use crate::model::reads::Reading;
use crate::model::request::Read;
use crate::model::state::Cut;

impl Reading<'_> {
    /// The entries of a response, resolved if the request asks for that.
    pub(in crate::model) fn resolved<'v>(
        &self,
        namespace: &str,
        entries: &[&'v Value],
        cut: &Cut,
    ) -> Vec<Resolved<'v>> {
        if !self.request.resolves {
            return entries.iter().map(|entry| Resolved::stored(entry)).collect();
        }
        let sources = self.state.effective(namespace, cut);
        let reader = if self.request.is_masked || !self.shows_values() { None } else { Some(self.caller) };
        let mut resolver = Resolver::new(sources.clone(), reader);
        for (key, entry) in sources {
            let reads_as_secret = |if_in_doubt: bool| {
                is_secret(&self.concealed_since(entry, self.told.version, || if_in_doubt))
                    || reader.is_none() && self.is_erased(entry, || if_in_doubt)
            };
            if reads_as_secret(false) {
                resolver.secret.insert(key);
            } else if reads_as_secret(true) {
                resolver.maybe_secret.insert(key);
            }
            if reader.is_some() && self.check_not_erased([entry]).is_err() {
                resolver.erased.insert(key);
            }
        }
        entries.iter().map(|entry| resolver.resolved_as(entry, || self.shows_as_secret(entry))).collect()
    }

    pub(in crate::model) fn shows_values(&self) -> bool {
        !matches!(&self.request.op, Op::Read(Read::List { fields: Some(fields), .. }) if !fields.contains("value"))
    }

    /// Whether the response treats an entry as a secret.
    fn shows_as_secret(&self, entry: &Value) -> bool {
        let mut items = self.told.items().iter().chain([&self.told.body]).filter(|it| it["key"] == entry["key"]);
        self.told.status == 400 || items.any(|it| is_secret(it) || self.shows_values() && it["value"].is_null())
    }

    /// Like [`Reading::concealed`]. If an entry uses a secret, only a refusal tells that its own value was hidden.
    pub(in crate::model) fn concealed_resolved<'v>(&self, resolved: &'v Resolved<'_>) -> Cow<'v, Value> {
        if !resolved.uses_secret {
            return self.concealed(&resolved.entry);
        }
        let is_refused = || self.told.status == 403 || self.withheld().contains(&resolved.entry["key"]);
        self.unless_erased(self.concealed_since(&resolved.entry, self.told.version, is_refused))
    }

    /// Whether the response is the refusal of a value, and names these keys.
    pub(in crate::model) fn refuses_keys(&self, is_expected: impl Fn(&Value) -> bool) -> bool {
        self.told.status == 422 && self.told.slug() == "invalid-value" && is_expected(&self.told.body["keys"])
    }

    /// Whether the response reports that one of these entries cannot be resolved.
    pub(in crate::model) fn reports_broken(&self, entries: &[Resolved<'_>]) -> bool {
        entries.iter().filter(|it| it.may_be_broken).any(|broken| match self.request.is_head {
            true => self.told.status == 422,
            false => self.refuses_keys(|keys| *keys == json!([broken.key()])),
        })
    }

    /// The same for a response that cannot leave an entry out, and so also fails for a missing right.
    pub(in crate::model) fn reports_unresolved(&self, entries: &[Resolved<'_>]) -> bool {
        self.reports_broken(entries) || self.told.status == 403 && entries.iter().any(|it| it.may_be_withheld)
    }
}
