//! Secrets and grants, and the requests that are refused before they are executed.

use std::collections::BTreeSet;
use std::time::Duration;

use confman_core::base::{GroupId, LogId, WallTime};
use serde_json::Value;

use super::real_time::Bound;
use super::request::{Credential, Grant, Op, Read, Request, Role, Write, is_within};
use super::state::{Id, Stamp, text};
use super::tokens::{Token, is_token};
use super::{Model, consul};
use crate::exemptions::Exemption;
use crate::lookup::Lookup;
use crate::model::{Answered, Exchange};
use crate::receiver::is_allowed;
use crate::tokens::published_keys;

/// The principal of [`Credential::Admin`].
pub const ADMIN: &str = "simulated@client";
/// The number of old secrets that an API key can have.
const SECRETS_KEPT: usize = 31;

#[derive(Clone)]
pub struct Caller {
    pub principal: String,
    /// See [`key_id`].
    pub key: Option<String>,
    pub(super) grants: Vec<Grant>,
}

/// All secrets that there were, in the order of their creation.
pub struct Secrets {
    admin: Caller,
    all: Vec<Secret>,
    /// The valid tokens that clients have sent.
    tokens: Lookup<String, Token>,
}

/// A string of an API key, or the team of a grant of the cluster. Clients draw a new team for each grant.
struct Secret {
    /// `None` if no response has it.
    text: Option<String>,
    /// The API key or the grant.
    owner: Id,
    caller: Caller,
    made: LogId,
    /// The log time from which on it is invalid.
    until: Option<WallTime>,
    /// The first entry of group 0 at which it is invalid.
    ended: Option<LogId>,
    /// No node may refuse it before this time of the run.
    is_valid_for: Duration,
}

/// A status with its problem type.
type Refusal = (u16, &'static str);

/// Tells an API key from a later one with the same name.
pub fn key_id(row: &Value) -> String {
    format!("{} {}", text(&row["name"]), text(&row["createdAt"]))
}

impl Caller {
    /// Whether it has the role on a namespace, or on any.
    pub fn has(&self, needed: Role, namespace: Option<&str>) -> bool {
        let covers = |prefix| namespace.is_none_or(|namespace| is_within(namespace, prefix));
        self.grants.iter().any(|(role, prefix)| role.includes(needed) && covers(prefix))
    }

    /// The prefixes on which it is an admin.
    pub fn administered(&self) -> impl Iterator<Item = &str> {
        self.grants.iter().filter(|(role, _)| *role == Role::Admin).map(|(_, prefix)| prefix.as_str())
    }

    pub fn reads(&self, namespace: &str) -> bool {
        self.has(Role::Reader, Some(namespace))
    }

    /// Whether it reads a namespace that can have a name of Consul that begins with this text.
    pub fn reads_a_part_of(&self, name: &str) -> bool {
        let overlaps = |top: &str| top.is_empty() || top.starts_with(name) || name.starts_with(&format!("{top}/"));
        self.grants.iter().any(|(role, top)| role.includes(Role::Reader) && overlaps(top))
    }

    /// Whether Spring Cloud Consul lists this folder besides that of an application on which the caller has a grant.
    pub fn has_spring_folder(&self, folder: &str) -> bool {
        let Some(folder) = folder.strip_suffix('/') else { return false };
        let (context, profile) = folder.split_once(',').unwrap_or((folder, ""));
        let is_shared =
            |own: &str| own.rsplit_once('/').is_some_and(|(top, _)| context == format!("{top}/application"));
        let mut readable = self.grants.iter().filter(|(role, _)| role.includes(Role::Reader));
        !profile.contains('/') && readable.any(|(_, own)| own == context || is_shared(own))
    }

    pub fn manages(&self, key: &Value) -> bool {
        grants_of(key).all(|(_, prefix)| self.has(Role::Admin, Some(prefix)))
    }

    /// A node that writes by itself.
    pub fn leader() -> Caller {
        Caller::without_key("confman".to_owned(), vec![(Role::Admin, String::new())])
    }

    /// A caller that has no API key of the cluster.
    pub fn without_key(principal: String, grants: Vec<Grant>) -> Caller {
        Caller { principal, key: None, grants }
    }
}

/// The roles and rights of the row of an API key, each with its prefix.
pub fn grants_of(key: &Value) -> impl Iterator<Item = (Role, &str)> {
    let all = |member: &str| key[member].as_array().into_iter().flatten();
    let roles = all("grants").filter_map(|grant| Some((Role::parse(text(&grant["role"]))?, text(&grant["prefix"]))));
    roles.chain(all("secrets").map(|prefix| (Role::Secrets, text(prefix).trim_matches('*'))))
}

/// The expiry of a new API key or grant.
fn expiry_of(op: &Op) -> Option<&str> {
    match op {
        Op::Write(Write::CreateKey { expires_at, .. }) => expires_at.as_deref(),
        Op::Write(Write::SetGrant(_, grant)) => grant["expiresAt"].as_str(),
        _ => None,
    }
}

impl Secrets {
    /// Before the first API key is created.
    pub fn new(exchanges: &[Exchange]) -> Secrets {
        let admin = Caller::without_key(ADMIN.to_owned(), vec![(Role::Admin, String::new())]);
        let texts = BTreeSet::from_iter(exchanges.iter().filter_map(|exchange| match &exchange.request.credential {
            Credential::Secret(text) if is_token(text) => Some(text),
            _ => None,
        }));
        let with_grants = |text: &String| {
            let mut token = Token::parse(text)?;
            if let Some(team) = &token.team {
                token.caller.grants.extend(super::grants::of_team(exchanges, team));
            }
            Some((text.clone(), token))
        };
        let tokens = texts.into_iter().filter_map(with_grants).collect();
        Secrets { admin, all: Vec::new(), tokens }
    }

    pub fn token(&self, credential: &Credential) -> Option<&Token> {
        let Credential::Secret(text) = credential else { return None };
        self.tokens.get(text)
    }

    fn find(&self, credential: &Credential) -> Option<&Secret> {
        self.lives(credential).next_back()
    }

    /// A team has several if a copy of the request for its grant arrives late.
    fn lives<'a>(&'a self, credential: &Credential) -> impl DoubleEndedIterator<Item = &'a Secret> + use<'a> {
        let own = if let Credential::Secret(text) = credential { Some(text) } else { None };
        let text = self.token(credential).and_then(|token| token.team.as_ref()).or(own).cloned();
        self.all.iter().filter(move |secret| text.is_some() && secret.text == text)
    }

    /// Whose secret it is or was.
    pub fn caller(&self, credential: &Credential) -> Option<&Caller> {
        match self.token(credential) {
            _ if *credential == Credential::Admin => Some(&self.admin),
            Some(token) => Some(&token.caller),
            None => Some(&self.find(credential)?.caller),
        }
    }

    /// The entry at which an API key has ended. The log does not check the grants of a token.
    pub fn ended(&self, credential: &Credential) -> Option<LogId> {
        self.find_key(credential)?.ended
    }

    fn find_key(&self, credential: &Credential) -> Option<&Secret> {
        self.find(credential).filter(|secret| matches!(secret.owner, Id::Key(_)))
    }

    /// Whether a node with this index of group 0 needs no other node to accept a credential, up to a time of the run.
    pub fn is_accepted(&self, credential: &Credential, index: u64, until: Duration) -> bool {
        *credential == Credential::Admin
            || self.find_key(credential).is_some_and(|it| it.made.index.0 <= index && until < it.is_valid_for)
    }

    /// Ends the secrets whose time has come at an entry of group 0.
    pub fn expire(&mut self, at: LogId, time: WallTime) {
        for secret in self.all.iter_mut().filter(|secret| secret.until.is_some_and(|until| until <= time)) {
            secret.ended.get_or_insert(at);
        }
    }

    /// Follows a write that has succeeded. `row` is its API key afterwards, or null.
    pub fn change(&mut self, exchange: &Exchange, write: &Write, stamp: &Stamp, row: &Value) {
        let (owner, kept_for, grants) = match write {
            Write::CreateKey { name, grants, .. } => (Id::Key(name.clone()), Duration::ZERO, Some(grants.clone())),
            Write::RotateKey { name, keep_old } => (Id::Key(name.clone()), *keep_old, None),
            Write::RevokeKey(name) => (Id::Key(name.clone()), Duration::ZERO, None),
            Write::SetGrant(name, _) | Write::DeleteGrant(name) => (Id::Grant(name.clone()), Duration::ZERO, None),
            _ => return,
        };
        let grants = grants.or_else(|| Some(self.all.iter().rfind(|it| it.owner == owner)?.caller.grants.clone()));
        let valid = self.all.iter_mut().rev().filter(|secret| secret.owner == owner && secret.ended.is_none());
        for (newer, secret) in valid.enumerate() {
            let until = if newer < SECRETS_KEPT { stamp.time.after(kept_for) } else { stamp.time };
            secret.until = Some(secret.until.map_or(until, |earlier| earlier.min(until)));
            // A node without a leader goes by its clock, which no fault puts ahead by a thousand days.
            if kept_for < Duration::from_secs(1_000 * 86_400) || newer >= SECRETS_KEPT {
                secret.is_valid_for = secret.is_valid_for.min(exchange.began);
            }
        }
        self.expire(stamp.at, stamp.time);
        let row = if let Write::SetGrant(_, grant) = write { grant } else { row };
        if !row.is_null() {
            let told = exchange.response.as_ref().map(|(_, response)| Answered::of(0, response));
            let secret = told.as_ref().and_then(|told| told.body["secret"].as_str());
            let until = WallTime::parse(text(&row["expiresAt"]));
            self.all.push(Secret {
                text: secret.or(row["value"].as_str()).map(str::to_owned),
                owner,
                caller: Caller {
                    principal: text(&row["principal"]).to_owned(),
                    key: Some(key_id(row)),
                    grants: grants.unwrap_or_default(),
                },
                made: stamp.at,
                until,
                ended: None,
                is_valid_for: if until.is_some() { Duration::ZERO } else { Duration::MAX },
            });
        }
    }

    /// The refusals of which a request must get one, in any state.
    pub fn refusals(&self, request: &Request) -> Vec<Refusal> {
        let (op, caller) = (&request.op, self.caller(&request.credential));
        let is_forbidden = caller.is_some_and(|caller| op.needs().iter().any(|(role, on)| !caller.has(*role, *on)));
        let has_expired = self.token(&request.credential).is_some_and(|token| token.has_expired(request));
        let all = [
            (caller.is_none() || has_expired, (401, "unauthorized")),
            (is_forbidden, (403, "forbidden")),
            (!request.is_valid(), (400, "invalid-request")),
            (op.is_too_large(), (413, "payload-too-large")),
            (!request.has_valid_values(), (422, "invalid-value")),
            (
                matches!(op, Op::Write(Write::SetHook(_, it)) if !is_allowed(text(&it["url"]))),
                (422, "hook-not-allowed"),
            ),
        ];
        all.into_iter().filter_map(|(applies, refusal)| applies.then_some(refusal)).collect()
    }
}

impl Model {
    /// The token of a request, unless it is one that no node may accept.
    pub fn token(&self, request: &Request) -> Option<&Token> {
        self.secrets.token(&request.credential)
    }

    /// Whether a node may refuse the API key or the token of a request.
    pub fn may_be_invalid(&self, exchange: &Exchange) -> bool {
        let Exchange { request, began, .. } = exchange;
        let is_published =
            |token: &Token| [*began, exchange.ended()].iter().all(|at| published_keys(*at).contains(&token.key));
        match (self.secrets.find_key(&request.credential), self.token(request)) {
            (Some(secret), _) => secret.is_valid_for <= exchange.ended(),
            (_, Some(token)) => token.may_have_expired(request) || !is_published(token),
            _ => request.credential != Credential::Admin,
        }
    }

    /// Whether the response is such a refusal. Fails if it must be one, and is not.
    pub(super) fn is_refused(&self, exchange: &Exchange, told: &Answered, bounds: &[Bound]) -> Result<bool, String> {
        let (request, mut required) = (&exchange.request, self.secrets.refusals(&exchange.request));
        let secret = self.secrets.find(&request.credential);
        // A node accepts a secret for reads until it has applied its end. The log of group 0 decides about its writes.
        let shown = told.version.filter(|_| !request.op.is_write()).into_iter().chain(super::watch::changed(told));
        let mut known = shown.chain(bounds.iter().map(|bound| bound.version));
        let ended = secret.and_then(|secret| secret.ended);
        // A token is still valid after the end of its grant.
        let has_token = self.token(request).is_some();
        let after_end = if has_token { (403, "forbidden") } else { (401, "unauthorized") };
        if ended.is_some_and(|end| known.any(|version| version.group() == GroupId::MAIN && version >= end)) {
            required.push(after_end);
        }

        let is_scoped = secret.is_some() || has_token;
        let is_txn = request.op.txn().is_some();
        let expires = expiry_of(&request.op).is_some();
        // A read can wait for its state, and fail there, before all its parameters are checked. The namespace of a
        // watch and `against` are such parameters, and so is an invalid one of the audit log.
        let names_namespace = matches!(
            request.op,
            Op::Read(Read::Watch { namespace: Some(_), .. } | Read::Comparison(_) | Read::Access(_))
        ) || matches!(request.op, Op::Read(Read::Audit(Some(_), _))) && !request.is_valid();
        let is_of_parameter = |(status, _): &Refusal| *status == 400 || (*status == 403 && names_namespace);
        let waits_first = !request.op.is_write() && !required.is_empty() && required.iter().all(is_of_parameter);
        let is_damage = text(told.body.get("detail").unwrap_or(&told.body)).contains("is damaged") || request.is_head;
        let may_have_expired = secret.is_some_and(|secret| secret.is_valid_for <= exchange.ended());
        let allowed = [
            (waits_first, (409, "version-unknown"), Exemption::OrderOfRefusals),
            (waits_first, (410, "compacted"), Exemption::OrderOfRefusals),
            (waits_first, (422, "different-groups"), Exemption::OrderOfRefusals),
            (waits_first && request.needs_namespace, (404, "not-found"), Exemption::OrderOfRefusals),
            // A key that may write nowhere is refused before its transaction is read.
            (is_txn && !request.is_valid() && is_scoped, (403, "forbidden"), Exemption::OrderOfRefusals),
            (expires, (400, "invalid-request"), Exemption::ClockOfNode),
            (may_have_expired, after_end, Exemption::ClockOfNode),
            (is_damage, (500, "internal"), Exemption::Damage),
        ];
        let is_of_consul = request.consul.is_some() || matches!(request.op, Op::Read(Read::Tree(_)));
        let is = |(status, slug): &Refusal| match is_of_consul {
            true => consul::status_of(*status) == told.status,
            false => *status == told.status && (request.is_head || *slug == told.slug()),
        };
        let has_ended = self.may_have_ended(exchange, bounds);
        let has_key = secret.is_some() && !has_token;
        let explained = [
            // Other laws check when a node may refuse a ticket, or the key of a token.
            (request.ticket.is_some() || (!has_key && self.may_be_invalid(exchange)), (401, "unauthorized")),
            (has_ended, after_end),
            (self.may_expire_at_once(exchange), (400, "invalid-request")),
            (self.may_be_early_for_unchecked(exchange), (409, "upgrade-in-progress")),
        ];
        if required.iter().any(is) || explained.iter().any(|(applies, refusal)| *applies && is(refusal)) {
            return Ok(true);
        }
        if let Some((.., excuse)) = allowed.iter().find(|(applies, refusal, _)| *applies && is(refusal)) {
            self.excuses().grant(*excuse);
            return Ok(true);
        }
        match required.first() {
            Some((status, slug)) => Err(format!("it must be refused with {status} {slug}")),
            None => Ok(false),
        }
    }

    /// Whether a request can have seen the end of its API key or grant, and no new beginning.
    fn may_have_ended(&self, exchange: &Exchange, bounds: &[Bound]) -> bool {
        let lives = || self.secrets.lives(&exchange.request.credential);
        let is_known = |at: LogId| bounds.iter().any(|it| it.version.group() == GroupId::MAIN && it.version >= at);
        let has_returned =
            |end: LogId| lives().any(|next| next.made == end || (next.made > end && is_known(next.made)));
        let is_seen = |end: LogId| self.logs.entry(end).is_some_and(|entry| entry.seen <= exchange.ended());
        lives().filter_map(|life| life.ended).any(|end| is_seen(end) && !has_returned(end))
    }

    /// Whether it creates an API key or a grant whose expiry is not after the time of a log entry that a node can have had.
    fn may_expire_at_once(&self, exchange: &Exchange) -> bool {
        let Some(expiry) = expiry_of(&exchange.request.op) else { return false };
        let mut earlier = self.logs.entries.values().flatten().filter(|(_, logged)| logged.seen <= exchange.ended());
        WallTime::parse(expiry).is_some_and(|expiry| earlier.any(|(_, logged)| expiry <= logged.stamp))
    }
}
