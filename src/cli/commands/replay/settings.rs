//! The selection, pace and guard of a replay as text, with their defaults: everything that an approval covers in
//! addition to the source and the target.

use std::time::Duration;

use redrive_brokers::interface::Capabilities;
use redrive_dead_letter::words::{BrokerWords, capitalized};
use redrive_replay::settings::{RunGuard, RunPace};
use redrive_resources::{
    AcceptedLoss, DlqReplay, DlqReplaySpec, Expiration, OnFailure, ReplayOperation, ReplayPolicy, Selection,
};
use redrive_topology::formatting;

/// The maximum number of fingerprints that are listed individually.
const MAX_SHOWN_FINGERPRINTS: usize = 3;

/// Each part with its name and its statements. The strings are not escaped.
pub(super) fn settings(replay: &DlqReplay, capabilities: Capabilities) -> [(String, Vec<String>); 4] {
    let spec = &replay.spec;
    let words = capabilities.words;
    // The pipeline's maximum rate can only lower the rate.
    let unlimited = ReplayPolicy { max_rate: Some(i32::MAX), ..ReplayPolicy::default() };
    let invalid = |problems: Vec<_>| problems.iter().map(ToString::to_string).collect();
    let mut pace = spec.to_pace(&unlimited).map_or_else(invalid, |resolved| pace(&resolved));
    if spec.is_adaptive() {
        pace.push(format!(
            "adaptive: speeds up while {} succeed, and slows down if they fail again",
            words.messages
        ));
    }
    pace.extend(spec.not_before.as_ref().map(|time| format!("not before {}", time.0)));
    pace.extend(spec.after_release.as_ref().map(|release| format!("after the release {}", release.image)));
    pace.push(format!("for at most {}", span(replay.deadline().to_std())));
    [
        ("Selection".to_owned(), selection(&spec.select.clone().unwrap_or_default(), words)),
        ("Pace".to_owned(), pace),
        (
            "Replay guard".to_owned(),
            spec.to_guard().map_or_else(invalid, |resolved| guard(&resolved, spec, capabilities)),
        ),
        (capitalized(words.messages), messages(spec, capabilities)),
    ]
}

fn selection(select: &Selection, words: BrokerWords) -> Vec<String> {
    // Without `..`, so that a new filter can't be hidden from the approver.
    let Selection {
        causes,
        headers,
        reasons,
        first_death_queues,
        routing_keys,
        message_ids,
        fingerprints,
        failed_after,
        failed_before,
        older_than,
        newer_than,
        expression,
        outdated,
        limit,
        scan_limit,
        empty_fields,
    } = select;
    let any_of = |name: &str, values: &[String]| {
        let quoted: Vec<String> = values.iter().map(|value| format!("{value:?}")).collect();
        (!values.is_empty()).then(|| format!("{name} {}", quoted.join(" or ")))
    };
    let reasons: Vec<String> = reasons.iter().map(|reason| reason.as_str().to_owned()).collect();
    let mut parts: Vec<String> =
        headers.iter().map(|(name, value)| format!("header {name} = {value:?}")).collect();
    parts.extend(any_of("cause", causes));
    parts.extend(outdated.map(|outdated| outdated.describe().to_owned()));
    parts.extend(any_of("reason", &reasons));
    parts.extend(any_of("first dead-lettered in", first_death_queues));
    parts.extend(any_of(words.key, routing_keys));
    parts.extend(any_of(&format!("{} id", words.message), message_ids));
    let (shown, rest) = fingerprints.split_at(fingerprints.len().min(MAX_SHOWN_FINGERPRINTS));
    parts.extend(any_of("fingerprint", shown));
    if !rest.is_empty() {
        parts.push(format!("  or {} more in spec.select.fingerprints", rest.len()));
    }
    parts.extend(failed_after.as_ref().map(|time| format!("failed at {} or later", time.0)));
    parts.extend(failed_before.as_ref().map(|time| format!("failed before {}", time.0)));
    parts.extend(older_than.map(|age| format!("older than {age}")));
    parts.extend(newer_than.map(|age| format!("newer than {age}")));
    parts.extend(expression.as_ref().map(|expression| format!("expression {expression}")));
    parts.extend(empty_fields.iter().map(|field| format!("{field} without a value")));
    if parts.is_empty() {
        parts.push(format!("all {}", words.messages));
    }
    parts.extend(limit.map(|limit| format!("at most {limit}")));
    parts.extend(scan_limit.map(|limit| format!("among the first {limit} of the {}", words.queue)));
    parts
}

fn pace(pace: &RunPace) -> Vec<String> {
    let RunPace { per_second, batch, pause, ramp, window } = pace;
    let pause = if pause.is_zero() { String::new() } else { format!(" with a pause of {}", span(*pause)) };
    let mut parts =
        vec![format!("up to {per_second}/s, in batches of {batch}{pause}, at most {window} in flight")];
    parts.extend(
        ramp.as_ref().map(|ramp| {
            format!("starts at {}/s, times {} every {}", ramp.from, ramp.factor, span(ramp.every))
        }),
    );
    parts
}

fn guard(guard: &RunGuard, spec: &DlqReplaySpec, capabilities: Capabilities) -> Vec<String> {
    let words = capabilities.words;
    let RunGuard {
        stop_on_return_percent: percent,
        sample,
        min_returns,
        canary,
        pause_above_target_depth,
        require_consumers,
        max_unroutable,
        wait_for_returns,
    } = guard;
    let is_leased = capabilities.has_leased_reads;
    let consumers = match require_consumers {
        true => capabilities.kind.sentences().with_consumers,
        false => capabilities.kind.sentences().without_consumers,
    };
    let unroutable = capabilities.has_exchanges.then(|| describe_unroutable_limit(*max_unroutable));
    // With leased reads, only the first test shows whether there is a consumer.
    let has_effect = !is_leased || !wait_for_returns.is_zero();
    let mut target =
        Vec::from_iter(has_effect.then(|| format!("{consumers}{}", unroutable.unwrap_or_default())));
    target.extend(
        pause_above_target_depth.map(|depth| format!("pauses while the target has more than {depth}")),
    );
    let breaker = [
        format!(
            "pauses if {percent} % of the last {sample} {} fail again, and at least {min_returns}",
            words.messages
        ),
        format!(
            "then tests {} {messages} every {}, and stops after {} failed tests",
            canary.messages,
            span(canary.after),
            canary.tries,
            messages = words.messages
        ),
    ];
    let end = match wait_for_returns.is_zero() {
        true if is_leased => "sends no test first, and does not check for failures at its end".to_owned(),
        true => "does not check for failures at its end".to_owned(),
        false => format!(
            "after the last {}, waits at least {} for failures",
            capabilities.words.message,
            span(*wait_for_returns)
        ),
    };
    match spec.operation() {
        ReplayOperation::Replay if spec.is_adaptive() => {
            let test = format!(
                "tests each cause first, and leaves it in the {queue} if all its {messages} fail again",
                messages = words.messages,
                queue = words.queue
            );
            [test.to_owned()].into_iter().chain(target).collect()
        }
        ReplayOperation::Replay => breaker.into_iter().chain(target).chain([end]).collect(),
        ReplayOperation::SetAside | ReplayOperation::Undo => target,
        ReplayOperation::Discard => Vec::new(),
    }
}

fn describe_unroutable_limit(limit: u32) -> String {
    match limit {
        1 => ", and stops at the first unroutable message".to_owned(),
        count => format!(", and stops after {count} unroutable messages"),
    }
}

/// The settings for moved messages that differ from the defaults.
fn messages(spec: &DlqReplaySpec, capabilities: Capabilities) -> Vec<String> {
    let sentences = capabilities.kind.sentences();
    let flags = [
        (spec.on_failure == Some(OnFailure::Retry), "are retried if they fail again"),
        (spec.expiration == Some(Expiration::Keep), "keep their time to live"),
        (spec.allow_fanout, sentences.fanout),
        (spec.allow_incompatible, "move even if their consumer may refuse or lose them"),
        (spec.string_headers, "get Redrive's headers as strings"),
    ];
    let mut parts: Vec<String> =
        flags.into_iter().filter(|(is_set, _)| *is_set).map(|(_, text)| text.to_owned()).collect();
    parts.extend(spec.accept_loss.iter().map(|loss| {
        let exit = match loss {
            AcceptedLoss::Rejection => sentences.rejection,
            AcceptedLoss::Expiry => "they expire",
            AcceptedLoss::Overflow => "the target overflows",
            AcceptedLoss::QueueDeletion => "the target is deleted",
            AcceptedLoss::DlqOverflow => "duplicates overflow the DLQ",
        };
        format!("may be lost if {exit}")
    }));
    let max_replays = spec.max_replays_per_message.filter(|_| spec.operation() == ReplayOperation::Replay);
    parts.extend(max_replays.map(|times| match times {
        1 => "are replayed at most once".to_owned(),
        times => format!("are replayed at most {times} times"),
    }));
    parts.extend(
        spec.idempotency
            .as_ref()
            .map(|key| format!("{} the header {}", if key.generate { "get" } else { "keep" }, key.header)),
    );
    parts
}

fn span(time: Duration) -> String {
    formatting::span(i64::try_from(time.as_millis()).unwrap_or(i64::MAX))
}
