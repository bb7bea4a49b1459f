//! The exits of one queue that gets messages.

use std::time::Duration;

use redrive_dead_letter::capabilities::Capabilities;
use redrive_topology::finding_code::FindingCode;
use redrive_topology::model::{Destination, QueueType};
use redrive_topology::routes::dropping::is_marked;
use redrive_topology::routes::senders::dead_letter_senders;

use super::dead_letters::{DeadLetterEnd, DeadLetterFollower, DeadLetterPath, DeadLetterReason};
use super::missing_route::{expiry_remedy, find_route_evidence, route_remedy};
use super::outgoing::OutgoingMessages;
use super::pace::{PaceRule, describe_time};
use super::remedy::{RESTORE_ROUTE, choose_target, test_first};
use super::vhost::{VhostQueue, VhostState};
use super::{ExitEffect, ExitKind, ExitQuery, MIN_RETENTION, TargetExit, TargetExits, TargetUse};

/// The shortest TTL that pacing can protect: checks of a queue's depth are too slow for a shorter one.
const MIN_PACED_TTL: Duration = Duration::from_secs(1);

/// The maximum number of queues that are examined as delay queues of one target.
const MAX_DELAY_QUEUES: usize = 64;

const MORE_CONSUMERS: &str = "add consumers";

/// The kind of an exit, and the name of its finding.
#[derive(Clone, Copy)]
struct ExitName(ExitKind, FindingCode);

const EXPIRY: ExitName = ExitName(ExitKind::Expiry, FindingCode::TargetExpires);
const DELETION: ExitName = ExitName(ExitKind::QueueDeletion, FindingCode::TargetTemporary);
const AUTO_ACKNOWLEDGEMENT: ExitName =
    ExitName(ExitKind::AutoAcknowledgement, FindingCode::TargetAutoAcknowledges);

pub(super) struct QueueExits<'a> {
    pub(super) vhost: &'a VhostState,
    pub(super) query: &'a ExitQuery,
    pub(super) messages: &'a OutgoingMessages,
    pub(super) queue: VhostQueue<'a>,
    pub(super) target_use: TargetUse,
    pub(super) listed: &'a mut TargetExits,
}

impl QueueExits<'_> {
    pub(super) fn add_all(&mut self) {
        self.add_deletion();
        self.add_overflow();
        // An exclusive queue can't be counted, and a stream keeps the messages that it has delivered.
        if self.queue.declared.exclusive || self.queue.declared.kind == QueueType::Stream {
            return self.add_unseen_failures();
        }
        self.add_expiry();
        if self.is_consumed() {
            self.listed.examined.insert(self.queue.name.to_owned());
            self.add_rejection();
            self.add_auto_acknowledgement();
            self.add_delay_queues();
        }
    }

    fn is_consumed(&self) -> bool {
        self.target_use == TargetUse::Consumption
    }

    fn add(&mut self, ExitName(kind, code): ExitName, effect: ExitEffect, cause: String, repair: &str) {
        let queue = self.queue.name.to_owned();
        self.listed.exits.push(TargetExit {
            words: Capabilities::RABBITMQ.words,
            kind,
            queue,
            effect,
            code,
            cause,
            repair: repair.to_owned(),
            names: self.query.names,
        });
    }

    fn add_deletion(&mut self) {
        let name = self.queue.name;
        let declared = self.queue.declared;
        let expires = self.queue.expires();
        let (effect, when) = match expires {
            _ if declared.exclusive => (ExitEffect::Drops, "when its connection closes".to_owned()),
            _ if declared.auto_delete => (self.temporary(), "when its last consumer stops".to_owned()),
            Some(time) => {
                let effect = if time < MIN_RETENTION { self.temporary() } else { ExitEffect::Unverified };
                (effect, format!("after {} without a consumer", describe_time(time)))
            }
            None if !declared.durable => (ExitEffect::Unverified, "when its node restarts".to_owned()),
            None => return,
        };
        self.add(
            DELETION,
            effect,
            format!("the broker deletes {name:?} with its messages {when}"),
            &choose_target("a durable queue", self.query.names),
        );
    }

    fn temporary(&self) -> ExitEffect {
        match self.target_use {
            TargetUse::Consumption => ExitEffect::NeedsPace(PaceRule::Temporary(self.queue.name.to_owned())),
            TargetUse::Storage => ExitEffect::Drops,
        }
    }

    pub(super) fn add_overflow(&mut self) {
        let VhostQueue { name, declared, settings, .. } = &self.queue;
        let can_be_counted = declared.kind != QueueType::Stream && !declared.exclusive;
        let Some(limits) = self.queue.limits().filter(|_| can_be_counted) else { return };
        let name = (*name).to_owned();
        // A full queue drops the messages of publishers without confirms, and may dead-letter a copy of a refused message.
        let harms_others = self.is_consumed() || settings.dead_letters_refused();
        let rejects = settings.rejects();
        if rejects && !harms_others {
            return;
        }
        let code = if rejects { FindingCode::TargetLimit } else { FindingCode::TargetDropsHead };
        let overflow = if rejects { "refuses messages" } else { "drops its oldest messages" };
        let cause = format!("{name:?} has a limit and {overflow} when it is full");
        let repair = match self.target_use {
            TargetUse::Consumption => join_remedies(settings.overflow_remedy(), MORE_CONSUMERS),
            TargetUse::Storage => join_remedies(
                settings.length_remedy(),
                &choose_target("a queue without a limit", self.query.names),
            ),
        };
        self.listed.examined.insert(name.clone());
        let rule = PaceRule::Room { queue: name, limits, leaves_reserve: self.is_consumed() };
        self.add(ExitName(ExitKind::Overflow, code), ExitEffect::NeedsPace(rule), cause, &repair);
    }

    fn add_expiry(&mut self) {
        let name = self.queue.name;
        let own = self.messages.expiration.filter(|_| self.is_consumed());
        let Some(ttl) = self.queue.message_ttl().into_iter().chain(own).min() else { return };
        let expire = format!("a message that waits in {name:?} for {} expires", describe_time(ttl));
        let path = self.follow(DeadLetterReason::Expired);
        let without_route = DeadLetterEnd::Dropped {
            cause: "is lost".to_owned(),
            repair: match self.target_use {
                TargetUse::Consumption => expiry_remedy(self.vhost, &self.queue),
                TargetUse::Storage => join_remedies(
                    self.queue.settings.ttl_remedy(),
                    &choose_target("a queue without a message TTL", self.query.names),
                ),
            },
        };
        match path.as_ref().map_or(without_route, |path| path.end.clone()) {
            DeadLetterEnd::Watched if self.is_consumed() && (MIN_PACED_TTL..MIN_RETENTION).contains(&ttl) => {
                let effect = ExitEffect::NeedsPace(PaceRule::ExpiringToDlq { queue: name.to_owned(), ttl });
                self.add(
                    EXPIRY,
                    effect,
                    format!("{expire}, and becomes a dead letter"),
                    &join_remedies(self.queue.settings.ttl_remedy(), MORE_CONSUMERS),
                );
            }
            DeadLetterEnd::Watched => self.add(EXPIRY, ExitEffect::Keeps, expire, ""),
            DeadLetterEnd::Elsewhere(end) | DeadLetterEnd::Unknown(end) => {
                self.add(EXPIRY, ExitEffect::Unverified, format!("{expire}, and {end}"), "");
            }
            DeadLetterEnd::Dropped { cause, repair } => {
                let effect = match self.target_use {
                    TargetUse::Consumption if ttl >= MIN_PACED_TTL => {
                        ExitEffect::NeedsPace(PaceRule::Expiring { queue: name.to_owned(), ttl })
                    }
                    TargetUse::Storage if ttl >= MIN_RETENTION => ExitEffect::Unverified,
                    _ => ExitEffect::Drops,
                };
                return self.add(EXPIRY, effect, format!("{expire}, and {cause}"), &repair);
            }
        }
        if let Some(path) = path {
            self.add_limits(ExitKind::Expiry, path);
        }
    }

    fn add_rejection(&mut self) {
        let name = self.queue.name;
        let named = |code| ExitName(ExitKind::Rejection, code);
        let Some(path) = self.follow(DeadLetterReason::Rejected) else {
            return self.add_missing_route();
        };
        let rejected = format!("a message that is rejected in {name:?}");
        match &path.end {
            DeadLetterEnd::Watched => {
                self.add(named(FindingCode::FailuresKept), ExitEffect::Keeps, rejected, "")
            }
            DeadLetterEnd::Elsewhere(end) if self.leaves_plan(&path) => {
                let changed = ExitName(ExitKind::OtherRoute, FindingCode::RouteChanged);
                self.add(
                    changed,
                    ExitEffect::Drops,
                    format!("{rejected} {end}, unlike in the plan"),
                    RESTORE_ROUTE,
                );
            }
            DeadLetterEnd::Elsewhere(end) | DeadLetterEnd::Unknown(end) => {
                let repair = test_first(self.query.names);
                self.add(
                    named(FindingCode::FailuresElsewhere),
                    ExitEffect::Unverified,
                    format!("{rejected} {end}"),
                    &repair,
                );
            }
            DeadLetterEnd::Dropped { cause, repair } => {
                return self.add(
                    named(FindingCode::FailuresDropped),
                    ExitEffect::Drops,
                    format!("{rejected} {cause}"),
                    repair,
                );
            }
        }
        self.add_limits(ExitKind::Rejection, path);
    }

    fn add_missing_route(&mut self) {
        let name = self.queue.name;
        let missing = format!("{name:?} has no dead-letter exchange");
        let Some(evidence) = find_route_evidence(self.vhost, self.query, self.messages, name) else {
            let cause =
                format!("{missing}, so a message that fails again is kept only if its consumer publishes it");
            return self.add(
                ExitName(ExitKind::Rejection, FindingCode::NoDeadLetterExchange),
                ExitEffect::Unverified,
                cause,
                "",
            );
        };
        let cause = format!("a rejected message is lost, because {missing}, although {evidence}");
        let repair = route_remedy(self.vhost, &self.queue);
        self.add(
            ExitName(ExitKind::Rejection, FindingCode::FailuresDropped),
            ExitEffect::Drops,
            cause,
            &repair,
        );
    }

    /// Whether failures reach a foreign queue, where the plan expects them in the DLQ. An edit of the pipeline may add
    /// queues of its own. Without messages, the path includes the routes of all other keys.
    fn leaves_plan(&self, path: &DeadLetterPath) -> bool {
        let is_foreign =
            |queue: &String| !is_marked(&self.vhost.observed, &Destination::Queue(queue.clone()));
        !self.messages.is_empty()
            && self.query.planned.as_ref().is_some_and(|planned| planned.expects_returns(self.queue.name))
            && path.unwatched.iter().any(is_foreign)
    }

    fn add_unseen_failures(&mut self) {
        if self.is_consumed() {
            let cause = format!("the failures in {:?} can't be seen", self.queue.name);
            self.add(
                ExitName(ExitKind::Rejection, FindingCode::NoDeadLetterExchange),
                ExitEffect::Unverified,
                cause,
                "",
            );
        }
    }

    fn follow(&mut self, reason: DeadLetterReason) -> Option<DeadLetterPath> {
        let mut follower = DeadLetterFollower::new(self.vhost, self.query, reason);
        let path = follower.follow_all(&self.queue, self.messages)?;
        self.listed.examined.extend(follower.examined);
        self.listed.unconfirmed_receivers.extend(path.unconfirmed.iter().cloned());
        if self.query.has_own_retries {
            self.listed.delay_queues.extend(path.delay_queues.iter().cloned());
        }
        Some(path)
    }

    /// Each queue on the path needs room for all messages of the target.
    fn add_limits(&mut self, kind: ExitKind, path: DeadLetterPath) {
        let name = self.queue.name;
        for (receiver, limits) in path.limited {
            let is_replayed = self.query.replayed_queue.as_ref() == Some(&receiver);
            let code = if is_replayed { FindingCode::OriginFills } else { FindingCode::FailureQueueFills };
            let cause =
                format!("{receiver:?} has a limit, and drops dead letters of {name:?} when it is full");
            let by_policy = self.vhost.queue(&receiver).and_then(|queue| queue.settings.overflow_remedy());
            // The run holds the lock of the replayed queue.
            let unlock = if is_replayed { "end this replay, and " } else { "" };
            let repair = join_remedies(
                by_policy,
                &format!("{unlock}move messages of {receiver:?} to a queue without a limit first"),
            );
            let rule = PaceRule::DeadLetterRoom { target: name.to_owned(), receiver, limits, is_replayed };
            self.listed.examined.insert(name.to_owned());
            self.add(ExitName(kind, code), ExitEffect::NeedsPace(rule), cause, &repair);
        }
    }

    fn add_auto_acknowledgement(&mut self) {
        let name = self.queue.name;
        let statistics = self.vhost.statistics.get(name).filter(|statistics| statistics.consumers.is_some());
        match statistics {
            Some(statistics) if statistics.has_auto_acknowledgement => {
                let cause = format!(
                    "a consumer of {name:?} uses automatic acknowledgement, so a message that it fails or buffers when it stops is lost"
                );
                self.add(
                    AUTO_ACKNOWLEDGEMENT,
                    ExitEffect::Unverified,
                    cause,
                    "let it acknowledge after its work",
                );
            }
            Some(_) => {}
            None if self.vhost.observed.outages.contains_key(name) => {}
            None => {
                let cause =
                    format!("the broker does not report whether the consumers of {name:?} acknowledge");
                let named = ExitName(ExitKind::AutoAcknowledgement, FindingCode::ConsumersUnknown);
                self.add(named, ExitEffect::Unverified, cause, "");
            }
        }
    }

    /// A consumer can publish a failed message to any queue without consumers that dead-letters to its work queue.
    fn add_delay_queues(&mut self) {
        if !self.query.has_own_retries {
            return;
        }
        let senders = dead_letter_senders(self.queue.name, &self.vhost.observed, &self.vhost.policies);
        let is_watched = |name: &str| self.query.failure_queues.iter().any(|watched| watched == name);
        let others = senders.into_iter().filter(|(name, queue)| !is_watched(name) && !queue.exclusive);
        for (name, _) in others.take(MAX_DELAY_QUEUES) {
            self.listed.examined.insert(name.to_owned());
            if self.vhost.consumers(name).is_none_or(|count| count == 0) {
                self.listed.delay_queues.insert(name.to_owned());
            }
        }
    }
}

/// The user may lack the right to write policies, so another remedy always follows.
fn join_remedies(by_policy: Option<String>, other: &str) -> String {
    by_policy.map_or_else(|| other.to_owned(), |by_policy| format!("{by_policy}, or {other}"))
}
