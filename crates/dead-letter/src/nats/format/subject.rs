//! Subjects and their wildcards: `*` for one token, and `>` for all remaining tokens.

/// The server closes a connection whose command exceeds 4,096 bytes, including the reply subject.
const MAX_SUBJECT_BYTES: usize = 3_900;

/// Whether a subject has no wildcard, and nothing that would end it in the protocol.
pub fn is_literal_subject(subject: &str) -> bool {
    subject.len() <= MAX_SUBJECT_BYTES
        && !subject.contains(|letter: char| letter == ' ' || letter.is_control())
        && subject.split('.').all(|token| !matches!(token, "" | "*" | ">"))
}

/// The server's JSON replaces the bytes of a subject that are not UTF-8.
pub(super) fn may_be_altered(subject: &str) -> bool {
    subject.contains(char::REPLACEMENT_CHARACTER)
}

/// Whether a filter matches a subject. If that has wildcards too, the filter must match all that they stand for.
pub fn subject_matches(filter: &str, subject: &str) -> bool {
    let mut wanted = filter.split('.');
    for token in subject.split('.') {
        match wanted.next() {
            _ if token.is_empty() => return false,
            Some(">") => return wanted.next().is_none(),
            Some("*") if token != ">" => {}
            Some(literal) if literal == token => {}
            _ => return false,
        }
    }
    wanted.next().is_none()
}

/// Whether any subject matches both filters.
pub fn subjects_overlap(first: &str, second: &str) -> bool {
    let mut others = second.split('.');
    for token in first.split('.') {
        match (token, others.next()) {
            (">", Some(_)) | (_, Some(">")) => return true,
            ("*", Some(_)) | (_, Some("*")) => {}
            (_, other) if other == Some(token) => {}
            _ => return false,
        }
    }
    others.next().is_none()
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case("a.b", "a.b", true, true)]
    #[case("a.*", "a.b", true, true)]
    #[case("a.>", "a.b.c", true, true)]
    #[case("a.>", "a.*", true, true)]
    #[case("a.*", "a.>", false, true)]
    #[case("*.b", "a.*", false, true)]
    #[case("a.>", "a", false, false)]
    #[case("a.*", "a.b.c", false, false)]
    #[case("a.b*", "a.bc", false, false)]
    fn wildcards_stand_for_whole_tokens(
        #[case] filter: &str,
        #[case] subject: &str,
        #[case] matches: bool,
        #[case] overlaps: bool,
    ) {
        assert_eq!(subject_matches(filter, subject), matches);
        assert_eq!([subjects_overlap(filter, subject), subjects_overlap(subject, filter)], [overlaps; 2]);
    }
}
