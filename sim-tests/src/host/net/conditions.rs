use std::collections::BTreeSet;

use bytes::Bytes;
use confman_consensus::peer::{FrameKind, FrameRole};
use serde::{Deserialize, Serialize};

use super::Place;
use crate::host::points::has_role;

/// The normal conditions of the network in a run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default, deny_unknown_fields)]
pub struct NetSettings {
    /// The minimum and maximum time of a frame in one direction, in microseconds.
    pub delay_us: (u64, u64),
    /// The maximum number of unread bytes in one direction. A single frame may be longer.
    pub window_bytes: u64,
}

impl Default for NetSettings {
    fn default() -> NetSettings {
        // The window is about the size of the buffers of a connection on Linux.
        NetSettings { delay_us: (100, 1_500), window_bytes: 4 << 20 }
    }
}

/// A temporary disturbance of the network.
#[derive(Clone, Debug, PartialEq)]
pub struct Disturbance {
    /// The senders of the affected messages.
    pub from: BTreeSet<Place>,
    /// Their receivers.
    pub to: BTreeSet<Place>,
    pub effect: Effect,
}

/// The effect of a [`Disturbance`].
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Effect {
    /// No message arrives. Messages are lost, or held until the end of the cut, as if TCP had retransmitted them.
    Cut { holds: bool },
    /// The probability that a frame is lost.
    Loss(f64),
    /// The probability that a frame arrives twice.
    Duplication(f64),
    /// The probability that a frame may overtake others.
    Reordering(f64),
    /// The maximum additional delay of a frame, in microseconds.
    Delay(u64),
    /// The additional delay of every frame, in microseconds.
    Latency(u64),
    /// The bandwidth, which all connections from one node to another share.
    Thin { kbit_per_s: u64 },
    /// Large packets are dropped. So a connection delivers nothing from its first large frame on.
    Stall,
    /// These frames are lost.
    Loses(Frames),
    /// These frames arrive only after the disturbance. Others overtake them.
    Holds(Frames),
}

/// Some of the requests between nodes.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Frames {
    Requests,
    /// Entries and heartbeats.
    Appends,
    /// What a node asks on behalf of its clients: forwarded writes, read indexes, and questions to groups.
    Questions,
}

impl Frames {
    fn has(self, frame: &Bytes) -> bool {
        let kinds: &[FrameKind] = match self {
            Frames::Requests => &FrameKind::ALL,
            Frames::Appends => &[FrameKind::Append],
            Frames::Questions => &[FrameKind::Forward, FrameKind::ReadIndex, FrameKind::Group],
        };
        has_role(frame, FrameRole::Request) && kinds.iter().any(|kind| frame.get(1) == Some(&(*kind as u8)))
    }
}

/// The conditions that apply to a message.
#[derive(Clone, Debug, PartialEq)]
pub struct Conditions {
    pub cut: bool,
    pub holds: bool,
    pub loss: f64,
    pub duplication: f64,
    pub reordering: f64,
    pub kbit_per_s: Option<u64>,
    pub stalls: bool,
    pub delay_us: (u64, u64),
    /// The frames that are cut off although the link is not, each with whether they are held.
    selected: Vec<(Frames, bool)>,
}

impl Conditions {
    /// The conditions for one frame.
    pub(super) fn of_frame(mut self, frame: &Bytes) -> Conditions {
        for (_, holds) in self.selected.iter().filter(|(frames, _)| frames.has(frame)) {
            self.cut = true;
            self.holds &= holds;
        }
        self
    }

    pub(super) fn of<'a>(
        settings: &NetSettings,
        disturbances: impl Iterator<Item = &'a Disturbance>,
        from: Place,
        to: Place,
    ) -> Conditions {
        let mut all = Conditions {
            cut: false,
            holds: true,
            loss: 0.0,
            duplication: 0.0,
            reordering: 0.0,
            kbit_per_s: None,
            stalls: false,
            delay_us: settings.delay_us,
            selected: Vec::new(),
        };
        for disturbance in disturbances.filter(|d| d.from.contains(&from) && d.to.contains(&to)) {
            match disturbance.effect {
                Effect::Cut { holds } => {
                    all.cut = true;
                    all.holds &= holds;
                }
                Effect::Loss(p) => all.loss = all.loss.max(p),
                Effect::Duplication(p) => all.duplication = all.duplication.max(p),
                Effect::Reordering(p) => all.reordering = all.reordering.max(p),
                Effect::Delay(us) => all.delay_us.1 += us,
                Effect::Latency(us) => all.delay_us = (all.delay_us.0 + us, all.delay_us.1 + us),
                Effect::Thin { kbit_per_s } => all.kbit_per_s = all.kbit_per_s.into_iter().chain([kbit_per_s]).min(),
                Effect::Stall => all.stalls = true,
                Effect::Loses(frames) => all.selected.push((frames, false)),
                Effect::Holds(frames) => all.selected.push((frames, true)),
            }
        }
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_one_way_cut_stops_one_way() {
        let cut = Disturbance { from: [1].into(), to: [2, 3].into(), effect: Effect::Cut { holds: false } };
        let all = [cut];
        let meets = |from, to| Conditions::of(&NetSettings::default(), all.iter(), from, to).cut;
        assert!(meets(1, 2) && meets(1, 3));
        assert!(!meets(2, 1) && !meets(3, 1) && !meets(2, 3));
    }

    #[test]
    fn only_the_selected_requests_are_held() {
        let all = [Disturbance { from: [1].into(), to: [2].into(), effect: Effect::Holds(Frames::Questions) }];
        let is_held = |kind: FrameKind, role: FrameRole| {
            let frame = Bytes::from(vec![1, kind as u8, role as u8]);
            let conditions = Conditions::of(&NetSettings::default(), all.iter(), 1, 2).of_frame(&frame);
            conditions.cut && conditions.holds
        };
        assert!(is_held(FrameKind::Forward, FrameRole::Request));
        assert!(!is_held(FrameKind::Forward, FrameRole::Response));
        assert!(!is_held(FrameKind::Append, FrameRole::Request));
    }
}
