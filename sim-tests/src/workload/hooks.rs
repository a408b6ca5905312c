//! The requests that skip the message of a hook or rotate its signing key, and hooks with unusual receivers.

use serde_json::{Value, json};

use super::draw::Draw;
use super::kinds::Kind;
use crate::host::receivers::LIMITS;
use crate::plain::Plain;
use crate::receiver::HOST;
use crate::schedule::Share;

/// The hook with the format of Slack. Its receiver has no limit.
const CHAT: &str = "chat";

pub const HOOK_KINDS: &[Kind] = &[
    ("skipMessage", 3, |d| {
        let failing = d.recent(&d.memory.failing).filter(|_| d.one_in(2));
        let (hook, revision) = match failing {
            Some((name, revision)) => (format!("/api/v1/hooks/{name}"), Some(revision)),
            None => (d.hook(), d.one_in(8).then(|| d.version().to_string())),
        };
        Plain::post(hook + "/skip", Some(revision.map_or(json!({}), |revision| json!({ "revision": revision }))))
    }),
    ("rotateHook", 2, |d| {
        let keep_old = d.pick(&[None, Some("0s"), Some("1s"), Some("3s")]);
        Plain::post(d.hook() + "/rotate", Some(keep_old.map_or(json!({}), |time| json!({ "keepOld": time }))))
    }),
];

impl Draw<'_> {
    /// The path of a hook.
    pub(super) fn hook(&mut self) -> String {
        if self.has_option(Share::PickyReceiver) && self.one_in(5) {
            return format!("/api/v1/hooks/{CHAT}");
        }
        format!("/api/v1/hooks/hook{}", self.pick(&[0, 1, 2]))
    }

    /// Gives a hook its format, and sometimes a picky receiver.
    pub(super) fn with_receiver(&mut self, name: &str, mut hook: Value) -> Value {
        if name == CHAT {
            hook["format"] = "slack".into();
            hook["actions"] = json!([]);
        } else if self.has_option(Share::PickyReceiver) && !self.has(Share::Extreme) {
            hook["url"] = format!("http://{HOST}/{name}/{}/{}", self.pick(&LIMITS), self.id).into();
            hook["values"] = (!self.one_in(3)).into();
        }
        hook
    }
}
