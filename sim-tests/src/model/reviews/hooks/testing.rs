//! The test of a hook sends one message to its current URL, and returns what the receiver has responded.

use std::time::Duration;

use confman_core::base::{GroupId, WallTime};
use serde_json::{Value, json};

use super::attempts::TIMEOUT;
use super::bodies::is_test;
use super::manages;
use crate::model::pattern::{Variables, some_text};
use crate::model::request::{Op, Write};
use crate::model::reviews::machines::PROMPT;
use crate::model::reviews::{CouldAsk, Machines};
use crate::model::state::{Id, revision, text};
use crate::model::{Answered, Exchange, Model};
use crate::receiver::Message;

/// Pairs the responses to tests with their messages.
pub struct HookTests<'a> {
    /// The messages that no response has claimed yet, in the order of their arrival.
    unclaimed: Vec<&'a Message>,
    machines: &'a Machines,
    could_ask: CouldAsk<'a>,
}

impl<'a> HookTests<'a> {
    pub fn new(messages: &'a [Message], machines: &'a Machines, could_ask: CouldAsk<'a>) -> HookTests<'a> {
        HookTests { unclaimed: messages.iter().filter(|it| is_test(it)).collect(), machines, could_ask }
    }

    /// Checks a response, if it is the result of a test. Returns the part of its exchange before the message, in which
    /// the node has waited for the cluster. Responses must come in the order of their times.
    pub fn judge(&mut self, model: &Model, exchange: &Exchange, told: &Answered) -> Result<Option<Exchange>, String> {
        let (Op::Write(Write::TestHook(name)), 200) = (&exchange.request.op, told.status.as_u16()) else {
            return Ok(None);
        };
        let sent = model.tested_hook(name, exchange, told).and_then(|hook| self.claim(hook, exchange, told));
        let sent = sent.map_err(|what| exchange.describe(told, &what))?;
        let response = exchange.response.clone().map(|(_, response)| (sent, response));
        Ok(Some(Exchange { response, ..exchange.clone() }))
    }

    /// Returns the time of the message.
    fn claim(&mut self, hook: &Value, exchange: &Exchange, told: &Answered) -> Result<Duration, String> {
        let mut difference = format!("its node must have sent a test to {}", hook["url"]);
        for (number, message) in self.unclaimed.iter().enumerate() {
            let is_during = (exchange.began..=exchange.ended()).contains(&message.at);
            if is_during && message.node == told.node && hook["url"] == message.url {
                match check_result(message, &told.body).and(self.check_time(message, exchange.ended())) {
                    Ok(()) => return Ok(self.unclaimed.remove(number).at),
                    Err(what) => difference = what,
                }
            }
        }
        Err(difference)
    }

    /// The node responds when the receiver has, or else at the timeout.
    fn check_time(&self, message: &Message, ended: Duration) -> Result<(), String> {
        let due = message.at + message.outcome.map_or(TIMEOUT, |outcome| outcome.local - message.local);
        let is_disturbed = ended > due && !(self.could_ask)(message.node, message.node, message.at..ended);
        if ended.abs_diff(due) > self.machines.drift + PROMPT && !is_disturbed {
            return Err(format!("it must end at {due:.3?}, after {message}"));
        }
        Ok(())
    }

    /// Checks that each remaining message is that of a test without a known result.
    pub fn judge_rest(mut self, exchanges: &[Exchange]) -> Result<(), String> {
        for exchange in exchanges.iter().filter(|it| matches!(it.request.op, Op::Write(Write::TestHook(_)))) {
            if exchange.response.as_ref().is_none_or(|(_, response)| response.status() == 504)
                && let Some(own) =
                    self.unclaimed.iter().position(|it| Some(it.node) == exchange.node && it.at >= exchange.began)
            {
                self.unclaimed.remove(own);
            }
        }
        self.unclaimed.first().map_or(Ok(()), |message| Err(format!("{message} is a test that nobody has asked for")))
    }
}

fn check_result(message: &Message, result: &Value) -> Result<(), String> {
    let seconds = WallTime::parse(text(&result["timestamp"])).map(|time| time.0 / 1_000);
    if seconds != message.header("webhook-timestamp").parse().ok() {
        return Err("its timestamp must be that of its message".to_owned());
    }
    // The text for Slack has neither member.
    let as_sent = |member: &Value| if member.is_null() { some_text() } else { member.clone() };
    let expected = json!({
        "timestamp": as_sent(&message.body["timestamp"]), "revision": as_sent(&message.body["data"]["revision"]),
        "delivered": message.is_delivered(), "status": message.status(),
        "error": message.status().is_none().then(some_text),
    });
    Variables::default().check("the body", &expected, result)
}

impl Model {
    /// The hook at the revision of a result. That has all writes that were acknowledged before the test.
    fn tested_hook(&self, name: &str, exchange: &Exchange, told: &Answered) -> Result<&Value, String> {
        let at = revision(&told.body).filter(|at| at.group() == GroupId::MAIN && self.logs.has(*at));
        let at = at.ok_or("its revision must be a committed entry of group 0")?;
        if let Some(shown) = self.shown.before(None, exchange.began).find(|it| it.group() == at.group() && *it > at) {
            return Err(format!("it must include {shown}, which a node has shown before"));
        }
        let credential = &exchange.request.credential;
        let caller = self.secrets.caller(credential).ok_or("the status must be 401")?;
        if let Some(end) = self.secrets.ended(credential).filter(|end| *end <= at) {
            return Err(format!("its API key has ended at {end}"));
        }
        let hook = self.state.row(&Id::Hook(name.to_owned()), &self.logs.cut(GroupId::MAIN, at.index.0));
        Ok(hook.filter(|hook| manages(caller, hook)).ok_or("the status must be 404")?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::receiver::Outcome;

    #[test]
    fn a_result_has_the_status_of_the_receiver() {
        let outcome = Some(Outcome { status: Some(301), ..Outcome::default() });
        let mut message = Message { outcome, ..Message::default() };
        message.headers.insert("webhook-timestamp", 7.into());
        let check = |status: u16, is_delivered: bool| {
            let time = WallTime(7_500).to_string();
            let result = json!({ "timestamp": time, "revision": "1:9", "status": status, "delivered": is_delivered });
            check_result(&message, &result)
        };
        check(301, false).unwrap();
        assert!(check(301, true).is_err());
        assert!(check(500, false).is_err());
    }
}
