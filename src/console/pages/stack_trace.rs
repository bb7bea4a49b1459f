//! A stack trace that is folded, except for its root cause.

use std::ops::Range;

use maud::{Markup, html};
use redrive_dead_letter::cause::root_cause_offset;
use redrive_dead_letter::secrets::mask_secrets;

use super::parts::counted;
use crate::console::index::{MessageDetails, MessageIndex};

const OPEN_LINES: usize = 10;

/// The longest multi-line error text in the headers.
pub(super) fn find<'a>(index: &MessageIndex, details: &'a MessageDetails) -> Option<&'a str> {
    let headers = details.message["headers"].as_object()?.iter();
    let headers = headers.filter(|(name, _)| index.queue.frameworks.is_error_text(name));
    let texts = headers.filter_map(|(_, value)| value.as_str().or_else(|| value["error"]["stack"].as_str()));
    texts.filter(|text| text.trim().contains('\n')).max_by_key(|text| text.len())
}

/// Shows the trace without its credentials.
pub(super) fn folded(trace: &str) -> Markup {
    let trace = &*mask_secrets(trace);
    let lines: Vec<&str> = trace.lines().collect();
    let open = open_lines(trace);
    let fold = |lines: &[&str], noun| {
        html! { @if !lines.is_empty() { details { summary { (counted(lines.len(), noun)) } pre { (lines.join("\n")) } } } }
    };
    html! { div.trace {
        (fold(&lines[..open.start], "earlier line"))
        pre { (lines[open.clone()].join("\n")) }
        (fold(&lines[open.end..], "more line"))
    } }
}

/// The innermost exception and its nearest frames.
fn open_lines(trace: &str) -> Range<usize> {
    let count = trace.lines().count();
    if count <= OPEN_LINES {
        return 0..count;
    }
    let (outer, root) = trace.split_at_checked(root_cause_offset(trace)).unwrap_or(("", trace));
    // Python prints the exception after its frames, and its message can have a second line.
    let frames = root.lines().skip(1).take_while(|line| line.starts_with(' '));
    let is_python = root.lines().take(3).any(|line| line.starts_with("  File \""));
    let skipped = if is_python { (frames.count() + 3).saturating_sub(OPEN_LINES) } else { 0 };
    let start = outer.matches('\n').count() + skipped;
    start..count.min(start + OPEN_LINES)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn java_trace_opens_at_its_last_cause() {
        let frames = "\tat shop.Orders.save(Orders.java:1)\n".repeat(40);
        let trace = format!("a.OuterException: x\n{frames}Caused by: a.InnerException: y\n{frames}");
        assert_eq!(open_lines(&trace), 41..51);
        assert_eq!(folded(&trace).0.matches("Orders.java").count(), 80);
    }

    #[test]
    fn python_trace_opens_at_the_end_of_its_first_exception() {
        let frames =
            format!("Traceback (most recent call last):\n{}", "  File \"a.py\", line 1, in f\n".repeat(40));
        let link = "The above exception was the direct cause of the following exception:";
        assert_eq!(open_lines(&format!("{frames}KeyError: 1\n\n{link}\n\n{frames}ValueError: 2")), 33..43);
    }

    #[test]
    fn trace_shows_no_password() {
        let page = folded("Traceback\nOSError: postgres://app:hunter2@db/x").into_string();
        assert!(page.contains("postgres://app:***@db/x"), "{page}");
    }
}
