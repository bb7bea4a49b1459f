//! Commands that the output suggests as the next step.

use std::fmt;

use redrive_topology::formatting::shell_word;

use super::escape::clean;

/// The width of output for a terminal.
pub(in crate::cli) const TERMINAL_COLUMNS: usize = 100;

/// A command that can be pasted into a shell. The first element is the command, and each further one is a flag with its
/// value.
#[derive(Clone)]
pub(in crate::cli) struct SuggestedCommand(Vec<String>);

impl SuggestedCommand {
    pub(in crate::cli) fn new(words: &[&str]) -> Self {
        let words: Vec<String> = words.iter().map(|word| clean(&shell_word(word))).collect();
        Self(vec![format!("redrive {}", words.join(" "))])
    }

    pub(in crate::cli) fn with(
        mut self,
        flags: impl IntoIterator<Item = (&'static str, impl AsRef<str>)>,
    ) -> Self {
        self.0.extend(flags.into_iter().map(|(flag, value)| {
            let separator = if value.as_ref().starts_with('-') { '=' } else { ' ' };
            format!("{flag}{separator}{}", clean(&shell_word(value.as_ref())))
        }));
        self
    }

    /// For flags that are already quoted.
    pub(in crate::cli) fn with_quoted(mut self, flags: &[String]) -> Self {
        self.0.extend(flags.iter().map(|flag| clean(flag)));
        self
    }

    pub(in crate::cli) fn with_switch(mut self, flag: &str, is_set: bool) -> Self {
        self.0.extend(is_set.then(|| flag.to_owned()));
        self
    }

    pub(in crate::cli) fn pipe(mut self, mut reader: Self) -> Self {
        reader.0[0].insert_str(0, "| ");
        self.0.extend(reader.0);
        self
    }

    /// Formats the command indented, with continuation lines if it is too wide.
    pub(in crate::cli) fn to_block(&self) -> String {
        let mut lines: Vec<String> = Vec::new();
        for part in &self.0 {
            match lines.last_mut() {
                Some(line) if line.len() + part.len() + 3 <= TERMINAL_COLUMNS => line.extend([" ", part]),
                Some(_) => lines.push(format!("    {part}")),
                None => lines.push(format!("  {part}")),
            }
        }
        lines.join(" \\\n") + "\n"
    }
}

impl fmt::Display for SuggestedCommand {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0.join(" "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_quoted_and_never_split() {
        let long = "a ".repeat(40);
        let command =
            SuggestedCommand::new(&["inspect"]).with([("--vhost", "-$(x)\u{1b}"), ("--queue", &long)]);
        let wanted = format!("  redrive inspect --vhost='-$(x)\\u{{1b}}' \\\n    --queue '{long}'\n");
        assert_eq!(command.to_block(), wanted);
    }
}
