//! The roles of topics. The broker has no routes, so only the names show them.

use std::collections::BTreeSet;
use std::time::Duration;

use redrive_topology::routes::roles::{QueueRoutes, RouteRole};

const SEPARATORS: [char; 3] = ['-', '.', '_'];

/// Words such as "failed" and "error" are left out: they also name ordinary events.
const DEAD_WORDS: [&str; 7] =
    ["dlt", "dlq", "dead", "deadletter", "deadletters", "deadletterqueue", "poison"];

/// The words that can continue one of [`DEAD_WORDS`].
const FILLER_WORDS: [&str; 4] = ["letter", "letters", "queue", "topic"];

fn is_among(word: &str, words: &[&str]) -> bool {
    words.iter().any(|known| known.eq_ignore_ascii_case(word))
}

pub fn is_dead_letter_name(topic: &str) -> bool {
    topic.split(SEPARATORS).any(|word| is_among(word, &DEAD_WORDS))
}

/// Each way to cut a name at a separator.
fn splits(name: &str) -> impl DoubleEndedIterator<Item = (&str, &str)> {
    name.match_indices(SEPARATORS).map(|(index, _)| (&name[..index], &name[index + 1..]))
}

/// The names that remain without the words for dead letters.
fn list_stems(dead_letter_topic: &str) -> impl Iterator<Item = &str> {
    let is_marker = |part: &str| {
        let is_known = |word| is_among(word, &DEAD_WORDS) || is_among(word, &FILLER_WORDS);
        is_dead_letter_name(part) && part.split(SEPARATORS).all(is_known)
    };
    let stems = splits(dead_letter_topic).rev().flat_map(move |(before, after)| {
        [is_marker(after).then_some(before), is_marker(before).then_some(after)]
    });
    stems.flatten().chain(list_binder_stems(dead_letter_topic))
}

/// Spring Cloud Stream writes to `error.TOPIC.GROUP`, and both names can have dots.
fn list_binder_stems(topic: &str) -> impl Iterator<Item = &str> {
    let rest = topic.strip_prefix("error.").unwrap_or_default();
    rest.rmatch_indices('.').map(|(end, _)| &rest[..end])
}

/// The work topic of a dead-letter topic of Spring Cloud Stream. Without it, the name can be that of ordinary events.
pub fn find_binder_topic<'a>(topic: &str, topics: &'a BTreeSet<String>) -> Option<&'a String> {
    list_binder_stems(topic).find_map(|stem| topics.get(stem))
}

pub(crate) fn is_named_after(dead_letter_topic: &str, work_topic: &str) -> bool {
    list_stems(dead_letter_topic).any(|stem| stem == work_topic)
}

/// Spring appends the suffix of a retry topic to the name of its group.
pub fn is_same_group(a: &str, b: &str) -> bool {
    a == b || retry_delay(a, b).or(retry_delay(b, a)).is_some()
}

/// As [`is_same_group`], without further words in the suffix, which could also belong to the name of another group.
pub fn is_certainly_same_group(a: &str, b: &str) -> bool {
    let is_retry_group = |group: &str, other: &str| {
        other
            .strip_prefix(group)
            .and_then(|rest| parse_retry_suffix(rest.strip_prefix(SEPARATORS)?))
            .is_some()
    };
    a == b || is_retry_group(a, b) || is_retry_group(b, a)
}

/// `Some` if `topic` is named like a retry topic of `work_topic`. Further words can precede `retry`, as when each group
/// has its own `retryTopicSuffix`.
pub(crate) fn retry_delay(work_topic: &str, topic: &str) -> Option<Duration> {
    let suffix = topic.strip_prefix(work_topic)?.strip_prefix(SEPARATORS)?;
    std::iter::once(suffix).chain(splits(suffix).map(|(_, rest)| rest)).find_map(parse_retry_suffix)
}

/// Spring appends the delay in milliseconds, an index or nothing, so the result is a lower bound.
fn parse_retry_suffix(suffix: &str) -> Option<Duration> {
    let rest = suffix.strip_prefix("retry")?;
    if rest.is_empty() {
        return Some(Duration::ZERO);
    }
    let delays: Vec<Duration> =
        rest.strip_prefix(SEPARATORS)?.split(SEPARATORS).map(parse_delay).collect::<Option<_>>()?;
    delays.first().copied()
}

/// A number of milliseconds, or a number with its unit, as in `5s`.
fn parse_delay(text: &str) -> Option<Duration> {
    let units = [("", 1), ("ms", 1), ("s", 1_000), ("m", 60_000), ("min", 60_000), ("h", 3_600_000)];
    units.into_iter().find_map(|(unit, millis)| {
        Some(Duration::from_millis(millis) * text.strip_suffix(unit)?.parse().ok()?)
    })
}

/// Whether a record of the `earlier` topic can fail in `topic`.
pub fn leads_to(earlier: &str, topic: &str) -> bool {
    earlier == topic || retry_delay(earlier, topic).is_some()
}

pub fn is_retry_name(topic: &str) -> bool {
    splits(topic).any(|(stem, _)| retry_delay(stem, topic).is_some())
}

/// The longest name wins, because `orders-eu-retry` belongs to `orders-eu` if that topic exists.
fn find_work_topic<'a>(retry_topic: &str, topics: &'a BTreeSet<String>) -> Option<&'a String> {
    let mut stems = splits(retry_topic).filter_map(|(stem, _)| topics.get(stem));
    stems.rfind(|stem| retry_delay(stem, retry_topic).is_some())
}

/// The role of `topic` among `topics`.
pub fn topic_routes(topic: &str, topics: &BTreeSet<String>, has_dead_letters: bool) -> QueueRoutes {
    if has_dead_letters {
        let work_queues = Vec::from_iter(list_stems(topic).find_map(|stem| topics.get(stem)).cloned());
        return QueueRoutes { role: RouteRole::DeadLetter, work_queues, ..QueueRoutes::default() };
    }
    match find_work_topic(topic, topics) {
        Some(work_topic) => QueueRoutes {
            role: RouteRole::Retry,
            returns_to: vec![work_topic.clone()],
            ..QueueRoutes::default()
        },
        None => QueueRoutes::default(),
    }
}

/// The retry topics in which a record continues after it has failed in `target`, with their delays: those of the target
/// itself, and those of its work topic. `work_topic` applies unless the target is a retry topic of another one.
pub fn find_retry_topics(
    target: &str,
    work_topic: Option<&str>,
    topics: &BTreeSet<String>,
) -> Vec<(String, Duration)> {
    let routes = topic_routes(target, topics, false);
    let work_topic = routes.returns_to.first().map(String::as_str).or(work_topic).unwrap_or(target);
    let with_delay = |topic: &String| {
        let owner =
            find_work_topic(topic, topics).filter(|owner| *owner == work_topic || *owner == target)?;
        Some((topic.clone(), retry_delay(owner, topic)?))
    };
    topics.iter().filter(|topic| *topic != target).filter_map(with_delay).collect()
}
