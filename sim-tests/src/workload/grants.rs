//! The kinds of requests about the grants of the cluster.

use serde_json::json;

use super::draw::Draw;
use super::kinds::Kind;
use crate::model::is_within;
use crate::plain::Plain;
use crate::tokens::{self, FAR_AHEAD, GRANT_CLAIM, PODS};

const GRANTS: &str = "/api/v1/grants";
pub(super) const NAMES: &str = "/api/v1/names";

pub const GRANT_KINDS: &[Kind] = &[
    ("setGrant", 3, |d| d.set_grant()),
    ("deleteGrant", 1, |d| {
        let plain = Plain::delete(d.grant());
        d.with_condition_on_grant(plain)
    }),
    ("grant", 1, |d| Plain::get(d.grant())),
    ("grants", 1, |d| Plain::get(GRANTS).asking("limit", d.limit())),
    ("access", 2, |d| Plain::get("/api/v1/access").asking("namespace", [d.name.0.clone()])),
    ("names", 1, |_| Plain::post(NAMES, Some(json!({ "principals": ["oidc:ada", "oidc:bob"] })))),
];

impl Draw<'_> {
    /// The path of a grant.
    fn grant(&mut self) -> String {
        format!("{GRANTS}/grant{}", self.pick(&[0, 1, 2]))
    }

    /// Its team is new, so a token of that team has no other grant.
    fn set_grant(&mut self) -> Plain {
        let prefix = (!self.one_in(4)).then(|| self.a_parent());
        let grant = json!({ "role": self.pick(&["reader", "writer", "publisher", "admin"]), "prefix": prefix });
        let expires_at = self.one_in(6).then(|| self.soon()).flatten();
        let body = json!({
            "issuer": PODS.name, "claim": GRANT_CLAIM, "value": self.id, "grants": [grant], "expiresAt": expires_at,
        });
        let plain = Plain::put(self.grant(), body);
        self.with_condition_on_grant(plain)
    }

    /// Sometimes a token of a team that has got a grant. The grant may have ended, and mostly covers the namespace.
    pub(super) fn token_of_team(&mut self) -> Option<String> {
        let all = &self.memory.teams;
        if all.is_empty() || self.one_in(2) {
            return None;
        }
        let any = self.one_in(5);
        let covering = all.iter().filter(|(_, prefix)| any || is_within(&self.name.0, prefix));
        let team = self.recent(&Vec::from_iter(covering.map(|(team, _)| team)))?;
        let claims = json!({
            "iss": PODS.url, "aud": PODS.audience, "sub": team, "email": self.pick(&["ada", "bob"]),
            GRANT_CLAIM: [team], "exp": FAR_AHEAD,
        });
        let key = tokens::signing_key(self.memory.now);
        Some(tokens::token(&tokens::header(key), key + PODS.key_offset, &claims))
    }

    fn with_condition_on_grant(&mut self, plain: Plain) -> Plain {
        match self.pick(&[0, 1, 2, 2, 2, 2]) {
            0 => plain.with("if-none-match", "*"),
            1 => plain.with("if-match", "*"),
            _ => plain,
        }
    }
}
