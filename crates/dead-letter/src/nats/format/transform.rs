//! The subject under which a stream with a `subject_transform` stores a message.

use super::settings::SubjectMapping;
use super::subject::{is_literal_subject, subjects_overlap};

const FNV_OFFSET: u32 = 0x811c_9dc5;
const FNV_PRIME: u32 = 0x0100_0193;

impl SubjectMapping {
    /// A subject that `src` does not match stays as it is. `None` if the result is unknown: `subject` has wildcards, or
    /// `dest` has another function than `wildcard` and `partition`.
    pub fn transform(&self, subject: &str) -> Option<String> {
        let src = if self.src.is_empty() { ">" } else { &self.src };
        if self.dest.is_empty() || !subjects_overlap(src, subject) {
            return Some(subject.to_owned());
        }
        if !is_literal_subject(subject) {
            return None;
        }
        let pairs = src.split('.').zip(subject.split('.'));
        let wildcards = Vec::from_iter(pairs.filter(|(filter, _)| *filter == "*").map(|(_, token)| token));
        let tail = subject.splitn(src.split('.').count(), '.').last()?;
        let tokens = self.dest.split('.').map(|token| match token {
            ">" => Some(tail.to_owned()),
            _ => expand_token(token, subject, &wildcards),
        });
        Some(tokens.collect::<Option<Vec<_>>>()?.join("."))
    }
}

fn expand_token(token: &str, subject: &str, wildcards: &[&str]) -> Option<String> {
    let wildcard = |number: &str| wildcards.get(number.parse::<usize>().ok()?.checked_sub(1)?).copied();
    if let Some(number) = token.strip_prefix('$').filter(|number| number.parse::<usize>().is_ok()) {
        return wildcard(number).map(str::to_owned);
    }
    let Some(call) = token.strip_prefix("{{") else { return Some(token.to_owned()) };
    let call = call.replace(' ', "").to_ascii_lowercase();
    let (function, arguments) = call.strip_suffix(")}}")?.split_once('(')?;
    match (function, Vec::from_iter(arguments.split(',')).as_slice()) {
        ("wildcard", [number]) => wildcard(number).map(str::to_owned),
        ("partition", [count]) => to_partition(subject, count),
        ("partition", [count, numbers @ ..]) => {
            to_partition(&numbers.iter().map(|number| wildcard(number)).collect::<Option<String>>()?, count)
        }
        _ => None,
    }
}

/// The server hashes the key with FNV-1a.
fn to_partition(key: &str, count: &str) -> Option<String> {
    let hash = key.bytes().fold(FNV_OFFSET, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(FNV_PRIME));
    Some(hash.checked_rem(count.parse().ok()?)?.to_string())
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case("o.*", "o.{{partition(3,1)}}.{{wildcard(1)}}", "o.2.a", Some("o.2.a"))]
    #[case("o.*", "o.{{partition(3,1)}}.{{wildcard(1)}}", "o.*.*", Some("o.*.*"))]
    #[case("o.*", "o.{{partition(3,1)}}.{{wildcard(1)}}", "o.>", None)]
    #[case("o.*", "o.{{ Partition(100, 1) }}", "o.a", Some("o.20"))]
    #[case("", "eu.>", "o.a", Some("eu.o.a"))]
    #[case("*.*.>", "$2.{{wildcard(1)}}.>", "a.b.c.d", Some("b.a.c.d"))]
    #[case("o.>", "o.all", "o.all", Some("o.all"))]
    #[case("o.*", "o.{{splitfromleft(1,2)}}", "o.abc", None)]
    fn stored_subject_is_that_of_the_server_or_unknown(
        #[case] src: &str,
        #[case] dest: &str,
        #[case] subject: &str,
        #[case] stored: Option<&str>,
    ) {
        let mapping = SubjectMapping { src: src.to_owned(), dest: dest.to_owned(), headers_only: false };
        assert_eq!(mapping.transform(subject).as_deref(), stored);
    }
}
