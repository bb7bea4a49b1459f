//! Ordered steps, as data that can be shown, stored as a golden file, or applied.
//!
//! A change list leaves nothing to decide: its executor runs the steps of one
//! [`Stage`] after those of the one before, and within a stage declarations before
//! bindings; steps of the same stage and rank may run in any order. After every
//! single step each message has exactly one way.

use std::fmt;

use serde::Serialize;

use super::model::{Arg, Args, Binding, Destination, Exchange, ObjectKey, Policy, Queue, write_args};

/// The order of writes. Whatever messages could reach next exists before them;
/// what they could still need is deleted last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
pub enum Stage {
    /// The exchange that markers hang on, and markers that are missing.
    Owner,
    /// Policies of the queues that we declare, before those queues.
    Policy,
    /// DLQ, quarantine queues, parking lot.
    DeadLetter,
    /// The exchange that leads to the DLQ while no chain is in use.
    Fallback,
    /// The end of the chain, which leads everything else to the DLQ.
    Rest,
    /// Retry queues, shards and return exchanges.
    Tier,
    /// Bindings for messages that request the DLQ. If a chain in use has lost bindings, those evaluated first are
    /// restored first, or a later one would take their messages.
    Dead,
    /// Quarantine rules.
    Category,
    /// Rules from tier to tier.
    Ladder,
    /// Rules that keep lost tiers from starting over.
    Guard,
    /// Shards of a tier, once no rule that is missing could lead here by mistake.
    Spread,
    /// The rule for first failures.
    First,
    /// The two slots, without their binding; rules that the chain lost.
    Slot,
    /// A chain is activated.
    Activate,
    /// The previous chain is deactivated.
    Deactivate,
    /// The source queue, or the policy that makes an External one dead-letter.
    Source,
    /// What brings retried messages back to a source that is new.
    Return,
    /// The user's exchange.
    UserExchange,
    /// The user's bindings, last of all that is created.
    UserBinding,
    /// Bindings that are not wanted any more.
    Unbind,
    /// Bindings that feed a work queue are removed before it is recreated.
    Divert,
    /// The source queue is deleted before what it dead-letters to, and so is the
    /// policy that makes an External one dead-letter.
    RemoveSource,
    /// Queues that hold nothing any more.
    RemoveQueue,
    /// Exchanges that nothing leads to any more.
    RemoveExchange,
    /// Policies, after the queues that they protected.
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
    /// Takes a marker away.
    Unmark(Binding),
    /// Binds.
    Bind(Binding),
    /// Unbinds.
    Unbind(Binding),
    /// Creates or replaces a policy.
    SetPolicy(Policy),
    /// Removes a policy.
    ClearPolicy(String),
    /// Deletes a queue with all that it holds.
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

    /// The queue or exchange that this step leads messages to, or takes into use by marking it.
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
pub struct PlannedStep {
    /// When.
    pub stage: Stage,
    /// What.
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
    /// An External source has a policy of its own.
    PolicyConflict,
    /// Something must exist and does not.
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
    /// Whether an edit waits as a whole.
    #[must_use]
    pub fn refuses_edit(self) -> bool {
        matches!(self, Self::NotSupportedYet | Self::AwaitsConsent)
    }

    /// Whether all is declared as wanted in spite of it.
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

/// Messages that go from one queue to another, one by one: published, confirmed, and only then
/// acknowledged.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Move {
    /// The queue that is deleted once it is empty.
    pub from: String,
    /// The queue that replaces it.
    pub to: String,
}

/// An edit that is carried out once a user has allowed it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct PendingEdit {
    /// What the consent must name: 16 hexadecimal digits over the changed fields and the recreated queues.
    pub hash: String,
    /// What would be done, and what that means for others.
    pub why: String,
}

/// Everything to do, and everything that can't be done.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Plan {
    /// The steps, in order.
    pub steps: Vec<PlannedStep>,
    /// Obstacles.
    pub blocked: Vec<Blocked>,
    /// Queues that are deleted once they are proven empty.
    pub draining: Vec<String>,
    /// Moves that empty some of these.
    pub moves: Vec<Move>,
    /// The edit that waits for a user's consent.
    pub pending: Option<PendingEdit>,
    /// Policies that apply to no queue when their step runs, so that one write is enough for each.
    #[serde(skip)]
    pub unused_policies: Vec<String>,
}

impl Plan {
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
        self.steps.push(PlannedStep { stage, step });
    }

    /// Parts the steps up to and with a stage from those after it, in a sorted change list; obstacles stay with the
    /// first part. Neither keeps memory for more steps: many change lists wait at the same time.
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

impl fmt::Display for Plan {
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
