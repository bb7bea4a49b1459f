//! Where a message can end after its target has confirmed it.
//!
//! An *exit* is a way in which a message can leave its queue without being handled. [`list_exits`] follows each exit
//! to its end, for plans, running replays, restores and the queue of originals. [`TargetMonitor`] turns the exits and
//! the current depths into the number of messages that may move.

mod builder;
mod dead_letters;
mod departures;
mod duplicates;
mod earlier_ttl;
mod expiry;
mod job_time;
mod missing_route;
mod monitor;
mod outages;
mod outgoing;
mod pace;
pub mod planned;
mod queue_exits;
mod reached;
pub mod remedy;
mod replay_exchange;
mod shortened_ttl;
mod stall;
#[cfg(test)]
mod tests;
mod vhost;

use std::collections::BTreeSet;
use std::time::Duration;

use redrive_dead_letter::capabilities::Capabilities;
use redrive_dead_letter::words::BrokerWords;
use redrive_topology::finding_code::FindingCode;

pub use self::builder::ExitBuilder;
pub use self::expiry::TargetExpiry;
pub use self::monitor::{TargetMonitor, TargetPermit, UnverifiedExits};
pub use self::outages::RouteOutages;
pub use self::outgoing::{MessageSize, OutgoingMessages};
pub(crate) use self::pace::without_reserve;
pub use self::pace::{PaceRule, QueueDepth, QueueDepths, describe_time};
use self::planned::PlannedRoutes;
use self::queue_exits::QueueExits;
use self::reached::reached_queues;
pub(crate) use self::vhost::LengthLimits;
pub use self::vhost::{QueueStatistics, VhostState};
use crate::settings::ReplayTarget;
use crate::settings::setting_names::SettingNames;

/// The shortest retention that counts as storage. A queue with a shorter one drops messages before a user can react.
pub const MIN_RETENTION: Duration = Duration::from_secs(3_600);

/// How a message leaves its queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ExitKind {
    /// A consumer rejects it, or uses up its deliveries.
    Rejection,
    Expiry,
    Overflow,
    QueueDeletion,
    /// A duplicate pushes it out of the replayed queue: see `plan::full_queue`.
    DlqOverflow,
    /// An exchange routes it to a queue other than the intended one, or its topic is unfit for a replay.
    OtherRoute,
    AutoAcknowledgement,
}

/// What an exit means for the run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ExitEffect {
    /// The message is kept in a queue that the run watches.
    Keeps,
    /// The message is kept if the run follows this rule.
    NeedsPace(PaceRule),
    /// The message is known to be dropped, or to leave the routes of the plan.
    Drops,
    /// The run can't verify where the message ends up.
    Unverified,
    /// The message can be dropped, and the user has accepted that.
    Accepted,
}

/// One exit of one queue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TargetExit {
    pub kind: ExitKind,
    pub queue: String,
    pub effect: ExitEffect,
    /// The code of its finding in a plan.
    pub code: FindingCode,
    /// What happens, as a clause.
    pub cause: String,
    /// What the user can do, as an imperative. Empty if there is nothing to repair.
    pub repair: String,
    /// How its remedies name the setting that accepts the loss.
    pub names: SettingNames,
    pub words: BrokerWords,
}

impl TargetExit {
    /// An exit of the exchanges that lead to the target.
    fn for_route(
        code: FindingCode,
        effect: ExitEffect,
        cause: String,
        repair: &str,
        names: SettingNames,
    ) -> Self {
        Self {
            words: Capabilities::RABBITMQ.words,
            kind: ExitKind::OtherRoute,
            queue: String::new(),
            effect,
            code,
            cause,
            repair: repair.to_owned(),
            names,
        }
    }
}

/// How the target uses the messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TargetUse {
    /// Consumers handle them.
    Consumption,
    /// They stay there.
    Storage,
}

/// The run whose exits to list.
#[derive(Clone, Debug)]
pub struct ExitQuery {
    pub target: ReplayTarget,
    pub target_use: TargetUse,
    /// The queue for which the messages are meant, if the target reaches several.
    pub work_queue: Option<String>,
    /// The queue that the run empties.
    pub replayed_queue: Option<String>,
    /// The queues in which the run looks for messages that have failed again. The first is the DLQ.
    pub failure_queues: Vec<String>,
    /// The queue for messages that were replayed too often.
    pub limit_queue: Option<String>,

    /// Whether the application may delay failed messages in its own queues.
    pub has_own_retries: bool,
    /// Whether the replayed queue needs room for a duplicate of each message in flight.
    pub reserves_duplicate_room: bool,
    /// Whether the run moves only records whose keys have no newer record in the target.
    pub allows_compaction: bool,
    /// `None` while the plan is being made.
    pub planned: Option<PlannedRoutes>,
    pub accepted: BTreeSet<ExitKind>,
    pub names: SettingNames,
    /// The headers that the run's edit sets.
    pub set_headers: Vec<String>,
}

impl ExitQuery {
    /// For messages that are to stay in one queue.
    pub fn for_storage(queue: &str) -> Self {
        Self {
            target: ReplayTarget::Queue(queue.to_owned()),
            target_use: TargetUse::Storage,
            work_queue: None,
            replayed_queue: None,
            failure_queues: Vec::new(),
            limit_queue: None,

            has_own_retries: false,
            reserves_duplicate_room: false,
            allows_compaction: false,
            planned: None,
            set_headers: Vec::new(),
            accepted: BTreeSet::new(),
            names: SettingNames::Fields,
        }
    }
}

/// The run's counts at the time when its queues are counted.
#[derive(Clone, Copy, Debug, Default)]
pub struct RunDepth {
    /// Includes the copies whose originals the run still keeps.
    pub moved: u64,
    /// The messages that the target has confirmed, including duplicates. It never decreases.
    pub confirmed: u64,
    /// The moved messages whose first attempt is over. The engine leaves it to the check of the target.
    pub tried: u64,
    /// The messages of the replayed queue that the run has not acknowledged.
    pub held: u64,
    /// A lower bound for the depth of the replayed queue.
    pub at_least: u64,
    /// Whether copies that can expire are unsettled.
    pub keeps_originals: bool,
}

/// The result of [`list_exits`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TargetExits {
    pub exits: Vec<TargetExit>,
    /// The existing queues that get the messages.
    pub targets: BTreeSet<String>,
    /// The application's queues in which a failed message waits, before it is retried or reaches the DLQ.
    pub delay_queues: BTreeSet<String>,
    /// The sum of their message TTLs.
    pub delay: Duration,
    /// The queues whose statistics matter. The list is provisional while the state lacks one of them.
    pub examined: BTreeSet<String>,
    /// The replay exchange, if an alternate exchange would get its messages as soon as the work queue is deleted.
    pub diverting_exchange: Option<String>,
    /// The queues on the failure route to which the broker sends a dead letter only once.
    pub unconfirmed_receivers: BTreeSet<String>,
    pub outages: RouteOutages,
    /// Whether a refused publish has certainly reached no queue: it goes to only one, which refuses messages when full.
    pub refuses_without_delivery: bool,
}

impl TargetExits {
    /// The first exit that is known to drop messages.
    pub fn dropping(&self) -> Option<&TargetExit> {
        self.exits.iter().find(|exit| exit.effect == ExitEffect::Drops)
    }

    /// What the exits permit, apart from their pace.
    pub fn to_permit(&self) -> TargetPermit {
        self.dropping().map_or(TargetPermit::Allows(u64::MAX), |exit| TargetPermit::Unsafe(exit.refusal()))
    }

    /// The first exit that limits the pace.
    pub fn limiting(&self) -> Option<&TargetExit> {
        self.rules().map(|(exit, _)| exit).next()
    }

    /// Whether a message that fails again can be dropped.
    pub fn loses_failures(&self) -> bool {
        self.exits.iter().any(|exit| {
            matches!(exit.kind, ExitKind::Rejection | ExitKind::AutoAcknowledgement)
                && matches!(exit.effect, ExitEffect::Drops | ExitEffect::Accepted)
        })
    }

    /// Whether a moved message may be lost without a copy. Otherwise a failure provably makes it a dead letter again.
    pub fn may_lose_messages(&self) -> bool {
        self.drops_rejections()
            || self.exits.iter().any(|exit| match exit.effect {
                ExitEffect::Accepted => true,
                ExitEffect::Unverified => {
                    matches!(exit.kind, ExitKind::Rejection | ExitKind::AutoAcknowledgement)
                }
                // No message moves while an exit is known to drop it.
                ExitEffect::Drops | ExitEffect::Keeps | ExitEffect::NeedsPace(_) => false,
            })
    }

    /// Whether the target drops a rejected message.
    pub fn drops_rejections(&self) -> bool {
        self.exits.iter().filter(|exit| exit.kind == ExitKind::Rejection).any(|exit| {
            exit.code == FindingCode::NoDeadLetterExchange
                || exit.code == FindingCode::FailuresDropped && exit.effect != ExitEffect::Unverified
        })
    }

    /// Whether the pace needs [`RunDepth::tried`].
    pub fn paces_expiry(&self) -> bool {
        self.rules()
            .any(|(_, rule)| matches!(rule, PaceRule::Expiring { .. } | PaceRule::ExpiringToDlq { .. }))
    }

    /// The queues whose depth limits the pace.
    pub fn counted_queues(&self) -> BTreeSet<String> {
        self.rules().flat_map(|(_, rule)| rule.queues()).map(str::to_owned).collect()
    }

    fn rules(&self) -> impl Iterator<Item = (&TargetExit, &PaceRule)> {
        self.exits.iter().filter_map(|exit| match &exit.effect {
            ExitEffect::NeedsPace(rule) => Some((exit, rule)),
            _ => None,
        })
    }
}

/// The exits of every queue that these messages reach. If `messages` is empty, an exit counts as dropping only if it
/// would drop every message.
pub fn list_exits(vhost: &VhostState, query: &ExitQuery, messages: &OutgoingMessages) -> TargetExits {
    let mut listed = TargetExits::default();
    let reached = reached_queues(vhost, query, messages, &mut listed);
    let mut add = |name: &str, target_use, is_copy| {
        let Some(queue) = vhost.queue(name) else { return };
        let mut exits = QueueExits { vhost, query, messages, queue, target_use, listed: &mut listed };
        if is_copy { exits.add_overflow() } else { exits.add_all() }
    };
    reached.receivers.iter().for_each(|name| add(name, query.target_use, false));
    // The owners of a fan-out's other queues may drop their copies. No copy may displace their messages.
    reached.copies.difference(&reached.receivers).for_each(|name| add(name, query.target_use, true));
    query
        .limit_queue
        .iter()
        .filter(|_| messages.has_over_limit)
        .for_each(|name| add(name, TargetUse::Storage, false));
    let delays = listed.delay_queues.iter().filter_map(|name| vhost.queue(name)?.message_ttl());
    listed.delay = delays.fold(Duration::ZERO, Duration::saturating_add);
    listed.outages = RouteOutages::find(vhost, query, &reached, &listed);
    let refuses = |name: &String| {
        vhost.queue(name).and_then(|queue| queue.limits()).is_some_and(|limits| !limits.drops_head)
    };
    listed.refuses_without_delivery = !reached.has_fan_out
        && listed.outages.hold.is_none()
        && reached.receivers.iter().chain(&query.limit_queue).any(refuses);
    listed.targets = reached.receivers.into_iter().filter(|name| vhost.queue(name).is_some()).collect();
    if let Some(exit) = duplicates::duplicate_exit(vhost, query, &listed) {
        listed.examined.insert(exit.queue.clone());
        listed.examined.extend(listed.targets.iter().cloned());
        listed.exits.push(exit);
    }
    for exit in listed.exits.iter_mut().filter(|exit| query.accepted.contains(&exit.kind)) {
        if matches!(exit.effect, ExitEffect::Drops | ExitEffect::NeedsPace(_)) {
            exit.effect = ExitEffect::Accepted;
        }
    }
    listed
}
