//! Assertions on the output of a command.

use std::process::{Command, Output};

use crate::command::feed;

pub struct Printed {
    pub code: i32,
    pub out: String,
    /// Both outputs, without their line breaks.
    pub text: String,
}

impl Printed {
    pub fn of(command: &mut Command) -> Self {
        Self::from_output(feed(command, ""))
    }

    pub fn from_output(output: Output) -> Self {
        let out = String::from_utf8(output.stdout).unwrap();
        let both = format!("{out} {}", String::from_utf8(output.stderr).unwrap());
        Self {
            code: output.status.code().unwrap(),
            out,
            text: Vec::from_iter(both.split_whitespace()).join(" "),
        }
    }

    #[track_caller]
    pub fn succeeds(self) -> Self {
        assert_eq!(self.code, 0, "{}", self.text);
        self
    }

    #[track_caller]
    pub fn fails(self) -> Self {
        assert_ne!(self.code, 0, "{}", self.text);
        self
    }

    #[track_caller]
    pub fn ends_with(self, code: i32) -> Self {
        assert_eq!(self.code, code, "{}", self.text);
        self
    }

    #[track_caller]
    pub fn has(self, wanted: &str) -> Self {
        assert!(self.text.contains(wanted), "no {wanted:?} in: {}", self.text);
        self
    }

    #[track_caller]
    pub fn lacks(self, unwanted: &str) -> Self {
        assert!(!self.text.contains(unwanted), "{unwanted:?} in: {}", self.text);
        self
    }

    #[track_caller]
    pub fn json(&self) -> serde_json::Value {
        serde_json::from_str(&self.out).unwrap_or_else(|error| panic!("{error}: {}", self.text))
    }
}
