//! The `rabbitmqctl` command at the end of a finding.

use std::fmt;

const PROGRAM: &str = "rabbitmqctl ";

/// A command that ends a message. This is a stored format: a replay's status has prose and command in one string.
#[derive(Debug, PartialEq, Eq)]
pub struct RemedyCommand<'a> {
    pub arguments: &'a str,
}

impl<'a> RemedyCommand<'a> {
    /// Splits a message into its prose and its command.
    pub fn split_message(message: &'a str) -> (&'a str, Option<Self>) {
        match message.split_once(PROGRAM) {
            Some((prose, arguments)) => (prose, Some(Self { arguments })),
            None => (message, None),
        }
    }
}

impl fmt::Display for RemedyCommand<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{PROGRAM}{}", self.arguments)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn command_is_read_back_from_a_message() {
        let command = RemedyCommand { arguments: "list_queues -p 'rabbitmqctl x'" };
        let message = format!("run: {command}");
        assert_eq!(RemedyCommand::split_message(&message), ("run: ", Some(command)));
        assert_eq!(RemedyCommand::split_message("wait"), ("wait", None));
    }

    #[test]
    fn command_of_released_versions_is_read() {
        let message = "on this queue, or with: rabbitmqctl set_operator_policy -p shop";
        let command = RemedyCommand { arguments: "set_operator_policy -p shop" };
        assert_eq!(RemedyCommand::split_message(message), ("on this queue, or with: ", Some(command)));
    }
}
