//! Word lists that distinguish the reason of an error from its data, for variants and similar causes.

use std::sync::OnceLock;

use regex::Regex;

/// Entries with spaces between them. In an entry, `~` stands for a space.
pub(super) struct WordList {
    text: &'static str,
    by_length: OnceLock<Vec<Vec<&'static str>>>,
    searcher: OnceLock<Regex>,
}

impl WordList {
    pub(super) const fn new(text: &'static str) -> Self {
        Self { text, by_length: OnceLock::new(), searcher: OnceLock::new() }
    }

    fn with_length(&self, length: usize) -> &[&'static str] {
        let by_length = self.by_length.get_or_init(|| {
            let entries = || self.text.split(' ');
            let lengths = 0..=entries().map(str::len).max().unwrap_or_default();
            lengths.map(|length| entries().filter(|entry| entry.len() == length).collect()).collect()
        });
        by_length.get(length).map_or(&[], Vec::as_slice)
    }

    /// Ignores the case of ASCII letters.
    pub(super) fn contains(&self, word: &str) -> bool {
        self.with_length(word.len()).iter().any(|entry| entry.eq_ignore_ascii_case(word))
    }

    pub(super) fn contains_exactly(&self, word: &str) -> bool {
        self.with_length(word.len()).contains(&word)
    }

    /// Whether an entry is a substring of `text`.
    pub(super) fn occurs_in(&self, text: &str) -> bool {
        let searcher = self.searcher.get_or_init(|| {
            let entries: Vec<_> =
                self.text.split(' ').map(|entry| regex::escape(&entry.replace('~', " "))).collect();
            Regex::new(&entries.join("|")).expect("escaped literals")
        });
        searcher.is_match(text)
    }
}

/// Words that state a fault, so that they are not part of a name.
pub(super) static FAULT_WORDS: WordList = WordList::new(
    "not no cannot can is was has are does must too already out of invalid unknown unable unexpected unsupported \
    missing bad wrong illegal incorrect insufficient duplicate error failure failed denied refused rejected declined \
    expired exceeded blocked locked closed suspended disabled required lost stolen full empty null timeout found \
    unavailable unauthorized forbidden conflict mismatch limit gone busy down inactive unprocessable",
);

/// Words that precede a name from the source code or a schema.
pub(super) static BEFORE_SCHEMA_NAME: WordList = WordList::new(
    "column field property attribute parameter argument table relation constraint index method function class \
    module variable header because reading",
);

/// Words before a name that differs from message to message.
pub(super) static BEFORE_DATA_NAME: WordList = WordList::new(
    "tenant customer user username account organization company merchant supplier vendor partner project workspace \
    team shop product article sku slug coupon",
);

/// The words of a string, without digits and punctuation.
pub(super) fn words(text: &str) -> impl DoubleEndedIterator<Item = &str> {
    text.split(|letter: char| !letter.is_alphabetic()).filter(|word| !word.is_empty())
}

pub(super) fn states_fault(text: &str) -> bool {
    words(text).any(|word| FAULT_WORDS.contains(word))
}

/// Whether only the first letter is a capital, as in the name of a person.
pub(super) fn is_capitalized(word: &str) -> bool {
    word.starts_with(char::is_uppercase) && !word.chars().skip(1).any(char::is_uppercase)
}
