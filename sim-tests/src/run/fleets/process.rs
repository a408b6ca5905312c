//! One process of a fleet. It follows its namespace with the real feed, serves requests, and suffers from the new value.

use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use confman_client::{Feed, Reporter, RestartKeys, Update};
use futures_util::future::select;
use rand::RngExt;

use super::NEW_VALUE;
use super::site::{Kind, Site};
use crate::clients::instance_feed;
use crate::laws::fleets::{NEVER, Process};
use crate::runtime::{elapsed, sleep};
use crate::schedule::{Harm, Victims};

/// A process acts this often in a second.
const TICKS: u32 = 2;
const TICK: Duration = Duration::from_millis(1_000 / TICKS as u64);
const SICK_PER_MILLE: u32 = 250;
const BURST_PER_MILLE: u32 = 500;

/// What a process says at its end.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Exit {
    Goodbye,
    Crash,
    Silence,
}

struct Running<'a> {
    site: &'a Arc<Site>,
    reporter: Reporter,
    /// Its index among the processes of the site.
    number: usize,
    instance: usize,
    kind: Kind,
    /// Whether it uses the key and serves requests.
    is_affected: bool,
    /// Whether it is one of [`Victims::Some`].
    is_unlucky: bool,
    /// When it ends by itself.
    ends_at: Duration,
    held: Mutex<Option<Held>>,
}

#[derive(Clone, Copy)]
struct Held {
    is_new: bool,
    since: Duration,
    is_judged: bool,
    /// Whether it has got another value since.
    waits: bool,
}

/// Returns when the process has ended.
pub(super) async fn run(site: &Arc<Site>, instance: usize, slot: usize) {
    let name = format!("i{instance}");
    let namespace = site.namespace_of(site.state().instances[instance].service);
    let feed = instance_feed(&site.cluster, site.place, &namespace, &name, &mut site.state().rng);
    let process = Running::new(site, feed.reporter().clone(), instance, slot);
    if process.kind == Kind::Sidecar {
        process.reporter.set_unchecked();
    }
    let feed = if process.reads_once() { feed.with_restart_keys() } else { feed };
    let exit = select(Box::pin(process.follow(feed)), pin!(process.work())).await.factor_first().0;
    process.set_waiting(false);
    process.note(|own| {
        own.lived.end = elapsed();
        own.held.iter_mut().for_each(|held| held.end = held.end.min(elapsed()));
    });
    if exit != Exit::Silence {
        process.reporter.ends(exit == Exit::Goodbye).await;
    }
}

impl Running<'_> {
    fn new(site: &Arc<Site>, reporter: Reporter, instance: usize, slot: usize) -> Running<'_> {
        let mut state = site.state();
        let (kind, number) = (state.instances[instance].kind, state.processes.len());
        let is_job = kind == Kind::Job;
        let is_affected = is_job || (kind == Kind::Server && (slot > 0 || site.fleet.workers == 0));
        let life_ms = match site.fleet.recycles_after {
            _ if is_job => Some(state.rng.random_range(2_000..8_000)),
            Some(time) if slot > 0 => Some(time * state.rng.random_range(800..1_200)),
            _ => None,
        };
        let ends_at = life_ms.map_or(NEVER, |ms| elapsed() + Duration::from_millis(ms));
        let (lived, held, service) = (elapsed()..NEVER, Vec::new(), state.instances[instance].service);
        state.processes.push(Process {
            instance,
            service,
            slot,
            is_affected,
            is_job,
            lived,
            held,
            harmed_at: None,
            served: 0,
        });
        let is_unlucky = state.rng.random();
        Running { site, reporter, number, instance, kind, is_affected, is_unlucky, ends_at, held: Mutex::default() }
    }

    fn held(&self) -> MutexGuard<'_, Option<Held>> {
        self.held.lock().expect("no panic under this lock")
    }

    fn note(&self, change: impl FnOnce(&mut Process)) {
        change(&mut self.site.state().processes[self.number]);
    }

    fn reads_once(&self) -> bool {
        self.site.fleet.restarts.is_some() && self.kind == Kind::Server
    }

    fn set_waiting(&self, waits: bool) {
        let Some(held) = &mut *self.held() else { return };
        let instance = &mut self.site.state().instances[self.instance];
        instance.waiting = instance.waiting + usize::from(waits) - usize::from(held.waits);
        held.waits = waits;
    }

    /// Never returns.
    async fn follow(&self, mut feed: Feed) -> Exit {
        let mut restart_keys = RestartKeys::new(Vec::from_iter(self.reads_once().then(|| "k".to_owned())));
        let mut next = loop {
            match feed.start().await {
                Ok(start) => break Ok(start.update),
                Err(_) => sleep(TICK).await,
            }
        };
        loop {
            if let Ok(update) = next {
                self.receive(&update, &mut restart_keys).await;
            }
            next = feed.next(Duration::ZERO).await;
        }
    }

    async fn receive(&self, update: &Update, restart_keys: &mut RestartKeys) {
        let is_new = update.entries.iter().any(|entry| entry.value == NEW_VALUE);
        // Like `confman run`, it keeps no published value on which it fails at once.
        let fails_at_once = self.site.fleet.effect.is_some_and(|effect| effect.after == 0);
        let is_usable = !(is_new && self.site.fleet.is_direct && fails_at_once);
        if let Some(published) = update.published().filter(|_| is_usable) {
            self.reporter.keep(published).await.expect("only a cache can fail");
        }
        let mark = restart_keys.mark(update, &update.mark_by_effect(|_| self.kind == Kind::Unaffected));
        let held = *self.held();
        if let Some(held) = held.filter(|held| held.is_new == is_new || self.reads_once()) {
            self.set_waiting(held.is_new != is_new);
            return self.reporter.continues(&mark);
        }
        self.reporter.starts(&mark);
        *self.held() = Some(Held { is_new, since: elapsed(), is_judged: false, waits: false });
        self.note(|own| {
            own.held.iter_mut().for_each(|held| held.end = held.end.min(elapsed()));
            own.held.extend(is_new.then(|| elapsed()..NEVER));
        });
    }

    async fn work(&self) -> Exit {
        loop {
            sleep(TICK).await;
            if let Some(exit) = self.tick() {
                return exit;
            }
        }
    }

    fn tick(&self) -> Option<Exit> {
        let fleet = &self.site.fleet;
        if let Some(order) = self.site.state().instances[self.instance].order {
            return Some(order);
        }
        if elapsed() >= self.ends_at {
            return Some(if fleet.recycles_silently && self.kind != Kind::Job { Exit::Silence } else { Exit::Goodbye });
        }
        let held = (*self.held())?;
        let start_time = if self.kind == Kind::Server { fleet.start_time } else { 0 };
        let run_for = (elapsed() - held.since).checked_sub(Duration::from_secs(start_time))?;
        let mut failing = 0;
        match if held.is_new { self.harm(run_for) } else { None } {
            None => {}
            Some(Harm::Rejects) => {
                self.reporter.judges(Err("refused"));
                return None;
            }
            Some(Harm::Crashes) => return Some(Exit::Crash),
            Some(Harm::Vanishes) => return Some(Exit::Silence),
            Some(Harm::Restarts) => self.site.restart(self.instance, Exit::Goodbye),
            Some(Harm::Leaves) => self.site.replace(self.instance),
            Some(Harm::Fails(points)) => failing = 10 * points,
        }
        if !held.is_judged {
            self.reporter.judges(Ok(()));
            *self.held() = Some(Held { is_judged: true, ..held });
        }
        if self.is_affected {
            self.serve(failing);
        }
        None
    }

    /// What the new value does to the process now.
    fn harm(&self, run_for: Duration) -> Option<Harm> {
        let effect = self.site.fleet.effect?;
        let is_victim = match effect.victims {
            Victims::All => true,
            Victims::Some => self.is_unlucky,
            Victims::One => self.site.state().processes.iter().all(|it| it.harmed_at.is_none()),
            Victims::AllButFirst => self.instance > 0,
        };
        if !self.is_affected || !is_victim || run_for < Duration::from_secs(effect.after) {
            return None;
        }
        self.note(|own| own.harmed_at = own.harmed_at.or(Some(elapsed())));
        Some(effect.harm)
    }

    /// Serves the requests of one tick. The value makes so many more of a thousand fail.
    fn serve(&self, of_value: u32) {
        let (fleet, mut state) = (&self.site.fleet, self.site.state());
        let has_burst = elapsed() < state.outage_until.max(state.instances[self.instance].burst_until);
        let of_host = u32::from(self.instance < fleet.sick) * SICK_PER_MILLE + u32::from(has_burst) * BURST_PER_MILLE;
        let failing = fleet.failing_per_mille + of_host + of_value;
        let requests = fleet.requests.div_ceil(TICKS);
        for _ in 0..requests {
            self.reporter.record(state.rng.random_range(0..1_000) >= failing);
        }
        if self.reporter.holds_overlay() && self.reporter.needs_restart().is_empty() {
            state.processes[self.number].served += u64::from(requests);
        }
    }
}
