//! Checks the queues or the function that a run touches, for its plan and again before its start.

use redrive_dead_letter::sqs::format::is_fifo;
use redrive_dead_letter::sqs::format::queue_settings::QueueSettings;
use redrive_replay::exits::{MIN_RETENTION, OutgoingMessages, TargetExits, describe_time};
use redrive_replay::plan::exit_findings::exit_findings;
use redrive_replay::plan::settings::RunSettings;
use redrive_replay::settings::ReplayTarget;
use redrive_replay::settings::setting_names::NamedSetting;
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;

use super::client::SqsClient;
use super::reader::read_refusal;
use super::target_exits::{TargetLookup, list_target_exits};
use super::target_watch::{SqsTargetReader, TargetWatch};
use crate::interface::BrokerError;
use crate::polled_target::{PolledCheck, check_target_name};

pub(super) type SqsPlanCheck = PolledCheck<SqsTargetReader>;

impl SqsPlanCheck {
    pub(super) async fn read(client: &SqsClient, settings: &RunSettings) -> Result<Self, BrokerError> {
        let origin = client.find_queue(&settings.from).await?;
        let mut check = Self::new(None, check_origin(&settings.from, origin.as_ref()));
        if let Some(finding) = check_target_name(settings, "SQS", "a queue or a function") {
            check.general.push(finding);
        } else if let Some(query) = settings.exit_query() {
            check.add_target(TargetWatch::open(client.clone(), query).await?, settings);
        }
        // A read hides messages and costs money, so a plan that can't run makes none.
        check.facts.is_refused = check.refusal().is_some();
        Ok(check)
    }

    fn add_target(&mut self, watch: TargetWatch, settings: &RunSettings) {
        self.leased_failure_time = watch.failure_time();
        if let ReplayTarget::Queue(name) = &settings.target
            && let Some(target) = watch.target().filter(TargetLookup::exists)
        {
            self.facts.routes.push(name.clone());
            self.general.extend(check_order(name, settings));
            self.general.extend(check_depth(name, &target, settings));
            if target.queue().is_some() && !settings.compatibility.only_stores {
                let message =
                    format!("the consumers of {name:?} can't be counted: check that one is running");
                self.general.push(Finding::info(FindingCode::ConsumersUncounted, message));
            }
            let list_exits = {
                let name = name.clone();
                let target = target.clone();
                let query = watch.query.clone();
                move |outgoing: &OutgoingMessages| list_target_exits(&name, &target, &query, outgoing)
            };
            self.list_exits = Some(Box::new(list_exits.clone()));
            let name = name.clone();
            self.check_messages = Box::new(move |outgoing| {
                let exits = TargetExits { exits: list_exits(outgoing), ..TargetExits::default() };
                let mut findings = exit_findings(&exits, &exits.to_permit());
                findings.extend(check_size(&name, &target, outgoing.largest_sqs_message));
                findings
            });
        } else {
            self.general.extend(watch.findings());
        }
        self.watch = Some(watch);
    }
}

fn check_size(name: &str, target: &TargetLookup, largest: usize) -> Option<Finding> {
    let limit = target.queue()?.max_message_size?;
    let message = format!(
        "some messages are too large for {name:?}, and stay: raise its MaximumMessageSize from {limit} to {largest}"
    );
    (largest > limit).then(|| Finding::warning(FindingCode::MessagesTooLarge, message))
}

fn check_origin(name: &str, queue: Option<&QueueSettings>) -> Option<Finding> {
    let Some(queue) = queue else {
        let message = format!("the queue {name:?} does not exist: check its name, account and region");
        return Some(Finding::error(FindingCode::OriginMissing, message));
    };
    if let Some(why) = read_refusal(queue) {
        return Some(Finding::error(FindingCode::OriginUnsafe, why));
    }
    let retention = describe_time(queue.retention.filter(|retention| *retention < MIN_RETENTION)?);
    let message = format!(
        "{name:?} deletes messages after {retention}, also those that fail again: raise its MessageRetentionPeriod"
    );
    Some(Finding::warning(FindingCode::OriginExpires, message))
}

fn check_order(target: &str, settings: &RunSettings) -> Option<Finding> {
    let message =
        format!("{target:?} is not a FIFO queue, so the messages of a group can be handled in any order");
    (is_fifo(&settings.from) && !is_fifo(target)).then(|| Finding::warning(FindingCode::OrderLost, message))
}

fn check_depth(name: &str, target: &TargetLookup, settings: &RunSettings) -> Option<Finding> {
    let limit = settings.guard.pause_above_target_depth?;
    let setting = settings.names.name(NamedSetting::PAUSE_ABOVE_TARGET_DEPTH);
    let Some(counts) = target.queue().and_then(|queue| queue.counts) else {
        let message = format!("{name:?} reports no depth: remove {setting}, and limit the rate instead");
        return Some(Finding::error(FindingCode::TargetDepth, message));
    };
    let message =
        format!("the depth of {name:?} is above {setting} ({limit}): the replay waits until it is lower");
    (counts.visible > limit).then(|| Finding::warning(FindingCode::TargetDepth, message))
}
