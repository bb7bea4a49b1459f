//! Edits of settings that can't be changed in place.
//!
//! An object with the pipeline's marker can't drift: arguments can't be changed, and a user who deletes it and
//! declares it again removes the marker. If one differs from a spec that was not applied yet, the edit is the
//! cause. Such an edit is refused as a whole, field by field and before any of it is written, so that messages are
//! routed as before.

use super::super::desired::{Desired, QueuePurpose};
use super::super::mismatch::SettingMismatch;
use super::super::model::{Arg, Destination, ObjectKey};
use super::super::ownership::{marker_ownership, policy_name};
use super::super::spec::{Mode, SettingsSpec, SourceOwnership};
use super::super::validate::{MAX_NUMBER_FROM, MAX_TIERS};
use super::super::{formatting, names};
use super::DiffBuilder;
use super::refusals::{EXCHANGE_TYPE, OWNERSHIP, RefusedEdit};

const ANOTHER_PIPELINE: &str = "create another RetryPipeline with another source queue";
const ANOTHER_DLQ: &str = "give deadLetter.name another value in the same edit, so that the new queues have other names than the old ones";
const ANOTHER_EXCHANGE: &str = "give source.exchange.name another value in the same edit";

struct EditedField {
    field: &'static str,
    from: String,
    to: String,
}

impl EditedField {
    fn new(field: &'static str, from: impl Into<String>, to: impl Into<String>) -> Self {
        Self { field, from: from.into(), to: to.into() }
    }

    /// The change from the existing to the desired value, as the broker writes both.
    fn of(field: &'static str, mismatch: &SettingMismatch) -> Self {
        Self::new(field, mismatch.found.as_str(), mismatch.wanted.as_str())
    }
}

impl<'a> DiffBuilder<'a> {
    fn refuse(&mut self, change: EditedField, object: &ObjectKey) {
        let EditedField { field, from, to } = change;
        let instead = self.instead(field);
        let refusal =
            self.refusals.entry(field).or_insert(RefusedEdit { from, to, instead, objects: Vec::new() });
        if let ObjectKey::Queue(name) = object {
            self.going.insert(name.clone());
        }
        let object = object.to_string();
        if !refusal.objects.contains(&object) {
            refusal.objects.push(object);
        }
    }

    fn instead(&self, field: &str) -> &'static str {
        match field {
            EXCHANGE_TYPE => ANOTHER_EXCHANGE,
            // Without dead-letter routing, the DLQ's name is an argument of the work queue.
            "deadLetter.queueType"
            | "deadLetter.groupSize"
            | "deadLetter.retention"
            | "deadLetter.maxLength"
                if self.context.pipeline.has_routing() =>
            {
                ANOTHER_DLQ
            }
            _ => ANOTHER_PIPELINE,
        }
    }

    /// Refuses the edit that makes an owned object differ; `false` if no edit is the cause.
    pub(super) fn refuse_edit(
        &mut self,
        key: &ObjectKey,
        role: Option<&QueuePurpose>,
        mismatches: &[SettingMismatch],
    ) -> bool {
        if !self.context.edited || !self.context.inventory.contains_key(key) {
            return false;
        }
        let Some(changes) = self.changes(role, mismatches) else { return false };
        for change in changes {
            self.refuse(change, key);
        }
        true
    }

    /// The spec fields that cause these mismatches, or `None` if any mismatch has no such field.
    fn changes(
        &self,
        role: Option<&QueuePurpose>,
        mismatches: &[SettingMismatch],
    ) -> Option<Vec<EditedField>> {
        let Some(role) = role else {
            return mismatches
                .iter()
                .map(|found| (found.key == "type").then(|| EditedField::of(EXCHANGE_TYPE, found)))
                .collect();
        };
        if let Some(kind) = mismatches.iter().find(|found| found.key == "x-queue-type") {
            // All other differences follow from this one.
            return Some(vec![EditedField::of(kind_field(role), kind)]);
        }
        let is_way = |found: &&SettingMismatch| found.key.starts_with("x-dead-letter-");
        let (way, others): (Vec<&SettingMismatch>, Vec<&SettingMismatch>) =
            mismatches.iter().partition(is_way);
        let mut changes: Vec<EditedField> =
            others.into_iter().map(|found| self.number(role, found)).collect::<Option<_>>()?;
        if !way.is_empty() {
            changes.push(self.way(role, &way)?);
        }
        Some(changes)
    }

    /// The field that sets a numeric or boolean queue argument.
    fn number(&self, role: &QueuePurpose, found: &SettingMismatch) -> Option<EditedField> {
        let source = &self.context.pipeline.spec.source;
        let limits_bytes = found.key == "x-overflow" && source.max_length.is_none() && source.is_limited();
        let field = argument_field(role, if limits_bytes { "x-max-length-bytes" } else { &found.key })?;
        let from = value(&found.key, &found.found)?;
        let to = value(&found.key, &found.wanted)?;
        Some(match self.moved_settings(role, found) {
            Some((before, after)) if is_setting(role, &found.key) => {
                EditedField::new("settings", before, after)
            }
            // This argument has a fixed value, and is set only in mode Native.
            _ if found.key == "x-delayed-retry-type" => {
                let before = if from == "none" { "another" } else { "Native" };
                EditedField::new(field, before, mode_name(self.context.pipeline.spec.mode))
            }
            _ => EditedField::new(field, from, to),
        })
    }

    /// The old and new value of `settings`, if a setting moves between a policy and the arguments.
    fn moved_settings(
        &self,
        role: &QueuePurpose,
        found: &SettingMismatch,
    ) -> Option<(&'static str, &'static str)> {
        let policy = match role {
            QueuePurpose::Source => "source",
            _ => "dlq",
        };
        let policy = ObjectKey::Policy(policy_name(&self.context.pipeline.identity, policy));
        match self.context.pipeline.spec.settings {
            SettingsSpec::Policy { .. } if found.found != "none" => Some(("arguments", "policy")),
            SettingsSpec::Arguments if self.context.inventory.contains_key(&policy) => {
                Some(("policy", "arguments"))
            }
            _ => None,
        }
    }

    /// The field that changes the dead-letter route of the work queue or of a retry queue.
    fn way(&self, role: &QueuePurpose, way: &[&SettingMismatch]) -> Option<EditedField> {
        let pipeline = self.context.pipeline;
        let mode = mode_name(pipeline.spec.mode);
        match role {
            QueuePurpose::Retry { .. } => Some(EditedField::new("retry.mode", "Broker", mode)),
            QueuePurpose::Source => {
                Some(match way.iter().find(|found| found.key == "x-dead-letter-exchange") {
                    None => {
                        let name = way.iter().find(|found| found.key == "x-dead-letter-routing-key")?;
                        EditedField::of("deadLetter.name", name)
                    }
                    Some(_) if pipeline.spec.mode != Mode::Application => {
                        EditedField::new("retry.mode", "Application", mode)
                    }
                    // In this mode categories alone decide whether there is a chain.
                    Some(_) if pipeline.has_routing() => {
                        EditedField::new("deadLetter.quarantine", "no category", "some")
                    }
                    Some(_) if self.has_client_queues() => {
                        EditedField::new("deadLetter.quarantine", "some categories", "none")
                    }
                    Some(_) => EditedField::new("retry.mode", self.mode_before(), mode),
                })
            }
            _ => None,
        }
    }

    fn mode_before(&self) -> &'static str {
        if self.own_queues().any(|(_, way)| way == RetryQueueTarget::Return) {
            "Broker"
        } else {
            "Native or None"
        }
    }

    fn has_client_queues(&self) -> bool {
        self.own_queues().any(|(_, way)| way == RetryQueueTarget::Client)
    }

    /// The pipeline's existing retry queues, including obsolete ones, and their targets.
    pub(super) fn own_queues(&self) -> impl Iterator<Item = (&'a ObjectKey, RetryQueueTarget)> + use<'a> {
        let context = self.context;
        let names = context.pipeline.names();
        let source = &context.pipeline.spec.source.queue;
        context.inventory.keys().filter_map(move |key| {
            let ObjectKey::Queue(name) = key else { return None };
            let found = context.observed.queues.get(name)?;
            let way = match found.arguments.get("x-dead-letter-exchange") {
                _ if found.leads_to(source) => RetryQueueTarget::Client,
                Some(Arg::Str(target)) if names.return_number(target).is_some() => RetryQueueTarget::Return,
                _ => return None,
            };
            let object = Destination::Queue(name.clone());
            marker_ownership(context.observed, &object, &context.pipeline.identity)
                .is_owned()
                .then_some((key, way))
        })
    }

    /// Refuses edits that remove retry queues to which clients publish, or that switch between routing by clients and
    /// by the broker.
    pub(super) fn refuse_lost_tiers(&mut self, desired: &Desired) {
        if !self.context.edited {
            return;
        }
        let mode = self.context.pipeline.spec.mode;
        let is_wanted = |key: &ObjectKey| {
            desired
                .queues
                .iter()
                .any(|queue| matches!(key, ObjectKey::Queue(name) if *name == queue.queue.name))
        };
        let mut refused = Vec::new();
        for (key, way) in self.own_queues() {
            let change = match way {
                RetryQueueTarget::Return if mode == Mode::Application => {
                    Some(EditedField::new("retry.mode", "Broker", mode_name(mode)))
                }
                RetryQueueTarget::Client if mode != Mode::Application => {
                    Some(EditedField::new("retry.mode", "Application", mode_name(mode)))
                }
                RetryQueueTarget::Client if !is_wanted(key) => self.renamed(key),
                _ => None,
            };
            refused.extend(change.map(|change| (change, key.clone())));
        }
        for (change, key) in refused {
            self.refuse(change, &key);
        }
    }

    /// The field whose edit renames a client's queue. With `{delay}` in the template the queue is kept.
    fn renamed(&self, key: &ObjectKey) -> Option<EditedField> {
        let spec = &self.context.pipeline.spec;
        let tiers = &self.context.pipeline.tiers;
        if spec.retry_template.contains("{delay}") {
            return None;
        }
        let ObjectKey::Queue(name) = key else { return None };
        let unsharded = name.rsplit_once(".s").map_or(name.as_str(), |(base, _)| base);
        let first = tiers.first().map_or("", |tier| tier.name.as_str());
        let known = (0..=MAX_NUMBER_FROM + u32::try_from(MAX_TIERS).unwrap_or_default()).find(|number| {
            let tier = names::expand(&spec.retry_template, &spec.source.queue, *number, "");
            tier == *name || tier == unsharded
        });
        Some(match known {
            None => EditedField::new(
                "retry.naming.template",
                format!("names like {name}"),
                format!("names like {first}"),
            ),
            Some(number) if tiers.iter().any(|tier| tier.number == number) => EditedField::new(
                "retry.jitter",
                format!("queues like {name}"),
                format!("other shards of {unsharded}"),
            ),
            Some(number) if number < spec.number_from => {
                EditedField::new("retry.naming.numberFrom", number.to_string(), spec.number_from.to_string())
            }
            Some(number) => EditedField::new(
                "retry.delays",
                format!("{} or more", number - spec.number_from + 1),
                tiers.len().to_string(),
            ),
        })
    }

    /// Whether a change of `source.ownership` was refused, so that the work queue is not compared with the new value.
    pub(super) fn is_ownership_refused(&self) -> bool {
        self.refusals.contains_key(OWNERSHIP)
    }

    /// Refuses to change `source.ownership` in a way that takes the work queue from its application or hands it over.
    pub(super) fn refuse_ownership(&mut self) {
        let context = self.context;
        let source = ObjectKey::Queue(context.pipeline.spec.source.queue.clone());
        let is_owned = context.inventory.contains_key(&source);
        let policy = context.policies.named(&policy_name(&context.pipeline.identity, "source"));
        let has_dead_letter_policy =
            policy.is_some_and(|policy| policy.definition.contains_key("dead-letter-exchange"));
        let before = match (is_owned, has_dead_letter_policy) {
            (true, true) => "Shared",
            (true, false) => "Managed",
            (false, true) => "External",
            (false, false) => return,
        };
        let change = match context.pipeline.spec.source.ownership {
            SourceOwnership::External if is_owned => EditedField::new(OWNERSHIP, before, "External"),
            SourceOwnership::Managed if has_dead_letter_policy => {
                EditedField::new(OWNERSHIP, before, "Managed")
            }
            _ => return,
        };
        self.refuse(change, &source);
    }
}

/// The target of a retry queue that the pipeline owns.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum RetryQueueTarget {
    /// A return exchange: the broker routes the retries.
    Return,
    /// The work queue itself: clients publish the retries.
    Client,
}

fn mode_name(mode: Mode) -> &'static str {
    match mode {
        Mode::Broker => "Broker",
        Mode::Application => "Application",
        Mode::Native { .. } => "Native",
        Mode::None => "None",
    }
}

fn kind_field(role: &QueuePurpose) -> &'static str {
    match role {
        QueuePurpose::Source => "source.queue.type",
        QueuePurpose::Retry { .. } => "retry.queueType",
        QueuePurpose::DeadLetter
        | QueuePurpose::Quarantine(_)
        | QueuePurpose::ParkingLot
        | QueuePurpose::Originals => "deadLetter.queueType",
        QueuePurpose::RecentErrors => "recentErrors",
    }
}

/// The field of the specification that sets an argument, except for the queue type and the dead-letter route.
fn argument_field(role: &QueuePurpose, key: &str) -> Option<&'static str> {
    Some(match (role, key) {
        (QueuePurpose::Source, "x-quorum-initial-group-size") => "source.queue.groupSize",
        (QueuePurpose::Source, "x-single-active-consumer") => "source.queue.singleActiveConsumer",
        // A classic work queue has `x-overflow` only if it has a length limit.
        (QueuePurpose::Source, "x-max-length" | "x-overflow") => "source.queue.maxLength",
        (QueuePurpose::Source, "x-max-length-bytes") => "source.queue.maxLengthBytes",
        (QueuePurpose::Source, "x-max-priority") => "source.queue.maxPriority",
        (QueuePurpose::Source, "x-message-ttl") => "source.queue.messageTTL",
        (QueuePurpose::Source, "x-consumer-timeout") => "source.queue.consumerTimeout",
        // The limit also depends on the mode and the number of retries.
        (QueuePurpose::Source, "x-delivery-limit") => {
            "source.deliveryLimit, retry.mode or the number of retries"
        }
        (QueuePurpose::Source, "x-delayed-retry-min") => "retry.native.min",
        (QueuePurpose::Source, "x-delayed-retry-max") => "retry.native.max",
        (QueuePurpose::Source, "x-delayed-retry-type") => "retry.mode",
        (QueuePurpose::Retry { .. }, "x-quorum-initial-group-size") => "retry.groupSize",
        (QueuePurpose::Retry { .. }, "x-message-ttl") => "retry.delays",
        (QueuePurpose::DeadLetter, "x-message-ttl") => "deadLetter.retention",
        (QueuePurpose::DeadLetter, "x-max-length") => "deadLetter.maxLength",
        (
            QueuePurpose::DeadLetter | QueuePurpose::Quarantine(_) | QueuePurpose::ParkingLot,
            "x-quorum-initial-group-size",
        ) => "deadLetter.groupSize",
        _ => return None,
    })
}

/// Whether `settings` decides where this value is set.
fn is_setting(role: &QueuePurpose, key: &str) -> bool {
    let moves = [
        "x-max-length",
        "x-max-length-bytes",
        "x-message-ttl",
        "x-consumer-timeout",
        "x-delivery-limit",
        "x-delayed-retry-type",
        "x-delayed-retry-min",
        "x-delayed-retry-max",
    ];
    matches!(role, QueuePurpose::Source | QueuePurpose::DeadLetter) && moves.contains(&key)
}

/// An argument's value as the spec writes it; `None` for a value that Redrive never sets.
fn value(key: &str, text: &str) -> Option<String> {
    match (key, text) {
        // This argument only makes a full classic work queue reject publishes, so it stands for the limit.
        ("x-overflow", "none") => Some("no limit".to_owned()),
        ("x-overflow", _) => Some("a limit".to_owned()),
        (_, "none") => Some("none".to_owned()),
        ("x-message-ttl" | "x-consumer-timeout" | "x-delayed-retry-min" | "x-delayed-retry-max", number) => {
            Some(formatting::duration(number.parse().ok()?))
        }
        ("x-single-active-consumer", "true") => Some("true".to_owned()),
        ("x-delayed-retry-type", word) => Some(word.to_owned()),
        (_, number) => number.parse::<i64>().ok().map(|_| number.to_owned()),
    }
}
