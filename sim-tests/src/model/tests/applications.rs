use super::*;

#[test]
fn an_application_holds_states_in_their_order() {
    let model = Run::new().judged().unwrap();
    let follows = Followed { namespace: "n", prefix: "", is_effective: true, is_typed: true, resolves: false };
    let judge = |held: &[(u64, &str)]| {
        let values = held.iter().map(|(at, value)| (Duration::from_secs(*at), json!({ "k": value }))).collect();
        model.judge_life(&Life { name: "it".to_owned(), instance: None, follows, values }).map_err(|(_, what)| what)
    };
    judge(&[(5, "a"), (6, "b"), (7, "b")]).unwrap();
    assert!(judge(&[(5, "b"), (6, "a")]).unwrap_err().contains("at index 5, after that at 7"));
    assert!(judge(&[(5, "c")]).unwrap_err().contains("never was"));
    assert!(judge(&[(1, "b")]).is_err(), "nobody has written that yet");
}
