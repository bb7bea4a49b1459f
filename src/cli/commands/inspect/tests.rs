use std::collections::HashMap;

use jiff::Timestamp;
use redrive_brokers::interface::MessageVisitor as _;
use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_replay::inspection::coverage::{CoverageGap, ReadCoverage};
use serde_json::{Value, json};

use super::*;
use crate::actions::read::inspect::InspectionCounter;
use crate::cli::render::suggested_command::SuggestedCommand;

fn message(headers: &[(&str, &str)], body: &Value) -> Message {
    let mut message = Message { body: body.to_string().into_bytes(), ..Message::default() };
    message.properties.headers =
        Some(headers.iter().map(|&(name, value)| (name.to_owned(), value.into())).collect());
    message
}

/// Ten orders without an error. The first lacks its currency.
fn orders() -> Vec<Message> {
    let headers = [("version", "4.2\u{202e}"), ("token", "secret"), ("b3", "1d2c3b4a59687706-1")];
    let order = |id| if id == 4711 { json!({"id": id}) } else { json!({"id": id, "currency": "EUR"}) };
    (4711..4721).map(|id| message(&headers, &order(id))).collect()
}

/// The short output, which must fit one screen, and the JSON form, for a pipeline that shows the header `version`.
fn output(messages: Vec<Message>, allows_bodies: bool, search: Option<&str>) -> (String, Value) {
    output_with_coverage(messages, allows_bodies, search, ReadCoverage::Complete)
}

fn output_with_coverage(
    messages: Vec<Message>,
    allows_bodies: bool,
    search: Option<&str>,
    coverage: ReadCoverage,
) -> (String, Value) {
    let queue = ReadableQueue::without_pipeline("/".to_owned(), "dead".to_owned());
    let spec = json!({"broker": {"secretRef": {"name": "rabbit"}}, "source": {"queue": {"name": "orders"}}});
    let pipeline =
        Some(redrive_resources::RetryPipeline::new("orders", serde_json::from_value(spec).unwrap()).into());
    let queue = ReadableQueue { headers: Some(vec!["version".to_owned()]), pipeline, allows_bodies, ..queue };
    let request = InspectRequest {
        samples: search.map_or(0, |_| 5),
        search: search.map(|text| TextSearch::new(text).unwrap()),
        trace_url: "https://traces/{traceId}".parse().ok(),
        ..InspectRequest::default()
    };
    let mut counter = InspectionCounter::new(&queue, request, Timestamp::UNIX_EPOCH);
    messages.into_iter().for_each(|message| counter.visit(message));
    let mut report = counter.into_report(coverage);
    let commands = InspectCommands {
        client: SuggestedCommand::new(&["client"]),
        replay: SuggestedCommand::new(&["replay", "orders"]),
        filters: Vec::from_iter(search.map(|text| ("--search", text.to_owned()))),
        is_whole_word: false,
        variant: None,
        has_pipeline: true,
        recovery_note: None,
        work_queue: None,
        without_queue: HashMap::new(),
        unroutable: HashMap::new(),
        without_target: Default::default(),
        superseded: report.superseded.clone(),
        groups: Default::default(),
    };
    let text = describe(&mut report, None, &commands, true);
    assert!(text.lines().count() <= 28 && text.lines().all(|line| line.chars().count() <= 100), "{text}");
    assert!(!json!(report).to_string().contains('\u{202e}'), "{report:?}");
    (text, json!(report))
}

#[test]
fn cause_shows_traits_headers_and_trace_as_far_as_the_pipeline_permits() {
    let (text, _) = output(orders(), true, None);
    for wanted in [
        "1 lacks currency",
        r#"--expression 'bodyType("/currency") == "missing"'"#,
        "10  version = 4.2\\u{202e}",
        "https://traces/1d2c3b4a59687706",
        "replayPolicy.visibleHeaders): b3, token",
    ] {
        assert!(text.contains(wanted), "{wanted}: {text}");
    }
    let (text, report) = output(orders(), false, None);
    assert!(text.contains("replayPolicy.allowBody"), "{text}");
    assert!(["currency", "secret"].iter().all(|hidden| !report.to_string().contains(hidden)), "{report}");
}

#[test]
fn many_variants_fit_one_screen_and_the_command_selects_only_the_first() {
    let failed = |number: usize| {
        let error_type = format!("Error{}", "X".repeat(number % 8));
        let text = format!("({}, 'the query has failed')", 1200 + number % 5);
        message(
            &[("x-error-type", &error_type), ("x-error-message", &text), ("version", &text.repeat(9))],
            &json!({}),
        )
    };
    let (text, report) = output((0..80).map(failed).collect(), true, None);
    let variant = report["causes"][0]["variants"][0]["id"].as_str().unwrap();
    assert!(
        text.contains(&format!("variants  {variant}  2  ")) && text.contains("2 more with other variants"),
        "{text}"
    );
    assert!(text.ends_with(&format!("--cause {variant} -j REASON\n")), "{text}");
}

#[test]
fn only_a_search_that_finds_nothing_else_offers_to_replay_kept_originals() {
    let original = message(&[("x-redrive-superseded", "true")], &json!({"id": 4711}));
    let flag = "--header 'x-redrive-superseded=true'";
    let (text, _) = output(vec![original.clone()], true, None);
    assert!(text.contains("1 kept original") && !text.contains("redrive replay"), "{text}");
    let (text, _) = output(vec![original.clone()], true, Some("4711"));
    assert!(text.contains(flag) && text.contains("To replay it nevertheless:"), "{text}");
    for search in [None, Some("4711")] {
        let (text, _) = output(vec![original.clone(), message(&[], &json!({"id": 4711}))], true, search);
        assert!(!text.contains(flag) && text.contains("1 kept original"), "{text}");
    }
}

#[test]
fn similar_causes_share_a_row_and_stay_separate_in_json() {
    let failed = |name| {
        let text = format!("no price list for the customer {name} in this region");
        message(&[("x-error-type", "LookupError"), ("x-error-message", &text)], &json!({}))
    };
    let names = ["acme-north", "blue-fox", "cedar-inn", "dune-labs", "elm-foods", "fern-co"];
    let (text, report) = output(names.map(failed).into(), true, None);
    assert!(text.contains("6 causes    6 (100%)") && report["similarCauses"][0]["count"] == 6, "{text}");
    assert!((0..6).all(|index| text.contains(report["causes"][index]["id"].as_str().unwrap())), "{text}");
}

#[test]
fn search_suggests_fingerprints_only_if_it_lists_all_matches() {
    let (text, report) = output(orders(), true, Some("4711"));
    let fingerprint = Fingerprint::of(&orders()[0]);
    assert_eq!(report["oldest"][0]["match"]["field"], "body");
    assert!(
        text.ends_with(&format!("orders --fingerprint {fingerprint} --to discard -j REASON\n")),
        "{text}"
    );
    let (text, _) = output(orders(), true, Some("eur"));
    assert!(
        text.contains("4 more") && text.ends_with("orders --search eur --to discard -j REASON\n"),
        "{text}"
    );
}

#[test]
fn report_and_search_name_held_messages_and_do_not_advise_the_scan_limit() {
    for search in [None, Some("4711")] {
        let coverage = ReadCoverage::Partial(vec![CoverageGap::Held(40)]);
        let (text, report) = output_with_coverage(orders(), true, search, coverage);
        assert!(text.contains("40 messages were not read, because another client holds"), "{text}");
        assert!(!text.contains("--scan-limit"), "{text}");
        assert_eq!(report["coverage"], "partial");
    }
}

#[test]
fn search_finds_nothing_in_hidden_parts_and_names_the_setting() {
    for (text, setting) in [("4711", "allowBody"), ("secret", "visibleHeaders")] {
        let search = &output(orders(), false, Some(text)).1["search"];
        assert!(search["matches"] == 0 && search["notSearched"].to_string().contains(setting), "{search}");
    }
}

#[test]
fn unknown_failure_headers_are_suggested_without_their_values() {
    let headers = ["lastError", "failed-queue", "x-retry-count", "x-redrive-skipped-retries"]
        .map(|name| (name, "secret"));
    let (text, report) = output(vec![message(&headers, &json!({}))], false, None);
    assert!(
        text.contains(
            "spec:\n  frameworkHeaders:\n    errorMessage: lastError\n    workQueue: failed-queue\n\n"
        ),
        "{text}"
    );
    assert!(!report.to_string().contains("secret"), "{report}");
}

#[test]
fn known_framework_gets_no_suggestion_and_shows_its_message_type() {
    let headers = [("MT-Fault-Message", "no stock"), ("MT-Fault-MessageType", "Shop.Order")];
    let text = output(vec![message(&headers, &json!({}))], false, None).0;
    assert!(
        text.contains("MT-Fault-MessageType = Shop.Order") && !text.contains("frameworkHeaders"),
        "{text}"
    );
}
