//! Binding patterns of topic exchanges: words between dots, `*` for one word, `#` for any number of words.

/// A pattern, split into words.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pattern(Vec<TopicWord>);

#[derive(Clone, Debug, PartialEq, Eq)]
enum TopicWord {
    One,
    Any,
    Exactly(String),
}

impl Pattern {
    /// Parses a pattern. Every string is valid.
    #[must_use]
    pub fn new(pattern: &str) -> Self {
        let word = |word: &str| match word {
            "*" => TopicWord::One,
            "#" => TopicWord::Any,
            word => TopicWord::Exactly(word.to_owned()),
        };
        Self(words(pattern).map(word).collect())
    }

    /// Whether a routing key matches. Takes at most pattern words × key words steps, because after a mismatch only the
    /// last `#` is retried with one more word.
    #[must_use]
    pub fn matches(&self, key: &str) -> bool {
        let key: Vec<&str> = words(key).collect();
        let mut at = 0;
        let mut word = 0;
        let mut retry: Option<(usize, usize)> = None;
        while word < key.len() {
            match self.0.get(at) {
                Some(TopicWord::Any) => {
                    retry = Some((at, word));
                    at += 1;
                }
                Some(TopicWord::One) => (at, word) = (at + 1, word + 1),
                Some(TopicWord::Exactly(text)) if text == key[word] => (at, word) = (at + 1, word + 1),
                _ => match retry {
                    Some((any, taken)) => {
                        retry = Some((any, taken + 1));
                        at = any + 1;
                        word = taken + 1;
                    }
                    None => return false,
                },
            }
        }
        self.0[at..].iter().all(|word| *word == TopicWord::Any)
    }
}

/// The words of a key. As in the broker, an empty key has none.
fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split('.').filter(move |_| !text.is_empty())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// A recursive reference implementation of topic matching.
    fn reference(pattern: &[&str], key: &[&str]) -> bool {
        match pattern.split_first() {
            None => key.is_empty(),
            Some((&"#", rest)) => (0..=key.len()).any(|taken| reference(rest, &key[taken..])),
            Some((&"*", rest)) => !key.is_empty() && reference(rest, &key[1..]),
            Some((word, rest)) => key.first() == Some(word) && reference(rest, &key[1..]),
        }
    }

    fn split(text: &str) -> Vec<&str> {
        if text.is_empty() { Vec::new() } else { text.split('.').collect() }
    }

    proptest! {
        #[test]
        fn matching_agrees_with_the_reference_implementation(
            pattern in "([ab*#]|\\.){0,9}",
            key in "([ab]|\\.){0,9}",
        ) {
            let expected = reference(&split(&pattern), &split(&key));
            prop_assert_eq!(Pattern::new(&pattern).matches(&key), expected, "{} {}", pattern, key);
        }
    }

    #[test]
    fn patterns_match_the_protocol_examples() {
        let cases = [
            ("orders.*", "orders.created", true),
            ("orders.*", "orders", false),
            ("orders.*", "orders.eu.created", false),
            ("orders.#", "orders", true),
            ("#", "", true),
            ("*", "", false),
            ("#.b.#", "a.b.c", true),
            ("#.#", "", true),
            ("a*", "ab", false),
        ];
        for (pattern, key, expected) in cases {
            assert_eq!(Pattern::new(pattern).matches(key), expected, "{pattern} {key}");
        }
    }

    #[test]
    fn pattern_with_many_hashes_avoids_exponential_backtracking() {
        let pattern = vec!["#"; 60].join(".a.");
        let key = vec!["a"; 125].join(".");
        assert!(!Pattern::new(&format!("{pattern}.b")).matches(&key));
    }
}
