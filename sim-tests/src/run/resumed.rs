//! Lists and watches of the old cluster continue at the restored one.

use std::collections::BTreeMap;

use confman::base::{GroupId, LogId};

use crate::cluster::Cluster;
use crate::laws::resumed;
use crate::model::{Answered, Credential, Op, Read};
use crate::plain::Plain;
use crate::probes::restored::insist;

/// Of each kind, so many requests are sent again on each side of the backup.
const EACH_MAX: usize = 3;

/// Sends the later pages and the watches with a position again that were closest to the backup in group 0.
pub(super) async fn resumes(old: &Cluster, onto: &Cluster, backup: LogId) -> Result<(), String> {
    let uris = BTreeMap::from_iter(old.world().flights.all().into_iter().map(|it| (it.id.clone(), it.uri.clone())));
    let mut sides = BTreeMap::<_, Vec<_>>::new();
    for exchange in old.history().end().0 {
        let (Some(uri), Some((_, response))) = (uris.get(&exchange.id), &exchange.response) else { continue };
        let told = Answered::of(exchange.node.unwrap_or(0), response);
        let request = &exchange.request;
        let (position, plain) = match &request.op {
            Op::Read(Read::List { filter, .. }) if request.cursor.is_some() && filter.at.is_none() => {
                (told.body["revision"].as_str().and_then(|text| text.parse().ok()), again(uri, &[]))
            }
            Op::Read(Read::Watch { namespace: Some(_), from, .. }) if from.len() == 1 => {
                (Some(from[0]), again(uri, &["from", "wait"]).asking("from", from).asking("wait", ["0s"]))
            }
            _ => continue,
        };
        let is_usable = told.status == 200 && request.credential == Credential::Admin;
        if let Some(position) = position.filter(|it: &LogId| is_usable && it.group() == GroupId::MAIN) {
            let side = (request.cursor.is_some(), position.index > backup.index);
            sides.entry(side).or_default().push((position, plain, told));
        }
    }
    for mut requests in sides.into_values() {
        requests.sort_by_key(|(position, ..)| position.index.0.abs_diff(backup.index.0));
        for (position, plain, before) in requests.into_iter().take(EACH_MAX) {
            let now = insist(onto, &plain).await?;
            old.world().trace.count("pages and watches resumed after a restore");
            resumed::check(backup, position, &before, &now).map_err(|what| format!("GET {}: {what}", plain.path))?;
        }
    }
    Ok(())
}

/// A read of the same URI without these parameters, and without what its session has required.
fn again(uri: &str, without: &[&str]) -> Plain {
    let (path, query) = uri.split_once('?').unwrap_or((uri, ""));
    let is_dropped = |name: &str| without.contains(&name) || ["minVersion", "timeout", "hop"].contains(&name);
    let parameters = query.split('&').filter_map(|parameter| parameter.split_once('='));
    let kept = parameters.filter(|(name, _)| !is_dropped(name));
    kept.fold(Plain::get(path), |plain, (name, value)| plain.asking(name, [value]))
}
