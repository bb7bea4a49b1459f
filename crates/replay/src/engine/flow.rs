//! Selected messages in flight: published, confirmed, recorded, acknowledged, flushed.

use std::collections::VecDeque;
use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::time::TimestampExt;

use super::event::{CommandNumber, EngineCommand, MessageLabel, Tag};
use super::kept_originals::{KeptOriginal, KeptOriginals};
use super::ledger::{AcknowledgedMessages, LedgerSlot, MessageState};
use super::notice::PassNotice;
use super::options::EngineOptions;
use super::outbox::Outbox;
use super::pass::{ConsumerState, Pass};
use super::progress::RunProgress;
use super::retry::RetryBackoff;

/// The time limit for a confirm, and for a pass to settle.
pub const CONFIRM_TIMEOUT: Duration = Duration::from_secs(30);

/// How long confirmed messages wait for those in flight, so that one sync of the audit trail covers several.
const RECORD_DELAY: Duration = Duration::from_millis(50);

/// How long recorded messages wait, so that one acknowledgement covers several.
const ACK_DELAY: Duration = Duration::from_millis(5);

#[derive(Debug, Default)]
pub(super) struct Flow {
    /// Selected messages that are not published yet, in the order of the queue.
    pub(super) waiting: VecDeque<Tag>,
    /// Published messages whose acknowledgement is not flushed yet. A crash can duplicate them.
    pub(super) unsettled: u64,
    /// Whether the broker blocks publishers.
    pub(super) is_blocked: bool,
    /// Confirm timeouts count from here at the earliest.
    unblocked_at: Timestamp,
    /// Unconfirmed publishes, with their times.
    in_flight: VecDeque<(Timestamp, Tag)>,
    pub(super) kept: KeptOriginals,
    confirmed: Vec<Tag>,
    last_record: Timestamp,
    recording: Option<(CommandNumber, Vec<Tag>)>,
    /// Since when a recorded message waits for its acknowledgement.
    recorded_since: Option<Timestamp>,
    flushing: Option<(CommandNumber, AcknowledgedMessages)>,
    pub(super) publish_backoff: RetryBackoff,
    pub(super) record_backoff: RetryBackoff,
}

impl Flow {
    /// Drops the state of the previous pass. Returns its acknowledgements that were sent and not flushed.
    pub(super) fn reset(&mut self) -> AcknowledgedMessages {
        let before = std::mem::replace(self, Self { is_blocked: self.is_blocked, ..Self::default() });
        before.flushing.map(|(_, acked)| acked).unwrap_or_default()
    }

    pub(super) fn is_settled(&self) -> bool {
        self.unsettled == 0 && self.recording.is_none() && self.flushing.is_none()
    }

    /// Publishes the first waiting message. A message to discard needs no confirm.
    pub(super) fn publish_next(&mut self, pass: &mut Pass, outbox: &mut Outbox, now: Timestamp) {
        let Some(tag) = self.waiting.pop_front() else { return };
        let Some(slot) = pass.ledger.slot(tag) else { return };
        if slot.discard {
            slot.state = MessageState::Confirmed;
            self.confirmed.push(tag);
        } else {
            slot.state = MessageState::InFlight;
            self.in_flight.push_back((now, tag));
            outbox.push(EngineCommand::Publish(tag));
        }
        self.unsettled += 1;
    }

    /// Leaves the waiting messages to the next pass.
    pub(super) fn hold_waiting(&mut self, pass: &mut Pass, outbox: &mut Outbox) {
        self.waiting.drain(..).for_each(|tag| pass.hold(tag, outbox));
    }

    pub(super) fn on_confirmed(
        &mut self,
        tag: Tag,
        pass: &mut Pass,
        progress: &mut RunProgress,
        outbox: &mut Outbox,
        now: Timestamp,
    ) {
        let Some(slot) = end_flight(tag, MessageState::Confirmed, pass) else { return };
        self.publish_backoff.reset();
        let is_in_target = !slot.over_limit;
        if is_in_target {
            progress.confirmed += 1;
            outbox.notify(PassNotice::Confirmed(slot.label));
        }
        if is_in_target
            && self.kept.expiry.is_some()
            && let Some((published, _)) = self.in_flight.iter().find(|(_, sent)| *sent == tag)
        {
            self.kept.push(KeptOriginal::new(tag, progress.confirmed, *published, now));
        } else {
            self.confirmed.push(tag);
        }
    }

    /// Returns the number of originals that stay in the queue.
    pub(super) fn settle_kept_originals(&mut self, pass: &mut Pass, outbox: &mut Outbox) -> u64 {
        self.confirmed.extend(self.kept.remove_safe());
        let staying = self.kept.remove_doubtful();
        staying.iter().for_each(|tag| pass.hold(*tag, outbox));
        self.unsettled -= staying.len() as u64;
        staying.len() as u64
    }

    pub(super) fn on_unroutable(&mut self, tag: Tag, pass: &mut Pass, outbox: &mut Outbox) {
        if let Some(slot) = end_flight(tag, MessageState::Waiting, pass) {
            outbox.notify(PassNotice::Unroutable(slot.label));
            self.unsettled -= 1;
            pass.counts.unroutable += 1;
            pass.hold(tag, outbox);
        }
    }

    /// Puts a refused message in front of the waiting ones. Returns `None` for an outdated answer.
    pub(super) fn on_refused(
        &mut self,
        tag: Tag,
        pass: &mut Pass,
        options: &EngineOptions,
        now: Timestamp,
    ) -> Option<MessageLabel> {
        let slot = end_flight(tag, MessageState::Waiting, pass)?;
        self.unsettled -= 1;
        self.in_flight.retain(|(_, in_flight)| *in_flight != tag);
        self.waiting.push_front(tag);
        if self.publish_backoff.at <= now {
            self.publish_backoff.fail(options.describe_refusal(), now);
        }
        Some(slot.label)
    }

    pub(super) fn on_unblocked(&mut self, now: Timestamp) {
        self.is_blocked = false;
        self.unblocked_at = now;
    }

    /// Holds the messages whose confirm is overdue, and returns their number. They may have reached the target.
    pub(super) fn time_out(&mut self, pass: &mut Pass, outbox: &mut Outbox, now: Timestamp) -> u64 {
        let before = pass.counts.timed_out;
        while let Some((sent, tag)) = self.in_flight.front().copied() {
            if pass.ledger.slot(tag).is_some_and(|slot| slot.state == MessageState::InFlight) {
                if self.is_blocked || !outbox.is_due(sent.max(self.unblocked_at).plus(CONFIRM_TIMEOUT), now) {
                    break;
                }
                self.unsettled -= 1;
                pass.counts.timed_out += 1;
                pass.hold(tag, outbox);
            }
            self.in_flight.pop_front();
        }
        pass.counts.timed_out - before
    }

    /// Requests the audit records of all confirmed messages, one batch at a time. Under load, half of the window is
    /// recorded and acknowledged while the other half is in flight.
    pub(super) fn record(&mut self, window: u32, outbox: &mut Outbox, now: Timestamp) {
        if self.confirmed.is_empty()
            || self.recording.is_some()
            || !outbox.is_due(self.record_backoff.at, now)
        {
            return;
        }
        let is_complete = self.in_flight.is_empty() || self.confirmed.len() as u64 >= u64::from(window / 2);
        if is_complete || outbox.is_due(self.last_record.plus(RECORD_DELAY), now) {
            self.last_record = now;
            let tags = std::mem::take(&mut self.confirmed);
            let number = outbox.request(|number| EngineCommand::Record(number, tags.clone()));
            self.recording = Some((number, tags));
        }
    }

    fn take_recording(&mut self, number: CommandNumber) -> Option<Vec<Tag>> {
        self.recording.take_if(|(recording, _)| *recording == number).map(|(_, tags)| tags)
    }

    pub(super) fn on_recorded(&mut self, number: CommandNumber, pass: &mut Pass, now: Timestamp) {
        let Some(tags) = self.take_recording(number) else { return };
        self.recorded_since.get_or_insert(now);
        for tag in tags {
            pass.ledger.record(tag);
            pass.memory.free(tag);
        }
        self.record_backoff.reset();
    }

    pub(super) fn on_record_failed(&mut self, number: CommandNumber, why: &str, now: Timestamp) {
        let Some(mut failed) = self.take_recording(number) else { return };
        failed.append(&mut self.confirmed);
        self.confirmed = failed;
        self.record_backoff.fail(format!("the audit trail can't be written: {why}"), now);
    }

    /// Acknowledges recorded messages in batches, because each acknowledgement is a Raft command of a quorum queue.
    /// Waits while a consumer is being cancelled: an acknowledgement would let the broker deliver another message.
    pub(super) fn acknowledge(&mut self, window: u32, pass: &mut Pass, outbox: &mut Outbox, now: Timestamp) {
        let Some(since) = self.recorded_since else { return };
        if self.flushing.is_some() || pass.consumer.state == ConsumerState::Cancelling {
            return;
        }
        let batch = u64::from(window / 8).max(1);
        if pass.ledger.recorded() < batch && !outbox.is_due(since.plus(ACK_DELAY), now) {
            return;
        }
        let acked = pass.ledger.acks(pass.ack_limit(), &mut outbox.commands);
        // The total is 0 if all recorded messages are behind one that is still in flight, or above the limit.
        if acked.total() > 0 {
            self.recorded_since = (pass.ledger.recorded() > 0).then_some(now);
            pass.counts.acked += acked.total();
            self.flushing = Some((outbox.request(EngineCommand::Flush), acked));
        }
    }

    /// The messages that this flush has settled, if it followed acknowledgements.
    pub(super) fn on_flushed(&mut self, number: CommandNumber) -> Option<AcknowledgedMessages> {
        let (_, acked) = self.flushing.take_if(|(flushing, _)| *flushing == number)?;
        self.unsettled -= acked.total();
        Some(acked)
    }

    /// The messages stay unsettled, because the target has their copies.
    pub(super) fn on_flush_refused(&mut self) {
        self.flushing = None;
    }
}

/// Sets the state of a message that is in flight in this pass. Returns `None` for any other message.
fn end_flight(tag: Tag, state: MessageState, pass: &mut Pass) -> Option<LedgerSlot> {
    let is_current = tag.pass == pass.number;
    let slot = pass.ledger.slot(tag).filter(|slot| is_current && slot.state == MessageState::InFlight)?;
    slot.state = state;
    Some(*slot)
}
