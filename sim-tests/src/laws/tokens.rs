use std::time::Duration;

use crate::exemptions::{Excuses, Exemption};
use crate::host::issuer::Fetch;
use crate::model::{Answered, Exchange, Token};

/// A node accepts a token if and only if it has the key of its signature. It has the keys of its last fetch, also while
/// the provider is down. A token whose key may be newer than that is 503. The model checks claims and grants.
///
/// Source: "Tokens of an identity provider" in the guide on access.
pub const NAME: &str = "a node accepts the tokens whose keys it has fetched";

/// Checks the response to a request with a token that the provider has signed. `all` are the exchanges of the run.
pub fn check(
    exchange: &Exchange,
    told: &Answered,
    token: &Token,
    fetches: &[Fetch],
    all: &[Exchange],
    excuses: &Excuses,
) -> Result<(), String> {
    let fetches = &Vec::from_iter(fetches.iter().filter(|fetch| fetch.provider == token.provider).cloned());
    let keys = Keys::of(told.node, token.key, fetches, exchange.began, exchange.ended());
    let is_same =
        |other: &&Exchange| other.node == exchange.node && other.request.credential == exchange.request.credential;
    let may_remember = || {
        let mut earlier = all.iter().filter(is_same).filter(|other| other.began < exchange.ended());
        earlier.any(|other| Keys::of(told.node, token.key, fetches, other.began, exchange.ended()).may_have_it)
    };
    let is_about_token = told.body["detail"].as_str().is_some_and(|detail| detail.contains("token"));
    let what = match told.status.as_u16() {
        200..300 if !keys.may_have_it && !may_remember() => "accepts a token without its key",
        200..300 if !keys.may_have_it => {
            excuses.grant(Exemption::RememberedToken);
            return Ok(());
        }
        401 if !token.may_have_expired(&exchange.request) && !keys.may_know_of_withdrawal => {
            "refuses a token whose key it has not seen withdrawn"
        }
        503 if is_about_token && !keys.may_lack_it => "cannot verify a token whose key it has",
        _ => return Ok(()),
    };
    Err(format!("node {} {what}, key {}\n  {}", told.node, token.key, exchange.asked()))
}

/// What a node can have known about a key at any time of a request.
#[derive(Debug, Default, PartialEq, Eq)]
struct Keys {
    may_have_it: bool,
    may_lack_it: bool,
    /// Whether it has fetched keys without it. For a key that clients use, these are later ones.
    may_know_of_withdrawal: bool,
}

impl Keys {
    fn of(node: u64, key: u64, fetches: &[Fetch], began: Duration, ended: Duration) -> Keys {
        let own = Vec::from_iter(fetches.iter().filter(|fetch| fetch.node == node && fetch.at <= ended));
        let has_it = |fetch: &&Fetch| fetch.keys.as_ref().is_some_and(|keys| keys.contains(&key));
        let is_start = |fetch: &&Fetch| fetch.keys.is_none();
        let current = &own[own.iter().rposition(|fetch| fetch.at < began).unwrap_or(0)..];
        // After a start, it has the keys of any earlier fetch: it may not have saved the later ones.
        let possible = if current.iter().any(is_start) { &own[..] } else { current };
        let is_beyond = |fetch: &&Fetch| fetch.keys.as_ref().is_some_and(|keys| *keys.start() > key);
        let is_invented = key > *crate::tokens::published_keys(ended).end();
        Keys {
            may_have_it: possible.iter().any(has_it),
            may_lack_it: !current.iter().all(has_it),
            may_know_of_withdrawal: own.iter().any(is_beyond) || is_invented,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tokens::LOGIN;

    #[test]
    fn a_node_has_the_keys_of_its_last_fetch_or_after_a_start_of_any() {
        let fetch = |second, keys| Fetch { node: 1, provider: &LOGIN, at: Duration::from_secs(second), keys };
        let fetches = [fetch(0, None), fetch(1, Some(0..=1)), fetch(11, Some(1..=3)), fetch(13, None)];
        let of_first_key = |second| {
            let keys = Keys::of(1, 0, &fetches, Duration::from_secs(second), Duration::from_secs(second));
            [keys.may_have_it, keys.may_lack_it, keys.may_know_of_withdrawal]
        };
        assert_eq!(of_first_key(2), [true, false, false]);
        assert_eq!(of_first_key(12), [false, true, true]);
        assert_eq!(of_first_key(14), [true, true, true]);
    }
}
