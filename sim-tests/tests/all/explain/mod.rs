//! Opens the page of a run in a browser, and compares it with the trace.

mod browser;
mod made_up;

use std::path::Path;

use made_up::MadeUp;
use rand::RngExt;
use serde_json::{Value, json};
use sim_tests::explain::explain;
use sim_tests::seed::stream;

use crate::skip::skip;

/// Writes the page of a trace, and checks it in a browser. `None` if no browser is installed.
fn look(name: &str, trace: &str) -> Option<Value> {
    let Some(browser) = browser::find() else {
        skip("a run's page in a browser: Chromium is not installed");
        return None;
    };
    let page = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("{name}-{}.html", std::process::id()));
    let mut html = Vec::new();
    explain(trace.as_bytes(), &mut html).unwrap();
    let counter = format!("<script>{}</script><script>", include_str!("../../../../src/console/tests/count-work.mjs"));
    let html = String::from_utf8(html).unwrap().replacen("<script>", &counter, 1);
    std::fs::write(&page, html).unwrap();
    let seen = browser::look(&browser, &page);
    assert_eq!(seen["errors"], json!([]), "{seen:#}");
    std::fs::remove_file(&page).unwrap();
    Some(seen)
}

fn made_up(events: u64, nodes: u64, clients: u64) -> MadeUp {
    let mut rng = stream(1, "explain");
    made_up::trace(events, nodes, clients, &mut |below| rng.random_range(0..below.max(1)))
}

/// Checks that apply to every page.
fn shows(seen: &Value, made: &MadeUp) {
    for (what, put_in) in [
        ("events", made.events),
        ("messages", made.sent),
        ("lost", made.lost),
        ("doubled", made.doubled),
        ("faults", made.faults),
        ("operations", made.asked),
        ("violations", 1),
        ("onlyLost", made.lost),
        ("searched", 1),
    ] {
        assert_eq!(seen[what], json!(put_in), "{what} of {seen:#}");
    }
    assert_eq!(seen["all"], json!({ "events": made.events, "messages": made.sent }), "after letting go of all filters");
    assert_eq!(seen["withoutHeartbeats"]["messages"], json!(made.sent - made.beats));
    assert_eq!(seen["withoutFirstLane"]["messages"], json!(made.sent - made.of_first));
}

#[test]
fn a_page_tells_the_story_and_filters_it() {
    let made = made_up(6_000, 3, 3);
    let Some(seen) = look("story", &made.lines) else { return };
    shows(&seen, &made);
    let broken: Value = made.lines.lines().rev().nth(1).map(|line| serde_json::from_str(line).unwrap()).unwrap();
    let (law, expected) = (broken["law"].as_str().unwrap(), broken["expected"].as_str().unwrap());
    assert!(seen["headline"].as_str().unwrap().contains(law) && seen["headline"].as_str().unwrap().contains("Seed 42"));
    assert!(seen["law"].as_str().unwrap().contains(expected));
    assert!(seen["violationStep"].as_str().unwrap().contains(law), "the steps end with the violation");
    assert_eq!(seen["violationInView"], json!(true));
    assert!(seen["firstArrows"].as_u64().unwrap() > 2 && seen["firstPixels"].as_u64().unwrap() > 50, "{seen:#}");

    // The filtered view contains the events of the violation and all their causes, but little else.
    let (led, about) = (seen["led"]["events"].as_u64().unwrap(), broken["about"].as_array().unwrap().len() as u64);
    assert!(led > about + 1 && led < made.events / 10, "{seen:#}");
    assert_eq!((&seen["ledIsClosed"], &seen["ledRows"]), (&json!(true), &json!(led.min(60))));
    assert!(seen["steps"].as_u64().unwrap() > 3);

    // The search finds the sentences of the steps, and says if it finds nothing.
    assert_eq!((&seen["notFound"], &seen["matchesOfNothing"]), (&json!([]), &json!("no matches")));

    // The search finds the violation, the panel shows it as in the trace, and a click selects its cause.
    assert_eq!(seen["chosen"], broken["n"]);
    let shown: Value = serde_json::from_str(seen["chosenText"].as_str().unwrap()).unwrap();
    assert_eq!(shown, broken);
    assert_eq!(seen["causeOfChosen"], broken["about"][0]);
}

/// A run in which node 1 responds to the fourth write without asking another node, and then grants a vote after a
/// failed sync.
fn two_bugs() -> String {
    let mut events = vec![
        r#""kind":"run","format":2,"schedule":{"seed":1,"nodes":2}"#.to_owned(),
        r#""kind":"fault","fault":1,"what":"failed sync","nodes":["n1"]"#.to_owned(),
        r#""node":1,"kind":"rename","detail":"log/1.seg.tmp to log/1.seg""#.to_owned(),
    ];
    for op in 1..=4 {
        let (ask, msg) = (events.len(), 10 * op);
        let (sent, received) = (ask + 1, ask + 2);
        events.push(format!(r#""client":1,"kind":"ask","op":"c1-{op}","to":"n1","what":"set","detail":"set a/b""#));
        events.push(format!(r#""client":1,"kind":"send","cause":{ask},"to":"n1","msg":{msg},"what":"PUT""#));
        events.push(format!(r#""node":1,"kind":"receive","cause":{sent},"from":"c1","msg":{msg}"#));
        if op < 4 {
            let (forward, what) = (msg + 1, "forward");
            events.push(format!(
                r#""node":1,"kind":"send","cause":{received},"to":"n2","msg":{forward},"what":"{what}""#
            ));
        }
        let (answer, msg) = (events.len(), msg + 2);
        events.push(format!(r#""node":1,"kind":"send","cause":{received},"to":"c1","msg":{msg},"what":"200""#));
        events.push(format!(r#""client":1,"kind":"receive","cause":{answer},"from":"n1","msg":{msg}"#));
        let told = answer + 1;
        events.push(format!(r#""client":1,"kind":"told","cause":{told},"op":"c1-{op}","from":"n1","outcome":"set""#));
    }
    let vote = events.len();
    let seen = r#""seen":"c1-4 at 1:5, and Some(Ballot { term: 1 })""#;
    let [received, written, sync, synced, answer] = [1, 2, 3, 4, 5].map(|after| vote + after);
    events.extend([
        r#""node":2,"kind":"send","to":"n1","msg":100,"what":"vote","says":"term 2""#.to_owned(),
        format!(r#""node":1,"kind":"receive","cause":{vote},"from":"n2","msg":100"#),
        format!(r#""node":1,"kind":"write","cause":{received},"detail":"log/1.seg.tmp 0 +46 ab""#),
        format!(r#""node":1,"kind":"sync","cause":{written},"detail":"log/1.seg.tmp""#),
        format!(r#""node":1,"kind":"synced","cause":{sync},"io":{sync},"ok":false"#),
        format!(r#""node":1,"kind":"send","cause":{synced},"to":"n2","msg":101,"what":"vote","says":"granted""#),
        format!(r#""kind":"violation","law":"two laws","about":[{answer}],"expected":"This must hold.",{seen}"#),
    ]);
    let line = |(n, event): (usize, String)| format!("{{\"n\":{n},\"t\":0.{n:03},{event}}}\n");
    events.into_iter().enumerate().map(line).collect()
}

#[test]
fn the_steps_show_what_failed_and_what_is_missing() {
    let Some(seen) = look("bugs", &two_bugs()) else { return };
    for (part, texts) in [
        ("law", &["This must hold.", "c1-4 at 1:5, and ballot (term 1)", "term 1, index 5"][..]),
        ("faultTexts", &["failed sync on n1", "the sync of log/1.seg FAILS"]),
        (
            "stepTexts",
            &[
                "Request c1-4",
                "n1 answered at once: it asked no other node",
                "3 of 3 other writes needed that",
                "fault: failed sync on n1",
                "n1 writes log/1.seg: 46 bytes",
                "the sync of log/1.seg FAILS",
                "n1 sends n2 vote: granted",
            ],
        ),
    ] {
        let shown = seen[part].as_str().unwrap();
        for text in texts {
            assert!(shown.contains(text), "{text:?} in {part}: {shown}");
        }
    }
}

#[test]
fn the_steps_begin_with_what_went_wrong_long_before() {
    let events = [
        r#""kind":"run","format":2,"schedule":{"seed":1,"nodes":2}"#,
        r#""client":1,"kind":"ask","op":"c1-1","to":"n1","what":"set","detail":"set a/b""#,
        r#""node":1,"kind":"write","detail":"log/1.seg 0 +46 ab""#,
        r#""node":1,"kind":"write","detail":"log/2.seg 0 +12 ab""#,
        r#""node":1,"kind":"sync","detail":"log/2.seg""#,
        r#""node":1,"kind":"write","detail":"log/2.seg 12 +13 ab""#,
        r#""kind":"power-loss","nodes":["n1"]"#,
        r#""kind":"violation","law":"a law","about":[],"seen":"node 1 lacks an entry""#,
        r#""kind":"difference","detail":"\n  the first difference is at 1:5\n  the entries:\n    1:5 PUT a/b (c1-1)""#,
    ];
    let line = |(n, event): (usize, &&str)| format!("{{\"n\":{n},\"t\":{n}.0,{event}}}\n");
    let Some(seen) = look("origins", &events.iter().enumerate().map(line).collect::<String>()) else { return };
    let steps = seen["stepTexts"].as_str().unwrap();
    for text in ["the first difference is at 1:5", "1:5 PUT a/b", "and not log/1.seg, before its power loss"] {
        assert!(steps.contains(text), "{text}: {steps}");
    }
    assert!(!steps.contains("not log/2.seg"), "{steps}");
}

#[test]
fn a_hundred_thousand_events_are_drawn_with_bounded_work() {
    let made = made_up(100_000, 5, 8);
    let Some(seen) = look("big", &made.lines) else { return };
    shows(&seen, &made);
    assert!(made.doubled > 0 && made.lost > 0 && made.faults > 0, "the made-up run has all that is counted");
    let count = |what: &str| seen[what].as_u64().unwrap();
    assert!((1..made.events).contains(&count("canvasCallsMax")), "a drawing has less than a call per event: {seen:#}");
    assert!((1..made.events / 5).contains(&count("elementsCreated")), "few events become elements: {seen:#}");
    assert!((1..made.events * 200).contains(&count("itemsVisited")), "no event is compared with all others: {seen:#}");
    assert!(seen["fitSummed"].as_u64().unwrap() > made.sent / 2, "the whole run is summed up");
    assert!(seen["fitArrows"].as_u64().unwrap() < 5_000, "and its arrows are few enough to be drawn");
}

#[test]
fn a_run_in_which_all_laws_held_and_one_that_was_stopped_have_their_pages() {
    let made = made_up(1_000, 3, 2);
    let lines: Vec<&str> = made.lines.lines().collect();
    let held = lines[..lines.len() - 2].join("\n");
    let Some(seen) = look("held", &held) else { return };
    assert_eq!((&seen["violations"], &seen["violationInView"]), (&json!(0), &Value::Null));
    let Some(seen) = look("stopped", &held[..held.len() - 9]) else { return };
    assert_eq!(seen["events"], json!(lines.len() - 3));
}

#[test]
fn the_story_of_a_wrong_response_begins_with_its_causes() {
    let causes = [
        r"\n  the rules in force:\n    1:3 removes the history",
        r"\n  related requests:\n    the same idempotency key (c1-1)",
        r"\n  the writes that it depends on:\n    1:4 config.set a/-/k (c1-2)",
    ];
    let trace = two_bugs().replace("term: 1 })", &format!("term: 1 }}){}", causes.concat()));
    let Some(seen) = look("causes", &trace) else { return };
    let mut steps = seen["stepTexts"].as_str().unwrap();
    assert!(!steps.contains("Request c1-4") && !seen["law"].as_str().unwrap().contains("in force"), "{seen}");
    for text in
        ["The rules in force", "1:3 removes", "Related requests", "(c1-1)", "Its way", "The writes", "1:4 config"]
    {
        steps = steps.split_once(text).unwrap_or_else(|| panic!("{text}: {steps}")).1;
    }
}
