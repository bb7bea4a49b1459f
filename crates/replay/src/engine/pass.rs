//! One read of the replayed queue: its consumers, and the messages that they have delivered.

mod leased;

use std::collections::HashMap;

use jiff::Timestamp;

use self::leased::LeasedPass;
use super::event::{DeliveredMessage, EngineCommand, MessageAction, Tag};
use super::ledger::{AckLimit, Ledger, LedgerSlot, MessageState};
use super::options::ReadExtent;
use super::outbox::Outbox;
use super::prefetch::{self, MessageMemory};
use super::progress::RunProgress;
use crate::engine::outcome::ReplayOutcome;
use crate::selection::message_groups::GroupKey;
use crate::settings::KeptReason;

/// The maximum number of unmovable messages that the status names.
const MAX_NAMED: usize = 10;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum ConsumerState {
    Active,
    Cancelling,
    #[default]
    Cancelled,
}

/// The current consumer of a pass. When held messages take up its prefetch, a consumer on the next channel replaces it.
#[derive(Debug, Default)]
pub(super) struct PassConsumer {
    pub(super) state: ConsumerState,
    channel: u16,
    prefetch: u16,
}

/// The next pass reads requeued messages again, so these numbers begin at zero with each pass.
#[derive(Debug, Default)]
pub(super) struct PassCounts {
    /// Deliveries, including those beyond the limit.
    pub(super) received: u64,
    received_bytes: u64,
    /// Deliveries within the limit.
    read: u64,
    /// Read messages that arrived after the fence.
    newer: u64,
    /// Newer messages that the limit allows for.
    overtaking: u64,
    selected: u64,
    skipped: u64,
    unmovable: u64,
    pub(super) acked: u64,
    pub(super) unroutable: u64,
    pub(super) timed_out: u64,
}

#[derive(Debug, Default)]
pub(super) struct Pass {
    pub(super) number: u32,
    pub(super) began: Timestamp,
    pub(super) last_read: Timestamp,
    /// Ready messages at its beginning.
    pub(super) ready: u64,
    /// The ready messages, and those that have overtaken them. Its consumers get no credit for more.
    deliverable: u64,
    /// Messages that the run has moved before this pass.
    moved_before: u64,
    /// The maximum number of messages to read.
    limit: u64,
    /// Whether the scan limit, and not the fence, has set `limit`.
    is_scan_limited: bool,
    /// Whether `limit` was lowered to the first message that did not fit into memory.
    pub(super) is_out_of_memory: bool,
    pub(super) counts: PassCounts,
    pub(super) consumer: PassConsumer,
    pub(super) ledger: Ledger,
    pub(super) memory: MessageMemory,
    /// The groups of the selected messages that are not published yet.
    pub(super) groups: HashMap<Tag, GroupKey>,
    /// Whether the consumer outlasts the selected messages, to receive those that fail again.
    pub(super) awaits_returns: bool,
    /// The maximum number of selected messages that the queue can have, if that is known.
    unmoved: Option<u64>,
    leased: Option<LeasedPass>,
}

impl Pass {
    /// The pass after this one, over a queue with `ready` messages.
    pub(super) fn next(
        &self,
        ready: u64,
        unmoved: Option<u64>,
        progress: &mut RunProgress,
        now: Timestamp,
    ) -> Self {
        let moved = progress.moved();
        let remaining = progress.remaining();
        let scan = progress.limits.scan.saturating_sub(moved);
        let next = Self {
            number: self.number + 1,
            began: now,
            ready,
            deliverable: ready,
            moved_before: moved,
            ..Self::default()
        };
        if progress.is_leased() {
            return Self {
                limit: scan,
                unmoved: Some(remaining),
                leased: Some(LeasedPass::default()),
                ..next
            };
        }
        let mut to_fence = ready;
        if progress.extent != ReadExtent::WholeQueue {
            to_fence = remaining.min(ready);
            progress.estimate.begin_pass(ready, remaining);
        }
        progress.counts.uncounted = remaining.saturating_sub(ready).min(progress.estimate.uncounted());
        // Another replay may have moved requeued messages during a pause.
        progress.requeued = progress.requeued.min(ready);
        Self {
            limit: to_fence.min(scan),
            is_scan_limited: scan < to_fence,
            unmoved,
            counts: PassCounts { overtaking: to_fence.saturating_sub(remaining), ..PassCounts::default() },
            ..next
        }
    }

    /// Starts the first consumer, if there are messages to read.
    pub(super) fn start(&mut self, progress: &RunProgress, window: u32, outbox: &mut Outbox) {
        if self.limit > 0 && !self.has_read_plan() {
            self.consumer.state = ConsumerState::Active;
            self.consume(progress, window, outbox);
        }
    }

    /// Records a delivery, and returns whether it is to be moved. Unless the engine `is_moving`, none is.
    pub(super) fn on_delivery(
        &mut self,
        DeliveredMessage { tag, bytes, action, label, .. }: DeliveredMessage,
        is_moving: bool,
        progress: &mut RunProgress,
        outbox: &mut Outbox,
    ) -> bool {
        self.counts.received += 1;
        self.counts.received_bytes = self.counts.received_bytes.saturating_add(bytes);
        let is_newer = matches!(
            action,
            MessageAction::Leave { why: KeptReason::Returned | KeptReason::BehindFence, .. }
        );
        progress.may_be_purged &= is_newer;
        if let Some(leased) = &mut self.leased {
            leased.drained = None;
        } else if is_moving && !is_newer {
            self.raise_limit_for_overtaking(progress.limits.scan);
        }
        let is_selected = !matches!(action, MessageAction::Leave { .. });
        let mut is_wanted = is_moving && self.counts.read < self.limit;
        if is_wanted && is_selected && !self.memory.reserve(tag, bytes, &mut progress.limits.resources) {
            self.limit = self.counts.read;
            self.is_out_of_memory = true;
            is_wanted = false;
        }
        if !is_wanted {
            self.ledger.insert(tag, LedgerSlot::new(MessageState::Held));
            self.hold(tag, outbox);
            return false;
        }
        self.counts.read += 1;
        self.counts.newer += u64::from(is_newer);
        self.counts.selected += u64::from(is_selected);
        let waiting = LedgerSlot::new(MessageState::Waiting);
        let slot = match action {
            MessageAction::Publish { over_limit } => LedgerSlot { over_limit, ..waiting },
            MessageAction::Discard => LedgerSlot { discard: true, ..waiting },
            MessageAction::Leave { why, name } => {
                self.count_left(why, name, progress);
                LedgerSlot::new(MessageState::Held)
            }
        };
        let may_be_newer = progress.estimate.may_be_newer(self.counts.read);
        self.ledger.insert(tag, LedgerSlot { label, may_be_newer, ..slot });
        progress.counts.examined = progress.counts.examined.max(self.moved_before + self.counts.read);
        progress.counts.matched = progress.counts.matched.max(self.moved_before + self.counts.selected);
        is_selected
    }

    /// Newer messages in front of an older one have overtaken it by their priority, and don't count against the limit.
    fn raise_limit_for_overtaking(&mut self, scan: u64) {
        if self.consumer.state == ConsumerState::Active && self.counts.newer > self.counts.overtaking {
            let limit = self.limit + self.counts.newer - self.counts.overtaking;
            let scan = scan.saturating_sub(self.moved_before);
            self.is_scan_limited |= limit > scan;
            self.limit = limit.min(scan);
            self.deliverable = self.deliverable.max(self.limit);
            self.counts.overtaking = self.counts.newer;
        }
    }

    fn count_left(&mut self, why: KeptReason, name: Option<String>, progress: &mut RunProgress) {
        if !why.is_selected() {
            return;
        }
        self.counts.selected += 1;
        let total = &mut progress.counts;
        if why == KeptReason::Unmovable {
            self.counts.unmovable += 1;
            let name = name.unwrap_or_else(|| format!("position {}", self.moved_before + self.counts.read));
            if total.unmovable_messages.len() < MAX_NAMED && !total.unmovable_messages.contains(&name) {
                total.unmovable_messages.push(name);
            }
        } else {
            self.counts.skipped += 1;
        }
        total.skipped = total.skipped.max(self.counts.skipped);
        total.unmovable = total.unmovable.max(self.counts.unmovable);
    }

    /// Keeps a message unacknowledged until the pass requeues it, and drops its content.
    pub(super) fn hold(&mut self, tag: Tag, outbox: &mut Outbox) {
        self.ledger.hold(tag);
        self.memory.free(tag);
        outbox.push(EngineCommand::Forget(tag));
    }

    fn has_read_plan(&self) -> bool {
        self.unmoved.is_some_and(|unmoved| self.counts.selected >= unmoved)
    }

    /// Whether no further message of this pass will be selected.
    pub(super) fn is_read(&self) -> bool {
        self.consumer.state == ConsumerState::Cancelled
            || self.counts.read >= self.limit
            || self.has_read_plan()
    }

    /// Cancels the consumer if the pass is read or `is_settled`, or replaces a consumer that is used up.
    pub(super) fn advance_consumer(
        &mut self,
        is_settled: bool,
        progress: &RunProgress,
        window: u32,
        outbox: &mut Outbox,
    ) {
        if self.consumer.state != ConsumerState::Active {
            return;
        }

        let is_done = if self.awaits_returns { self.counts.read >= self.limit } else { self.is_read() };
        let is_done = is_done || self.undelivered() == Some(0);
        if (is_settled || is_done) && (self.is_leased() || self.can_cancel_in_order(progress.requeued)) {
            self.cancel(outbox);
        } else if self.is_consumer_used_up(progress) {
            if let Some(previous) = self.consumer.channel.checked_sub(1) {
                self.ledger.seal(previous);
            }
            self.consumer.channel += 1;
            self.consume(progress, window, outbox);
        }
    }

    /// The messages that the queue is known to have for this pass. `None` for a leased queue, which has no order.
    fn undelivered(&self) -> Option<u64> {
        (!self.is_leased()).then(|| self.deliverable.saturating_sub(self.counts.received))
    }

    /// Each acknowledgement lets the broker deliver another message. Without credit beyond the known messages, the
    /// consumer is full after the last of them, and no new dead letter is in transit when it is cancelled.
    pub(super) fn ack_limit(&self) -> Option<AckLimit> {
        let PassConsumer { state, channel, prefetch } = self.consumer;
        let credit = u64::from(prefetch).saturating_sub(self.ledger.unacked_on(channel));
        let messages = self.undelivered().filter(|_| state == ConsumerState::Active)?.saturating_sub(credit);
        Some(AckLimit { channel, messages: usize::try_from(messages).unwrap_or(usize::MAX) })
    }

    /// Whether no delivery is in transit, because the consumer has its whole prefetch.
    fn is_consumer_full(&self) -> bool {
        self.ledger.unacked_on(self.consumer.channel) >= u64::from(self.consumer.prefetch)
    }

    /// Each held message takes a part of the prefetch. With less than half of it left, ever fewer messages would be in
    /// flight, so the next consumer begins early. At most two channels have messages to acknowledge.
    fn is_consumer_used_up(&self, progress: &RunProgress) -> bool {
        let PassConsumer { channel, prefetch, .. } = self.consumer;
        let max_held = if progress.overlaps_consumers { prefetch.div_ceil(2) } else { prefetch };
        let is_settled = |channel| self.ledger.held_on(channel) == self.ledger.unacked_on(channel);
        self.is_consumer_full()
            && self.ledger.held_on(channel) >= u64::from(max_held)
            && channel.checked_sub(1).is_none_or(is_settled)
    }

    /// Whether the queue keeps its order if the consumer is cancelled now.
    ///
    /// The broker requeues deliveries that are in transit to a cancelled consumer out of order. None is in transit if
    /// the prefetch is used up, as it is after the last known message. The pass must also have received all messages
    /// that were `requeued` before: unread ones would stay in front of those that it requeues.
    fn can_cancel_in_order(&self, requeued: u64) -> bool {
        self.counts.received >= requeued && self.is_consumer_full()
    }

    pub(super) fn cancel(&mut self, outbox: &mut Outbox) {
        if self.consumer.state == ConsumerState::Active {
            self.consumer.state = ConsumerState::Cancelling;
            outbox.push(EngineCommand::Cancel);
        }
    }

    pub(super) fn on_cancelled(&mut self) {
        if self.consumer.state == ConsumerState::Cancelling {
            self.consumer.state = ConsumerState::Cancelled;
        }
    }

    fn consume(&mut self, progress: &RunProgress, window: u32, outbox: &mut Outbox) {
        let resources = progress.limits.resources;
        let channel = self.consumer.channel;
        let mean_size = self.counts.received_bytes / self.counts.received.max(1);
        let unread = self.limit.max(progress.requeued).saturating_sub(self.counts.received);
        let prefetch = prefetch::for_window(window, resources)
            .max(prefetch::for_held(self.ledger.unacked(), mean_size))
            .max(prefetch::for_channels(channel, resources.channels, unread))
            .min(self.undelivered().unwrap_or(u64::MAX).max(1));
        self.consumer.prefetch = u16::try_from(prefetch).unwrap_or(u16::MAX);
        outbox.push(EngineCommand::Consume { pass: self.number, channel, prefetch: self.consumer.prefetch });
    }

    /// Records that all held messages are requeued.
    pub(super) fn on_requeued(&mut self, progress: &mut RunProgress) {
        progress.requeued = std::mem::take(&mut self.ledger).unacked();
        progress.estimate.end_pass(self.counts.received - self.counts.read);
    }

    /// Records that the broker has requeued the held messages of a lost connection, and may have lost the
    /// acknowledgements of `uncounted` messages.
    pub(super) fn on_connection_lost(&mut self, uncounted: u64, progress: &mut RunProgress) {
        let unread = progress.requeued.saturating_sub(self.counts.received);
        // The broker closes several channels in any order.
        let is_reordered = (self.counts.received > 0 && unread > 0) || self.consumer.channel > 0;
        progress.estimate.on_connection_lost(uncounted, is_reordered);
        self.on_requeued(progress);
        progress.requeued += unread;
        self.consumer.state = ConsumerState::Cancelled;
    }

    /// The outcome of a run whose last pass has reached the fence or a limit. Counts the missing messages.
    pub(super) fn finish(&self, is_limit_reached: bool, progress: &mut RunProgress) -> ReplayOutcome {
        if self.is_leased() {
            return self.finish_leased(is_limit_reached, progress);
        }
        let PassCounts { read, newer, skipped, unmovable, unroutable, timed_out, .. } = self.counts;
        if self.is_scan_limited || is_limit_reached || self.has_read_plan() {
            progress.counts.disappeared = 0;
        } else {
            progress.count_missing(self.moved_before + read - newer);
        }
        let failed = skipped + unmovable + unroutable + timed_out + progress.counts.disappeared;
        if self.is_scan_limited {
            ReplayOutcome::ScanLimitReached
        } else if failed > 0 || (progress.may_be_purged && progress.counts.uncounted > 0) {
            ReplayOutcome::CompletedWithFailures
        } else {
            ReplayOutcome::Completed
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::settings::{Limits, ReadResources, RunFence};

    #[test]
    fn pass_over_the_whole_queue_ends_with_it_although_a_return_precedes_an_undated_message() {
        let deadline = Duration::MAX;
        let resources = ReadResources::default();
        let limits =
            Limits { messages: None, unselected: 0, scan: 100, deadline, consumer_timeout: None, resources };
        let mut progress = RunProgress::new(limits, &Default::default(), None);
        let mut outbox = Outbox::default();
        progress.extent = ReadExtent::WholeQueue;
        progress.fence = Some(RunFence { count: 1, time: Timestamp::UNIX_EPOCH });
        let mut pass = Pass::default().next(3, None, &mut progress, Timestamp::UNIX_EPOCH);
        pass.start(&progress, 10, &mut outbox);
        for (number, why) in
            (1..).zip([KeptReason::NotSelected, KeptReason::Returned, KeptReason::NotSelected])
        {
            assert!(!pass.is_read());
            let tag = Tag { pass: 1, channel: 0, number };
            let delivery = DeliveredMessage::new(tag, 1, MessageAction::Leave { why, name: None });
            pass.on_delivery(delivery, true, &mut progress, &mut outbox);
        }
        assert!(pass.is_read());
    }
}
