//! Object names: templates, length limits, generation suffixes and exact-match patterns.
//!
//! A name is used byte for byte as the user wrote it. Case is never folded and Unicode is never normalised, since the
//! broker does neither.

use sha2::{Digest, Sha256};

/// The longest name that AMQP can carry, in bytes (`shortstr`).
pub const MAX_NAME_BYTES: usize = 255;

/// The internal exchange whose bindings are the ownership markers.
pub const OWNER_EXCHANGE: &str = "redrive.owner";

/// The prefix of the queues that serve as locks.
const REPLAY_LOCK: &str = "redrive.lock.";

/// Adds the suffix of a generation; the first one has none.
#[must_use]
pub fn generation(name: &str, generation: u32) -> String {
    if generation <= 1 { name.to_owned() } else { format!("{name}.g{generation}") }
}

/// Parses the generation from `name`. `base` is the name in generation one.
#[must_use]
pub fn generation_of(base: &str, name: &str) -> Option<u32> {
    let rest = name.strip_prefix(base)?;
    if rest.is_empty() {
        return Some(1);
    }
    let digits = rest.strip_prefix(".g")?;
    let number: u32 = digits.parse().ok()?;
    // "g02" or "g1" is never written, so it is not a name of Redrive.
    (number > 1 && number.to_string() == digits).then_some(number)
}

/// The suffix of a temporary queue, which replaces another queue while that is recreated.
const TEMPORARY_SUFFIX: &str = ".moving";

/// The name of the temporary queue for a queue.
#[must_use]
pub fn temporary_queue(queue: &str, number: u32) -> String {
    generation(&format!("{queue}{TEMPORARY_SUFFIX}"), number)
}

/// The queue that a temporary queue of this name replaces.
#[must_use]
pub fn replaced_queue(queue: &str) -> Option<&str> {
    let (original, _) = queue.rsplit_once(TEMPORARY_SUFFIX)?;
    generation_of(&format!("{original}{TEMPORARY_SUFFIX}"), queue).map(|_| original)
}

/// Expands `{queue}`, `{attempt}` and `{delay}`.
#[must_use]
pub fn expand(template: &str, queue: &str, attempt: u32, delay: &str) -> String {
    // One pass, so that a queue called "{attempt}" is not expanded again.
    let mut out = String::with_capacity(template.len() + queue.len());
    let mut rest = template;
    while let Some(start) = rest.find('{') {
        out.push_str(&rest[..start]);
        rest = &rest[start..];
        let (token, value) = [
            ("{queue}", queue.to_owned()),
            ("{attempt}", attempt.to_string()),
            ("{delay}", delay.to_owned()),
        ]
        .into_iter()
        .find(|(token, _)| rest.starts_with(token))
        .unwrap_or(("{", "{".to_owned()));
        out.push_str(&value);
        rest = &rest[token.len()..];
    }
    out.push_str(rest);
    out
}

/// A pattern that matches `name` and nothing else.
///
/// The broker searches with Erlang's `re`, byte by byte and unanchored, so both
/// ends are anchored and every metacharacter is escaped. `\z`, because `$` also
/// matches before a trailing line break.
#[must_use]
pub fn exact_pattern(name: &str) -> String {
    format!("^{}\\z", escape(name))
}

/// Escapes every metacharacter of the broker's regular expressions.
#[must_use]
pub fn escape(literal: &str) -> String {
    let mut escaped = String::with_capacity(literal.len() + 8);
    for character in literal.chars() {
        if character.is_ascii() && !character.is_ascii_alphanumeric() && !"_-/: ".contains(character) {
            escaped.push('\\');
        }
        escaped.push(character);
    }
    escaped
}

/// Why a name can't be used, or `None`. `what` starts the sentence.
#[must_use]
pub fn problem(what: &str, name: &str) -> Option<String> {
    if name.is_empty() {
        return Some(format!("{what} is empty: give it a name"));
    }
    if name.len() > MAX_NAME_BYTES {
        return Some(format!(
            "{what} {name:?} has {} bytes: at most {MAX_NAME_BYTES} are allowed, so shorten the queue's name or the template",
            name.len()
        ));
    }
    if name.chars().any(char::is_control) {
        return Some(format!(
            "{what} {name:?} has a control character: the broker would drop it silently, so remove it"
        ));
    }
    if name.trim() != name {
        return Some(format!("{what} {name:?} begins or ends with whitespace: remove it"));
    }
    if name == "." || name == ".." {
        return Some(format!("{what} {name:?} can't be addressed over HTTP: use another name"));
    }
    None
}

/// Like [`problem`], and also rejects the reserved prefixes.
#[must_use]
pub fn declared_problem(what: &str, name: &str) -> Option<String> {
    problem(what, name).or_else(|| {
        let reserved = ["amq.", "redrive."].into_iter().find(|prefix| name.starts_with(prefix))?;
        Some(format!("{what} {name:?} begins with {reserved:?}, which is reserved: use another name"))
    })
}

/// The exclusive queue that a replay, a plan or an inspection holds while it reads a queue of the same vhost.
#[must_use]
pub fn replay_lock(queue: &str) -> String {
    let digest = Sha256::digest(queue.as_bytes());
    let hex: String = digest.iter().take(16).map(|byte| format!("{byte:02x}")).collect();
    format!("{REPLAY_LOCK}{hex}")
}

/// Whether a queue is a replay lock, which never holds a message.
#[must_use]
pub fn is_replay_lock(queue: &str) -> bool {
    queue.starts_with(REPLAY_LOCK)
}

/// Follows the work queue's name in the queue that keeps its originals.
const ORIGINALS_SUFFIX: &str = ".redrive.originals";

/// The queue that Redrive declares for the originals of a work queue's replays.
pub fn originals_queue(work_queue: &str) -> String {
    format!("{work_queue}{ORIGINALS_SUFFIX}")
}

/// Whether the name is that of a queue of originals.
pub fn is_originals_queue(queue: &str) -> bool {
    queue.ends_with(ORIGINALS_SUFFIX)
}

const RECENT_ERRORS_SUFFIX: &str = ".redrive.errors";

/// The queue in which the consumers of a work queue leave their recent errors, and its exchange.
pub fn recent_errors_queue(work_queue: &str) -> String {
    format!("{work_queue}{RECENT_ERRORS_SUFFIX}")
}

pub(crate) fn is_recent_errors_queue(queue: &str) -> bool {
    queue.ends_with(RECENT_ERRORS_SUFFIX)
}

/// The dead-letter exchange of a queue of recent errors. It is never declared.
pub(crate) fn dropped_samples_exchange(queue: &str) -> String {
    format!("{queue}.x")
}

/// Whether Redrive has declared a queue for its own use, so that it is no part of any route.
pub fn is_auxiliary_queue(queue: &str) -> bool {
    is_replay_lock(queue) || is_originals_queue(queue) || is_recent_errors_queue(queue)
}

/// A name with `{queue}` for the queue's name, if that occurs in it as a separate word.
pub fn of_queue(queue: &str, name: &str) -> String {
    let is_word = |at: &usize| {
        let continues = |character: Option<char>| character.is_some_and(char::is_alphanumeric);
        !continues(name[..*at].chars().next_back()) && !continues(name[at + queue.len()..].chars().next())
    };
    match name.match_indices(queue).map(|(at, _)| at).find(is_word) {
        Some(at) => format!("{}{{queue}}{}", &name[..at], &name[at + queue.len()..]),
        None => name.to_owned(),
    }
}

/// A queue's name without the suffix of its generation, and the generation.
pub(crate) fn without_generation(name: &str) -> (&str, u32) {
    let split = name.rsplit_once(".g").and_then(|(base, digits)| Some((base, digits.parse::<u32>().ok()?)));
    match split {
        Some((base, number)) if generation_of(base, name) == Some(number) => (base, number),
        _ => (name, 1),
    }
}

/// Follows the work queue's name in the parking lot of an External DLQ. Several pipelines can share that DLQ, and its
/// application may have a parking lot of its own.
pub const EXTERNAL_PARKING_SUFFIX: &str = ".redrive.parking";

const ORIGINALS_EXCHANGE_SUFFIX: &str = ".redrive.keep";

/// The exchange that leads only to this queue of originals, so that publishing needs no right on the default exchange.
pub fn originals_exchange(originals_queue: &str) -> Option<String> {
    Some(format!("{}{ORIGINALS_EXCHANGE_SUFFIX}", originals_queue.strip_suffix(ORIGINALS_SUFFIX)?))
}
#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn generation_suffix_round_trips() {
        for number in [1, 2, 10] {
            let name = generation("orders.retry.0", number);
            assert_eq!(generation_of("orders.retry.0", &name), Some(number));
        }
        for foreign in [
            "orders.retry.0.g1",
            "orders.retry.0.g02",
            "orders.retry.01",
            "orders.retry",
            "orders.retry.0.gx",
        ] {
            assert_eq!(generation_of("orders.retry.0", foreign), None, "{foreign}");
        }
    }

    #[test]
    fn temporary_queue_name_identifies_the_replaced_queue() {
        for number in [1, 2, 4] {
            assert_eq!(replaced_queue(&temporary_queue("orders.dlq", number)), Some("orders.dlq"));
        }
        for other in ["orders.dlq", "orders.moving.dlq", "orders.dlq.moving.g1", "orders.dlq.movinge"] {
            assert_eq!(replaced_queue(other), None, "{other}");
        }
    }

    #[test]
    fn a_template_is_expanded_in_one_pass() {
        assert_eq!(expand("{queue}.retry.{attempt}", "{delay}", 3, "5s"), "{delay}.retry.3");
        assert_eq!(expand("{queue}-{delay}{x}", "q", 0, "2m"), "q-2m{x}");
    }

    #[test]
    fn patterns_escape_every_metacharacter_and_both_ends() {
        assert_eq!(exact_pattern("orders.retry.1"), "^orders\\.retry\\.1\\z");
        assert_eq!(exact_pattern("a+b(c)[d]$^?*{2}\\|"), "^a\\+b\\(c\\)\\[d\\]\\$\\^\\?\\*\\{2\\}\\\\\\|\\z");
        assert_eq!(exact_pattern("zakaz-é"), "^zakaz-é\\z");
    }

    /// The longest policy pattern that the broker accepts.
    const MAX_PATTERN_BYTES: usize = 1024;

    #[test]
    fn the_pattern_of_the_longest_name_stays_below_the_limit() {
        for name in [".".repeat(MAX_NAME_BYTES), "+é".repeat(MAX_NAME_BYTES / 3), "\\".repeat(MAX_NAME_BYTES)]
        {
            assert!(exact_pattern(&name).len() <= MAX_PATTERN_BYTES);
        }
    }

    #[test]
    fn names_are_measured_in_bytes() {
        assert!(problem("queue", &"é".repeat(127)).is_none());
        assert!(problem("queue", &"é".repeat(128)).is_some_and(|text| text.contains("256 bytes")));
    }
}
