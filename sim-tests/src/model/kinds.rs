//! The kinds of responses, by which excuses are counted.

use std::fmt::{self, Debug, Write as _};

use super::request::{Op, Request, Write};
use crate::model::Answered;

/// Whether a node could not serve a request, or does not know the outcome of a write.
pub(super) fn is_failure(request: &Request, told: &Answered) -> bool {
    told.is_unavailable() || (told.status == 504 && request.op.is_write())
}

/// The kind of a response, such as `read Entry`. Failures are kinds of their own, because faults decide their share.
pub fn kind_of(request: &Request, told: &Answered) -> String {
    match &request.op {
        _ if is_failure(request, told) => format!("status {}", told.status.as_u16()),
        _ if request.consul.is_some() => "write Consul".to_owned(),
        Op::Write(Write::Step(_, step)) => format!("step {}", variant(step)),
        Op::Write(write) => format!("write {}", variant(write)),
        Op::Read(read) => format!("read {}", variant(read)),
    }
}

/// The name of the variant of an enum. `Debug` writes it first.
fn variant(value: &dyn Debug) -> String {
    struct First(String);

    impl fmt::Write for First {
        /// Fails, so that the fields are not formatted. They can be large.
        fn write_str(&mut self, text: &str) -> fmt::Result {
            self.0.push_str(text);
            Err(fmt::Error)
        }
    }

    let mut first = First(String::new());
    let _ = write!(first, "{value:?}");
    first.0
}
