use std::time::Duration;

use axum::http::StatusCode;

use crate::model::Answered;

/// Without faults and with a stable leader, every node responds to every request promptly, with its outcome.
///
/// Confman's own law. Other laws retry until there is a response, so they do not detect a call that hangs, a lost
/// wakeup or a dropped frame.
#[derive(Clone, Copy, Debug)]
pub struct Prompt {
    /// The maximum time for a response.
    pub within: Duration,
    pub took: Duration,
}

pub const NAME: &str = "without faults, responses are immediate";

/// The limit for a write, or for a read that has to ask the leader.
pub const WITHIN: Duration = Duration::from_secs(1);
/// The limit for a read that the node can answer from its own state.
pub const WITHIN_AT_HAND: Duration = Duration::from_millis(250);

impl Prompt {
    /// `None` if there was no response. The model checks whether an entry is absent, or gone from the history.
    pub fn judge(&self, told: Option<&Answered>) -> Result<(), String> {
        let is_outcome = |status: &StatusCode| [StatusCode::NOT_FOUND, StatusCode::GONE].contains(status);
        match told {
            Some(told) if !told.status.is_success() && !is_outcome(&told.status) => {
                Err(format!("it was told {} after {:?}: {}", told.status, self.took, told.body["detail"]))
            }
            _ => self.judge_status(told.map(|_| StatusCode::OK)),
        }
    }

    /// The same for a request that must succeed. `None` if there was no response.
    pub fn judge_status(&self, status: Option<StatusCode>) -> Result<(), String> {
        match status {
            Some(status) if status.is_success() => self.is_in_time(),
            Some(status) => Err(format!("it was told {status} after {:?}", self.took)),
            None => Err(format!("it was told nothing for {:?}", self.took)),
        }
    }

    fn is_in_time(&self) -> Result<(), String> {
        if self.took > self.within {
            return Err(format!("it took {:?}, where {:?} are the most", self.took, self.within));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {

    use super::*;

    #[test]
    fn late_answers_and_unknown_outcomes_break_it() {
        let prompt = |took| Prompt { within: WITHIN, took: Duration::from_millis(took) };
        prompt(10).judge_status(Some(StatusCode::CREATED)).unwrap();
        assert!(prompt(1_100).judge_status(Some(StatusCode::OK)).is_err());
        assert!(prompt(10).judge_status(Some(StatusCode::GATEWAY_TIMEOUT)).is_err());
        assert!(prompt(10).judge_status(None).is_err());
    }
}
