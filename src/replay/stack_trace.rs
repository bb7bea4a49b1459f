//! Stack traces as Java and .NET print them.

/// What precedes an inner exception.
const INNER: [&str; 2] = ["Caused by: ", "---> "];

/// The type and the message of the innermost exception.
pub(super) fn root_cause(trace: &str) -> Option<(&str, &str)> {
    let start = INNER.iter().filter_map(|marker| Some(trace.rfind(marker)? + marker.len())).max();
    let mut rest = without_frames(&trace[start.unwrap_or_default()..]);
    // Rebus begins with a count and a time, and .NET numbers the exceptions of an aggregate.
    loop {
        rest = rest
            .strip_prefix("(Inner Exception #")
            .and_then(|rest| rest.split_once(") "))
            .map_or(rest, |(_, rest)| rest);
        let (head, message) = rest.split_once(": ").unwrap_or((rest, ""));
        // .NET may add an error code: `Npgsql.PostgresException (0x80004005)`.
        let name = head.split(" (").next().unwrap_or(head).trim().trim_end_matches(':');
        if name.starts_with(char::is_alphabetic) && !name.contains(char::is_whitespace) {
            return Some((name, message.trim()));
        }
        rest = Some(message).filter(|message| !message.is_empty())?;
    }
}

/// The text before the first stack frame.
pub(super) fn without_frames(text: &str) -> &str {
    let is_frame = |line: &str| {
        let frame = line.trim_start_matches([' ', '\t']);
        frame.len() < line.len()
            && ["at ", "File \"", "--- ", "... "].iter().any(|start| frame.starts_with(start))
    };
    let first = text.match_indices('\n').find(|(index, _)| is_frame(&text[index + 1..]));
    first.map_or(text, |(index, _)| &text[..index]).trim_end()
}
