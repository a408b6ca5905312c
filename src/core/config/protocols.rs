//! `[protocols]`: the APIs of other products that a node serves.

use super::section::Section;
use crate::model::SpringMode;

/// The settings of `[protocols]`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProtocolsConfig {
    pub consul: bool,
    pub spring: bool,
    /// Whether Spring gets no source that needs fewer approvals than its profile.
    pub spring_needs_reviews: bool,
}

impl ProtocolsConfig {
    /// Which sources the clients of Spring Cloud Config get.
    pub fn spring_mode(&self) -> SpringMode {
        match (self.spring, self.spring_needs_reviews) {
            (false, _) => SpringMode::Off,
            (true, true) => SpringMode::Reviewed,
            (true, false) => SpringMode::All,
        }
    }
}

impl Default for ProtocolsConfig {
    fn default() -> ProtocolsConfig {
        ProtocolsConfig { consul: true, spring: true, spring_needs_reviews: false }
    }
}

pub(super) fn read(top: &Section<'_, '_>) -> ProtocolsConfig {
    let protocols = top.section("protocols");
    let is_on = |key| protocols.choice(key, &[("on", true), ("off", false)]).unwrap_or(true);
    ProtocolsConfig {
        consul: is_on("consul"),
        spring: is_on("spring"),
        spring_needs_reviews: protocols.choice("springSources", &[("all", false), ("reviewed", true)]).unwrap_or(false),
    }
}
