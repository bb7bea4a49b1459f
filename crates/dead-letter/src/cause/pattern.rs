//! Replaces the parts of an error message that vary between failures with the same cause.
//!
//! The ids of causes are hashes of these patterns, and users store them in manifests. A change of the rules changes
//! ids: `tests/fast/causes.rs` pins them.

use super::vocabulary::WordList;
use crate::message::truncate;

/// The placeholder for one or more variable parts.
pub(super) const VARIABLE: &str = "<*>";
/// The longest pattern, in characters. Consumers shorten long messages at a position that depends on their variable
/// parts.
const MAX_CHARACTERS: usize = 300;
/// Words of dates that have no digit.
static CALENDAR: WordList = WordList::new(
    "Mon Tue Wed Thu Fri Sat Sun Monday Tuesday Wednesday Thursday Friday Saturday Sunday Jan Feb Mar \
    Apr May Jun Jul Aug Sep Oct Nov Dec January February March April June July August September October November \
    December AM PM",
);
/// Words after which a number is an HTTP status.
const BEFORE_STATUS: [&str; 6] = ["status", "code", "http", "error", "response", "returned"];
/// Words after which a quoted string is an input, not a name.
const BEFORE_INPUT: [&str; 9] =
    ["contains", "parsing", "parse", "value", "string", "got", "received", "token", "data"];

/// The message with ids, numbers, addresses, times and quoted inputs replaced, and with single spaces.
pub(super) fn pattern(message: &str) -> String {
    let mut pattern = String::with_capacity(message.len().min(MAX_CHARACTERS));
    let mut rest = message.trim();
    while !rest.is_empty() && pattern.len() < 4 * MAX_CHARACTERS {
        let (length, is_variable) = next_token(&pattern, rest);
        let (token, after) = rest.split_at(length);
        if is_variable {
            push_variable(&mut pattern);
        } else if !token.starts_with(char::is_whitespace) {
            pattern.push_str(token);
        } else if !pattern.ends_with(' ') {
            pattern.push(' ');
        }
        rest = after;
    }
    pattern.truncate(truncate(&pattern, MAX_CHARACTERS).len());
    pattern
}

/// The routing key with its variable words replaced.
pub(super) fn routing_key_pattern(key: &str) -> String {
    let words = key.split('.').map(|word| if is_variable(word) { VARIABLE } else { word });
    words.collect::<Vec<_>>().join(".")
}

/// The length of the first token in bytes, and whether it is variable.
fn next_token(before: &str, text: &str) -> (usize, bool) {
    if let Some(length) = input_length(before, text) {
        return (length, true);
    }
    match word_length(text) {
        0 => (text.chars().next().map_or(0, char::len_utf8), false),
        length if text[length..].starts_with("://") => (
            text.find(|letter: char| letter.is_whitespace() || "\"'>)".contains(letter))
                .unwrap_or(text.len()),
            true,
        ),
        length => {
            let (word, after) = text.split_at(length);
            (length, is_variable(word) && !is_http_status(before, word, after))
        }
    }
}

/// A word includes the punctuation inside of ids, addresses and times.
pub(super) fn word_length(text: &str) -> usize {
    if !text.starts_with(char::is_alphanumeric) {
        return 0;
    }
    let end = text.find(|letter: char| {
        !letter.is_alphanumeric() && !matches!(letter, '_' | '-' | '.' | ':' | '@' | '+' | '%')
    });
    text[..end.unwrap_or(text.len())].trim_end_matches(|letter: char| !letter.is_alphanumeric()).len()
}

pub(super) fn is_variable(word: &str) -> bool {
    let is_hexadecimal = word.len() >= 6 && word.bytes().all(|byte| byte.is_ascii_hexdigit());
    word.contains(|letter: char| letter.is_numeric() || letter == '@')
        || is_hexadecimal
        || word.split(['_', '-', '.']).any(is_random)
        || (word.starts_with(char::is_uppercase) && CALENDAR.contains_exactly(word))
}

/// Whether letters have random case, as in a token that happens to have no digit. In camel case nearly every capital
/// is followed by two small letters.
fn is_random(letters: &str) -> bool {
    let begins_word =
        |three: &&[u8]| three[0].is_ascii_uppercase() && three[1..].iter().all(u8::is_ascii_lowercase);
    let words = || letters.as_bytes().windows(3).filter(begins_word).count();
    let capitals = letters.bytes().filter(u8::is_ascii_uppercase).count();
    letters.len() >= 10 && capitals < letters.len() && capitals > words() + letters.len() / 5
}

/// An HTTP status stays in the pattern, because 404 and 503 are different causes.
fn is_http_status(before: &str, word: &str, after: &str) -> bool {
    let has_reason_phrase =
        after.strip_prefix(' ').is_some_and(|after| after.starts_with(char::is_uppercase));
    word.len() == 3
        && word.parse().is_ok_and(|status: u16| (400..600).contains(&status))
        && (has_reason_phrase || follows(before, &BEFORE_STATUS))
}

fn follows(before: &str, words: &[&str]) -> bool {
    let last = before
        .trim_end_matches([' ', ':', '=', '(', '"', '\''])
        .rsplit([' ', '_', '"'])
        .next()
        .unwrap_or_default();
    words.iter().any(|word| word.eq_ignore_ascii_case(last))
}

/// The length of an input that the message quotes. Quoted names of fields and constraints distinguish causes, and don't
/// count as input.
fn input_length(before: &str, text: &str) -> Option<usize> {
    let is_assigned = before.ends_with('=');
    let closing = match text.chars().next()? {
        quote @ ('\'' | '"' | '`') if !before.ends_with(char::is_alphanumeric) => quote,
        '(' if is_assigned || follows(before, &BEFORE_INPUT) => ')',
        '{' if is_assigned => '}',
        '[' if is_assigned => ']',
        _ => return None,
    };
    let ends_here = |(index, _): &(usize, &str)| !text[index + 2..].starts_with(char::is_alphanumeric);
    let (end, _) = text[1..].match_indices(closing).find(ends_here)?;
    let quoted = &text[1..=end];
    let after = &text[end + 2..];
    let is_last = before.ends_with(": ") && (after.is_empty() || after.starts_with('\n'));
    let is_name =
        quoted.chars().nth(1).is_some() && !quoted.contains([' ', '/']) && !after.starts_with("...");
    let is_input = is_assigned || is_last || !is_name || follows(before, &BEFORE_INPUT);
    is_input.then_some(end + 2)
}

/// Merges variable parts that only punctuation separates, such as those of a date or a list.
fn push_variable(pattern: &mut String) {
    let kept = pattern.trim_end_matches([' ', ',', '/', '-', '+', ':', '.', '\'', '"']);
    if kept.ends_with(VARIABLE) {
        pattern.truncate(kept.len());
    } else {
        pattern.push_str(VARIABLE);
    }
}
