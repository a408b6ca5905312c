use std::time::Duration;

use super::*;
use crate::keys::config;

const ROW: &str = "a";

fn row() -> Bytes {
    config::key(GROUP, &namespace("n"), &key(ROW))
}

#[tokio::test(start_paused = true)]
async fn a_valid_store_raises_no_alarm() {
    let host = fake::host();
    let apply = applied(&host, "a=1; b=1; a=2; del b", 1).await;
    tokio::time::sleep(Duration::from_secs(600)).await;
    assert_eq!(apply.status().alarm, None);
}

#[tokio::test(start_paused = true)]
async fn a_damaged_row_raises_an_alarm_until_the_next_start() {
    for value in [None, Some(Bytes::from_static(b"rot"))] {
        let host = fake::host();
        let apply = applied(&host, "a=1; b=1", 1).await;
        tamper(&host, "state-0-1", row(), value);
        tokio::time::sleep(Duration::from_secs(30)).await;
        let alarm = apply.status().alarm.unwrap();
        assert!(alarm.contains("at 1:2") && alarm.contains("Restart the node"), "{alarm}");
        let more = log("a=1; b=1; c=1").split_off(3);
        apply.apply_batch(more).await.unwrap();
        assert!(apply.status().alarm.is_some(), "the alarm remains");
        drop(apply);
        let host = host.kill();
        let apply = start(&host).await;
        assert_eq!(apply.status(), ApplyStatus::default());
    }
}

#[tokio::test(start_paused = true)]
async fn the_scrub_continues_with_a_new_store_and_ends_with_the_actor() {
    let host = fake::host();
    let apply = applied(&host, "a=1", 1).await;
    apply.start_over("test").await.unwrap();
    apply_all(&apply, &log("a=1; b=1"), 1).await;
    tokio::time::sleep(Duration::from_secs(200)).await;
    assert_eq!(apply.status().alarm, None);
    tamper(&host, "state-0-2", row(), None);
    tokio::time::sleep(Duration::from_secs(200)).await;
    assert!(apply.status().alarm.is_some());
    let mut status = apply.subscribe();
    drop(apply);
    status.mark_unchanged();
    assert!(status.changed().await.is_err(), "the scrub's handle does not keep the actor alive");
}

#[tokio::test(start_paused = true)]
async fn no_snapshot_is_built_from_damaged_rows() {
    let host = fake::host();
    let apply = applied(&host, "a=1; b=1", 1).await;
    let (parts, view, range) = apply.snapshot_view().unwrap();
    assert_eq!(view.scan(&range, usize::MAX, confman_core::host::Direction::Forward).unwrap(), rows(&apply));
    assert_eq!(parts.damage.get(), None);
    drop((parts, view));

    tamper(&host, "state-0-1", row(), Some(Bytes::from_static(b"rot")));
    let (parts, view, range) = apply.snapshot_view().unwrap();
    assert!(view.scan(&range, usize::MAX, confman_core::host::Direction::Forward).is_err());
    let what = parts.damage.get().unwrap().clone();
    apply.report_damage(parts.store, what).await;
    let alarmed = apply.status().alarm.unwrap();
    assert!(alarmed.contains("state hash") && alarmed.contains("Restart the node"), "{alarmed}");
}

#[tokio::test(start_paused = true)]
async fn a_pass_includes_concurrent_writes_and_keeps_no_old_rows() {
    let host = fake::host();
    let many: Vec<String> = (0..400).map(|n| format!("k{n}=1")).collect();
    let apply = applied(&host, &many.join("; "), 99).await;
    let more: Vec<String> = (0..40).map(|n| format!("k{}={n}; del k{}; a{n}=1", n * 7 % 400, n * 3 % 400)).collect();
    let entries = log(&[many.join("; "), more.join("; ")].join("; ")).split_off(401);
    // The first pass begins now. It takes about fifteen steps.
    tokio::time::sleep(Duration::from_secs(5)).await;
    for entries in entries.chunks(3) {
        apply.apply_batch(entries.to_vec()).await.unwrap();
        // The time of one step.
        tokio::time::sleep(Duration::from_millis(50)).await;
        assert!(host.stores.old_states("state-0-1") <= 1);
    }
    tokio::time::sleep(Duration::from_secs(100)).await;
    assert_eq!(apply.status().alarm, None);
}
