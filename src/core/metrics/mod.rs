//! What a node measures, and its text for Prometheus.
//!
//! Measuring costs a few atomic additions. Each part of a node registers a function that reports its values, and only a
//! scrape calls it. Every node has a registry of its own, so that several can run in one process.

mod alarms;
mod durations;

use std::fmt;
use std::sync::{Arc, Mutex};

pub use alarms::WeakChecks;
pub use durations::Durations;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeLabelSet, NoLabelSet, prometheus_text};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::exemplar::Exemplar;
use prometheus_client::registry::Registry;

pub use crate::base::{LocalAlarm, Subject};

/// The metrics of one node. Cheap to clone.
#[derive(Clone, Default)]
pub struct Metrics {
    registry: Arc<Mutex<Registry>>,
    checks: alarms::Checks,
}

/// The media type of [`Metrics::text`].
pub use prometheus_client::encoding::prometheus_text::CONTENT_TYPE;

impl Metrics {
    /// Adds metrics. `report` is called for each scrape, and must not wait.
    pub fn register(&self, report: impl Fn(&mut Report<'_>) -> fmt::Result + Send + Sync + 'static) {
        self.lock().register_collector(Box::new(Reporter(report)));
    }

    /// All metrics in Prometheus' text format.
    pub fn text(&self) -> String {
        let mut text = String::new();
        prometheus_text::encode(&mut text, &self.lock()).expect("writing to memory does not fail");
        text
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, Registry> {
        self.registry.lock().expect("no holder of this lock panics")
    }
}

struct Reporter<F>(F);

impl<F> fmt::Debug for Reporter<F> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Reporter")
    }
}

impl<F: Fn(&mut Report<'_>) -> fmt::Result + Send + Sync + 'static> Collector for Reporter<F> {
    fn encode(&self, encoder: DescriptorEncoder<'_>) -> fmt::Result {
        (self.0)(&mut Report(encoder))
    }
}

/// Takes the current values for one scrape.
///
/// Labels are an array of names and values. Values come from small fixed sets, never from keys, namespaces or
/// principals.
pub struct Report<'a>(DescriptorEncoder<'a>);

impl Report<'_> {
    /// A value that can go up and down.
    pub fn gauge(&mut self, name: &str, help: &str, value: f64) -> fmt::Result {
        self.0.encode_descriptor(name, help, None, MetricType::Gauge)?.encode_gauge(&value)
    }

    /// One gauge for each set of labels.
    pub fn gauges<L: EncodeLabelSet>(
        &mut self,
        name: &str,
        help: &str,
        values: impl IntoIterator<Item = (L, f64)>,
    ) -> fmt::Result {
        let mut metric = self.0.encode_descriptor(name, help, None, MetricType::Gauge)?;
        values.into_iter().try_for_each(|(labels, value)| metric.encode_family(&labels)?.encode_gauge(&value))
    }

    /// A value that only grows while the node runs. `_total` is appended to its name.
    pub fn counter(&mut self, name: &str, help: &str, value: f64) -> fmt::Result {
        let mut metric = self.0.encode_descriptor(name, help, None, MetricType::Counter)?;
        metric.encode_counter(&value, NO_EXEMPLAR)
    }

    /// One counter for each set of labels.
    pub fn counters<L: EncodeLabelSet>(
        &mut self,
        name: &str,
        help: &str,
        values: impl IntoIterator<Item = (L, f64)>,
    ) -> fmt::Result {
        let mut metric = self.0.encode_descriptor(name, help, None, MetricType::Counter)?;
        values
            .into_iter()
            .try_for_each(|(labels, value)| metric.encode_family(&labels)?.encode_counter(&value, NO_EXEMPLAR))
    }

    /// A histogram of times in seconds.
    pub fn durations(&mut self, name: &str, help: &str, durations: &Durations) -> fmt::Result {
        durations.encode(&mut self.0.encode_descriptor(name, help, None, MetricType::Histogram)?)
    }

    /// One histogram for each set of labels.
    pub fn all_durations<'d, L: EncodeLabelSet>(
        &mut self,
        name: &str,
        help: &str,
        values: impl IntoIterator<Item = (L, &'d Durations)>,
    ) -> fmt::Result {
        let mut metric = self.0.encode_descriptor(name, help, None, MetricType::Histogram)?;
        values.into_iter().try_for_each(|(labels, durations)| durations.encode(&mut metric.encode_family(&labels)?))
    }
}

const NO_EXEMPLAR: Option<&Exemplar<NoLabelSet, f64>> = None;

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn a_scrape_has_the_values_of_its_moment() {
        let (metrics, times) = (Metrics::default(), Arc::new(Durations::default()));
        let measured = times.clone();
        metrics.register(move |report| {
            report.gauge("free_bytes", "Free.", 7.0)?;
            report.counters("refused", "Refused.", [([("problem", "not-\"found\"")], 2.0)])?;
            report.all_durations("taken_seconds", "Taken.", [([("peer", "2")], &*measured)])
        });
        times.record(Duration::from_micros(300));
        times.record(Duration::from_secs(100));
        let text = metrics.text();
        let lines: Vec<&str> = text.lines().filter(|line| !line.contains("_bucket{")).collect();
        expect_test::expect![[r##"
            # HELP free_bytes Free.
            # TYPE free_bytes gauge
            free_bytes 7.0
            # HELP refused_total Refused.
            # TYPE refused_total counter
            refused_total{problem="not-\"found\""} 2.0
            # HELP taken_seconds Taken.
            # TYPE taken_seconds histogram
            taken_seconds_sum{peer="2"} 100.0003
            taken_seconds_count{peer="2"} 2"##]]
        .assert_eq(&lines.join("\n"));
        let bucket = |le: &str| {
            let start = format!("taken_seconds_bucket{{peer=\"2\",le=\"{le}\"}} ");
            text.lines().find_map(|line| line.strip_prefix(&start)).map(str::to_owned)
        };
        assert_eq!(bucket("0.00025").as_deref(), Some("0"), "{text}");
        assert_eq!(bucket("0.0005").as_deref(), Some("1"), "buckets are cumulative");
        assert_eq!(bucket("10").as_deref(), Some("1"));
        assert_eq!(bucket("+Inf").as_deref(), Some("2"));
    }
}
