//! The stopped nodes that keep a queue from working.

use std::collections::BTreeSet;
use std::fmt;

/// Why a queue, or the metadata store of a cluster, is down. It displays as the cause and the remedy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QueueOutage {
    nodes: BTreeSet<String>,
}

impl QueueOutage {
    /// For a queue that has only one node.
    pub fn of_node(node: String) -> Self {
        Self { nodes: [node].into() }
    }

    /// `None` while a majority is running, because that elects a new leader within moments.
    pub fn of_members(members: &BTreeSet<String>, running: &BTreeSet<String>) -> Option<Self> {
        let nodes = members - running;
        (!nodes.is_empty() && nodes.len() * 2 >= members.len()).then_some(Self { nodes })
    }

    pub fn has_several_nodes(&self) -> bool {
        self.nodes.len() > 1
    }

    /// Such as `node "rabbit@a"`.
    pub fn name_nodes(&self) -> String {
        let noun = if self.nodes.len() == 1 { "node" } else { "nodes" };
        let names = Vec::from_iter(self.nodes.iter().map(|node| format!("{node:?}")));
        format!("{noun} {}", names.join(", "))
    }
}

impl fmt::Display for QueueOutage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.nodes.len() {
            1 => write!(f, "its {} is down: start that node", self.name_nodes()),
            _ => write!(f, "its {} are down: start those nodes", self.name_nodes()),
        }
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case("abc", "ab", None)]
    #[case("abc", "b", Some(r#"its nodes "a", "c" are down: start those nodes"#))]
    #[case("ab", "a", Some(r#"its node "b" is down: start that node"#))]
    #[case("", "", None)]
    fn quorum_queue_is_down_only_without_a_majority(
        #[case] members: &str,
        #[case] running: &str,
        #[case] wanted: Option<&str>,
    ) {
        let nodes = |letters: &str| letters.chars().map(String::from).collect();
        let outage = QueueOutage::of_members(&nodes(members), &nodes(running));
        assert_eq!(outage.map(|outage| outage.to_string()).as_deref(), wanted);
    }
}
