//! The credentials besides API keys: tokens of the identity provider, and tickets for watches.

use serde_json::json;

use super::draw::{Draw, Drawn};
use super::kinds::Kind;
use crate::host::clock::true_wall_at;
use crate::plain::Plain;
use crate::schedule::Share;
use crate::tokens::{self, AUDIENCE, GROUPS, URL};

pub(super) const TICKET: &str = "/api/v1/watch/ticket";
/// The expiry of most tokens, in seconds since 1970. No fault puts a clock that far ahead.
const FAR_AHEAD: u64 = 4_000_000_000;
/// The provider never publishes it.
const UNKNOWN_KEY: u64 = 1_000_000;

pub const TICKET_KINDS: &[Kind] = &[("ticket", 5, |_| Plain::post(TICKET, None))];

impl Draw<'_> {
    /// Mostly a valid one.
    pub(super) fn token(&mut self) -> String {
        let groups = match self.pick(&[0, 1, 1, 2, 3]) {
            0 => json!(self.pick(&GROUPS).0),
            1 => json!([self.pick(&GROUPS).0, self.pick(&GROUPS).0]),
            2 => json!(["a-writers", "others"]),
            _ => json!(["operators"]),
        };
        let subject = self.pick(&["ada", "bob"]);
        let mut claims = json!({ "iss": URL, "aud": AUDIENCE, "sub": subject, "groups": groups, "exp": FAR_AHEAD });
        let mut key = tokens::signing_key(self.memory.now);
        let mut is_forged = false;
        match self.pick(&Vec::from_iter(0..30)) {
            0..3 => key = key.saturating_sub(self.pick(&[1, 2, 3])),
            3..6 => {
                claims["exp"] = (true_wall_at(self.memory.now).0 / 1_000 + 2 - self.pick(&[0, 30, 34, 3_600])).into()
            }
            6 => claims["aud"] = self.pick(&[json!("other"), json!(["other"]), json!(["other", AUDIENCE])]),
            7 => claims["groups"] = json!(["others"]),
            8 => claims[self.pick(&["iss", "exp", "aud", "sub"])] = json!(null),
            9 => claims["events"] = json!({ "logout": {} }),
            10 => key = UNKNOWN_KEY,
            11 => is_forged = true,
            _ => {}
        }
        tokens::token(key, key + u64::from(is_forged), &claims)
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
