//! Fuzz targets: properties of parsers that hold for any input. `hack/fuzz` runs them with libFuzzer.

use std::sync::LazyLock;

use redrive_brokers::rabbitmq;
use redrive_dead_letter::message::{HeaderTable, HeaderValue, Message, Properties};
use redrive_replay::selection::expression::Expression;
use redrive_resources::duration::{Duration, PATTERN};
use regex::Regex;

use crate::cli;

/// The target with the name of a directory in `tests/fuzz/seeds`.
#[must_use]
pub fn target(name: &str) -> Option<fn(&[u8])> {
    Some(match name {
        "addresses" => cli::fuzz::addresses,
        "advisories" => redrive_replay::fuzz::advisories,
        "bodies" => rabbitmq::fuzz::bodies,
        "body-texts" => redrive_replay::fuzz::body_texts,
        #[cfg(feature = "kafka")]
        "client-config" => redrive_brokers::kafka::config::fuzz::client_config,
        "duration" => duration,
        "envelopes" => redrive_replay::fuzz::envelopes,
        "event" => rabbitmq::fuzz::event,
        "exports" => redrive_replay::fuzz::exports,
        "expression" => expression,
        "frameworks" => cli::fuzz::frameworks,
        "headers" => rabbitmq::fuzz::headers,
        #[cfg(feature = "kafka")]
        "key-stores" => redrive_brokers::kafka::config::fuzz::key_stores,
        #[cfg(feature = "kafka")]
        "ledger" => redrive_brokers::kafka::ledger::fuzz::ledger,
        "management" => rabbitmq::fuzz::management,
        "manifests" => cli::fuzz::manifests,
        "nats-headers" => redrive_replay::fuzz::nats_headers,
        "patches" => redrive_replay::fuzz::patches,
        "patterns" => redrive_replay::fuzz::patterns,
        "payloads" => redrive_replay::fuzz::payloads,
        "record-headers" => redrive_replay::fuzz::record_headers,
        "secrets" => redrive_replay::fuzz::secrets,
        "stories" => crate::actions::read::story::fuzz::stories,
        "subjects" => redrive_replay::fuzz::subjects,
        "traces" => redrive_replay::fuzz::traces,
        _ => return None,
    })
}

/// The parser accepts what the CRD's pattern accepts, and reads what it prints.
fn duration(input: &[u8]) {
    static ADMITTED: LazyLock<Regex> = LazyLock::new(|| Regex::new(PATTERN).expect("a pattern"));
    let text = String::from_utf8_lossy(input);
    let parsed = text.parse::<Duration>();
    assert_eq!(parsed.is_ok(), !text.is_empty() && ADMITTED.is_match(&text));
    if let Ok(duration) = parsed {
        assert_eq!(duration.to_string().parse(), Ok(duration));
    }
}

/// An expression is refused with a position in its text, or can be evaluated.
fn expression(input: &[u8]) {
    let text = String::from_utf8_lossy(input);
    match Expression::new(&text, true) {
        Ok(expression) => drop(expression.evaluate(&message()).ok()),
        Err(error) => {
            assert!(error.line <= text.lines().count() + 1 && error.column <= text.len() + 1, "{error}")
        }
    }
}

fn message() -> Message {
    let headers = [
        ("text", HeaderValue::from("größe")),
        ("min", HeaderValue::I64(i64::MIN)),
        ("nan", HeaderValue::F64(f64::NAN)),
        ("time", HeaderValue::Timestamp(u64::MAX)),
        ("list", HeaderValue::Array(vec![HeaderValue::Void, HeaderValue::Table(HeaderTable::new())])),
    ];
    let headers = Some(headers.into_iter().map(|(name, value)| (name.to_owned(), value)).collect());
    Message {
        properties: Properties { headers, ..Properties::default() },
        body: vec![0xff],
        ..Message::default()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::sample::{Index, select};
    use proptest::test_runner::{RngSeed, TestRunner};

    /// Each seed, and the same mutations of them in every run.
    #[rstest::rstest]
    #[case::addresses("addresses")]
    #[case::advisories("advisories")]
    #[case::bodies("bodies")]
    #[case::body_texts("body-texts")]
    #[cfg_attr(feature = "kafka", case::client_config("client-config"))]
    #[case::duration("duration")]
    #[case::envelopes("envelopes")]
    #[case::event("event")]
    #[case::exports("exports")]
    #[case::expression("expression")]
    #[case::frameworks("frameworks")]
    #[case::headers("headers")]
    #[cfg_attr(feature = "kafka", case::key_stores("key-stores"))]
    #[cfg_attr(feature = "kafka", case::ledger("ledger"))]
    #[case::management("management")]
    #[case::manifests("manifests")]
    #[case::nats_headers("nats-headers")]
    #[case::patches("patches")]
    #[case::patterns("patterns")]
    #[case::payloads("payloads")]
    #[case::record_headers("record-headers")]
    #[case::secrets("secrets")]
    #[case::stories("stories")]
    #[case::subjects("subjects")]
    #[case::traces("traces")]
    fn seeds_and_their_mutations_pass(#[case] name: &str) {
        let target = super::target(name).unwrap();
        let files =
            std::fs::read_dir(format!("{}/tests/fuzz/seeds/{name}", env!("CARGO_MANIFEST_DIR"))).unwrap();
        let mut seeds: Vec<Vec<u8>> =
            files.map(|file| std::fs::read(file.unwrap().path()).unwrap()).collect();
        seeds.sort();
        seeds.iter().for_each(|seed| target(seed));
        let edits = prop::collection::vec(
            (any::<Index>(), 0..2_usize, prop::option::of(select(seeds.concat()))),
            1..4,
        );
        let config = ProptestConfig {
            rng_seed: RngSeed::Fixed(1),
            failure_persistence: None,
            ..ProptestConfig::with_cases(redrive_testkit::full::cases("mutations of the seeds", 2_000) as u32)
        };
        let passed = TestRunner::new(config).run(&(select(seeds), edits), |(mut input, edits)| {
            for (at, removed, inserted) in edits {
                let at = at.index(input.len() + 1);
                input.splice(at..input.len().min(at + removed), inserted);
            }
            target(&input);
            Ok(())
        });
        passed.unwrap();
    }
}
