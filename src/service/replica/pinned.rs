//! The pinned bytes of cursors.

use confman_core::base::pins::Pins;
use confman_core::model::{Key, LabelFilter, Namespace, ValueType};

use super::read::cursor::{Cursor, Query};
use super::read::past::Moment;

#[test]
fn cursors() {
    Pins::verify("cursors", |pins| {
        pins.check::<Cursor>("Cursor");
        // A query is never decoded. The signature of a cursor covers its bytes.
        pins.check_with("Query", &mut |(namespace, key, from): (Namespace, Key, Moment), observed| {
            let namespace = &namespace;
            let at = Some(from);
            let value_type = Some(ValueType::Json);
            let labels = &[LabelFilter::parse("tier:web")];
            for query in [
                Query::Entries { namespace, prefix: "db.", value_type, fields: "key", at, labels: &[] },
                Query::Entries { namespace, prefix: "db.", value_type, fields: "key", at, labels },
                Query::Audit { namespace: Some(namespace) },
                Query::Namespaces { prefix: "app" },
                Query::History { namespace, key: &key },
                Query::Diff { namespace, from, to: None },
                Query::Comparison([(namespace, at), (namespace, None)]),
                Query::Search("text"),
                Query::Recent { namespace: Some(namespace), since: None },
            ] {
                let name = match query {
                    Query::Entries { .. } => "entries",
                    Query::Audit { .. } => "audit",
                    Query::Namespaces { .. } => "namespaces",
                    Query::History { .. } => "history",
                    Query::Diff { .. } => "diff",
                    Query::Comparison(_) => "comparison",
                    Query::Search(_) => "search",
                    Query::Recent { .. } => "recent",
                };
                observed.fact(name, &hex::encode(query.encode()));
            }
        });
    });
}
