//! The members of a quorum queue: the nodes that hold a copy of it, and their Raft states.

use std::collections::{BTreeMap, BTreeSet};

use futures::{StreamExt, TryStreamExt, stream};
use redrive_topology::observed::Leaderless;
use redrive_topology::versions::reports_raft_states;
use serde_json::Value;

use super::http::{CallDescription, ManagementCall};
use super::management::{IN_FLIGHT, Management};
use super::path;
use crate::interface::{BrokerError, ReplyCode};

impl Management {
    /// The nodes with a member of this queue that are currently down. Empty for a classic queue.
    ///
    /// # Errors
    /// [`BrokerError::NotFound`], and connection errors.
    pub async fn members_down(&self, vhost: &str, queue: &str) -> Result<Vec<String>, BrokerError> {
        let answer = self.read_queue(vhost, queue, "?disable_stats=true&columns=members,online").await?;
        let nodes = |key: &str| {
            let listed = answer.get(key).and_then(Value::as_array);
            listed.into_iter().flatten().filter_map(Value::as_str).collect::<Vec<_>>()
        };
        let online = nodes("online");
        Ok(nodes("members").into_iter().filter(|node| !online.contains(node)).map(str::to_owned).collect())
    }

    /// The given quorum queues that have no leader. The list of queues and a passive declaration report them as
    /// working. A queue that no longer exists is omitted. The result is empty if the broker doesn't report Raft states.
    ///
    /// # Errors
    /// Connection errors.
    pub async fn leaderless(
        &self,
        vhost: &str,
        queues: BTreeSet<String>,
    ) -> Result<BTreeMap<String, Leaderless>, BrokerError> {
        if !self.known_version().await.is_none_or(reports_raft_states) {
            return Ok(BTreeMap::new());
        }
        let verify = async |queue: String| match self.why_leaderless(vhost, &queue).await {
            Err(BrokerError::NotFound { .. }) => Ok(None),
            state => state.map(|state| state.map(|state| (queue, state))),
        };
        let states: Vec<_> =
            stream::iter(queues).map(verify).buffer_unordered(IN_FLIGHT).try_collect().await?;
        Ok(states.into_iter().flatten().collect())
    }

    async fn why_leaderless(&self, vhost: &str, queue: &str) -> Result<Option<Leaderless>, BrokerError> {
        let about = CallDescription::new("verify", format!("queue {queue:?}"), vhost);
        let call = ManagementCall::get(path::api(&["queues", "quorum", vhost, queue, "status"])?, "", about);
        let state = match self.send(call, &[]).await {
            Ok(answer) => from_raft_states(&answer.json::<Vec<Value>>().await?),
            // RabbitMQ 4.0 fails if a member has no process. The others may have a leader, which reports statistics.
            Err(BrokerError::ServerError { code: Some(ReplyCode::Http(500)), .. }) => {
                let statistics = self.read_queue(vhost, queue, "?columns=messages,members").await?;
                let has_statistics = !self.overview().await?.statistics_disabled;
                has_no_leader(&statistics, has_statistics).then_some(Leaderless::NotStarted)
            }
            Err(error) => return Err(error),
        };
        // A node that is starting has not started all its members yet.
        if state == Some(Leaderless::NotStarted) && !self.members_down(vhost, queue).await?.is_empty() {
            return Ok(Some(Leaderless::Undecided));
        }
        Ok(state)
    }

    async fn read_queue(&self, vhost: &str, queue: &str, query: &'static str) -> Result<Value, BrokerError> {
        let about = CallDescription::new("read", format!("queue {queue:?}"), vhost);
        let call = ManagementCall::get(path::api(&["queues", vhost, queue])?, query, about);
        self.send(call, &[]).await?.json().await
    }
}

/// Whether a queue lacks a leader, given that one of its members has no process. The broker keeps the last statistics
/// of a queue that has lost its processes, so they prove nothing about its only member.
fn has_no_leader(queue: &Value, has_statistics: bool) -> bool {
    let is_alone = queue["members"].as_array().is_some_and(|members| members.len() == 1);
    is_alone || (has_statistics && queue.get("messages").is_none())
}

fn from_raft_states(members: &[Value]) -> Option<Leaderless> {
    let has_state = |member: &Value, state: &str| member["Raft State"] == state;
    // A member also reports term 0 while it reads its log, and if that has failed.
    let is_running = |member: &Value| ["follower", "pre_vote"].iter().any(|state| has_state(member, state));
    // A killed node starts a missing member with an empty log, but can keep the term of an earlier queue of that name.
    let has_no_log = |member: &Value| member["Term"] == 0 || member["Last Log Index"] == 0;
    let is_new = |member: &Value| is_running(member) && has_no_log(member);
    if let Some(leader) = members.iter().find(|member| has_state(member, "leader")) {
        // The first entry of the log is the election, the second the queue's settings. From 4.1 on, with a later
        // machine version, a queue starts with its settings.
        let needs_settings = leader["Machine Version"].as_u64().is_some_and(|version| version <= 5);
        (needs_settings && leader["Last Log Index"] == 1).then_some(Leaderless::NotConfigured)
    } else if members.is_empty()
        || !members.iter().all(|member| is_new(member) || has_state(member, "noproc"))
    {
        Some(Leaderless::Undecided)
    } else if members.iter().all(is_new) {
        Some(Leaderless::NeverElected)
    } else {
        Some(Leaderless::NotStarted)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn old_statistics_do_not_hide_that_the_only_member_has_no_process() {
        assert!(has_no_leader(&json!({"members": ["a"], "messages": 0}), true));
        assert!(has_no_leader(&json!({"members": ["a", "b"]}), true));
        assert!(!has_no_leader(&json!({"members": ["a", "b"], "messages": 0}), true));
        assert!(!has_no_leader(&json!({"members": ["a", "b"]}), false));
    }

    #[rstest::rstest]
    #[case("pre_vote", 0, Leaderless::NotStarted)]
    #[case("pre_vote", 1, Leaderless::Undecided)]
    #[case("recover", 0, Leaderless::Undecided)]
    fn running_member_with_an_empty_log_is_new_in_any_term(
        #[case] state: &str,
        #[case] index: u8,
        #[case] expected: Leaderless,
    ) {
        let stopped = json!({"Raft State": "noproc", "Term": "", "Last Log Index": ""});
        let restarted = json!({"Raft State": state, "Term": 2, "Last Log Index": index, "Commit Index": 3});
        assert_eq!(from_raft_states(&[stopped.clone(), restarted, stopped]), Some(expected));
    }

    #[test]
    fn queue_counts_as_never_elected_only_if_all_members_are_new() {
        let member = |state: &str, term: Value| json!({"Raft State": state, "Term": term});
        let new = member("follower", json!(0));
        let down = member("noconnection", json!(""));
        let stopped = member("noproc", json!(""));
        let leader = |version: u8, index: u8| json!({"Raft State": "leader", "Machine Version": version, "Last Log Index": index});
        for (members, expected) in [
            (vec![member("leader", json!(1)), down.clone(), stopped.clone()], None),
            (vec![new.clone(), member("pre_vote", json!(0))], Some(Leaderless::NeverElected)),
            (vec![new.clone(), stopped.clone()], Some(Leaderless::NotStarted)),
            (vec![member("noproc", json!(0))], Some(Leaderless::NotStarted)),
            (vec![member("init", json!(0))], Some(Leaderless::Undecided)),
            (vec![member("recover", json!(0))], Some(Leaderless::Undecided)),
            // Two members have lost their disks, and the third has the messages.
            (vec![new.clone(), new.clone(), down], Some(Leaderless::Undecided)),
            (vec![new, stopped, member("pre_vote", json!(4))], Some(Leaderless::Undecided)),
            (vec![leader(5, 1)], Some(Leaderless::NotConfigured)),
            (vec![leader(5, 2)], None),
            (vec![leader(8, 1)], None),
            (vec![], Some(Leaderless::Undecided)),
        ] {
            assert_eq!(from_raft_states(&members), expected, "{members:?}");
        }
    }
}
