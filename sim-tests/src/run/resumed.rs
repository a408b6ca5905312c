//! Lists and watches of the old cluster continue at the restored one.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::base::{GroupId, LogId};
use serde_json::Value;

use crate::clients::Scan;
use crate::cluster::Cluster;
use crate::cluster::leaders::{group_now, newest_registry};
use crate::laws::resumed;
use crate::model::{Answered, Credential, Op, Read};
use crate::plain::Plain;
use crate::probes::restored::{highest_floor, insist};
use crate::probes::revision;

/// Of each kind, so many requests are sent again on each side of the backup, in each group.
const EACH_MAX: usize = 3;

/// Where a backup ends in each group. Its response names only the revision of group 0.
struct Ends {
    main: LogId,
    /// The revisions of the audit events of the old cluster that the restored one has.
    kept: BTreeSet<LogId>,
    /// Those that it lacks.
    lost: BTreeSet<LogId>,
}

impl Ends {
    async fn find(old: &Cluster, main: LogId, restored: &[Value]) -> Result<Ends, String> {
        let scan = Scan { cluster: old, node: old.members()[0] };
        let all = if newest_registry(old).groups.is_empty() { Vec::new() } else { scan.audit().await? };
        let restored = BTreeSet::from_iter(restored.iter().filter_map(revision));
        let (kept, lost) = all.iter().filter_map(revision).partition(|it| restored.contains(it));
        Ok(Ends { main, kept, lost })
    }

    /// The last revision that the backup definitely has in the group of a position. `None` if the position is between
    /// that and the first lost event, so that the backup may or may not have it.
    fn of(&self, position: LogId) -> Option<LogId> {
        let group = position.group();
        if group == GroupId::MAIN {
            return Some(self.main);
        }
        let start = LogId::new(group.base_term().0, 0);
        let end = self.kept.iter().copied().rfind(|it| it.group() == group).unwrap_or(start);
        (position <= end || self.lost.range(end..=position).next().is_some()).then_some(end)
    }
}

/// Sends the later pages and the watches with a position again that were closest to the backup. `main` is its
/// revision in group 0, and `events` is the audit log of the restored cluster.
pub(super) async fn resumes(old: &Cluster, onto: &Cluster, main: LogId, events: &[Value]) -> Result<(), String> {
    let ends = Ends::find(old, main, events).await?;
    let uris = BTreeMap::from_iter(old.world().flights.all().into_iter().map(|it| (it.id.clone(), it.uri.clone())));
    let mut sides = BTreeMap::<_, Vec<_>>::new();
    for exchange in old.history().end().0 {
        let (Some(uri), Some((_, response))) = (uris.get(&exchange.id), &exchange.response) else { continue };
        let told = Answered::of(exchange.node.unwrap_or(0), response);
        let request = &exchange.request;
        if told.status != 200 || request.credential != Credential::Admin {
            continue;
        }
        let (position, plain) = match &request.op {
            Op::Read(Read::List { filter, .. }) if request.cursor.is_some() && filter.at.is_none() => {
                (told.body["revision"].as_str().and_then(|text| text.parse().ok()), again(uri, &[]))
            }
            Op::Read(Read::Watch { namespace: Some(namespace), from, .. }) if from.len() == 1 => {
                if ![GroupId::MAIN, group_now(old, namespace)].contains(&from[0].group()) {
                    continue;
                }
                (Some(from[0]), again(uri, &["from", "wait"]).asking("from", from).asking("wait", ["0s"]))
            }
            _ => continue,
        };
        if let Some(position) = position
            && let Some(backup) = ends.of(position)
        {
            let side = (backup, request.cursor.is_some(), position.index > backup.index);
            sides.entry(side).or_default().push((position, plain, told));
        }
    }
    for ((backup, ..), mut requests) in sides {
        requests.sort_by_key(|(position, ..)| position.index.0.abs_diff(backup.index.0));
        for (position, plain, before) in requests.into_iter().take(EACH_MAX) {
            let now = insist(onto, &plain).await?;
            old.world().trace.count("pages and watches resumed after a restore");
            if backup.group() != GroupId::MAIN {
                old.world().trace.count("pages and watches of other groups resumed after a restore");
            }
            let floor = oldest_position(onto, events, &plain);
            resumed::check(backup, floor, position, &before, &now)
                .map_err(|what| format!("GET {}: {what}", plain.path))?;
        }
    }
    Ok(())
}

/// The index up to which a restored cluster with these audit events may refuse to continue a read.
fn oldest_position(onto: &Cluster, events: &[Value], read: &Plain) -> u64 {
    let erasures = events.iter().filter(|event| event["action"] == "config.erase").filter_map(revision);
    let mut breaks: Vec<LogId> = erasures.collect();
    // A split may have separated a namespace from the parents that it had.
    if read.path.contains("effective=true") {
        breaks.extend(newest_registry(onto).groups.values().map(|group| group.birth));
    }
    breaks.iter().map(|at| at.index.0).fold(highest_floor(onto), u64::max)
}

/// A read of the same URI without these parameters, and without what its session has required.
fn again(uri: &str, without: &[&str]) -> Plain {
    let (path, query) = uri.split_once('?').unwrap_or((uri, ""));
    let is_dropped = |name: &str| without.contains(&name) || ["minVersion", "timeout", "hop"].contains(&name);
    let parameters = query.split('&').filter_map(|parameter| parameter.split_once('='));
    let kept = parameters.filter(|(name, _)| !is_dropped(name));
    kept.fold(Plain::get(path), |plain, (name, value)| plain.asking(name, [value]))
}
