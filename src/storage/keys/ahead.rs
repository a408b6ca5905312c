//! Reads rows of history and of the audit log ahead, for a page that needs neighbouring ones. Each single search looks
//! into all tables of the store, which a scan does only once.

use std::sync::{Arc, Mutex};

use bytes::Bytes;
use confman_core::base::GroupId;
use confman_core::base::limits::limits;
use confman_core::host::{Direction, KeyRange, Row, StoreError, StoreView};

use super::{Space, Steps, space_of};

limits! {
    /// Reading ahead ends if fewer than one of this many rows were needed.
    ROWS_PER_SEARCH_MAX: usize = 8;
    /// The number of single searches before it begins. It doubles each time that it has not helped.
    PAUSE_FIRST: usize = 2;
}

/// A view that gives the same results as the one within it. It has locks only because a view must be `Sync`.
pub(super) struct ReadAhead {
    view: Arc<dyn StoreView>,
    group: GroupId,
    direction: Direction,
    history: Mutex<Reader>,
    audit: Mutex<Reader>,
}

#[derive(Default)]
struct Reader {
    window: Option<Window>,
    /// Since the last window.
    searches: usize,
    failures: u32,
}

/// All rows of a range.
struct Window {
    range: KeyRange,
    rows: Vec<Row>,
    steps: Steps,
    /// The searches that these rows have answered.
    uses: usize,
}

impl ReadAhead {
    pub fn new(view: Arc<dyn StoreView>, group: GroupId, direction: Direction) -> ReadAhead {
        ReadAhead { view, group, direction, history: Mutex::default(), audit: Mutex::default() }
    }

    /// The last row of a range. `None` if it has to be searched.
    fn last(&self, range: &KeyRange) -> Result<Option<Option<Row>>, StoreError> {
        let (space, reader) = match space_of(self.group, &range.start) {
            Some(space @ Space::History) => (space, &self.history),
            Some(space @ Space::Audit) => (space, &self.audit),
            _ => return Ok(None),
        };
        let mut reader = reader.lock().expect("no holder of this lock can panic");
        if !reader.window.as_ref().is_some_and(|window| window.covers(range)) {
            let window = match reader.window.take() {
                Some(window) => {
                    Some(window).filter(|window| window.uses * ROWS_PER_SEARCH_MAX.get() >= window.rows.len())
                }
                None if reader.searches < PAUSE_FIRST.get() << reader.failures => {
                    reader.searches += 1;
                    return Ok(None);
                }
                None => Some(Window::new(range, space.range(self.group), self.direction)),
            };
            let window = window.map(|window| window.advance(self, range)).transpose()?;
            reader.window = window.filter(|window| window.covers(range));
        }
        let Some(Window { rows, uses, .. }) = &mut reader.window else {
            (reader.searches, reader.failures) = (0, reader.failures + 1);
            return Ok(None);
        };
        *uses += 1;
        let before_end = &rows[..rows.partition_point(|(key, _)| *key < range.end)];
        Ok(Some(before_end.last().filter(|(key, _)| *key >= range.start).cloned()))
    }
}

impl Window {
    /// An empty one, at the near end of `first`.
    fn new(first: &KeyRange, space: KeyRange, direction: Direction) -> Window {
        let (at, steps) = match direction {
            Direction::Forward => (&first.start, Steps::new(KeyRange { start: first.start.clone(), ..space })),
            Direction::Backward => (&first.end, Steps::backward(KeyRange { end: first.end.clone(), ..space })),
        };
        Window { range: KeyRange { start: at.clone(), end: at.clone() }, rows: Vec::new(), steps, uses: 0 }
    }

    fn covers(&self, range: &KeyRange) -> bool {
        self.range.start <= range.start && range.end <= self.range.end
    }

    /// Reads one more step, and drops the rows that come before `next`.
    fn advance(mut self, of: &ReadAhead, next: &KeyRange) -> Result<Window, StoreError> {
        let step = self.steps.next(&*of.view, usize::MAX)?;
        let rest = self.steps.rest();
        self.range = match of.direction {
            Direction::Forward => KeyRange { start: self.range.start.max(next.start.clone()), end: rest.start },
            Direction::Backward => KeyRange { start: rest.end, end: self.range.end.min(next.end.clone()) },
        };
        self.rows.extend(step);
        self.rows.retain(|(key, _)| self.range.start <= *key && *key < self.range.end);
        self.rows.sort_by(|one, other| one.0.cmp(&other.0));
        Ok(Window { uses: 0, ..self })
    }
}

impl StoreView for ReadAhead {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StoreError> {
        let end = Bytes::from([key, &[0]].concat());
        match self.last(&KeyRange { start: end.slice(..key.len()), end })? {
            Some(row) => Ok(row.map(|(_, value)| value)),
            None => self.view.get(key),
        }
    }

    fn scan(&self, range: &KeyRange, limit: usize, direction: Direction) -> Result<Vec<Row>, StoreError> {
        if (limit, direction) == (1, Direction::Backward)
            && let Some(row) = self.last(range)?
        {
            return Ok(Vec::from_iter(row));
        }
        self.view.scan(range, limit, direction)
    }
}

#[cfg(test)]
mod tests {
    use confman_core::host::fake::{CountingView, FakeStores};
    use confman_core::host::{Batch, Rng, Stores};
    use rand::{RngExt, SeedableRng};

    use super::*;

    fn key(number: u16) -> Bytes {
        [&Space::History.range(GroupId::MAIN).start[..], &number.to_be_bytes()].concat().into()
    }

    /// Compares the results for these keys with those of the store. Returns the numbers of searches and of rows.
    async fn cost(direction: Direction, numbers: impl Iterator<Item = u16>) -> [usize; 2] {
        let (store, mut batch) = (FakeStores::new().open("s").await.unwrap(), Batch::default());
        (0..3_000).filter(|number| number % 7 < 4).for_each(|number| batch.put(key(number), key(number)));
        store.commit(batch).unwrap();
        let (view, counted) = (store.view(), CountingView::new(store.view()));
        let ahead = ReadAhead::new(counted.clone(), GroupId::MAIN, direction);
        for number in numbers {
            let range = KeyRange { start: key(number), end: key(number + 3) };
            assert_eq!(ahead.scan(&range, 1, Direction::Backward), view.scan(&range, 1, Direction::Backward));
            assert_eq!(ahead.get(&range.start), view.get(&range.start));
        }
        let reads = counted.take();
        [reads.searches, reads.rows]
    }

    #[tokio::test]
    async fn neighbours_need_few_searches_and_others_few_rows() {
        let all = || (0..3_010).step_by(3);
        assert!(cost(Direction::Forward, all()).await[0] < 30);
        assert!(cost(Direction::Backward, all().rev()).await[0] < 30);
        for (direction, seed) in [Direction::Forward, Direction::Backward].into_iter().cycle().zip(0..8) {
            let mut rng = Rng::seed_from_u64(seed);
            assert!(cost(direction, (0..1_000).map(|_| rng.random_range(0..3_010))).await[1] < 2_000);
            cost(direction, all().map(|number| number + rng.random_range(0..40))).await;
            cost(direction, all().rev().map(|number| number + rng.random_range(0..40))).await;
        }
    }
}
