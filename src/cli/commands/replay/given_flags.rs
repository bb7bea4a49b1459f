//! Repeats the user's flags in a suggested command, so that it has the same selection and the same effect.

use std::ffi::OsString;

use clap::Args as _;
use clap::parser::ValueSource;
use redrive_topology::formatting::shell_word;

use crate::cli::commands::replay::ReplayArguments;

pub(super) struct GivenFlags {
    command: clap::Command,
    matches: clap::ArgMatches,
}

impl GivenFlags {
    /// `words` starts with `replay`, or with `discard`, which stands for a replay with its target.
    pub(super) fn parse(words: impl IntoIterator<Item = OsString>) -> Option<Self> {
        let mut words = Vec::from_iter(words);
        if words.first().is_some_and(|word| word == "discard") {
            words.insert(1, "--to=discard".into());
        }
        let command = ReplayArguments::augment_args(clap::Command::new("replay"));
        Some(Self { matches: command.clone().try_get_matches_from(words).ok()?, command })
    }

    pub(super) fn has(&self, id: &str) -> bool {
        self.matches.value_source(id) == Some(ValueSource::CommandLine)
    }

    /// Each with its value, quoted for a shell. `is_kept` gets the id of a flag and its heading. `--yes` is never kept, because it has
    /// confirmed a different command.
    pub(super) fn repeat(&self, is_kept: impl Fn(&str, &str) -> bool) -> Option<Vec<String>> {
        let mut flags = Vec::new();
        for argument in self.command.get_arguments() {
            let id = argument.get_id().as_str();
            if !self.has(id) || id == "yes" || !is_kept(id, argument.get_help_heading().unwrap_or_default()) {
                continue;
            }
            for value in self.matches.get_raw(id)? {
                let value = value.to_str()?;
                flags.push(match argument.get_long() {
                    None => shell_word(value).to_string(),
                    Some(name) if !argument.get_action().takes_values() => format!("--{name}"),
                    Some(name) if value.starts_with('-') => format!("--{name}={}", shell_word(value)),
                    Some(name) => format!("--{name} {}", shell_word(value)),
                });
            }
        }
        Some(flags)
    }
}

/// The given flags that also apply to a pipeline, each after a space.
pub(super) fn for_pipeline(words: impl IntoIterator<Item = OsString>) -> Option<String> {
    let given = GivenFlags::parse(words)?;
    // The pipeline can have another key or none, and the same search would then select other messages.
    if given.has("message_key") && given.has("search") {
        return None;
    }
    let flags = given.repeat(|_, heading| !matches!(heading, "Broker" | "Kafka" | "Without a cluster"))?;
    let flags = String::from_iter(flags.iter().map(|flag| format!(" {flag}")));
    Some(flags + if given.has("justification") || given.has("dry_run") { "" } else { " -j REASON" })
}

#[cfg(test)]
mod tests {
    use redrive_replay::settings::setting_names::NamedSetting;
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case("--dry-run --to discard --archive a --limit 3", " --dry-run --to discard --limit 3")]
    #[case("-y --message-id=-a --message-id $b", " --message-id=-a --message-id '$b' -j REASON")]
    #[case("-yj fixed --rate 5", " --justification fixed --rate 5")]
    fn advice_keeps_the_request_without_the_connection(#[case] given: &str, #[case] wanted: &str) {
        let words = format!("replay --broker http://ann:secret@mq --vhost v --queue q {given}");
        assert_eq!(for_pipeline(words.split(' ').map(OsString::from)).unwrap(), wanted);
    }

    #[test]
    fn every_named_flag_exists() {
        let command = ReplayArguments::augment_args(clap::Command::new("replay"));
        for flag in NamedSetting::ALL.iter().filter_map(|setting| setting.flag.strip_prefix("--")) {
            let mut names =
                command.get_arguments().filter_map(clap::Arg::get_long_and_visible_aliases).flatten();
            assert!(names.any(|name| name == flag), "{flag}");
        }
    }
}
