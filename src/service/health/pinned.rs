//! The pinned bytes of forwarded writes and status reports, which share their encoding.

use confman_core::base::TraceContext;
use confman_core::base::pins::Pins;

use super::NodeReport;
use super::report::NodeConditions;
use crate::replica::write::forward::{self, ForwardReply, ForwardRequest};

#[test]
fn forwarded_writes_and_status() {
    Pins::verify("forwarded", |pins| {
        pins.check::<ForwardRequest>("Request");
        pins.check::<TraceContext>("Trace");
        pins.check::<ForwardReply>("Reply");
        pins.check_with("Envelope", &mut |body: u64, observed| {
            observed.fact("sent as", &hex::encode(forward::encode(&body)));
        });
        pins.check::<(NodeReport, NodeConditions)>("Status");
        pins.check::<confman_core::metrics::LocalAlarm>("LocalAlarm");
    });
}
