use crate::receiver::Message;
use crate::world::RESTORED;

/// A hook gets each event that it matches, from its creation on, at least once. A message arrives only after its
/// receiver has accepted the earlier ones of its group, and those of its namespaces from before a split. A repeat has
/// the same `webhook-id`. After the faults, all messages arrive. The model knows the events. It checks the body and the
/// signatures of each message, what follows each response of a receiver, and what the API reports about a hook.
///
/// Source: the guide on hooks.
pub const NAME: &str = "a hook gets every event, in order";

/// A restored cluster sends nothing.
pub fn check_senders(messages: &[Message]) -> Result<(), String> {
    let of_restored = messages.iter().find(|message| message.node == RESTORED);
    of_restored.map_or(Ok(()), |message| Err(format!("a restored cluster has sent {message} to {}", message.url)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_of_a_restored_cluster_is_seen() {
        let message = Message { node: 1, ..Message::default() };
        assert!(check_senders(&[Message { node: RESTORED, ..message.clone() }]).is_err());
        check_senders(&[message]).unwrap();
    }
}
