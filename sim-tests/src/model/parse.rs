//! Reads a request of the REST API from its form in HTTP.

use axum::http::Request as HttpRequest;
use base64::prelude::{BASE64_STANDARD, Engine};
use bytes::Bytes;
use confman_core::base::{LogId, WallTime};
use serde_json::{Value, json};

use super::layouts::Layout;
use super::plans::Wish;
use super::real_time::session;
use super::request::{
    Condition, Content, Credential, Draft, Filter, Moment, Name, Op, Read, Request, Role, Step, Write,
};
use super::state::{Id, text};
use crate::confidential::ADMIN_KEY;
use crate::model::versions;

const DEFAULT_LIMIT: usize = 50;

struct Http<'a> {
    request: &'a HttpRequest<Bytes>,
    query: Vec<(&'a str, String)>,
    body: Value,
}

/// `None` for a request that the model does not know.
pub fn parse(request: &HttpRequest<Bytes>) -> Option<Request> {
    if let Some(name) = request.uri().path().strip_prefix("/v1/kv/") {
        return super::consul::parse_request(request, &decoded(name));
    }
    if let Some(path) = request.uri().path().strip_prefix("/spring/") {
        let read = translated(request, Op::Read(Read::Spring(super::spring::parse_path(path)?)))?;
        return Some(Request { resolves: request.uri().query() != Some("resolvePlaceholders=false"), ..read });
    }
    let path = request.uri().path().strip_prefix("/api/v1/")?;
    let (resource, rest) = path.split_once('/').unwrap_or((path, ""));
    let parts = match (rest.split_once("/-/"), rest.strip_suffix("/-")) {
        (Some((namespace, key)), _) => vec![namespace, key],
        (_, Some(namespace)) => vec![namespace],
        _ => rest.split('/').filter(|part| !part.is_empty()).collect(),
    };
    let pairs = request.uri().query().unwrap_or_default().split('&').filter_map(|pair| pair.split_once('='));
    let query = pairs.map(|(name, value)| (name, decoded(value))).collect();
    let is_text = request.headers().get("content-type").is_some_and(|it| it == "text/plain");
    let body = match request.body() {
        body if is_text => json!({ "value": String::from_utf8_lossy(body) }),
        body => serde_json::from_slice(body).unwrap_or_default(),
    };
    let http = Http { request, query, body };
    let parts = Vec::from_iter(parts.into_iter().map(decoded));
    let parts = Vec::from_iter(parts.iter().map(String::as_str));
    let op = match request.method().as_str() {
        "GET" | "HEAD" => Op::Read(http.read(resource, &parts)?),
        "POST" if path == "watch/ticket" => Op::Read(Read::Ticket),
        "POST" if path == "names" => Op::Read(Read::Names),
        "POST" if resource == "instances" => Op::Read(Read::Poll {
            namespace: (*parts.first()?).to_owned(),
            prefix: http.parameter("prefix").unwrap_or_default().to_owned(),
            is_required: http.parameter("required") == Some("true"),
            takes_delta: http.parameter("delta") == Some("true"),
            wait: http.parameter("wait").and_then(confman_core::config::parse_duration),
            report: http.body.clone(),
        }),
        "POST" if resource == "plans" => Op::Read(Read::Plan(Wish::parse(&http.body)?)),
        method => Op::Write(http.write(method, resource, &parts)?),
    };
    let secret = http.header("x-api-key").or(http.header("authorization").and_then(|it| it.strip_prefix("Bearer ")));
    let ticket = http.parameter("ticket").filter(|_| secret.is_none());
    let secret = secret.or(ticket.map(|_| ""))?;
    let session = http.header("x-confman-session").map(|text| session(text).0).unwrap_or_default();
    let least = versions(http.header("x-confman-min-version").or(http.parameter("minVersion")).unwrap_or_default());
    let is_default_of_file = |name| matches!(op, Op::Read(Read::File(..))) && http.parameter(name).is_none();
    let implies_effective = is_default_of_file("effective");
    let implies_namespace = is_default_of_file("required");
    Some(Request {
        op,
        credential: if secret == ADMIN_KEY { Credential::Admin } else { Credential::Secret(secret.to_owned()) },
        ticket: ticket.map(str::to_owned),
        clocks: Vec::new(),
        idempotency_key: http.header("idempotency-key").map(|key| key.trim_matches('"').to_owned()),
        versions: [least, session.clone()].concat(),
        session,
        seen: Vec::new(),
        is_linearizable: resource == "plans"
            || http.header("x-confman-consistency").or(http.parameter("consistency")) == Some("linearizable"),
        tags: http.condition(|tag| Some(opaque(tag).to_owned())),
        condition: http.condition(revision_in),
        limit: http.parameter("limit").map_or(DEFAULT_LIMIT, |limit| limit.parse().unwrap_or(0)),
        cursor: http.parameter("cursor").map(str::to_owned),
        is_misspelt: http.parameter("typo").is_some() || http.body.get("typo").is_some(),
        is_head: request.method() == "HEAD",
        is_dry_run: http.parameter("dryRun") == Some("true"),
        override_reason: http.parameter("override").filter(|_| !request.method().is_safe()).map(str::to_owned),
        uses_default_stages: http.header("x-confman-rollout") == Some("default"),
        series: http.header("x-confman-series").map(str::to_owned),
        is_effective: implies_effective || http.parameter("effective") == Some("true"),
        implies_effective,
        implies_namespace,
        is_in_upgrade: false,
        is_masked: http.parameter("reveal") == Some("false"),
        resolves: http.parameter("resolve") == Some("true"),
        needs_namespace: resource == "config" && http.parameter("required") == Some("true"),
        takes_duplicates: http.parameter("duplicates") == Some("true"),
        layout: Layout {
            is_nested: http.parameter("nested") == Some("true"),
            is_indexed: http.parameter("indexed") == Some("true"),
            separator: http.parameter("separator").map(str::to_owned),
        },
        consul: None,
    })
}

/// A linearizable request of another protocol, which has none of the options of the REST API.
pub(super) fn translated(request: &HttpRequest<Bytes>, op: Op) -> Option<Request> {
    let header = |name: &str| request.headers().get(name)?.to_str().ok();
    let secret = ["x-consul-token", "x-api-key", "authorization"].into_iter().find_map(header);
    let secret = secret.or_else(|| request.uri().query()?.split('&').find_map(|pair| pair.strip_prefix("token=")))?;
    let secret = password(secret).unwrap_or_else(|| secret.to_owned());
    let any = HttpRequest::get("/api/v1/keys").header("x-api-key", secret.trim_start_matches("Bearer "));
    Some(Request { op, is_linearizable: true, is_effective: true, ..parse(&any.body(Bytes::new()).ok()?)? })
}

/// The password in a header of Basic authentication (RFC 7617).
pub fn password(authorization: &str) -> Option<String> {
    let pair = BASE64_STANDARD.decode(authorization.strip_prefix("Basic ")?).ok()?;
    Some(String::from_utf8(pair).ok()?.split_once(':')?.1.to_owned())
}

impl Http<'_> {
    fn write(&self, method: &str, resource: &str, parts: &[&str]) -> Option<Write> {
        let (body, condition) = (&self.body, self.condition(revision_in));
        let string = |member: &str| body[member].as_str().map(str::to_owned);
        let all = |member: &str| body[member].as_array().into_iter().flatten();
        let name = |of: &Value| (text(&of["namespace"]).to_owned(), text(&of["key"]).to_owned());
        let compare = || all("compare").map(|it| (name(it), text(&it["revision"]).parse().ok())).collect();
        let op =
            |op: &Value| op.get("set").map_or_else(|| (name(&op["delete"]), None), |it| (name(it), Some(content(it))));
        let ops = || all("ops").map(op).collect();
        let draft = || {
            let (publish_at, confirm_within) = (string("publishAt"), string("confirmWithin"));
            Some(Draft {
                reason: string("reason")?,
                compare: compare(),
                ops: ops(),
                publish_at,
                confirm_within,
                rollout: body.get("rollout").cloned(),
                min_outcomes: body["rolloutMinOutcomes"].as_u64(),
            })
        };
        let or = |member: &str, default: Value| body.get(member).cloned().unwrap_or(default);
        Some(match (method, resource, parts) {
            ("PUT", "config", [namespace, key]) => Write::Set(named(namespace, key), content(body), condition),
            ("DELETE", "config", [namespace, key]) => Write::Delete(named(namespace, key), condition),
            ("POST", "config", [namespace, key, "rollback"]) => {
                Write::RollBack(named(namespace, key), string("revision")?.parse().ok()?, condition)
            }
            ("POST", "config", [namespace, key, "erase"]) => Write::Erase(named(namespace, key)),
            ("POST", "txn", []) => Write::Txn { compare: compare(), ops: ops() },
            ("PUT", "namespaces", [path]) => {
                let (description, owner) = (string("description"), string("owner"));
                let parents = serde_json::from_value(body["parents"].clone()).ok();
                Write::SetNamespace { path: (*path).to_owned(), description, owner, parents, condition }
            }
            ("DELETE", "namespaces", [path]) => Write::DeleteNamespace((*path).to_owned(), condition),
            ("PUT", "quotas", [path]) => {
                let (entries, bytes) = (body["maxEntries"].as_u64(), body["maxBytes"].as_u64());
                Write::SetQuota { path: (*path).to_owned(), entries, bytes }
            }
            ("DELETE", "quotas", [path]) => Write::DeleteQuota((*path).to_owned()),
            ("POST", "keys", []) => Write::CreateKey {
                name: string("name")?,
                principal: string("principal"),
                grants: all("grants")
                    .map(|it| Some((Role::parse(text(&it["role"]))?, text(&it["prefix"]).to_owned())))
                    .chain(all("secrets").map(|it| Some((Role::Secrets, text(it).replace('*', "")))))
                    .collect::<Option<_>>()?,
                expires_at: string("expiresAt"),
            },
            ("POST", "keys", [name, "rotate"]) => {
                let keep_old = string("keepOld").and_then(|it| humantime::parse_duration(&it).ok()).unwrap_or_default();
                Write::RotateKey { name: (*name).to_owned(), keep_old }
            }
            ("DELETE", "keys", [name]) => Write::RevokeKey((*name).to_owned()),
            ("POST", "changes", []) => Write::Propose(draft()?),
            ("PUT", "changes", [id]) => Write::Step((*id).to_owned(), Step::Edit(draft()?)),
            ("POST", "changes", [id, step]) => {
                let step = match *step {
                    "approve" => Step::Approve(string("digest")?),
                    "advance" => Step::Advance(body.clone()),
                    "abort" => Step::Abort(string("reason")?),
                    "publish" if body["noRollout"] == true => Step::PublishAtOnce(string("digest")?),
                    "publish" => Step::Publish(string("digest")?),
                    "confirm" => Step::Confirm,
                    "revert" => Step::Revert,
                    "reject" => Step::Reject(string("reason")),
                    "withdraw" => Step::Withdraw,
                    "comments" => Step::Comment(string("text")?),
                    _ => return None,
                };
                Write::Step((*id).to_owned(), step)
            }
            ("PUT", "policies", [path]) => {
                let policy = json!({
                    "approvals": or("approvals", json!(0)), "selfApproval": or("selfApproval", json!(false)),
                    "schemas": or("schemas", json!({})), "required": body["required"], "rollout": body["rollout"],
                    "rolloutRequired": body["rolloutRequired"], "rolloutMinOutcomes": body["rolloutMinOutcomes"],
                    "rolloutAcceptUnchecked": body["rolloutAcceptUnchecked"], "spring": body["spring"],
                });
                Write::SetPolicy {
                    path: (*path).to_owned(),
                    policy,
                    is_forced: self.parameter("force") == Some("true"),
                }
            }
            ("DELETE", "policies", [path]) => Write::DeletePolicy((*path).to_owned()),
            ("PUT", "hooks", [name]) => {
                let hook = json!({
                    "url": body["url"], "namespace": body["namespace"], "actions": or("actions", json!([])),
                    "format": or("format", json!("json")), "values": or("values", json!(false)),
                    "effective": body["effective"],
                });
                Write::SetHook((*name).to_owned(), hook)
            }
            ("DELETE", "hooks", [name]) => Write::DeleteHook((*name).to_owned()),
            ("PUT", "grants", [name]) => Write::SetGrant((*name).to_owned(), body.clone()),
            ("DELETE", "grants", [name]) => Write::DeleteGrant((*name).to_owned()),
            ("POST", "keyring", ["rotate"]) => {
                Write::RotateKeyring { is_forced: self.parameter("force") == Some("true") }
            }
            ("POST", "hooks", [name, "skip"]) => {
                Write::SkipMessage((*name).to_owned(), string("revision").and_then(|it| it.parse().ok()))
            }
            ("POST", "hooks", [name, "rotate"]) => {
                let keep_old = humantime::parse_duration(body["keepOld"].as_str().unwrap_or("24h")).ok()?;
                Write::RotateHook((*name).to_owned(), keep_old)
            }
            ("POST", "hooks", [name, "test"]) => Write::TestHook((*name).to_owned()),
            _ => return None,
        })
    }

    fn read(&self, resource: &str, parts: &[&str]) -> Option<Read> {
        let string = |name| self.parameter(name).map(str::to_owned);
        let (prefix, format, at) = (string("prefix").unwrap_or_default(), self.parameter("format"), self.moment("at"));
        let labels = self.query.iter().filter(|(name, _)| *name == "label").map(|(_, label)| label.clone());
        Some(match (resource, parts) {
            ("config", [namespace, key]) => {
                let is_raw = format == Some("raw") || self.header("accept") == Some("text/plain");
                Read::Entry { name: named(namespace, key), at, is_raw }
            }
            ("config", [namespace]) => {
                let (namespace, value_type, labels) = ((*namespace).to_owned(), string("type"), labels.collect());
                let filter = Filter { namespace, prefix, value_type, labels, at };
                match format {
                    None => Read::List { filter, fields: string("fields") },
                    Some(format) => Read::File(filter, format.to_owned()),
                }
            }
            ("config", [namespace, key, "history"]) => Read::History(named(namespace, key)),
            ("recent", []) => Read::Recent {
                top: string("namespace").unwrap_or_default(),
                since: self.parameter("since").and_then(WallTime::parse),
            },
            ("search", []) => Read::Search(string("q")?),
            ("diff", [namespace]) if let Some(other) = string("against") => {
                Read::Comparison([(other, self.moment("from")), ((*namespace).to_owned(), self.moment("to"))])
            }
            ("diff", [namespace]) => {
                Read::Diff { namespace: (*namespace).to_owned(), from: self.moment("from")?, to: self.moment("to") }
            }
            ("watch", []) => {
                let from = versions(self.header("last-event-id").or(self.parameter("from")).unwrap_or_default());
                Read::Watch { namespace: string("namespace"), prefix, from }
            }
            ("audit", ["verify"]) => return None,
            ("audit", [] | [_]) => {
                let names = ["actor", "key", "action", "override", "series", "since", "until"].into_iter();
                let filters = names.filter_map(|name| Some((name, self.parameter(name)?.to_owned())));
                Read::Audit(parts.first().map(|namespace| (*namespace).to_owned()), filters.collect())
            }
            ("namespaces", [path]) => Read::Namespace((*path).to_owned()),
            ("namespaces", []) if self.parameter("cursor").is_some() => Read::Namespaces(prefix, None),
            ("namespaces", []) => Read::Namespaces(prefix, string("related")),
            ("quotas", [path]) => Read::Quota((*path).to_owned()),
            ("quotas", []) => Read::Quotas,
            ("keys", [name]) => Read::Key((*name).to_owned()),
            ("keys", []) => Read::Keys,
            ("access", []) => Read::Access(string("namespace")?),
            ("keys", [name, "leftovers"]) => Read::Leftovers((*name).to_owned()),
            ("policies", [path, "check"]) => Read::Violations((*path).to_owned()),
            ("instances", [namespace]) => Read::Instances((*namespace).to_owned()),
            ("changes", [id, "instances"]) => Read::Canaries((*id).to_owned()),
            (_, [name]) => Read::Resource(id_of(resource, name)?),
            (_, []) => {
                Read::Resources { first: id_of(resource, "")?, namespace: string("namespace"), state: string("state") }
            }
            _ => return None,
        })
    }

    fn header(&self, name: &str) -> Option<&str> {
        self.request.headers().get(name)?.to_str().ok()
    }

    fn parameter(&self, name: &str) -> Option<&str> {
        self.query.iter().find(|(other, _)| *other == name).map(|(_, value)| value.as_str())
    }

    fn moment(&self, name: &str) -> Option<Moment> {
        let text = self.parameter(name)?;
        Some(WallTime::parse(text).map_or_else(|| Moment::Revisions(versions(text)), Moment::Time))
    }

    fn condition<T>(&self, tag: impl Fn(&str) -> Option<T>) -> Condition<T> {
        let tags =
            |name| self.header(name).map(|all| all.split(", ").filter(|it| *it != "*").filter_map(&tag).collect());
        Condition { one_of: tags("if-match"), none_of: tags("if-none-match") }
    }
}

fn named(namespace: &str, key: &str) -> Name {
    (namespace.to_owned(), key.to_owned())
}

fn id_of(resource: &str, name: &str) -> Option<Id> {
    match resource {
        "changes" => Some(Id::Change(name.to_owned())),
        "policies" => Some(Id::Policy(name.to_owned())),
        "grants" => Some(Id::Grant(name.to_owned())),
        "hooks" => Some(Id::Hook(name.to_owned())),
        _ => None,
    }
}

pub fn content(of: &Value) -> Content {
    Content {
        value: text(&of["value"]).to_owned(),
        value_type: of["type"].as_str().unwrap_or("string").to_owned(),
        keeps_type: of["type"].is_null(),
        labels: serde_json::from_value(of["labels"].clone()).ok(),
        secret: of["secret"].as_bool(),
    }
}

/// The text between the quotes of an ETag.
pub fn opaque(etag: &str) -> &str {
    etag.trim_start_matches("W/").trim_matches('"')
}

/// The revision with which an ETag begins.
pub fn revision_in(etag: &str) -> Option<LogId> {
    opaque(etag).split(|c: char| !c.is_ascii_digit() && c != ':').next()?.parse().ok()
}

/// Clients encode only ASCII.
pub(super) fn decoded(text: &str) -> String {
    let mut parts = text.split('%');
    let mut decoded = parts.next().unwrap_or_default().to_owned();
    for (digits, rest) in parts.filter_map(|part| part.split_at_checked(2)) {
        decoded.extend(u8::from_str_radix(digits, 16).map(char::from));
        decoded += rest;
    }
    decoded
}
