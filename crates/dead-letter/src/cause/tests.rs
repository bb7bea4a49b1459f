//! Variants, their counts and selection, and rows of similar causes.

use rstest::rstest;

use super::*;
use crate::failure::FailureContext;
use crate::framework::FrameworkTable;
use crate::message::{HeaderValue, Properties};
use crate::pipeline_queues::PipelineQueues;

fn failed(text: &str, trace: &str) -> Message {
    let headers = [("x-error-type", "Failed"), ("x-error-message", text), ("x-error-stack", trace)];
    let headers = Some(headers.into_iter().map(|(name, value)| (name.to_owned(), value.into())).collect());
    Message { properties: Properties { headers, ..Properties::default() }, ..Message::default() }
}

#[rstest]
#[case::retried(&[("orders.retry.0", "expired", 130), ("orders", "rejected", 100)], 100)]
#[case::retried_by_a_copy(&[("orders.retry.0", "expired", 130)], 130)]
#[case::delayed_before_its_first_attempt(&[("orders", "rejected", 100), ("later", "expired", 40)], 100)]
#[case::headers_of_an_earlier_message(&[("orders", "rejected", 100), ("carts", "rejected", 40)], 100)]
#[case::not_retried(&[], 900)]
fn cause_is_first_seen_at_its_first_own_failure(#[case] deaths: &[(&str, &str, u64)], #[case] first: u64) {
    const START: u64 = 1_800_000_000;
    let to_entry = |(queue, reason, time): &(&str, &str, u64)| {
        let time = HeaderValue::Timestamp(START + time);
        let fields = [("queue", (*queue).into()), ("reason", (*reason).into()), ("time", time)];
        HeaderValue::Table(fields.map(|(name, value)| (name.to_owned(), value)).into())
    };
    let mut message = failed("'currency'", "");
    message.properties.headers.as_mut().unwrap().extend([
        ("x-death".to_owned(), HeaderValue::Array(deaths.iter().map(to_entry).collect())),
        ("x-error-time".to_owned(), HeaderValue::Timestamp(START + 900)),
    ]);
    let queues = PipelineQueues {
        work_queue: Some("orders".to_owned()),
        retry_queues: vec!["orders.retry.0".to_owned()],
        ..PipelineQueues::default()
    };
    let mut statistics = CauseStatistics::default();
    statistics.add(CauseValues::read(&message, FailureContext::built_in(&queues)), &[]);
    let summary = statistics.largest(1, &[]).0.remove(0);
    assert_eq!(summary.times, Some((START + first, START + 900)));
    assert_eq!(statistics.dead_letter_times(&[summary.id]), Some((START + 900, START + 900)));
}

fn variant(message: &Message) -> CauseVariant {
    CauseVariant::read(
        message,
        &Cause::read(message, FailureContext::built_in(&PipelineQueues::default())),
        FrameworkTable::BUILT_IN,
    )
}

fn groups(texts: impl IntoIterator<Item = String>) -> Vec<CauseGroup> {
    let mut statistics = CauseStatistics::default();
    for message in texts.into_iter().map(|text| failed(&text, "")) {
        statistics.add(
            CauseValues::read(&message, FailureContext::built_in(&PipelineQueues::default()))
                .with_variant(&message, FrameworkTable::BUILT_IN),
            &[],
        );
    }
    statistics.groups(&[])
}

/// Each case has its id and label, the error message, and the stack trace if it has one.
const CASES: &str = include_str!("../../../../tests/golden/variants.txt");

#[test]
fn ids_and_labels_are_pinned_and_do_not_depend_on_data() {
    for case in CASES.split("=== ").skip(1) {
        for (number, name, slug) in
            [("17", "Ann Okafor", "red-fox"), ("90210", "Li Wei Chen", "old-oak-tree")]
        {
            let case = case.replace("NUMBER", number).replace("NAME", name).replace("SLUG", slug);
            let lines: Vec<_> = case.splitn(3, '\n').collect();
            let found = variant(&failed(lines[1], lines[2]));
            assert_eq!(format!("{} {}", &found.id[ID_LENGTH + 1..], found.label()), lines[0], "{case}");
        }
    }
}

#[rstest]
#[case("MT-Fault-ExceptionType", "MT-Fault-StackTrace")]
#[case("NServiceBus.ExceptionInfo.ExceptionType", "NServiceBus.ExceptionInfo.StackTrace")]
#[case("exception-type", "exception-stack")]
#[case("x-exception-message", "x-exception-stacktrace")]
#[case("rbs2-msg-type", "rbs2-error-details")]
fn variant_reads_the_stack_header_of_each_framework(#[case] other: &str, #[case] stack: &str) {
    let trace = "Shop.Failed: no\r\n   at Shop.Stock.Count() in C:\\src\\Stock.cs:line 3";
    let mut message = Message::default();
    message.properties.headers =
        Some([(other.to_owned(), "Shop.Failed".into()), (stack.to_owned(), trace.into())].into());
    assert_eq!(variant(&message).label(), "at Stock.Count");
}

#[test]
fn truncated_last_line_of_a_trace_does_not_change_the_variant() {
    let id = |end: &str| {
        variant(&failed("failed", &format!("{:x>4000}", format!("\n\tat a.B.c(B.java:1)\n{end}")))).id
    };
    assert_eq!(id("Caused by: java.net.Conn"), id("Caused by: java.net.ConnectExc"));
}

#[test]
fn inner_type_is_reported_only_if_it_looks_like_an_exception_class() {
    let inner = |name| variant(&failed("x", &format!("a.B: x\nCaused by: {name}: y")));
    assert_eq!(inner("java.io.IOException").inner_type(), Some("IOException"));
    assert_eq!(inner("Ann.Okafor").inner_type(), None);
}

#[test]
fn root_cause_offset_is_the_line_of_the_innermost_exception() {
    let trace = "a.B: é\n\tat a.B.c(B.java:1)\nCaused by: a.C\nCaused by: a.D: z";
    assert_eq!(&trace[root_cause_offset(trace)..], "Caused by: a.D: z");
}

#[test]
fn variants_are_listed_only_if_there_are_several_and_their_number_is_bounded() {
    let with_codes =
        |codes: Vec<u32>| groups(codes.iter().map(|code| format!("({code}, 'not possible')"))).remove(0);
    assert_eq!(with_codes(vec![7, 7]).variants, []);
    let many = with_codes((0..500).chain([7, 499, 499]).collect());
    assert_eq!((many.summary.count, many.variants.len()), (503, 20));
    assert_eq!((&*many.variants[0].label, many.variants[0].count), ("7 not possible", 2));
}

#[rstest]
#[case("tenant {} is suspended", "acme|red-fox|t99", 1)]
#[case("Product {} not found", "red-fox|old-oak-tree|lamp", 1)]
#[case("no address for {} on file", "Ann Okafor|Li Wei Chen|Jo Berg", 1)]
#[case("open /data/{}.csv: no such file", "a/red|b/oak|c/elm", 1)]
#[case("tenant {} is suspended", "acme|globex", 2)]
#[case("tenant acme is {}", "suspended|frozen|archived", 3)]
#[case("cannot charge: account {}", "frozen|archived|dormant", 3)]
#[case("customer {} is required", "email|phone|address", 3)]
#[case("Unable to find {} with id 7", "Customer|Order|Invoice", 3)]
#[case("call to {} has failed", "tax-service|stock-api|mail-gateway", 3)]
#[case("payment declined: {}", "pick-up-card|call-issuer|try-again", 3)]
#[case("message lacks the header {}", "x-tenant|x-trace|x-user", 3)]
fn causes_share_a_row_only_if_they_differ_in_a_name(
    #[case] text: &str,
    #[case] names: &str,
    #[case] rows: usize,
) {
    assert_eq!(groups(names.split('|').map(|name| text.replace("{}", name))).len(), rows);
}

#[test]
fn row_is_split_at_the_maximum_number_of_selected_causes() {
    let names = ('g'..='p').flat_map(|first| ('g'..='p').map(move |second| format!("shop-{first}x{second}")));
    let rows = groups(names.map(|name| format!("tenant {name} is suspended")));
    let sizes: Vec<_> = rows.iter().map(|row| (row.ids.len(), row.summary.count)).collect();
    assert_eq!(sizes, [(64, 64), (36, 36)]);
}

proptest::proptest! {
    #[test]
    fn any_damaged_trace_has_a_variant(start in 0..CASES.chars().count(), length in 0..400_usize, odd in "[ -~\n\té“订]{0,6}") {
        let mut letters = CASES.chars().skip(start);
        let mut text: String = letters.by_ref().take(length).collect();
        text.extend(odd.chars().chain(letters.take(length)));
        assert!(is_id(&variant(&failed(&text, &text)).id));
        assert!(text.is_char_boundary(root_cause_offset(&text)));
        assert_eq!(groups([text]).len(), 1);
    }
}
