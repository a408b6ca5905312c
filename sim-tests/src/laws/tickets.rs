use std::time::Duration;

use super::waiting::Abilities;
use crate::model::{Answered, Exchange, Model, Op, Read};

/// On the clock of the node that has given the ticket.
const VALID_FOR: Duration = Duration::from_secs(30);

/// A ticket admits one watch, at any node, for 30 seconds. The model checks that the watch has the grants of its key.
///
/// Source: the REST contract, "Browsers".
pub const NAME: &str = "a ticket admits one watch, at any node";

/// Checks the response to a request, if it has a ticket. `all` are the exchanges of the run, and `drift` is
/// the largest error of a time that a node has measured.
pub fn check_use(
    watch: &Exchange,
    told: &Answered,
    all: &[Exchange],
    model: &Model,
    abilities: &Abilities,
    drift: Duration,
) -> Result<(), String> {
    let Some(ticket) = &watch.request.ticket else { return Ok(()) };
    let status = |it: &Exchange| it.response.as_ref().map(|(_, response)| response.status().as_u16());
    let gives_it = |it: &&Exchange| {
        it.request.op == Op::Read(Read::Ticket)
            && it.response.as_ref().is_some_and(|(_, response)| Answered::of(0, response).body["ticket"] == *ticket)
    };
    // The model refuses a ticket that no node has given.
    let Some(given) = all.iter().find(gives_it) else { return Ok(()) };
    let mut others = all.iter().filter(|it| it.request.ticket.as_ref() == Some(ticket) && it.id != watch.id);
    let what = match told.status.as_u16() {
        200 if let Some(other) = others.clone().find(|it| status(it) == Some(200)) => {
            format!("admits a watch with the ticket of {}", other.id)
        }
        200 if watch.began > given.ended() + VALID_FOR + drift => "admits a watch with an old ticket".to_owned(),
        401 => {
            // A client follows a redirect with the same ticket.
            let may_be_used = others.any(|it| it.began <= watch.ended() && status(it) != Some(307));
            let is_old = watch.ended() + drift > given.began + VALID_FOR;
            let could_ask = abilities.could_ask(told.node, given.node.unwrap_or(0), given.began..watch.ended());
            if may_be_used || is_old || !could_ask || model.may_be_invalid(watch) {
                return Ok(());
            }
            format!("refuses the unused ticket of {}", given.id)
        }
        _ => return Ok(()),
    };
    Err(format!("node {} {what}\n  {}", told.node, watch.asked()))
}
