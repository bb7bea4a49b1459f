//! Formats durations, plurals and shell words for messages.

/// Milliseconds in the largest exact unit, such as `90s` or `2m`.
#[must_use]
pub fn duration(milliseconds: i64) -> String {
    const UNITS: [(i64, &str); 4] = [(86_400_000, "d"), (3_600_000, "h"), (60_000, "m"), (1_000, "s")];
    UNITS
        .into_iter()
        .find(|(size, _)| milliseconds != 0 && milliseconds % size == 0)
        .map_or_else(|| format!("{milliseconds}ms"), |(size, unit)| format!("{}{unit}", milliseconds / size))
}

/// Formats milliseconds with every non-zero unit, such as `12m35s`.
#[must_use]
pub fn span(milliseconds: i64) -> String {
    const UNITS: [(i64, &str); 5] =
        [(86_400_000, "d"), (3_600_000, "h"), (60_000, "m"), (1_000, "s"), (1, "ms")];
    let mut rest = milliseconds;
    let mut text = String::new();
    for (size, unit) in UNITS {
        if rest >= size {
            text.push_str(&format!("{}{unit}", rest / size));
            rest %= size;
        }
    }
    if text.is_empty() { "0s".to_owned() } else { text }
}

/// `1 queue`, `2 queues`, for a noun with a regular plural.
pub fn counted(count: impl ToString, noun: &str) -> String {
    let count = count.to_string();
    format!("{count} {noun}{}", if count == "1" { "" } else { "s" })
}

/// A string as one word of a shell command that a user may copy.
#[must_use]
pub fn shell_word(text: &str) -> String {
    let is_plain = !text.is_empty()
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-./:@".contains(&byte));
    if is_plain { text.to_owned() } else { format!("'{}'", text.replace('\'', r"'\''")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_use_the_largest_exact_unit() {
        let cases = [
            (300, "300ms"),
            (5_000, "5s"),
            (90_000, "90s"),
            (120_000, "2m"),
            (1_209_600_000, "14d"),
            (0, "0ms"),
        ];
        for (milliseconds, text) in cases {
            assert_eq!(duration(milliseconds), text);
        }
    }

    #[test]
    fn span_has_every_unit_that_is_not_zero() {
        assert_eq!(span(755_000), "12m35s");
        assert_eq!(span(0), "0s");
        assert_eq!(span(86_400_500), "1d500ms");
    }
}
