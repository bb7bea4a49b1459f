use rstest::rstest;

use super::*;

fn finished(number: usize, moved: i64, mut spec: Value) -> FinishedReplay {
    spec["pipelineRef"] = json!({"name": "orders"});
    spec["justification"] = spec.get("justification").cloned().unwrap_or(json!("the fix is deployed"));
    let summary = json!({
        "result": "Completed", "message": "<".repeat(1_024), "finished": "2027-01-01T00:00:00Z", "matched": moved,
        "replayed": moved, "failed": 0, "skipped": 0, "duplicatesPossible": 0,
    });
    let metadata = json!({"name": "r".repeat(63), "uid": format!("{number:036}")});
    let replay = json!({"metadata": metadata, "spec": spec, "status": {"summary": summary}});
    FinishedReplay::of(&serde_json::from_value(replay).unwrap(), None).unwrap()
}

fn numbers(history: &ReplayHistorySpec) -> Vec<usize> {
    history.replays.iter().map(|replay| replay.uid.parse().unwrap()).collect()
}

#[test]
fn requests_that_move_nothing_do_not_displace_a_discard() {
    let mut history = ReplayHistorySpec::default();
    assert!(history.add(finished(0, 5, json!({"to": {"discard": {}}}))));
    (1..=300).for_each(|number| assert!(history.add(finished(number, 0, json!({})))));
    assert_eq!(numbers(&history), Vec::from_iter([0].into_iter().chain(201..=300)));
    assert!(!history.add(finished(300, 0, json!({}))), "a replay is recorded once");
}

#[test]
fn end_replaces_the_start_and_is_never_replaced() {
    let end = finished(1, 5, json!({}));
    let start =
        FinishedReplay { finished: None, result: None, moved: None, selected: Some(7), ..end.clone() };
    let mut history = ReplayHistorySpec::default();
    let changes = [&start, &start, &end, &start].map(|entry| history.add(entry.clone()));
    assert_eq!((changes, history.replays), ([true, false, true, false], vec![end]));
    assert_eq!(start.removed(), 7, "all selected messages may have moved");
}

#[test]
fn dropped_replay_does_not_return() {
    let old = FinishedReplay { finished: Some(Time(Timestamp::UNIX_EPOCH)), ..finished(0, 0, json!({})) };
    let mut history = ReplayHistorySpec {
        replays: (1..=100).map(|number| finished(number, 0, json!({}))).collect(),
        ..Default::default()
    };
    assert!(!history.add(old));
    assert_eq!(numbers(&history), Vec::from_iter(1..=100));
}

#[test]
fn last_hundred_of_the_largest_replays_fit() {
    let long = |length| "&".repeat(length);
    let spec = json!({
        "justification": long(1_024), "requestedBy": long(253),
        "from": {"queue": {"name": "f".repeat(255)}},
        "to": {"exchange": {"name": "e".repeat(255), "routingKey": "k".repeat(255)}},
        "select": {"messageIds": vec![long(255); 50], "routingKeys": vec!["k".repeat(250); 7]},
    });
    let mut largest = finished(0, 1, spec);
    largest.approved_by.clone_from(&largest.requested_by);
    largest.cancelled_by.clone_from(&largest.requested_by);
    assert_eq!(largest.select.as_ref().unwrap()["messageIds"], 50);
    assert!(KEPT_REPLAYS * stored_size(&json!(largest)) <= MAX_BYTES);

    let mut history =
        ReplayHistorySpec { replays: vec![largest.clone(); KEPT_REPLAYS], ..Default::default() };
    let unmoved = FinishedReplay { moved: Some(0), ..largest };
    history.replays.extend(vec![unmoved.clone(); KEPT_REPLAYS]);
    history.add(FinishedReplay { uid: "1".to_owned(), ..unmoved });
    assert!(history.replays.len() >= KEPT_REPLAYS && stored_size(&json!(history.replays)) <= MAX_BYTES + 200);
}

#[rstest]
#[case(
    r#"body.email == "ann@example.com" && body.items[0].id > 4711"#,
    "body.email == … && body.items[0].id > …"
)]
#[case(r#"bodyType("/currency") == "missing""#, r#"bodyType("/currency") == "missing""#)]
#[case(
    r#""tenant" in headers && headers["tenant"] in ["a", 'b']"#,
    r#""tenant" in headers && headers["tenant"] in […, …]"#
)]
#[case(r#"body.contains(r"a\") || body.contains("""b"c""")"#, "body.contains(…) || body.contains(…)")]
#[case(r#"properties.appId == "shop""#, r#"properties.appId == "shop""#)]
#[case(
    r#"body.user in["ann"] && body.users["ann"] == body["to-user"]"#,
    r#"body.user in[…] && body.users[…] == body["to-user"]"#
)]
#[case("has(body.iban) // for ann", "has(body.iban) …")]
#[case("body.email == 'ann", "…")]
fn expression_is_recorded_without_the_values_of_bodies_and_headers(
    #[case] source: &str,
    #[case] recorded: &str,
) {
    let replay = finished(0, 1, json!({"select": {"expression": source}}));
    assert_eq!(replay.select, Some(json!({"expression": recorded})));
}

#[test]
fn only_listed_headers_keep_their_values_and_an_edit_keeps_none() {
    let select =
        serde_json::from_value(json!({"headers": {"tenant": "42", "email": "ann@example.com"}})).unwrap();
    let recorded = recorded_selection::of(&select, &["tenant".to_owned()]);
    assert_eq!(recorded, json!({"headers": {"tenant": "42", "email": "…"}}));
    let edit = finished(
        0,
        1,
        json!({"to": {"edited": {"patch": r#"[{"op":"add","path":"/iban","value":"DE02"}]"#}}}),
    );
    assert!(edit.is_edit && !json!(edit).to_string().contains("DE02"));
}
