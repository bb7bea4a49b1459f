//! An explanation whose commands are kept apart from its prose, so that terminal and console can each format them.

use std::fmt;

#[derive(Clone, Debug)]
pub(crate) enum ExplanationLine {
    Prose(String),
    Command(String),
}

#[derive(Clone, Debug)]
pub(crate) struct RefusalExplanation {
    pub(crate) lines: Vec<ExplanationLine>,
}

impl RefusalExplanation {
    pub(crate) fn push_prose(&mut self, text: &str) {
        self.lines.extend(text.lines().map(|line| ExplanationLine::Prose(line.to_owned())));
    }

    pub(crate) fn push_command(&mut self, command: String) {
        self.lines.push(ExplanationLine::Command(command));
    }
}

impl From<String> for RefusalExplanation {
    fn from(prose: String) -> Self {
        let mut explanation = Self { lines: Vec::new() };
        explanation.push_prose(&prose);
        explanation
    }
}

impl fmt::Display for RefusalExplanation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, line) in self.lines.iter().enumerate() {
            if index > 0 {
                writeln!(f)?;
            }
            match line {
                ExplanationLine::Prose(text) => f.write_str(text)?,
                ExplanationLine::Command(command) => write!(f, "  {command}")?,
            }
        }
        Ok(())
    }
}
