//! The two help texts of each command: `--help` has examples and the everyday flags, and `--help-all` has everything.

mod commands;

use std::fmt::Write as _;

use clap::{Arg, ArgAction, Command};

use self::commands::{CommandHelp, FIRST_EXAMPLES, GROUPS};
use super::broker_access::is_refused_heading;

pub(in crate::cli) const ALL_FLAG: &str = "help-all";

/// The commands for RabbitMQ's topology. They refuse the flags for Kafka, so their help omits them.
const TOPOLOGY_COMMANDS: [&str; 4] = ["diff", "apply", "delete", "import"];

/// Adds the help flags to all commands. `lists_all` must be true if the arguments contain `--help-all`, because the
/// short help replaces the descriptions of flags.
pub(in crate::cli) fn with_help(root: Command, lists_all: bool) -> Command {
    let program = root.get_bin_name().unwrap_or(root.get_name()).to_owned();
    let with_program = |text: &str| text.replace("redrive ", &format!("{program} "));
    let root = root.mut_subcommands(|command| {
        let command = hide_refused_flags(command);
        let details = with_program(&command.get_after_help().map(ToString::to_string).unwrap_or_default());
        let Some(help) = find_help(command.get_name()) else { return with_help_flags(command) };
        let command = match lists_all {
            true if details.is_empty() => command,
            true => command.after_help(details),
            false => with_everyday_flags(command, help).after_help(None),
        };
        let template = format!("{}{{all-args}}{{after-help}}", opening(help.examples));
        with_help_flags(command).help_template(with_program(&template))
    });
    let sections = if lists_all { "{all-args}".to_owned() } else { list_commands(&root) };
    let template = with_program(&(opening(FIRST_EXAMPLES) + &sections));
    with_help_flags(root).flatten_help(lists_all).help_template(template)
}

fn find_help(name: &str) -> Option<&'static CommandHelp> {
    GROUPS.iter().flat_map(|group| group.commands).find(|help| help.name == name)
}

fn with_help_flags(command: Command) -> Command {
    let flag = |name: &'static str| Arg::new(name).long(name).help_heading(None).display_order(usize::MAX);
    command
        .disable_help_flag(true)
        .arg(
            flag("help")
                .short('h')
                .action(ArgAction::HelpShort)
                .help("Print examples and the everyday flags"),
        )
        .arg(flag(ALL_FLAG).action(ArgAction::HelpLong).help("Print all flags, details and exit codes"))
}

/// The start of a help template of clap.
fn opening(examples: [&str; 3]) -> String {
    format!("{{about}}\n\nExamples:\n  {}\n\n{{usage-heading}} {{usage}}\n\n", examples.join("\n  "))
}

/// clap can list commands only under one heading.
fn list_commands(root: &Command) -> String {
    let mut text = String::new();
    for group in &GROUPS {
        let _ = writeln!(text, "{}:", group.heading);
        for CommandHelp { name, .. } in group.commands {
            let about = root.find_subcommand(name).and_then(Command::get_about).cloned().unwrap_or_default();
            let _ = writeln!(text, "  {name:<12}{about}");
        }
        text.push('\n');
    }
    text + "Each command has --help and --help-all. --version prints the version."
}

fn hide_refused_flags(command: Command) -> Command {
    if !TOPOLOGY_COMMANDS.contains(&command.get_name()) {
        return command;
    }
    let name = command.get_name().to_owned();
    command.mut_args(|flag| match flag.get_help_heading() {
        Some(heading) if is_refused_heading(heading, &name) => flag.hide(true),
        _ => flag,
    })
}

fn with_everyday_flags(command: Command, help: &CommandHelp) -> Command {
    command.mut_args(|argument| {
        let Some(name) = argument.get_long() else { return argument };
        let Some(position) = help.flags.split(' ').position(|flag| flag == name) else {
            return argument.hide_short_help(true);
        };
        let summary = summarize(&argument.get_help().map(ToString::to_string).unwrap_or_default());
        let aliases = argument.get_all_aliases().unwrap_or_default().into_iter().map(str::to_owned);
        let aliases = Vec::from_iter(aliases);
        // The aliases stay valid, but only --help-all lists them.
        let argument = argument.visible_alias(None).aliases(aliases).hide_env(true);
        argument.help(summary).help_heading(None).display_order(position)
    })
}

/// The first sentence of a flag's description, and its default.
fn summarize(description: &str) -> String {
    let sentences = description.split(". ").enumerate();
    let kept = sentences.filter(|(index, sentence)| *index == 0 || sentence.starts_with("Default: "));
    Vec::from_iter(kept.map(|(_, sentence)| sentence)).join(". ")
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;
    use crate::cli::{Arguments, parse};

    fn all_help() -> impl Iterator<Item = &'static CommandHelp> {
        GROUPS.iter().flat_map(|group| group.commands)
    }

    #[test]
    fn every_visible_command_is_in_one_group() {
        let root = Arguments::command();
        let visible = root.get_subcommands().filter(|command| !command.is_hide_set());
        let mut names = Vec::from_iter(visible.map(Command::get_name));
        let mut grouped = Vec::from_iter(all_help().map(|help| help.name));
        names.sort_unstable();
        grouped.sort_unstable();
        assert_eq!(grouped, names);
    }

    #[test]
    fn everyday_flags_exist_and_include_the_required_flags() {
        let root = Arguments::command();
        for CommandHelp { name, flags, .. } in all_help() {
            let command = root.find_subcommand(name).unwrap();
            let flags: Vec<&str> = flags.split_whitespace().collect();
            for flag in &flags {
                assert!(command.get_arguments().any(|one| one.get_long() == Some(flag)), "{name} --{flag}");
            }
            let required = command.get_arguments().filter(|one| one.is_required_set());
            for flag in required.filter_map(Arg::get_long) {
                assert!(flags.contains(&flag), "{name} --{flag}");
            }
        }
    }

    #[test]
    fn long_help_lists_every_flag() {
        let mut root = with_help(Arguments::command(), true);
        root.build();
        for command in root.get_subcommands_mut() {
            let text = command.render_long_help().to_string();
            let visible = command.get_arguments().filter(|one| !one.is_hide_set());
            for flag in visible.filter_map(Arg::get_long) {
                assert!(text.contains(&format!(" --{flag}")), "--{flag} is not in {text}");
            }
        }
    }

    #[test]
    fn every_example_is_a_valid_command() {
        let invocation = regex::Regex::new(r"redrive [^|>)]*").unwrap();
        let word = regex::Regex::new(r#""[^"]*"|\S+"#).unwrap();
        for example in all_help().flat_map(|help| help.examples).chain(FIRST_EXAMPLES) {
            let words = word.find_iter(invocation.find(example).unwrap().as_str());
            if let Err(error) = parse(words.map(|word| word.as_str().into())) {
                panic!("{example}: {error}");
            }
        }
    }

    #[test]
    fn summary_keeps_the_first_sentence_and_the_default() {
        let description = "The target, such as orders.queue. Not on NATS. Default: work-queue";
        assert_eq!(summarize(description), "The target, such as orders.queue. Default: work-queue");
    }
}
