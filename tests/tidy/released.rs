//! Only codecs and the root package import a folder `released/`, so the product computes only with current types.

use crate::source::{Finding, Source, after_each, once_each};

/// The released field `Node::api` has a released type.
const OF_NODE: (&str, &str) = ("node/mod.rs", "ApiHandle");

pub fn check(sources: &[Source]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for source in sources {
        let Some(file) = source.inside().filter(|file| !file.starts_with("released/")) else { continue };
        let is_codec = file.split(['/', '.']).any(|part| part == "codec");
        for (at, line) in source.lines.iter().enumerate() {
            for path in after_each(&line.code, "released::") {
                let encodes = (is_codec || line.in_tests) && path.starts_with("encoding::");
                if !encodes && (file, path.trim_end_matches(';')) != OF_NODE {
                    let what = "use the current form: only a module `codec` may import `released::encoding`";
                    findings.push(source.finding(at, what.to_owned()));
                }
            }
        }
    }
    once_each(findings)
}

#[test]
fn it_can_fail() {
    let findings = |path: &str, text: &str| check(&super::read(vec![(path.to_owned(), text.to_owned())])).len();
    assert_eq!(findings("src/service/api/a.rs", "use crate::model::Op;"), 0);
    assert_eq!(findings("src/core/model/codec.rs", "use crate::released::encoding::ExtraOp;"), 0);
    assert_eq!(findings("src/core/model/codec.rs", "use crate::released::model::Op;"), 1);
    assert_eq!(findings("src/service/api/a.rs", "use crate::released::encoding::ExtraOp;"), 1);
    assert_eq!(findings("src/client/mod.rs", "pub use crate::released::ChangeStep;"), 1);
}
