//! The pinned bytes of commands, outcomes and resources, and the hashes that are computed from them.

use std::collections::BTreeSet;
use std::fmt::Debug;

use super::connections::{Connection, ConnectionCount, RuleSources};
use super::repair::RevertMark;
use super::resource::{declaration, decode, encode};
use super::rollout::Rollout;
use super::{
    Action, ApiKeyState, Applied, ApprovalTerms, ApprovingKey, AuditEvent, CanaryMark, ChangeRequest, ChangeView,
    ClosedChange, ClusterEvent, Command, Condition, Connections, Content, Denial, DescendantPolicies, DescendantRules,
    Digest, Draft, Edits, EndedHook, Entry, Erasure, FailedChange, Fingerprint, Hook, Inheritance, Key, Keyring,
    Limits, NamespaceState, Op, OpenChange, Policy, Receipt, Resource, ResourceKind, RolloutPlan, SigningSecret, Take,
};
use crate::base::WallTime;
use crate::base::pins::Pins;
use crate::model::codec::ExtraOp;

#[test]
fn commands() {
    Pins::verify("commands", |pins| {
        pins.check_with("Op", &mut |op: Op, observed| {
            observed.value(&op);
            observed.fact("level", &op.level());
            observed.fact("fingerprint", &hex::encode(Fingerprint::of_request(&op, &Condition::default()).0));
        });
        pins.check_with("ExtraOp", &mut |op: ExtraOp, observed| {
            observed.fact("as an Op", &hex::encode(postcard::to_vec(&op.into_op()).unwrap()));
        });
        pins.check_with("Command", &mut |Command { write, .. }, observed| {
            let fingerprint = Fingerprint::of_request(&write.op, &write.condition);
            observed.fact("level", &write.level());
            observed.fact("fingerprint", &hex::encode(fingerprint.0));
            observed.fact("with an override", &hex::encode(fingerprint.overriding("outage").0));
        });
    });
}

#[test]
fn outcomes() {
    Pins::verify("outcomes", |pins| {
        pins.check_value::<Denial>("Denial");
        pins.check_value::<ChangeView>("ChangeView");
        pins.check_value::<Applied>("Applied");
        pins.check_value::<Receipt>("Receipt");
    });
}

#[test]
fn resources() {
    Pins::verify("resources", |pins| {
        // A resource is followed by the fields of its annex. These samples find the enums in both.
        pins.check::<(Policy, Option<bool>, Option<BTreeSet<Key>>, Option<RolloutPlan>)>("Policy");
        pins.check::<(ChangeRequest, ApprovalTerms, Rollout, Option<Edits>)>("ChangeRequest");
        pins.check::<(OpenChange, Vec<ApprovingKey>)>("OpenChange");
        pins.check::<(ClosedChange, u64)>("ClosedChange");
        pins.check::<(Hook, Option<bool>, Option<String>, Vec<SigningSecret>, Option<WallTime>)>("Hook");
        pins.check::<Keyring>("Keyring");
        pins.check::<Inheritance>("Inheritance");
        pins.check::<(DescendantPolicies, Connections)>("DescendantPolicies");
        pins.check::<Erasure>("Erasure");
        pins.check::<DescendantRules>("DescendantRules");
        pins.check::<EndedHook>("EndedHook");
        pins.check::<CanaryMark>("CanaryMark");
        pins.check::<ClusterEvent>("ClusterEvent");

        check_bodies::<Policy>(pins);
        check_bodies::<ChangeRequest>(pins);
        check_bodies::<OpenChange>(pins);
        check_bodies::<ClosedChange>(pins);
        check_bodies::<Hook>(pins);
        check_bodies::<Keyring>(pins);
        check_bodies::<Inheritance>(pins);
        check_bodies::<DescendantPolicies>(pins);
        check_bodies::<FailedChange>(pins);
        check_bodies::<Erasure>(pins);
        check_bodies::<DescendantRules>(pins);
        check_bodies::<EndedHook>(pins);
        check_bodies::<CanaryMark>(pins);
        check_bodies::<RevertMark>(pins);
        check_bodies::<ClusterEvent>(pins);
        check_bodies::<super::Requester>(pins);
        check_bodies::<Connection>(pins);
        check_bodies::<ConnectionCount>(pins);
        check_bodies::<RuleSources>(pins);
        check_bodies::<super::ClusterGrant>(pins);
        check_bodies::<super::PrincipalName>(pins);
        check_bodies::<super::makers::Makers>(pins);
        check_bodies::<super::spring::ProfileMark>(pins);
        for kind in ResourceKind::all() {
            pins.require(&format!("Body.{}", kind.byte));
        }
    });
}

/// Checks the bodies of one kind, with and without its annex, through the codec of the product.
fn check_bodies<R: Resource + Debug>(pins: &mut Pins) {
    let declared = declaration(R::KIND.byte).unwrap();
    pins.check_codec(&format!("Body.{}", R::KIND.byte), &mut |body, observed| {
        let resource = decode::<R>(body).ok_or("invalid body")?;
        let (description, digest) = (declared.audit)(body).unwrap();
        let created = (declared.replacing)(body, None).unwrap();
        observed.value(&resource);
        observed.fact("noun", &declared.kind.noun);
        observed.fact("description", &description);
        observed.fact("digest", &digest);
        observed.fact("created as", &if created == body { "the same".to_owned() } else { hex::encode(created) });
        Ok(encode(&resource).to_vec())
    });
}

#[test]
fn digests() {
    Pins::verify("digests", |pins| {
        pins.check_with("Content", &mut |it: Content, observed| {
            observed.value(&it);
            observed.fact("digest", &it.digest());
        });
        pins.check_with("Namespace", &mut |it: NamespaceState, observed| {
            observed.value(&it);
            observed.fact("digest", &Digest::of_settings(&it));
        });
        pins.check_with("ApiKey", &mut |it: ApiKeyState, observed| observed.fact("digest", &Digest::of_api_key(&it)));
        pins.check_with("Limits", &mut |it: Limits, observed| observed.fact("digest", &Digest::of_limits(it)));
        pins.check_with("Take", &mut |it: Take, observed| observed.fact("digest", &Digest::of_routes(&it)));
        type Covered = (Draft, Vec<Option<Entry>>, u64, Option<RolloutPlan>);
        pins.check_with("Change", &mut |(draft, base, edits, plan): Covered, observed| {
            observed.fact("digest", &ChangeRequest::digest_of(&draft, &base, edits, plan.as_ref()));
        });
        pins.check_with("AuditEvent", &mut |event: AuditEvent, observed| {
            observed.fact("canonical", &String::from_utf8_lossy(&event.canonical()));
            observed.fact("hash", &hex::encode(event.chained_hash()));
        });
        for name in Action::names() {
            pins.check_with(&format!("Action.{name}"), &mut |action: Action, _| assert_eq!(action.as_str(), name));
        }
    });
}
