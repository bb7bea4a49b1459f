//! The parts of an error message that state the reason of a failure, as opposed to the data of one message. A doubtful
//! part is left out: otherwise each message would have its own variant.

use super::pattern::{is_variable, word_length};
use super::vocabulary::{
    BEFORE_DATA_NAME, BEFORE_SCHEMA_NAME, FAULT_WORDS, WordList, is_capitalized, states_fault, words,
};
use crate::message::truncate;

/// The longest message that is read, in characters.
const MAX_CHARACTERS: usize = 1_000;
/// The maximum number of parts. Consumers cut long messages at a position that depends on their data.
const MAX_PARTS: usize = 20;
/// The deepest nesting of quotes that is read.
const MAX_DEPTH: usize = 3;

/// The endings of words before a code.
static BEFORE_CODE: WordList =
    WordList::new("code status state errno error err http signal reason 码 碼 コード");
/// Words before a code that is data.
static DATA_CODES: WordList = WordList::new(
    "zip zipcode postal postcode barcode country currency language area coupon voucher promo discount product item \
    tracking verification encode decode unicode char",
);
static BEFORE_STATUS: WordList =
    WordList::new("with got was received returned responded answered replied failed response");
static AFTER_STATUS: WordList = WordList::new("for from on during when while after at");
/// The capitalized words of status lines.
static STATUS_WORDS: WordList =
    WordList::new("client server service gateway internal request requests many entity");
static BEFORE_SENTENCE: WordList =
    WordList::new("message msg errormessage detail details description desc said says");
/// Words of a clause that quotes an input.
static INPUT_WORDS: WordList = WordList::new(
    "value input string text data token literal parse parsing convert invalid valid unknown unexpected found find \
    such near entry name named title note payload contains",
);
/// Labels after which database drivers print the statement or its values.
static BEFORE_STATEMENT: WordList = WordList::new("SQL DETAIL Detail parameters statement");
/// Negations and words for a failure in Chinese and Japanese.
static UNSPACED_FAULTS: WordList = WordList::new("不 无 無 未 已 失败 失敗 错误 超时 ません エラー");
static FILE_AND_HOST_ENDINGS: WordList = WordList::new(
    "com net org io de internal local invalid test example json csv pdf xml txt png jpg zip html yaml",
);

/// Slices of a message, in their order.
pub(super) struct ReasonParts<'a> {
    message: &'a str,
    pub(super) parts: Vec<&'a str>,
}

impl<'a> ReasonParts<'a> {
    /// Finds codes, quoted sentences, schema names and text in scripts without spaces. `with_words` adds plain words,
    /// for a message that is not part of the cause.
    pub(super) fn of(message: &'a str, with_words: bool) -> Self {
        let mut reason = Self { message: truncate(message, MAX_CHARACTERS), parts: Vec::new() };
        reason.scan(reason.message, with_words, 0);
        reason
    }

    /// The parts, with `…` in place of the words between them.
    pub(super) fn to_text(&self) -> String {
        let mut text = String::new();
        let mut end = 0;
        for part in &self.parts {
            let start = part.as_ptr().addr() - self.message.as_ptr().addr();
            text.push_str(match &self.message[end..start] {
                _ if end == 0 => "",
                gap @ ("'" | ", " | ": " | "; " | ". ") => gap,
                gap if gap.contains(char::is_alphanumeric) => " … ",
                _ => " ",
            });
            text.push_str(part);
            end = start + part.len();
        }
        if self.parts.len() > 2 && self.message[end..].contains(char::is_alphanumeric) {
            text.push_str(" …");
        }
        if text.starts_with(char::is_numeric) && self.parts.len() == 1 {
            format!("code {text}")
        } else {
            text
        }
    }

    fn scan(&mut self, text: &'a str, with_words: bool, depth: usize) {
        let mut position = 0;
        while let Some(first) = text[position..].chars().next().filter(|_| self.parts.len() < MAX_PARTS) {
            let (before, rest) = text.split_at(position);
            if !first.is_alphanumeric() {
                let quoted = split_quoted(before, rest, first);
                if let Some((inside, after)) = quoted.filter(|_| first != '(' && depth < MAX_DEPTH) {
                    self.scan_quoted(before, inside.trim_end_matches('\\'), after, with_words, depth + 1);
                }
                position += quoted.map_or(first.len_utf8(), |(_, after)| rest.len() - after.len());
                continue;
            }
            let (word, after) = rest.split_at(token_length(rest, first));
            if (after.starts_with(':') && BEFORE_STATEMENT.contains_exactly(word)) || word == "LINE" {
                return;
            }
            let is_kept = if is_unspaced(first) {
                !before.ends_with(['=', '[', '/'])
            } else if word.bytes().any(|byte| byte.is_ascii_digit()) {
                is_code(before, word, after)
            } else {
                with_words && is_constant_word(before, word, after)
            };
            self.parts.extend(is_kept.then_some(word));
            position += word.len();
        }
    }

    fn scan_quoted(&mut self, before: &str, inside: &'a str, after: &str, with_words: bool, depth: usize) {
        let key = last_word(before);
        let is_name = inside.len() > 1
            && inside.chars().all(|letter| letter.is_ascii_alphanumeric() || "_.$-".contains(letter));
        // Java's `NullPointerException` quotes expressions from the source code.
        let is_expression = key == "invoke" || after.starts_with(" is null");
        let is_in_schema = || match key {
            "key" => matches!(words(before).nth_back(1), Some("for" | "missing" | "required")),
            _ => BEFORE_SCHEMA_NAME.contains(key),
        };
        if is_expression || (is_name && !inside.contains('-') && is_in_schema()) {
            self.parts.push(inside);
        } else if is_name {
            let is_identifier = || {
                inside.starts_with(char::is_lowercase)
                    && !is_field_value(before)
                    && is_constant_word(before, inside, after)
            };
            let is_kept = if follows_code_word(before) {
                has_code_form(inside) || !is_variable(inside)
            } else {
                ((with_words && is_identifier()) || (inside.contains('_') && states_fault(inside)))
                    && !is_variable(inside)
                    && !is_input(before, after)
            };
            self.parts.extend(is_kept.then_some(inside));
        } else if inside.starts_with(['{', '[']) || before.ends_with('=') && inside.starts_with(['"', '\'']) {
            if !INPUT_WORDS.contains(key) {
                self.scan(inside, false, depth);
            }
        } else if is_sentence(before, inside, after) {
            self.scan(inside, true, depth);
        }
    }
}

/// Thai, Lao, Burmese, Khmer, Japanese and Chinese.
fn is_unspaced(letter: char) -> bool {
    matches!(letter, '\u{e00}'..='\u{eff}' | '\u{1000}'..='\u{109f}' | '\u{1780}'..='\u{17ff}' | '\u{3040}'..='\u{30ff}' | '\u{3400}'..='\u{9fff}')
        && !letter.is_numeric()
}

/// The length of a word, a URL, or a run of a script without spaces.
fn token_length(text: &str, first: char) -> usize {
    let up_to = |is_end: fn(char) -> bool| text.find(is_end).unwrap_or(text.len());
    if is_unspaced(first) {
        return up_to(|letter| !is_unspaced(letter));
    }
    let length =
        word_length(&text[..up_to(|letter| matches!(letter, ' ' | ':' | ',') || is_unspaced(letter))]);
    if text[length..].starts_with("://") {
        return up_to(|letter| letter.is_whitespace() || "\"'>)]".contains(letter));
    }
    length
}

/// The inside of the quotes or assigned brackets with which `text` begins, and the text after them.
fn split_quoted<'a>(before: &str, text: &'a str, opening: char) -> Option<(&'a str, &'a str)> {
    let is_in_word = |letter: char| letter.is_alphanumeric() && !is_unspaced(letter);
    let closing: &[char] = match opening {
        // An apostrophe, unless it begins a byte string of Python.
        '\'' if before.strip_suffix('b').unwrap_or(before).ends_with(is_in_word) => return None,
        '\'' => &['\''],
        '"' => &['"'],
        '`' => &['`', '\''],
        '“' | '„' | '‘' | '«' | '「' | '『' | '《' | '【' => {
            &['”', '“', '’', '»', '」', '』', '》', '】']
        }
        '(' if before.ends_with('=') || before.ends_with("contains ") => &[')'],
        '{' if before.ends_with('=') => &['}'],
        _ => return None,
    };
    let rest = &text[opening.len_utf8()..];
    let mut ends = rest.match_indices(closing).map(|(end, quote)| (&rest[..end], &rest[end + quote.len()..]));
    // Some HTTP clients quote a JSON body without escaping it.
    let is_json = rest.starts_with("{\"");
    ends.find(|(inside, after)| {
        !after.starts_with(is_in_word)
            && inside.ends_with('\\') == before.ends_with('\\')
            && (!is_json || inside.ends_with('}'))
    })
    // The consumer has cut the message.
    .or((opening == '"').then_some((rest, "")))
}

/// The word before a value, such as `code` in `"code": `.
fn last_word(before: &str) -> &str {
    let before = before.trim_end_matches([' ', ':', '：', '=', '>', '(', '[', '#', '-', '"', '\'', '\\']);
    &before[before.trim_end_matches(char::is_alphabetic).len()..]
}

fn follows_code_word(before: &str) -> bool {
    let word = last_word(before);
    let is_data = |word: &str| DATA_CODES.contains(word.trim_end_matches("Code")) || word == "KeyError";
    // Parsers print the code of an unexpected character.
    word.char_indices().any(|(start, _)| BEFORE_CODE.contains(&word[start..]))
        && !before.ends_with("' (code ")
        && !words(before).rev().take(2).any(is_data)
}

/// `51`, `23505`, `42S22`, `PAY-402`, `5.1.1` or `0x80004005`. Longer numbers are ids.
fn has_code_form(word: &str) -> bool {
    let is_short = word.len() <= 12 && word.bytes().filter(u8::is_ascii_digit).count() <= 5;
    (is_short && !word.contains(char::is_lowercase)) || (word.len() == 10 && word.starts_with("0x8"))
}

fn is_code(before: &str, word: &str, after: &str) -> bool {
    if !has_code_form(word)
        || after.strip_prefix([':', '/']).is_some_and(|rest| rest.starts_with(char::is_numeric))
    {
        return false;
    }
    let next = after.strip_prefix(' ').and_then(|rest| rest.split(' ').next()).unwrap_or_default();
    let is_quantity = next.starts_with(char::is_lowercase) && !AFTER_STATUS.contains(next);
    let has_prefix = ["ORA-", "ERR", "HTTP"].iter().any(|prefix| word.starts_with(prefix))
        || (word.len() > 3
            && word.strip_prefix('E').is_some_and(|number| number.parse::<u32>().is_ok())
            && last_word(before).is_empty());
    is_first_argument(before, after)
        || has_prefix
        || (follows_code_word(before) && !(is_quantity && before.ends_with(": ")))
        || (!is_quantity && is_status(before, word, next))
}

/// Python prints the arguments of an exception as a tuple: `(1205, 'Lock wait timeout')`.
fn is_first_argument(before: &str, after: &str) -> bool {
    let is_exception = |text: &str| {
        text.is_empty() || ["Error", "Exception", ") ", ": "].iter().any(|end| text.ends_with(end))
    };
    let sentence =
        after.strip_prefix(", ").and_then(|rest| rest.trim_start_matches('b').strip_prefix(['\'', '"']));
    before.trim_end_matches('-').strip_suffix('(').is_some_and(is_exception) && sentence.is_some()
}

/// An HTTP or SMTP status, in a context where other numbers are rare.
fn is_status(before: &str, word: &str, next: &str) -> bool {
    if !matches!(word.parse(), Ok(301..=308 | 400..=431 | 450..=452 | 500..=511 | 550..=554_u16)) {
        return false;
    }
    let previous = before.trim_end_matches([' ', '(', '[', ':']).rsplit(' ').next().unwrap_or_default();
    ["", "->", "=>"].contains(&previous)
        || (previous.contains('/') && before.ends_with([' ', '(', '[']))
        || BEFORE_STATUS.contains(last_word(before))
        || is_capitalized(next)
}

/// Whether a word without digits is neither a name nor a part of a path.
fn is_constant_word(before: &str, word: &str, after: &str) -> bool {
    let is_in_path = before.ends_with(['/', '\\']) || after.starts_with('/') || word.contains('/');
    if is_in_path || is_variable(word) {
        return false;
    }
    if FAULT_WORDS.contains(word)
        || STATUS_WORDS.contains(word)
        || before.is_empty() && !word.contains(['-', '.'])
    {
        return true;
    }
    if let Some((_, ending)) = word.rsplit_once('.') {
        return !word.contains('-')
            && ending.contains(char::is_lowercase)
            && !FILE_AND_HOST_ENDINGS.contains(ending);
    }
    let previous = last_word(before);
    if follows_code_word(before) || BEFORE_SCHEMA_NAME.contains(previous) {
        true
    } else if word.contains('-')
        || before.ends_with('=')
        || BEFORE_DATA_NAME.contains(previous)
        || (before.ends_with(": ") && after.trim_end().is_empty() && is_input(before, after))
    {
        false
    } else if is_capitalized(word) {
        let begins_clause = !before.trim_end().ends_with(char::is_alphabetic);
        begins_clause && after.strip_prefix(' ').is_some_and(|next| next.starts_with(char::is_lowercase))
    } else {
        // Of the words in capitals, constants such as `ECONNRESET` are kept, and currencies are not.
        !word.chars().all(char::is_uppercase) || word.len() > 6 || (word.len() > 3 && word.starts_with('E'))
    }
}

/// Whether a value of a printed object follows.
fn is_field_value(before: &str) -> bool {
    ["\":", "':", "=>"].iter().any(|end| before.trim_end().ends_with(end))
}

fn is_input(before: &str, after: &str) -> bool {
    let clause =
        before.trim_end_matches([' ', ':', '"', '\'']).rsplit(['"', '\'']).next().unwrap_or_default();
    before.ends_with('=')
        || after.starts_with("...")
        || after.starts_with(" is not")
        || after.starts_with(" was not")
        || BEFORE_DATA_NAME.contains(last_word(before))
        || words(clause).rev().take(6).any(|word| INPUT_WORDS.contains(word))
}

/// Whether a quoted string is the message of another system.
fn is_sentence(before: &str, inside: &str, after: &str) -> bool {
    let code =
        before.trim_end_matches('b').strip_suffix(", ").filter(|text| text.ends_with(char::is_numeric));
    let follows_code =
        code.is_some_and(|text| is_first_argument(text.trim_end_matches(char::is_numeric), ", '"));
    let is_status_line = inside
        .split_once(' ')
        .is_some_and(|(status, phrase)| is_status("", status, "") && states_fault(phrase));
    if follows_code
        || is_status_line
        || follows_code_word(before)
        || BEFORE_SENTENCE.contains(last_word(before))
    {
        return true;
    }
    let is_subject = after.trim_start_matches(' ').starts_with(char::is_alphabetic);
    let is_prose = || inside.split(' ').filter(|word| word.chars().all(char::is_lowercase)).count() >= 3;
    let is_reported = || before.ends_with(": ") && !is_field_value(before);
    let has_verb =
        || words(inside).skip(1).any(|word| word.len() > 5 && word.ends_with("ed") && !is_capitalized(word));
    if inside.starts_with(is_unspaced) {
        return UNSPACED_FAULTS.occurs_in(inside);
    }
    inside.contains(' ')
        && !is_input(before, after)
        && (!is_subject || BEFORE_STATUS.contains(last_word(before)))
        && (states_fault(inside) || has_verb() || (is_reported() && is_prose()))
}
