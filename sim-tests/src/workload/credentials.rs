//! The credentials besides API keys: tokens of the identity providers, and tickets for watches.

use serde_json::{Value, json};

use super::draw::{Draw, Drawn};
use super::kinds::Kind;
use crate::host::clock::true_wall_at;
use crate::plain::Plain;
use crate::schedule::Share;
use crate::tokens::{self, EMAIL, FAR_AHEAD, LOGIN, PODS};

pub(super) const TICKET: &str = "/api/v1/watch/ticket";
/// The values of the claim `groups` that have grants.
const GROUPS: [&str; 7] = ["readers", "a-writers", "x-admins", "publishers", "a-secrets", "a-secrets", "operators"];
/// The provider never publishes it.
const UNKNOWN_KEY: u64 = 1_000_000;

pub const TICKET_KINDS: &[Kind] = &[("ticket", 5, |_| Plain::post(TICKET, None))];

impl Draw<'_> {
    /// Mostly a valid one.
    pub(super) fn token(&mut self) -> String {
        let groups = match self.pick(&[0, 1, 1, 2, 3]) {
            0 => json!(self.pick(&GROUPS)),
            1 => json!([self.pick(&GROUPS), self.pick(&GROUPS)]),
            2 => json!(["a-writers", "others"]),
            _ => json!(["operators"]),
        };
        let subject = self.pick(&["ada", "bob"]);
        let provider = if self.has_option(Share::OtherIssuer) { &PODS } else { &LOGIN };
        let mut claims = json!({
            "iss": provider.url, "aud": provider.audience, "sub": subject, "groups": groups, "exp": FAR_AHEAD,
        });
        let mut key = tokens::signing_key(self.memory.now);
        let mut is_forged = false;
        match self.pick(&Vec::from_iter(0..30)) {
            0..3 => key = key.saturating_sub(self.pick(&[1, 2, 3])),
            3..6 => {
                claims["exp"] = (true_wall_at(self.memory.now).0 / 1_000 + 2 - self.pick(&[0, 30, 34, 3_600])).into()
            }
            6 => claims["aud"] = self.pick(&[json!("other"), json!(["other"]), json!(["other", provider.audience])]),
            7 => claims["groups"] = json!(["others"]),
            8 => claims[self.pick(&["iss", "exp", "aud", "sub"])] = json!(null),
            9 => claims["events"] = json!({ "logout": {} }),
            10 => key = UNKNOWN_KEY,
            11 => is_forged = true,
            _ => {}
        }
        let mut header = tokens::header(key);
        if *provider == PODS {
            self.add_claims_of_pod(&mut claims);
        }
        if self.has_option(Share::Claims) {
            if self.one_in(4) { self.vary_header(&mut header) } else { self.vary_claims(&mut claims) }
        }
        tokens::token(&header, key + provider.key_offset + u64::from(is_forged), &claims)
    }

    fn add_claims_of_pod(&mut self, claims: &mut Value) {
        // It has the name of a subject of the other provider.
        claims["email"] = self.pick(&["ada", "bob"]).into();
        claims["team"] = self.segment(&["a", "a", "b"]);
        claims["pod.io"] = json!({ "app": self.segment(&["x", "x", "xy"]) });
        match self.pick(&Vec::from_iter(0..20)) {
            0 => claims["aud"] = LOGIN.audience.into(),
            1 => {
                // Only its key tells it from a token of the other provider.
                claims["iss"] = LOGIN.url.into();
                claims["aud"] = LOGIN.audience.into();
            }
            _ => {}
        }
    }

    /// Mostly a valid segment of a namespace.
    fn segment(&mut self, valid: &[&str]) -> Value {
        let segment = self.pick(valid);
        match self.one_in(4) {
            true => self.pick(&[json!("a/x"), json!("x/deep"), json!(""), json!("*"), json!([segment]), Value::Null]),
            false => segment.into(),
        }
    }

    fn vary_header(&mut self, header: &mut Value) {
        match self.pick(&[0, 1, 1, 2]) {
            0 => header["alg"] = self.pick(&["Ed25519", "Ed25519", "none", "HS256"]).into(),
            1 => header["typ"] = self.pick(&["JWT", "at+jwt", "JOSE", "logout+jwt"]).into(),
            _ => {
                header["unknown"] = json!({ "level": 1 });
                if self.one_in(2) {
                    header["crit"] = json!(["unknown"]);
                }
            }
        }
    }

    fn vary_claims(&mut self, claims: &mut Value) {
        if self.one_in(2) {
            // A text with spaces is a list only in `scope`.
            claims["groups"] = self.pick(&["readers", "readers", "no operators"]).into();
        }
        match self.pick(&[0, 0, 0, 1, 1, 2, 3, 4, 5]) {
            0 => {
                claims["email"] = EMAIL.into();
                if !self.one_in(3) {
                    claims["email_verified"] = self.pick(&[json!(true), json!(false), json!("false")]);
                }
            }
            1 => claims["scope"] = self.pick(&["write", "openid write", "openid writer"]).into(),
            2 => claims["realm"] = json!({ "roles": [self.pick(&["publishers", "publishers", "operators"])] }),
            3 => claims["sub"] = self.pick(&["s", "é"]).repeat(self.pick(&[0, 255, 255, 256])).into(),
            4 => claims["nbf"] = self.pick(&[0, FAR_AHEAD]).into(),
            _ => claims["iss"] = format!("{}/", LOGIN.url).into(),
        }
    }

    /// Sometimes replaces the key of a watch with a ticket, which may be used or old.
    pub(super) fn with_ticket(&mut self, mut drawn: Drawn) -> Drawn {
        if !self.has_option(Share::Ticket) {
            return drawn;
        }
        let tickets = &self.memory.tickets;
        let ticket = if self.one_in(4) { self.recent(tickets) } else { tickets.last().cloned() };
        if let Some(ticket) = ticket {
            drawn.plain = drawn.plain.asking("ticket", [ticket]);
            drawn.secret.clear();
        }
        drawn
    }
}
