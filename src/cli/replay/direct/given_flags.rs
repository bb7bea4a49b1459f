//! Repeats the user's flags in a suggested command, so that it has the same selection and the same effect.

use std::ffi::OsString;

use clap::Args as _;
use clap::parser::ValueSource;
use redrive_topology::names::shell_word;

use crate::cli::replay::ReplayArguments;

/// The given flags that also apply to a pipeline, each after a space. `words` starts with `replay`. Omits `--yes`,
/// which has confirmed a different command.
pub(super) fn for_pipeline(words: impl IntoIterator<Item = OsString>) -> Option<String> {
    let command = ReplayArguments::augment_args(clap::Command::new("replay"));
    let matches = command.clone().try_get_matches_from(words).ok()?;
    let is_given = |id: &str| matches.value_source(id) == Some(ValueSource::CommandLine);
    // The pipeline can have another key or none, and the same search would then select other messages.
    if is_given("message_key") && is_given("search") {
        return None;
    }
    let mut flags = String::new();
    for argument in command.get_arguments().filter(|argument| is_given(argument.get_id().as_str())) {
        let name = argument.get_long()?;
        if name == "yes"
            || matches!(argument.get_help_heading(), Some("Broker" | "Kafka" | "Without a cluster"))
        {
            continue;
        }
        for value in matches.get_raw(argument.get_id().as_str())? {
            flags += &format!(" --{name}");
            if argument.get_action().takes_values() {
                let value = value.to_str()?;
                flags.extend([if value.starts_with('-') { "=" } else { " " }, &shell_word(value)]);
            }
        }
    }
    Some(flags + if is_given("justification") || is_given("dry_run") { "" } else { " -j REASON" })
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
