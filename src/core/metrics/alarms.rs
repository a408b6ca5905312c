//! The checks that find the alarms of a node.

use std::sync::{Arc, Mutex, Weak};

use super::Metrics;
use crate::base::LocalAlarm;

type Check = Arc<dyn Fn() -> Vec<LocalAlarm> + Send + Sync>;

/// The checks of one node.
#[derive(Clone, Default)]
pub(super) struct Checks(Arc<Mutex<Vec<Check>>>);

impl Metrics {
    /// Adds a check that returns the current alarms of a part of the node. It runs for each report, and must not wait.
    pub fn register_check<T: IntoIterator<Item = LocalAlarm>>(&self, check: impl Fn() -> T + Send + Sync + 'static) {
        let check = Arc::new(move || Vec::from_iter(check()));
        self.checks.0.lock().expect("no holder of this lock panics").push(check);
    }

    pub fn checks(&self) -> WeakChecks {
        WeakChecks(Arc::downgrade(&self.checks.0))
    }

    #[cfg(any(test, feature = "testing"))]
    pub fn alarms(&self) -> Vec<LocalAlarm> {
        self.checks().run()
    }
}

/// The checks of a node. It does not keep them alive, because they may refer to its holder.
#[derive(Default)]
pub struct WeakChecks(Weak<Mutex<Vec<Check>>>);

impl WeakChecks {
    pub fn run(&self) -> Vec<LocalAlarm> {
        let checks = self.0.upgrade().map(|checks| checks.lock().expect("no holder of this lock panics").clone());
        checks.iter().flatten().flat_map(|check| check()).collect()
    }
}
