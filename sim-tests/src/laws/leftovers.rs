use std::collections::BTreeMap;

/// A node removes the snapshots and stores that it has replaced, and those that it has not completed. Otherwise its
/// disk fills up.
///
/// Confman's own law.
pub const NAME: &str = "a node removes what it has replaced";

/// Besides the current one, some may have been in use when they were replaced. They go with the next one.
const KEPT_MAX: usize = 3;

/// `names` are those of the files and stores of a node without faults. It keeps what is damaged, as evidence.
pub fn check(node: u64, names: &[String]) -> Result<(), String> {
    let mut kinds: BTreeMap<String, Vec<&String>> = BTreeMap::new();
    for name in names.iter().filter(|name| !name.ends_with(".bad")) {
        // `snapshot/{group}-...` and `state-{group}-...`
        let parts = if name.starts_with("state-") { 2 } else { usize::from(name.starts_with("snapshot/")) };
        if parts > 0 {
            kinds.entry(Vec::from_iter(name.split('-').take(parts)).join("-")).or_default().push(name);
        }
    }
    kinds.values().find(|all| all.len() > KEPT_MAX).map_or(Ok(()), |all| Err(format!("node {node} has {all:?}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_group_has_few_snapshots_and_stores() {
        let four = |name: fn(usize) -> String| check(1, &Vec::from_iter((0..4).map(name)));
        assert!(four(|n| format!("snapshot/0-1-{n}.snap")).is_err());
        assert!(four(|n| format!("state-2-{n}")).is_err());
        four(|n| format!("snapshot/{n}-1-5.snap")).unwrap();
        four(|n| format!("log/0-{n}.seg")).unwrap();
    }
}
