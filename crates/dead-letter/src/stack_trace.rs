//! Stack traces as Java, .NET and Python print them.

/// The markers that precede an inner exception.
const INNER: [&str; 2] = ["\nCaused by: ", "---> "];
/// How many of the last markers are examined. A message can contain them too.
const MAX_MARKERS: usize = 8;

const PYTHON_START: &str = "Traceback (most recent call last):\n";

/// The type and the message of the exception that a trace reports.
pub(crate) fn reported_exception(trace: &str) -> Option<(&str, &str)> {
    python_exception(trace).or_else(|| root_cause(trace)).or_else(|| exception_after_message(trace))
}

/// Python prints the raised exception last, after its indented frames.
fn python_exception(trace: &str) -> Option<(&str, &str)> {
    let frames = trace.strip_prefix(PYTHON_START)?.rsplit(PYTHON_START).next()?;
    let (end, _) = frames.match_indices('\n').find(|(index, _)| !frames[index + 1..].starts_with(' '))?;
    let text = frames[end..].trim();
    let (name, message) = text.split_once([':', '\n']).unwrap_or((text, ""));
    name.chars()
        .all(|letter| letter.is_alphanumeric() || "._<>".contains(letter))
        .then(|| (name, message.trim()))
}

/// Rebus writes `MESSAGE: TYPE: MESSAGE` if a handler dead-letters a message with an exception.
fn exception_after_message(trace: &str) -> Option<(&str, &str)> {
    trace.match_indices(": ").take(MAX_MARKERS).find_map(|(index, _)| {
        exception(&trace[index + 2..]).filter(|(_, message)| *message == trace[..index].trim())
    })
}

/// The type and the message of the innermost exception.
pub(crate) fn root_cause(trace: &str) -> Option<(&str, &str)> {
    // `contains` is vectorised, and the search from the end is not.
    let markers = INNER.iter().filter(|marker| trace.contains(**marker));
    let starts = markers.flat_map(|marker| trace.rmatch_indices(marker).take(MAX_MARKERS));
    let inner =
        starts.filter_map(|(index, marker)| Some((index, exception(&trace[index + marker.len()..])?)));
    inner.max().map(|(_, exception)| exception).or_else(|| exception(trace))
}

/// The type and the message of the exception with which a text begins.
fn exception(text: &str) -> Option<(&str, &str)> {
    let text = without_frames(text);
    // .NET numbers the exceptions of an aggregate, and Rebus begins with a count and a time.
    let numbered = || Some(text.strip_prefix("(Inner Exception #")?.split_once(") ")?.1);
    let counted = || {
        let rest = text.trim_start_matches(|letter: char| letter.is_ascii_digit());
        Some(rest.strip_prefix(" unhandled exceptions: ")?.split_once(": ")?.1)
    };
    let text = numbered().or_else(counted).unwrap_or(text);
    let (head, message) = text.split_once(": ").unwrap_or((text, ""));
    // .NET may add an error code: `Npgsql.PostgresException (0x80004005)`.
    let name = head.split(" (").next()?.trim().trim_end_matches(':');
    is_class_name(name).then(|| (name, message.trim()))
}

/// Types are shown to more users than error texts, so a word of the text must never be mistaken for a type.
fn is_class_name(name: &str) -> bool {
    let is_identifier = name.chars().all(|letter| letter.is_alphanumeric() || "._$+`[]".contains(letter));
    let is_qualified = name.rsplit_once('.').is_some_and(|(_, class)| class.starts_with(char::is_uppercase));
    is_identifier && (is_qualified || name.ends_with("Exception") || name.ends_with("Error"))
}

/// The text before the first stack frame.
pub fn without_frames(text: &str) -> &str {
    let is_frame = |line: &str| {
        let frame = line.trim_start_matches([' ', '\t']);
        frame.len() < line.len()
            && ["at ", "File \"", "--- ", "... "].iter().any(|start| frame.starts_with(start))
    };
    let first = text.match_indices('\n').find(|(index, _)| is_frame(&text[index + 1..]));
    first.map_or(text, |(index, _)| &text[..index]).trim_end()
}
