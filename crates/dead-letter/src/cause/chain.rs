//! Splits a stack trace into its exceptions. [`crate::stack_trace`] reads fewer formats, and can't be extended
//! because the ids of causes depend on it.

use crate::stack_trace::without_frames;

/// Released client code cuts traces at this many characters, in the middle of a line.
const CUT_LENGTH: usize = 4_000;
/// The maximum number of exceptions that are read.
const MAX_EXCEPTIONS: usize = 32;
/// The marker before the first member of a Python exception group.
const PYTHON_GROUP: &str = "+-+-";

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum TraceFormat {
    Python,
    Php,
    Ruby,
    Go,
    /// Java, .NET and Node.js, whose frames begin with `at`.
    At,
}

pub(super) struct ExceptionChain<'a> {
    pub(super) format: TraceFormat,
    /// The text of each exception with its frames, the innermost first. In a group, that is the first member.
    pub(super) sections: Vec<&'a str>,
}

impl<'a> ExceptionChain<'a> {
    pub(super) fn parse(trace: &'a str) -> Self {
        let format = trace.lines().find_map(format_of_line).unwrap_or(TraceFormat::At);
        let trace = without_cut_line(trace, format);
        let mut sections = Vec::new();
        let mut start = 0;
        let mut end = 0;
        let mut groups = 0;
        for line in trace.split_inclusive('\n') {
            let text = unindent(line);
            if sections.len() == MAX_EXCEPTIONS || text.starts_with("---> (Inner Exception #1)") {
                break;
            }
            if let Some(rest) = after_separator(line, text, format).filter(|rest| end > 0 || *rest != line) {
                groups += usize::from(groups == sections.len() && text.starts_with(PYTHON_GROUP));
                sections.push(&trace[start..end]);
                start = end + line.len() - rest.len();
            }
            end += line.len();
        }
        sections.push(&trace[start..end]);
        match format {
            TraceFormat::Python | TraceFormat::Php => sections[..=groups].reverse(),
            _ => sections.reverse(),
        }
        Self { format, sections }
    }

    /// The type and the message of each exception, the innermost first. The type can be empty.
    pub(super) fn exceptions(&self) -> impl Iterator<Item = (&'a str, &'a str)> {
        self.sections.iter().filter_map(|section| match self.format {
            TraceFormat::Python => {
                Some(split_type(python_head(section)?)).filter(|(name, _)| !name.is_empty())
            }
            TraceFormat::Php => {
                let head = section.split("\nStack trace:").next()?;
                Some(split_type(head.rsplit_once(" in ").map_or(head, |(text, _)| text)))
            }
            TraceFormat::Ruby => ruby_exception(section.lines().next()?),
            TraceFormat::Go => Some(split_type(section.lines().next()?)),
            TraceFormat::At => Some(split_type(without_frames(section))),
        })
    }
}

/// The byte offset of the line at which the innermost exception of a trace begins.
pub fn root_cause_offset(trace: &str) -> usize {
    let start = ExceptionChain::parse(trace).sections[0].as_ptr().addr() - trace.as_ptr().addr();
    trace[..start].rfind('\n').map_or(0, |end| end + 1)
}

/// Removes the indentation, including the bars of Python's exception groups.
pub(super) fn unindent(line: &str) -> &str {
    &line[line.bytes().take_while(|byte| matches!(byte, b' ' | b'\t' | b'|')).count()..]
}

fn format_of_line(line: &str) -> Option<TraceFormat> {
    match unindent(line) {
        text if text.starts_with("at ") => Some(TraceFormat::At),
        text if text.starts_with("File \"") || text.starts_with("Traceback (") => Some(TraceFormat::Python),
        text if text.starts_with("#0 ") => Some(TraceFormat::Php),
        text if line.starts_with('\t') && text.contains(".go:") => Some(TraceFormat::Go),
        text => (text.contains(":in `") || text.contains(":in '")).then_some(TraceFormat::Ruby),
    }
}

fn without_cut_line(trace: &str, format: TraceFormat) -> &str {
    match format {
        _ if trace.len() < CUT_LENGTH || trace.chars().count() != CUT_LENGTH => trace,
        TraceFormat::Python => trace.split_once('\n').map_or(trace, |(_, rest)| rest),
        _ => trace.rsplit_once('\n').map_or(trace, |(rest, _)| rest),
    }
}

/// The rest of a line that begins another exception. `text` is the line without its indentation.
fn after_separator<'a>(line: &'a str, text: &'a str, format: TraceFormat) -> Option<&'a str> {
    match format {
        TraceFormat::Python => {
            let separators = ["The above exception was", "During handling of the", PYTHON_GROUP, "+---"];
            separators.iter().any(|start| text.starts_with(start)).then_some("")
        }
        TraceFormat::Php => line.strip_prefix("Next "),
        TraceFormat::Ruby => ruby_exception(line).map(|_| line),
        _ if text.starts_with("at ") => None,
        // Java indents the causes of suppressed exceptions. .NET Framework prints the chain in one line.
        _ => (line.strip_prefix("Caused by: "))
            .or_else(|| ["[cause]: ", "[errors]: ["].iter().find_map(|start| text.strip_prefix(start)))
            .or_else(|| Some(text.rsplit_once("---> ")?.1).filter(|rest| rest.contains("Exception"))),
    }
}

/// The text after the frames, which Python indents.
fn python_head(section: &str) -> Option<&str> {
    let mut rest = section;
    loop {
        let text = rest.trim_start_matches(' ').strip_prefix("| ").unwrap_or(rest);
        if !text.starts_with(char::is_whitespace) && !text.starts_with("Traceback (") {
            return Some(text);
        }
        rest = rest.split_once('\n')?.1;
    }
}

/// Ruby prints `FRAME: MESSAGE (TYPE)`.
fn ruby_exception(line: &str) -> Option<(&str, &str)> {
    let (text, name) = line.trim_end().strip_suffix(')')?.rsplit_once(" (")?;
    let message = text.strip_prefix(':').or_else(|| Some(text.split_once(":in ")?.1.split_once("':")?.1))?;
    name.starts_with(char::is_uppercase).then_some((name, message.trim()))
}

/// Splits `TYPE: MESSAGE`. .NET and Node.js can print a code after the type.
fn split_type(text: &str) -> (&str, &str) {
    let text = text.trim().trim_start_matches('[');
    let (head, message) = text.split_once(": ").unwrap_or((text, ""));
    let (name, code) = head.split_once(char::is_whitespace).unwrap_or((head, ""));
    let is_type = name.chars().all(|letter| letter.is_alphanumeric() || "._$+`*<>:\\".contains(letter));
    if is_type && (code.is_empty() || code.starts_with(['(', '['])) {
        (name.trim_end_matches(':'), message)
    } else {
        ("", text)
    }
}
