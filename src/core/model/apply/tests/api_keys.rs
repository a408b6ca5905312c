use std::time::Duration;

use expect_test::{Expect, expect};

use super::{State, show, txn};
use crate::base::{LogId, RequestId, WallTime};
use crate::model::testing::grants;
use crate::model::{
    ApiKeyName, Command, Content, Credential, Fingerprint, IdempotencyKey, Key, Namespace, NewApiKey, Once, Op,
    Outcome, ValueType, Write, apply,
};

/// Applies lines, one log entry each, and prints their effects. They are separated by `; `:
///
/// - `key NAME/SECRET writer:a reader` creates an API key, `turn NAME/SECRET 50` rotates it, and keeps the old secret
///   for that many milliseconds, `drop NAME` revokes it. ` as PRINCIPAL` and then ` until TIME` can follow the grants.
/// - `a/k=1` sets an entry, `txn a/k@1:0 b/k=1` is a transaction, `back a/k 1:0` a rollback.
/// - `clock 50` is the time from here on.
///
/// `NAME/SECRET: ` at the beginning is the API key that the request came with. Secrets are one digit. `token writer:a: `
/// is a token with these grants. `once KEY` at the end is an idempotency key.
fn check(script: &str, expected: Expect) {
    let (mut state, mut out, mut clock, mut index) = (State::default(), String::new(), 10, 0);
    for line in script.split("; ") {
        if let Some(time) = line.strip_prefix("clock ") {
            clock = time.parse().unwrap();
            continue;
        }
        let (credential, asked) = match line.split_once(": ") {
            Some((token, asked)) if token.starts_with("token ") => {
                (Some(Box::new(Credential::Token(grants(&token["token ".len()..])))), asked)
            }
            Some((key, asked)) => {
                let (name, secret) = key_of(key);
                (Some(Box::new(Credential::Key { name, secret })), asked)
            }
            None => (None, line),
        };
        let (asked, once) = asked.split_once(" once ").map_or((asked, None), |(asked, key)| (asked, Some(key)));
        let op = op(asked);
        let once = once.map(|key| {
            let fingerprint = Fingerprint::of_request(&op, &Default::default());
            Box::new(Once { key: IdempotencyKey::parse(key).unwrap(), fingerprint })
        });
        let write = Write { once, credential, ..op.into() };
        let request_id = RequestId::parse("r").unwrap();
        let command = Command { stamp: WallTime(clock), actor: "ann".to_owned(), request_id, write };
        let at = LogId::new(1, index);
        let Ok(effects) = apply(&state, at, &command);
        let shown = match &effects.outcome {
            Outcome::ApiKeySet(_) => {
                show(at, &effects).split_once('\n').map_or(String::new(), |(_, rest)| format!("ApiKeySet\n{rest}"))
            }
            _ => show(at, &effects),
        };
        out += &format!("{line}: {shown}\n");
        state.take(at, effects);
        index += 1;
    }
    expected.assert_eq(&out);
}

fn key_of(text: &str) -> (ApiKeyName, [u8; 32]) {
    let (name, secret) = text.split_once('/').unwrap();
    (ApiKeyName::parse(name).unwrap(), [secret.parse().unwrap(); 32])
}

fn op(text: &str) -> Op {
    let (word, rest) = text.split_once(' ').unwrap_or((text, ""));
    let entry = |text: &str| {
        let (namespace, key) = text.split_once('/').unwrap();
        (Namespace::parse(namespace).unwrap(), Key::parse(key).unwrap())
    };
    match word {
        "key" => {
            let (key, of) = rest.split_once(' ').unwrap();
            let (of, expires_at) = of.split_once(" until ").map_or((of, None), |(of, time)| (of, Some(time)));
            let (name, secret) = key_of(key);
            let expires_at = expires_at.map(|time| WallTime(time.parse().unwrap()));
            let (of, principal) = of.split_once(" as ").map_or((of, None), |(of, name)| (of, Some(name)));
            let principal = principal.unwrap_or(name.as_str()).to_owned();
            Op::CreateApiKey(Box::new(NewApiKey { name, principal, grants: grants(of), expires_at, secret }))
        }
        "turn" => {
            let (key, keep) = rest.split_once(' ').unwrap();
            let (name, secret) = key_of(key);
            Op::RotateApiKey { name, secret, keep_old: Duration::from_millis(keep.parse().unwrap()) }
        }
        "drop" => Op::RevokeApiKey { name: ApiKeyName::parse(rest).unwrap() },
        "txn" => Op::Txn(txn(rest)),
        "back" => {
            let (name, revision) = rest.split_once(' ').unwrap();
            let (namespace, key) = entry(name);
            Op::Rollback { namespace, key, revision: revision.parse().unwrap() }
        }
        _ => {
            let (name, value) = text.split_once('=').unwrap();
            let (namespace, key) = entry(name);
            Op::Set { namespace, key, content: Content::new(value, ValueType::String) }
        }
    }
}

#[test]
fn a_write_has_no_effect_once_its_key_is_revoked() {
    check(
        "key ci/1 writer:a; ci/1: a/k=1 once x; ci/2: a/k=2; drop ci; ci/1: a/k=3; ci/1: a/k=1 once x; key ci/3 writer:a; ci/1: a/k=4",
        expect![[r#"
            key ci/1 writer:a: ApiKeySet
              term 1 from 0
              API key ci of ci: writer on a
              audit 1:0:0 key.create a/-/ci by ann false->true
            ci/1: a/k=1 once x: Set(created: true)
              receipt x of ann @1:1 since 10
              namespace a "" of ann @1:1 created 10 entries 1
              a/-/k=1 v1 @1:1 created 10 updated 10 by ann
              audit 1:1:0 namespace.set a by ann false->true
              audit 1:1:1 config.set a/-/k by ann false->true
            ci/2: a/k=2: Refused
            drop ci: Deleted
              no API key ci
              audit 1:3:0 key.revoke a/-/ci by ann true->false old @1:0
            ci/1: a/k=3: Refused
            ci/1: a/k=1 once x: Refused
            key ci/3 writer:a: ApiKeySet
              API key ci of ci: writer on a
              audit 1:6:0 key.create a/-/ci by ann false->true
            ci/1: a/k=4: Refused
        "#]],
    );
}

#[test]
fn a_write_needs_a_grant_for_all_that_it_names() {
    check(
        "key ci/1 writer:a reader:b; b/k=1; ci/1: b/k=2; ci/1: txn b/k@1:1 a/k=1; ci/1: txn c/k@absent a/k=2; ci/1: txn a/k=2 b/k=2; ci/1: back b/k 1:1",
        expect![[r#"
            key ci/1 writer:a reader:b: ApiKeySet
              term 1 from 0
              API key ci of ci: writer on a, reader on b
              audit 1:0:0 key.create -/-/ci by ann false->true
            b/k=1: Set(created: true)
              namespace b "" of ann @1:1 created 10 entries 1
              b/-/k=1 v1 @1:1 created 10 updated 10 by ann
              audit 1:1:0 namespace.set b by ann false->true
              audit 1:1:1 config.set b/-/k by ann false->true
            ci/1: b/k=2: Refused
            ci/1: txn b/k@1:1 a/k=1: Txn[Set { version: 1 }]
              namespace a "" of ann @1:3 created 10 entries 1
              a/-/k=1 v1 @1:3 created 10 updated 10 by ann
              audit 1:3:0 namespace.set a by ann false->true
              audit 1:3:1 config.set a/-/k by ann false->true
            ci/1: txn c/k@absent a/k=2: Refused
            ci/1: txn a/k=2 b/k=2: Refused
            ci/1: back b/k 1:1: Refused
        "#]],
    );
}

#[test]
fn a_secret_ends_with_its_key_or_after_a_rotation() {
    check(
        "key ci/1 writer:a until 100; clock 20; turn ci/2 30; ci/1: a/k=1; ci/2: a/k=2; clock 50; ci/1: a/k=3; turn ci/3 0; ci/2: a/k=4; clock 99; ci/3: a/k=5; clock 100; ci/3: a/k=6",
        expect![[r#"
            key ci/1 writer:a until 100: ApiKeySet
              term 1 from 0
              API key ci of ci: writer on a
              audit 1:0:0 key.create a/-/ci by ann false->true
            turn ci/2 30: ApiKeySet
              API key ci of ci: writer on a
              audit 1:1:0 key.rotate a/-/ci by ann true->true old @1:0
            ci/1: a/k=1: Set(created: true)
              namespace a "" of ann @1:2 created 20 entries 1
              a/-/k=1 v1 @1:2 created 20 updated 20 by ann
              audit 1:2:0 namespace.set a by ann false->true
              audit 1:2:1 config.set a/-/k by ann false->true
            ci/2: a/k=2: Set(created: false)
              a/-/k=2 v2 @1:3 created 20 updated 20 by ann replaces 1:2
              audit 1:3:0 config.set a/-/k by ann true->true old @1:2
            ci/1: a/k=3: Refused
            turn ci/3 0: ApiKeySet
              API key ci of ci: writer on a
              audit 1:5:0 key.rotate a/-/ci by ann true->true old @1:1
            ci/2: a/k=4: Refused
            ci/3: a/k=5: Set(created: false)
              a/-/k=5 v3 @1:7 created 20 updated 99 by ann replaces 1:3
              audit 1:7:0 config.set a/-/k by ann true->true old @1:3
            ci/3: a/k=6: Refused
        "#]],
    );
}

#[test]
fn an_admin_manages_keys_within_its_grants() {
    check(
        "key team/1 admin:a; key root/2 admin; team/1: key ci/3 writer:a/b reader:a; team/1: key ci/4 writer:a; team/1: key all/4 reader; team/1: turn ci/5 0; team/1: turn root/5 0; team/1: drop root; team/1: drop nobody; team/1: drop ci; drop team; team/1: drop root",
        expect![[r#"
            key team/1 admin:a: ApiKeySet
              term 1 from 0
              API key team of team: admin on a
              audit 1:0:0 key.create a/-/team by ann false->true
            key root/2 admin: ApiKeySet
              API key root of root: admin on everything
              audit 1:1:0 key.create -/-/root by ann false->true
            team/1: key ci/3 writer:a/b reader:a: ApiKeySet
              API key ci of ci: reader on a, writer on a/b
              audit 1:2:0 key.create a/-/ci by ann false->true
            team/1: key ci/4 writer:a: ApiKeyExists
            team/1: key all/4 reader: Refused
            team/1: turn ci/5 0: ApiKeySet
              API key ci of ci: reader on a, writer on a/b
              audit 1:5:0 key.rotate a/-/ci by ann true->true old @1:2
            team/1: turn root/5 0: Absent
            team/1: drop root: Absent
            team/1: drop nobody: Absent
            team/1: drop ci: Deleted
              no API key ci
              audit 1:9:0 key.revoke a/-/ci by ann true->false old @1:5
            drop team: Deleted
              no API key team
              audit 1:10:0 key.revoke a/-/team by ann true->false old @1:0
            team/1: drop root: Refused
        "#]],
    );
}

#[test]
fn only_an_admin_on_everything_chooses_the_principal_of_a_key() {
    check(
        "key team/1 admin:a; key root/2 admin; team/1: key ci/3 reader:a as root; root/2: key ci/3 reader:a as boss",
        expect![[r#"
            key team/1 admin:a: ApiKeySet
              term 1 from 0
              API key team of team: admin on a
              audit 1:0:0 key.create a/-/team by ann false->true
            key root/2 admin: ApiKeySet
              API key root of root: admin on everything
              audit 1:1:0 key.create -/-/root by ann false->true
            team/1: key ci/3 reader:a as root: Refused
            root/2: key ci/3 reader:a as boss: ApiKeySet
              API key ci of boss: reader on a
              audit 1:3:0 key.create a/-/ci by ann false->true
        "#]],
    );
}

#[test]
fn a_token_allows_what_its_grants_cover() {
    check(
        "key team/1 admin:a; token writer:a: a/k=1; token writer:a: b/k=1; token admin:b: drop team; token admin:a: drop team",
        expect![[r#"
            key team/1 admin:a: ApiKeySet
              term 1 from 0
              API key team of team: admin on a
              audit 1:0:0 key.create a/-/team by ann false->true
            token writer:a: a/k=1: Set(created: true)
              namespace a "" of ann @1:1 created 10 entries 1
              a/-/k=1 v1 @1:1 created 10 updated 10 by ann
              audit 1:1:0 namespace.set a by ann false->true
              audit 1:1:1 config.set a/-/k by ann false->true
            token writer:a: b/k=1: Refused
            token admin:b: drop team: Absent
            token admin:a: drop team: Deleted
              no API key team
              audit 1:4:0 key.revoke a/-/team by ann true->false old @1:0
        "#]],
    );
}
