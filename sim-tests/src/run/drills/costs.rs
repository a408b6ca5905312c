//! Measures loads, and compares them with their budgets.

use std::time::Duration;

use futures_util::future::{LocalBoxFuture, try_join_all};

use super::Drill;
use crate::clients::Plain;
use crate::host::meter::Cost;
use crate::run::checks::Checked;
use crate::runtime::{elapsed, sleep_until};

/// A line for each load. `scripts/sim-budgets` writes it.
const BUDGETS: &str = include_str!("budgets.txt");

/// Nodes do their periodic work at multiples of parts of a second. Measurements begin and end between them.
fn next_second() -> Duration {
    Duration::from_millis(elapsed().as_secs() * 1_000 + 1_010)
}

impl Drill {
    /// Notes what a load costs, with all that the nodes do until the next second.
    pub(super) async fn measure(&self, name: &str, load: impl Future<Output = Checked>) -> Checked {
        self.measure_boxed(name, Box::pin(load)).await.map_err(|what| format!("{name}: {what}").into())
    }

    async fn measure_boxed(&self, name: &str, load: LocalBoxFuture<'_, Checked>) -> Checked {
        if elapsed().subsec_millis() != next_second().subsec_millis() {
            sleep_until(next_second()).await;
        }
        let (began, before) = (elapsed(), Cost::ALL.map(Cost::total));
        load.await?;
        let mut costs = vec![("Milliseconds".to_owned(), (elapsed() - began).as_millis() as u64)];
        sleep_until(next_second()).await;
        costs.extend(Cost::ALL.map(|cost| (format!("{cost:?}"), cost.total() - before[cost as usize])));
        let listed = String::from_iter(costs.iter().map(|(what, used)| format!(" {what}={used}")));
        self.trace.of_run("costs", &[], format_args!("{name}:{listed}"));
        self.excess.borrow_mut().extend(excess(BUDGETS, name, &costs).map(|what| (name.to_owned(), what)));
        Ok(())
    }

    /// Each of some clients sends a number of requests, one after the other. All requests have numbers of their own.
    pub(super) fn clients<'a>(
        &'a self,
        node: u64,
        (clients, each): (usize, usize),
        request: &'a dyn Fn(usize) -> Plain,
    ) -> LocalBoxFuture<'a, Checked> {
        let client = move |client| async move {
            for n in 0..each {
                self.ok(node, request(client * each + n)).await?;
            }
            Ok(())
        };
        Box::pin(async move { try_join_all((0..clients).map(client)).await.map(drop) })
    }

    /// Measures [`Drill::clients`].
    pub(super) async fn load(
        &self,
        name: &str,
        node: u64,
        size: (usize, usize),
        request: &dyn Fn(usize) -> Plain,
    ) -> Checked {
        self.measure(name, self.clients(node, size, request)).await
    }
}

fn excess(budgets: &str, name: &str, costs: &[(String, u64)]) -> Option<String> {
    let line = budgets.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':')).unwrap_or_default();
    let mut budgets = line.split_whitespace().filter_map(|number| number.parse::<u64>().ok());
    costs.iter().find_map(|(what, used)| match budgets.next() {
        Some(budget) => (*used > budget).then(|| format!("{name}: {what} is {used}, and its budget is {budget}")),
        None => Some(format!("{name} has no budget")),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_load_needs_a_budget_for_each_cost_and_may_use_all_of_it() {
        let of = |name, syncs| {
            excess("put more: 9 9\nput: 5 2\nget: 5", name, &[("Frames".to_owned(), 5), ("Syncs".to_owned(), syncs)])
        };
        assert_eq!(of("put", 2), None);
        assert_eq!(of("put", 3).unwrap(), "put: Syncs is 3, and its budget is 2");
        assert_eq!(of("get", 0).unwrap(), "get has no budget");
    }
}
