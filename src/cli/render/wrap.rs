//! Breaks text into lines that fit a terminal.

use std::fmt::Write as _;

use textwrap::{Options, WordSplitter};

/// The line width of wrapped text, in columns.
pub(in crate::cli) const WIDTH: usize = 96;

/// Breaks only at spaces, so that names and addresses can be copied.
pub(in crate::cli) fn at_spaces(width: usize) -> Options<'static> {
    Options::new(width).break_words(false).word_splitter(WordSplitter::NoHyphenation)
}

/// Appends the text as one paragraph. Its first line starts with `mark`, and the others with `indent`.
pub(in crate::cli) fn fill(out: &mut String, mark: &str, indent: &str, text: &str) {
    let text = Vec::from_iter(text.split_whitespace()).join(" ");
    let options = at_spaces(WIDTH).initial_indent(mark).subsequent_indent(indent);
    let _ = writeln!(out, "{}", textwrap::fill(&text, options));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_name_is_not_broken_at_its_hyphens() {
        let name = "dead-letters.".repeat(10);
        let mut out = String::new();
        fill(&mut out, "! ", "  ", &format!("queue\n  {name} is full"));
        assert_eq!(out, format!("! queue\n  {name}\n  is full\n"));
    }
}
