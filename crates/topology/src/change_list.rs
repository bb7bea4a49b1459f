//! Ordered steps, as data that can be shown, stored as a golden file, or applied.
//!
//! The executor of a change list makes no decisions. It runs one [`Stage`] after another, and within a stage
//! declarations before bindings. Steps of the same stage and rank may run in any order. After every step each message
//! has exactly one route.

use std::fmt;

use serde::Serialize;

use super::model::{Arg, Args, Binding, Destination, Exchange, ObjectKey, Policy, Queue, write_args};

/// The order of writes. An object is declared before messages can reach it, and deleted only after they no longer need
/// it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
pub enum Stage {
    /// The owner exchange, and missing ownership markers.
    Owner,
    /// Policies of new queues, before those queues are declared.
    Policy,
    /// DLQ, quarantine queues, parking lot, queue of originals.
    DeadLetter,
    /// The exchange that leads to the DLQ while no chain is in use.
    Fallback,
    /// The end of the chain, which leads everything else to the DLQ.
    Rest,
    /// Retry queues, shards and return exchanges.
    Tier,
    /// Bindings for messages that request the DLQ. Lost bindings of an active chain are restored in the order of
    /// evaluation, or a later rule would match their messages.
    Dead,
    /// Quarantine rules.
    Category,
    /// Rules from tier to tier.
    Ladder,
    /// Rules that keep messages from starting over if their next tier is missing.
    Guard,
    /// Bindings to a tier's shards, after all rules whose absence could misroute messages there.
    Spread,
    /// The rule for first failures.
    First,
    /// The two slots, without their binding, and the removal of a chain's extra rules.
    Slot,
    /// A chain is activated.
    Activate,
    /// The previous chain is deactivated.
    Deactivate,
    /// The work queue, or the policy that sets its dead-letter route.
    Source,
    /// Bindings that return messages to a new work queue.
    Return,
    /// The user's exchange.
    UserExchange,
    /// The user's bindings, which are created last.
    UserBinding,
    /// Bindings that are not wanted any more.
    Unbind,
    /// Bindings that feed a work queue are removed before it is recreated.
    Divert,
    /// The queue and the exchange of recent errors, which no repair of a route should wait for.
    RecentErrors,
    /// Deletion of the work queue, or of the policy of an External one, before its dead-letter targets are deleted.
    RemoveSource,
    /// Deletion of drained queues.
    RemoveQueue,
    /// Deletion of exchanges that nothing routes to any more.
    RemoveExchange,
    /// Deletion of policies, after the queues that they protected.
    RemovePolicy,
}

impl Stage {
    /// The heading of its steps in a printed change list.
    fn heading(self) -> &'static str {
        match self {
            Self::Owner => "Ownership",
            Self::Policy => "Policies",
            Self::DeadLetter => "Dead-letter queues",
            Self::Tier => "Retry queues and exchanges for returning messages",
            Self::Fallback | Self::Rest => "Default route to the dead-letter queue",
            Self::Dead
            | Self::Category
            | Self::Ladder
            | Self::Guard
            | Self::Spread
            | Self::First
            | Self::Slot
            | Self::Activate
            | Self::Deactivate => "Dead-letter routing",
            Self::Source | Self::Return => "Work queue",
            Self::UserExchange | Self::UserBinding => "Your exchange and bindings",
            Self::Unbind | Self::Divert => "Bindings to remove",
            Self::RecentErrors => "Recent errors",
            Self::RemoveSource | Self::RemoveQueue | Self::RemoveExchange | Self::RemovePolicy => "Deletions",
        }
    }
}

/// One write.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub enum Step {
    /// Declares a queue and adds its ownership marker.
    CreateQueue {
        /// The queue.
        queue: Queue,
        /// The binding that marks it.
        marker: Binding,
    },
    /// Declares an exchange and adds its ownership marker.
    CreateExchange {
        /// The exchange.
        exchange: Exchange,
        /// The binding that marks it; `None` for the owner exchange itself.
        marker: Option<Binding>,
    },
    /// Adds an ownership marker to an existing object.
    Mark(Binding),
    /// Removes an ownership marker.
    Unmark(Binding),
    /// Creates a binding.
    Bind(Binding),
    /// Deletes a binding.
    Unbind(Binding),
    /// Creates or replaces a policy.
    SetPolicy(Policy),
    /// Removes a policy.
    ClearPolicy(String),
    /// Deletes a queue with all its messages.
    DeleteQueue(String),
    /// Deletes an exchange.
    DeleteExchange(String),
}

impl Step {
    /// Declarations run before bindings of the same stage.
    #[must_use]
    pub fn rank(&self) -> u8 {
        u8::from(!matches!(self, Self::CreateQueue { .. } | Self::CreateExchange { .. } | Self::SetPolicy(_)))
    }

    /// The queue or exchange that this step deletes.
    #[must_use]
    pub fn deleted(&self) -> Option<ObjectKey> {
        self.object().filter(|_| matches!(self, Self::DeleteQueue(_) | Self::DeleteExchange(_)))
    }

    /// The queue or exchange to which this step routes messages, or which it marks as owned.
    #[must_use]
    pub fn target(&self) -> Option<Destination> {
        let text = |settings: &Args, key: &str| match settings.get(key) {
            Some(Arg::Str(text)) => Some(text.clone()),
            _ => None,
        };
        let dead_letters = |settings: &Args, prefix: &str| {
            let exchange = text(settings, &format!("{prefix}dead-letter-exchange"))?;
            match exchange.is_empty() {
                true => text(settings, &format!("{prefix}dead-letter-routing-key")).map(Destination::Queue),
                false => Some(Destination::Exchange(exchange)),
            }
        };
        match self {
            Self::Bind(binding) | Self::Mark(binding) => Some(binding.destination.clone()),
            Self::CreateQueue { queue, .. } => dead_letters(&queue.arguments, "x-"),
            Self::SetPolicy(policy) => dead_letters(&policy.definition, ""),
            Self::CreateExchange { exchange, .. } => {
                text(&exchange.arguments, "alternate-exchange").map(Destination::Exchange)
            }
            Self::Unmark(_)
            | Self::Unbind(_)
            | Self::ClearPolicy(_)
            | Self::DeleteQueue(_)
            | Self::DeleteExchange(_) => None,
        }
    }

    /// The object that an inventory records for this step.
    #[must_use]
    pub fn object(&self) -> Option<ObjectKey> {
        match self {
            Self::CreateQueue { queue, .. } => Some(ObjectKey::Queue(queue.name.clone())),
            Self::CreateExchange { exchange, .. } => Some(ObjectKey::Exchange(exchange.name.clone())),
            Self::SetPolicy(policy) => Some(ObjectKey::Policy(policy.name.clone())),
            Self::ClearPolicy(name) => Some(ObjectKey::Policy(name.clone())),
            Self::DeleteQueue(name) => Some(ObjectKey::Queue(name.clone())),
            Self::DeleteExchange(name) => Some(ObjectKey::Exchange(name.clone())),
            Self::Mark(_) | Self::Unmark(_) | Self::Bind(_) | Self::Unbind(_) => None,
        }
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::CreateQueue { queue, .. } => {
                write!(f, "+ queue    {}", queue.name)?;
                write_args(f, &queue.arguments)
            }
            Self::CreateExchange { exchange, .. } => {
                let internal = if exchange.internal { ", internal" } else { "" };
                write!(f, "+ exchange {} ({}{internal})", exchange.name, exchange.kind)?;
                write_args(f, &exchange.arguments)
            }
            Self::Mark(marker) => write!(f, "+ marker   {}", marker.destination),
            Self::Unmark(marker) => write!(f, "- marker   {}", marker.destination),
            Self::Bind(binding) => write!(f, "+ binding  {binding}"),
            Self::Unbind(binding) => write!(f, "- binding  {binding}"),
            Self::SetPolicy(policy) => write!(f, "~ policy   {policy}"),
            Self::ClearPolicy(name) => write!(f, "- policy   {name}"),
            Self::DeleteQueue(name) => write!(f, "- queue    {name}"),
            Self::DeleteExchange(name) => write!(f, "- exchange {name}"),
        }
    }
}

/// A step and when to run it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct StagedStep {
    /// The stage in which the step runs.
    pub stage: Stage,
    /// The write.
    pub step: Step,
}

/// Why a part of the specification is not applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub enum BlockedBy {
    /// The edit would need a migration that Redrive does not do yet.
    NotSupportedYet,
    /// The edit recreates queues that applications know by name, which a user must allow.
    AwaitsConsent,
    /// Another pipeline owns the object, or it exists and `adopt` is not set.
    Conflict,
    /// The object exists with settings that can't be changed.
    ArgumentMismatch,
    /// Another policy would lose messages, or overrides that of Redrive.
    PolicyShadowed,
    /// The work queue's own policy or arguments conflict with Redrive's policy.
    PolicyConflict,
    /// A required queue or exchange does not exist.
    Missing,
    /// A quorum queue has no leader and will not elect one, and Redrive may not recreate it.
    Leaderless,
    /// A client consumes from a retry queue.
    Consumer,
    /// Dead letters are held and do not move.
    Stuck,
    /// A queue lacks a majority of its nodes, or is being recreated because it has no leader.
    Unavailable,
}

impl BlockedBy {
    /// Whether the whole edit is withheld.
    #[must_use]
    pub fn refuses_edit(self) -> bool {
        matches!(self, Self::NotSupportedYet | Self::AwaitsConsent)
    }

    /// Whether it affects only the flow of messages, while the topology matches the spec.
    #[must_use]
    pub fn concerns_messages_alone(self) -> bool {
        matches!(self, Self::Consumer | Self::Stuck)
    }

    /// Whether it can end without a change of the specification or the broker.
    #[must_use]
    pub fn may_recover(self) -> bool {
        self == Self::Unavailable
    }
}

/// A part of the specification that is not applied.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Blocked {
    /// The kind of obstacle.
    pub by: BlockedBy,
    /// The object, such as `queue orders`.
    pub object: String,
    /// The cause, and what to do about it.
    pub why: String,
}

impl fmt::Display for Blocked {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.object, self.why)
    }
}

/// A transfer of messages between two queues. Each message is published and confirmed before it is acknowledged.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Move {
    /// The queue that is deleted once it is empty.
    pub from: String,
    /// The queue that replaces it.
    pub to: String,
}

/// An edit that is applied once a user has approved it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct PendingEdit {
    /// The hash that the approval must name: 16 hexadecimal digits over the changed fields and the recreated queues.
    pub hash: String,
    /// The effect of the edit, including that on clients.
    pub why: String,
}

/// A change list: the steps to run, and the obstacles.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct ChangeList {
    /// The steps, in order.
    pub steps: Vec<StagedStep>,
    /// Obstacles.
    pub blocked: Vec<Blocked>,
    /// Queues that are deleted once they are proven empty.
    pub draining: Vec<String>,
    /// Moves that empty some of the draining queues.
    pub moves: Vec<Move>,
    /// The edit that waits for a user's consent.
    pub pending: Option<PendingEdit>,
    /// Policies that apply to no queue when their step runs, so that one write is enough for each.
    #[serde(skip)]
    pub unused_policies: Vec<String>,
}

impl ChangeList {
    /// Whether nothing is to be written and nothing blocks the change list.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.steps.is_empty() && self.blocked.is_empty() && self.draining.is_empty()
    }

    /// Whether it deletes a queue or an exchange.
    #[must_use]
    pub fn deletes(&self) -> bool {
        self.steps.iter().any(|planned| planned.step.deleted().is_some())
    }

    /// Adds a step.
    pub fn push(&mut self, stage: Stage, step: Step) {
        self.steps.push(StagedStep { stage, step });
    }

    /// Splits a sorted change list after `stage`. Obstacles stay with the first part. Neither part keeps spare
    /// capacity, because many change lists wait at the same time.
    #[must_use]
    pub fn split_after(mut self, stage: Stage) -> (Self, Self) {
        let late = self.steps.split_off(self.steps.partition_point(|planned| planned.stage <= stage));
        self.steps.shrink_to_fit();
        let unused_policies = self.unused_policies.clone();
        (self, Self { steps: late, unused_policies, ..Self::default() })
    }

    /// Puts the steps into the order in which they must run.
    pub fn sort(&mut self) {
        self.steps.sort_by_key(|planned| (planned.stage, planned.step.rank()));
        self.blocked.sort();
        self.blocked.dedup();
    }
}

impl fmt::Display for ChangeList {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_empty() {
            return writeln!(f, "nothing to do");
        }
        for blocked in &self.blocked {
            writeln!(f, "! {blocked}")?;
        }
        if let Some(PendingEdit { why, .. }) = &self.pending {
            writeln!(f, "? {why}")?;
        }
        let mut heading = "";
        for planned in &self.steps {
            if heading != planned.stage.heading() {
                heading = planned.stage.heading();
                writeln!(f, "{heading}")?;
            }
            writeln!(f, "  {}", planned.step)?;
        }
        for queue in &self.draining {
            match self.moves.iter().find(|moved| moved.from == *queue) {
                Some(Move { to, .. }) => {
                    writeln!(f, "… queue    {queue} is deleted once its messages are moved to {to}")?
                }
                None => writeln!(f, "… queue    {queue} is deleted once it is empty")?,
            }
        }
        Ok(())
    }
}
