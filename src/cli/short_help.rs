//! Limits `-h` to the everyday flags of a command. `--help` lists all flags.

use clap::Command;

use super::broker_access::is_refused_heading;

/// The flags that `-h` shows, for each command with more than fifteen flags. Other commands show all their flags.
const EVERYDAY_FLAGS: [(&str, &str); 13] = [
    ("plan", "file recursive rabbitmq capacity details output broker namespace"),
    ("apply", "file recursive broker namespace"),
    ("delete", "file recursive with-messages broker namespace"),
    ("import", "vhost file queue dead-letter-queue external secret dir broker namespace"),
    ("check", "output broker namespace context"),
    ("audit", "audit-vhost output broker namespace context"),
    ("status", "watch vhost all output broker namespace context"),
    ("inspect", "cause search details show-bodies parking-lot output queue vhost broker namespace"),
    ("console", "port allow-writes broker namespace context"),
    ("export", "cause search header older-than limit parking-lot queue vhost broker namespace"),
    ("restore", "parking-lot queue vhost broker namespace"),
    (
        "replay",
        "justification dry-run wait yes cause search limit to patch-file rate queue vhost broker namespace",
    ),
    ("controller", "watch-namespace allow-local-brokers poll-interval replay-runner log context"),
];

/// The commands for RabbitMQ's topology. They refuse the flags for Kafka, so their help omits them.
const TOPOLOGY_COMMANDS: [&str; 4] = ["plan", "apply", "delete", "import"];

/// Shortens `-h` of the subcommands.
pub(super) fn with_short_help(root: Command) -> Command {
    root.mut_subcommands(|command| {
        let command = hide_refused_flags(command);
        match EVERYDAY_FLAGS.iter().find(|(name, _)| *name == command.get_name()) {
            Some((_, flags)) => show_only(command, flags),
            None => command,
        }
    })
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

fn show_only(command: Command, flags: &str) -> Command {
    let details = command.get_after_help().cloned().unwrap_or_default();
    let command = command.mut_args(|argument| {
        let is_hidden = argument.get_long().is_some_and(|name| flags.split(' ').all(|flag| flag != name));
        argument.hide_short_help(is_hidden)
    });
    command.after_long_help(details).after_help("These are the everyday flags. --help lists all flags.")
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;
    use crate::cli::Arguments;

    const MAX_SHORT_HELP_FLAGS: usize = 15;

    fn count_listed_flags(help: &str) -> usize {
        let flag = regex::Regex::new(r"(?m)^  (-[a-zA-Z], |    )--[a-z]").unwrap();
        flag.find_iter(help.split("Examples:").next().unwrap()).count()
    }

    #[test]
    fn short_help_lists_at_most_fifteen_flags_and_long_help_lists_all() {
        let mut root = with_short_help(Arguments::command());
        root.build();
        for command in root.get_subcommands_mut().filter(|command| !command.is_hide_set()) {
            let all =
                command.get_arguments().filter(|one| !one.is_positional() && !one.is_hide_set()).count();
            let short = command.render_help().to_string();
            let listed = count_listed_flags(&short);
            assert!(listed <= MAX_SHORT_HELP_FLAGS, "choose this command's EVERYDAY_FLAGS:\n{short}");
            assert_eq!(short.contains("everyday flags"), listed < all, "{short}");
            let long = command.render_long_help().to_string();
            assert_eq!(count_listed_flags(&long), all, "{long}");
            assert!(!long.contains("everyday flags"), "{long}");
        }
    }

    #[test]
    fn everyday_flags_exist_and_include_the_required_flags() {
        let root = Arguments::command();
        for (name, flags) in EVERYDAY_FLAGS {
            let command = root.find_subcommand(name).unwrap();
            let flags: Vec<&str> = flags.split(' ').collect();
            for flag in &flags {
                assert!(command.get_arguments().any(|one| one.get_long() == Some(flag)), "{name} --{flag}");
            }
            let required = command.get_arguments().filter(|one| one.is_required_set());
            for flag in required.filter_map(clap::Arg::get_long) {
                assert!(flags.contains(&flag), "{name} --{flag}");
            }
        }
    }
}
