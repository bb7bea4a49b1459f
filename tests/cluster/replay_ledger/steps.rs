//! The steps of a run. Many replays wait or pause at a time, but only one moves messages between two reads of the
//! queues, so the ledger can attribute each change.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::time::{Duration, Instant};

use jiff::{SignedDuration, Timestamp};
use kube::ResourceExt;
use lapin::BasicProperties;
use lapin::types::{AMQPValue, FieldTable};
use redrive_resources::{DlqReplay, ReplayPlan, ReplaySummary, RetryPipeline};
use serde_json::{Value, json};

use super::choices::{
    AGE_SECONDS, Arrival, Choices, Disturbance, ERRORS, HEALTHY_TENANT, INTERRUPTIONS, Operation, Review,
    Selector, Step, all_kinds, in_rounds,
};
use super::ledger::{Account, Ledger, MAX_REPLAYS, assert_causes};
use super::queues::{Letter, Queues};
use crate::support::replays::{DLQ, SOURCE, phase_of};
use crate::support::worker::{Run, Worker};
use crate::support::world::{World, merge};
use crate::support::{eventually, eventually_within};

const WEIGHTS: [(Step, usize); 6] = [
    (Step::Arrive, 6),
    (Step::Plan, 11),
    (Step::Continue, 5),
    (Step::CancelWaiting, 1),
    (Step::Survey, 1),
    (Step::Recover, 1),
];

/// How long the broker may take to dead-letter, remove or requeue a settled message.
const SETTLE_TIME: Duration = Duration::from_secs(60);

/// A replay that has not ended.
struct OpenReplay {
    name: String,
    review: Review,
    account: Account,
    process: Option<(Worker, Run)>,
}

pub(super) struct Scenario<'a> {
    world: &'a World,
    queues: Queues<'a>,
    choices: Choices,
    ledger: Ledger,
    waiting: Vec<OpenReplay>,
    /// The messages that were published directly to the DLQ.
    published: Vec<Letter>,
    last_number: usize,
    /// Every second replay to the work queue has `adaptivePace`.
    is_next_adaptive: bool,
    /// The id of the cause that [`Selector::Cause`] selects.
    cause: String,
    missing: BTreeSet<String>,
    started: Instant,
}

fn plan_of(replay: &DlqReplay) -> Option<&ReplayPlan> {
    replay.status.as_ref()?.plan.as_ref()
}

fn has_started(replay: &DlqReplay) -> bool {
    replay.admission().is_some() || replay.summary().is_some()
}

impl<'a> Scenario<'a> {
    pub(super) async fn new(world: &'a World, seed: u64) -> Self {
        let spec = json!({
            "retry": {"mode": "None", "delays": null},
            "deadLetter": {"parkingLot": true, "survey": true},
            "replayPolicy": {"allowedTargets": ["WorkQueue", "ParkingLot", "Discard"]},
        });
        world.create_ready("orders", spec).await;
        let mut scenario = Self {
            world,
            queues: Queues::connect(world).await,
            choices: Choices::new(seed),
            ledger: Ledger::default(),
            waiting: Vec::new(),
            published: Vec::new(),
            last_number: 0,
            is_next_adaptive: true,
            cause: String::new(),
            missing: all_kinds().into_iter().collect(),
            started: Instant::now(),
        };
        scenario.publish(Arrival::Published, ERRORS[0], HEALTHY_TENANT).await;
        world.replay("dry-run", json!({"dryRun": true})).await;
        scenario.cause =
            plan_of(&world.until_phase("dry-run", "Completed").await).unwrap().causes[0].id.clone();
        scenario
    }

    pub(super) fn missing_kinds(&self) -> &BTreeSet<String> {
        &self.missing
    }

    fn mark_occurred(&mut self, kind: impl Debug) {
        self.missing.remove(&format!("{kind:?}"));
    }

    fn mark_disturbed(&mut self, account: &Account, disturbance: Disturbance) {
        if account.has_adaptive_pace {
            self.missing.remove(&in_rounds(disturbance));
        } else {
            self.mark_occurred(disturbance);
        }
    }

    fn log(&self, text: &str) {
        println!("{} {:6.1?} {text}", self.world.namespace, self.started.elapsed());
    }

    pub(super) async fn take_step(&mut self, number: u64) {
        let step = self.choices.pick_unused(&WEIGHTS.map(|(step, weight)| vec![step; weight]).concat());
        let step = match step {
            Step::Continue | Step::CancelWaiting if self.waiting.is_empty() => Step::Plan,
            // The next `CancelWaiting` could otherwise be dozens of steps away.
            Step::Continue if self.missing.iter().eq(["CancelWaiting"]) => Step::CancelWaiting,
            step => step,
        };
        self.log(&format!("step {number}: {step:?}"));
        match step {
            Step::Arrive => self.add_dead_letters().await,
            Step::Plan => self.plan(format!("r{number}")).await,
            Step::Continue | Step::CancelWaiting => {
                let mut replay = self.waiting.remove(self.choices.below(self.waiting.len()));
                if step == Step::Continue {
                    self.resume(replay).await;
                } else {
                    self.cancel(&mut replay).await;
                    self.verify_end(replay).await;
                }
            }
            Step::Survey => self.survey().await,
            Step::Recover => self.recover().await,
        }
        self.mark_occurred(step);
    }

    pub(super) async fn finish_replays(&mut self) {
        while let Some(replay) = self.waiting.pop() {
            self.resume(replay).await;
        }
    }

    /// Reads the queues until they agree with the ledger and the summary, and returns the updated account.
    async fn reconcile(
        &mut self,
        account: Option<&Account>,
        summary: Option<&ReplaySummary>,
    ) -> Option<Account> {
        let (contents, account) = eventually_within(SETTLE_TIME, "the ledger is balanced", async || {
            let (now, mut account) = (self.queues.read().await, account.cloned());
            let result = self.ledger.reconcile(&now, account.as_mut()).and_then(|()| {
                account
                    .iter()
                    .zip(summary)
                    .try_for_each(|(account, summary)| account.check_summary(summary, &now))
            });
            match result {
                Ok(()) => Ok((now, account)),
                Err(fault) => Err(format!("{fault}\n{account:?}\n{}", json!(summary))),
            }
        })
        .await;
        self.ledger = Ledger { contents, rejected: Vec::new() };
        account
    }

    async fn add_dead_letters(&mut self) {
        self.publish_batch().await;
        self.reconcile(None, None).await;
    }

    async fn publish_batch(&mut self) -> Vec<Letter> {
        let mut letters = Vec::new();
        // Plans without identical messages have stricter guarantees after a kill.
        let has_copies = self.choices.below(2) == 0;
        for _ in 0..5 + self.choices.below(6) {
            let kind = self.choices.pick_unused(Arrival::ALL);
            let kind = if kind == Arrival::Identical && !has_copies { Arrival::DeadLettered } else { kind };
            let error = self.choices.pick(&ERRORS);
            let tenant = self.choices.pick(&[HEALTHY_TENANT, HEALTHY_TENANT, "globex", "poison"]);
            letters.push(self.publish(kind, error, tenant).await);
        }
        letters
    }

    async fn publish(&mut self, kind: Arrival, error: &str, tenant: &str) -> Letter {
        let letter = if kind == Arrival::Identical {
            self.published.iter().rev().cycle().nth(self.choices.below(8)).unwrap().clone()
        } else {
            self.new_letter(kind, error, tenant)
        };
        if kind == Arrival::DeadLettered {
            self.queues.publish(SOURCE, &letter).await;
            self.ledger.rejected.push(letter.body.clone());
        } else {
            self.queues.publish(DLQ, &letter).await;
            self.ledger.contents.dead_letters.push(letter.clone());
            self.published.push(letter.clone());
        }
        for paused in self.waiting.iter_mut().filter(|replay| replay.process.is_some()) {
            paused.account.late_arrivals.push(letter.clone());
        }
        self.mark_occurred(kind);
        letter
    }

    fn new_letter(&mut self, kind: Arrival, error: &str, tenant: &str) -> Letter {
        self.last_number += 1;
        let mut headers = FieldTable::default();
        headers.insert("x-error-type".into(), AMQPValue::LongString(error.into()));
        headers.insert("tenant".into(), AMQPValue::LongString(tenant.into()));
        let age = match kind {
            Arrival::Old => Some(3_600),
            Arrival::Published => self.choices.pick(&[Some(0), Some(0), None]),
            _ => None,
        };
        if let Some(age) = age {
            headers.insert("x-error-time".into(), AMQPValue::LongLongInt(Timestamp::now().as_second() - age));
        }
        let properties = BasicProperties::default().with_delivery_mode(2).with_headers(headers);
        let properties = match self.last_number % 3 {
            0 => properties,
            1 => properties.with_message_id(self.last_number.to_string().into()),
            _ => properties.with_message_id("not-unique".into()),
        };
        Letter { body: format!("{}/{error}/{tenant}", self.last_number), properties }
    }

    fn choose_spec(&mut self, account: &Account) -> Value {
        let mut select = match account.selector {
            Selector::Everything => json!({"scanLimit": 100_000}),
            Selector::Cause => json!({"causes": [self.cause]}),
            Selector::Header => json!({"headers": {"tenant": HEALTHY_TENANT}}),
            Selector::OlderThan => json!({"olderThan": format!("{AGE_SECONDS}s")}),
            Selector::NewerThan => json!({"newerThan": format!("{AGE_SECONDS}s")}),
        };
        if let Some(limit) = account.limit {
            select["limit"] = json!(limit);
        }
        // The rate is low enough that a disturbance hits a running worker.
        let rate = (self.ledger.contents.of(account.operation.queue()).len() / 4).clamp(4, 100);
        let mut spec = json!({
            "select": select,
            "maxReplaysPerMessage": MAX_REPLAYS,
            "pace": {"messagesPerSecond": rate, "batch": self.choices.pick(&[1, 3, 50])},
            "guard": {"waitForReturns": "0s", "sample": 10_000, "minReturns": 10_000},
        });
        if account.has_adaptive_pace {
            spec["adaptivePace"] = json!(true);
            spec["guard"] = json!({"waitForReturns": "0s"});
        }
        merge(&mut spec, account.operation.to_spec());
        spec
    }

    async fn plan(&mut self, name: String) {
        if self.ledger.contents.dead_letters.len() < 8 {
            self.add_dead_letters().await;
        }
        let operation = match self.choices.pick_unused(Operation::ALL) {
            Operation::FromParkingLot if self.ledger.contents.parked.is_empty() => Operation::SetAside,
            operation => operation,
        };
        let is_discard = operation == Operation::Discard;
        let review = if is_discard { Review::Approved } else { self.choices.pick_unused(Review::ALL) };
        let limit = self.choices.pick_unused(&[None, None, None, Some(4)]);
        let mut account = Account::new(operation, self.choices.pick_unused(Selector::ALL), limit);
        if operation.target() == Some(SOURCE) {
            account.has_adaptive_pace = self.is_next_adaptive;
            self.is_next_adaptive = !self.is_next_adaptive;
        }
        let mut spec = self.choose_spec(&account);
        let is_reviewed = matches!(review, Review::Suspended | Review::Approved);
        spec["suspend"] = json!(is_reviewed && !is_discard);
        self.log(&format!("{name}: {review:?} {operation:?} {spec}"));
        if review == Review::Scheduled {
            self.schedule(&name, spec).await;
        } else {
            self.world.replay(&name, spec).await;
        }
        let is_planned = |replay: &DlqReplay| {
            has_started(replay) || ["Paused", "AwaitingApproval"].contains(&phase_of(replay).as_str())
        };
        let object = self.world.until_replay(&name, "is planned", is_planned).await;
        self.reconcile(None, None).await;
        let plan = plan_of(&object).unwrap_or_else(|| panic!("{}", object.describe_phase()));
        account.record_plan(plan, &self.ledger.contents);
        let replay = OpenReplay { name, review, account, process: None };
        if is_reviewed && object.summary().is_none() {
            assert!(!has_started(&object), "{} has started without its review", replay.name);
            self.waiting.push(replay);
        } else {
            self.run(replay).await;
        }
    }

    /// Adds messages between the first plan and the start, at which the operator must plan again.
    async fn schedule(&mut self, name: &str, mut spec: Value) {
        let start = Timestamp::from_second(Timestamp::now().as_second() + 3).unwrap();
        spec["notBefore"] = json!(start.to_string());
        self.world.replay(name, spec).await;
        self.world.until_replay(name, "has a first plan", |replay| plan_of(replay).is_some()).await;
        self.queues.lock(DLQ).await;
        if Timestamp::now().duration_until(start) > SignedDuration::from_millis(500) {
            // These messages are in the DLQ before the lock is released. A rejected message may not be.
            self.publish(Arrival::Published, ERRORS[0], HEALTHY_TENANT).await;
            self.publish(Arrival::Old, ERRORS[0], HEALTHY_TENANT).await;
        }
        self.reconcile(None, None).await;
    }

    async fn resume(&mut self, mut replay: OpenReplay) {
        if replay.review == Review::Approved && replay.process.is_none() {
            let planned = replay.account.planned.len();
            let approved = self.choices.pick(&[planned, planned, planned.div_ceil(2), planned + 5]);
            replay.account.limit = Some(replay.account.limit.map_or(approved, |limit| limit.min(approved)));
            self.world.approve(&replay.name, i64::try_from(approved).unwrap()).await;
        }
        self.world.edit_replay(&replay.name, json!({"suspend": false})).await;
        self.run(replay).await;
    }

    async fn cancel(&self, replay: &mut OpenReplay) {
        replay.account.was_cancelled = true;
        self.world.edit_replay(&replay.name, json!({"cancel": true})).await;
    }

    /// Runs a replay until it ends or pauses.
    async fn run(&mut self, mut replay: OpenReplay) {
        let object = self.world.until_replay(&replay.name, "has started", has_started).await;
        if replay.process.is_none() && object.summary().is_none() {
            let mut run = Run::of(self.world, &object).await;
            replay.process = Some((run.start(), run));
        }
        let outstanding = replay.account.outstanding(&self.ledger.contents).len();
        let is_discard = replay.account.operation == Operation::Discard;
        let mut required = Vec::from(INTERRUPTIONS);
        required.retain(|one| replay.account.has_adaptive_pace && self.missing.contains(&in_rounds(*one)));
        for index in 0..self.choices.pick_unused(&[0, 1, 2, 2, 3]).max(required.len()).min(outstanding / 3) {
            let chosen =
                required.get(index).copied().unwrap_or_else(|| self.choices.pick_unused(Disturbance::ALL));
            let disturbance = match chosen {
                // A paused discard blocks later replays, and any other replay would cancel a paused automatic replay.
                Disturbance::Pause if is_discard || object.is_automatic() => Disturbance::Kill,
                disturbance => disturbance,
            };
            if !self.await_move(&mut replay).await {
                break;
            }
            self.log(&format!("{}: {disturbance:?}", replay.name));
            match disturbance {
                Disturbance::Arrivals => replay.account.late_arrivals.extend(self.publish_batch().await),
                Disturbance::Cancel => {
                    self.cancel(&mut replay).await;
                    break;
                }
                Disturbance::Pause => return self.pause(replay).await,
                Disturbance::Kill => {
                    let (worker, mut run) = replay.process.take().unwrap();
                    // Sends SIGKILL, and tolerates a worker that has just ended.
                    drop(worker);
                    replay.account.was_killed = true;
                    replay.process = Some((run.start(), run));
                }
            }
            self.mark_disturbed(&replay.account, disturbance);
        }
        self.verify_end(replay).await;
    }

    /// Waits until one more message has moved. Returns whether the worker is still running.
    async fn await_move(&mut self, replay: &mut OpenReplay) -> bool {
        let Some((worker, run)) = &mut replay.process else { return false };
        let count = async || match replay.account.operation.target() {
            Some(target) => self.queues.count_published(target).await,
            None => run.records().len(),
        };
        let before = count().await;
        eventually("a message moves", async || {
            if worker.ended().is_some() || count().await > before { Ok(()) } else { Err(worker.said()) }
        })
        .await;
        // Varies the moment within the worker's batch.
        tokio::time::sleep(Duration::from_millis(self.choices.pick(&[0, 0, 150, 400]))).await;
        worker.ended().is_none()
    }

    async fn pause(&mut self, mut replay: OpenReplay) {
        let progress = |object: &DlqReplay| object.status.clone().and_then(|status| status.progress);
        let is_released = |object: &DlqReplay| {
            progress(object).is_some_and(|one| one.stage().has_released_queue() && one.outcome.is_none())
        };
        // The status may still show the previous pause.
        self.world.until_replay(&replay.name, "has resumed", |object| !is_released(object)).await;
        self.world.edit_replay(&replay.name, json!({"suspend": true})).await;
        let is_idle = |object: &DlqReplay| is_released(object) || object.summary().is_some();
        if self.world.until_replay(&replay.name, "has paused", is_idle).await.summary().is_some() {
            return self.verify_end(replay).await;
        }
        replay.account = self.reconcile(Some(&replay.account), None).await.unwrap();
        self.mark_disturbed(&replay.account, Disturbance::Pause);
        self.waiting.push(replay);
    }

    async fn verify_end(&mut self, mut replay: OpenReplay) {
        if let Some((worker, _)) = &mut replay.process {
            worker.succeeds().await;
        }
        let object = self.world.until_replay(&replay.name, "has ended", |one| one.summary().is_some()).await;
        let summary = object.summary().unwrap();
        self.log(&format!("{}: {}", replay.name, object.describe_phase()));
        let account = self.reconcile(Some(&replay.account), Some(summary)).await.unwrap();
        let Some((_, run)) = &replay.process else { return };
        assert!(run.records().len() >= account.moved.len(), "audit records are missing: {account:?}");
        if plan_of(&object).unwrap().exact.is_some() {
            let explained: i64 = summary.stayed_because.iter().map(|entry| entry.count).sum();
            assert_eq!(Some(explained), summary.stayed, "{summary:?}");
        }
        if phase_of(&object) == "Cancelled" {
            self.mark_occurred(Disturbance::Cancel);
        }
        for effect in account.effects(&self.ledger.contents) {
            self.mark_occurred(effect);
        }
        if !object.is_automatic() {
            if !account.moved.is_empty() {
                self.mark_occurred(account.operation);
            }
            self.mark_occurred(account.selector);
            self.mark_occurred(replay.review);
        }
    }

    /// Surveys run all the time. This step removes the last result, so that the next one must be current.
    async fn survey(&mut self) {
        let survey =
            |pipeline: &RetryPipeline| pipeline.status.clone().and_then(|status| status.dead_letters);
        self.world.edit("orders", json!({"deadLetter": {"survey": false}})).await;
        self.add_dead_letters().await;
        self.world.until("orders", "has no survey", |pipeline| survey(pipeline).is_none()).await;
        self.world.edit("orders", json!({"deadLetter": {"survey": true}})).await;
        let is_surveyed =
            |pipeline: &RetryPipeline| survey(pipeline).is_some_and(|one| one.messages.is_some());
        let survey = survey(&self.world.until("orders", "has a survey", is_surveyed).await).unwrap();
        self.reconcile(None, None).await;
        assert_eq!(survey.messages, i64::try_from(self.ledger.contents.dead_letters.len()).ok());
        assert_causes(&survey.causes, &self.ledger.contents.dead_letters);
    }

    /// Turns recovery on for one automatic replay. The replays of users would block it.
    async fn recover(&mut self) {
        self.finish_replays().await;
        self.delete_cancelled_replays().await;
        self.publish(Arrival::Published, ERRORS[1], HEALTHY_TENANT).await;
        let select = json!({"headers": {"tenant": HEALTHY_TENANT}});
        let rule = json!({"select": select, "includeUnknownAge": true, "pace": {"messagesPerSecond": 32}});
        self.world.edit("orders", json!({"recovery": rule})).await;
        let name_of = |pipeline: &RetryPipeline| pipeline.recovery_status()?.replay.clone();
        let pipeline = self.world.until("orders", "recovers", |pipeline| name_of(pipeline).is_some()).await;
        let object = self.world.until_replay(&name_of(&pipeline).unwrap(), "has started", has_started).await;
        let mut account = Account::new(Operation::Replay, Selector::Header, None);
        account.record_plan(plan_of(&object).unwrap(), &self.ledger.contents);
        self.run(OpenReplay { name: object.name_any(), review: Review::Immediate, account, process: None })
            .await;
        self.end_recovery().await;
    }

    /// A request that was cancelled instead of approved withholds its messages from recovery until it is deleted.
    async fn delete_cancelled_replays(&self) {
        let replays = self.world.replays().list(&Default::default()).await.unwrap();
        for replay in replays.iter().filter(|replay| replay.spec.cancel && !replay.is_automatic()) {
            self.world.delete_replay(&replay.name_any()).await;
            self.world.until_replay_is_gone(&replay.name_any()).await;
        }
    }

    /// Late arrivals may have caused another automatic replay. It is cancelled, and needs a worker to end.
    async fn end_recovery(&mut self) {
        self.world.edit("orders", json!({"recovery": null})).await;
        while let Some(object) = eventually("recovery ends", async || {
            let Some(status) = self.world.get("orders").await.recovery_status().cloned() else {
                return Ok(None);
            };
            let last = self.world.replays().get_opt(&status.replay.unwrap()).await.unwrap();
            let needs_worker =
                |one: &DlqReplay| one.spec.cancel && has_started(one) && one.summary().is_none();
            last.filter(needs_worker).map(Some).ok_or(status.message)
        })
        .await
        {
            let mut account = Account::new(Operation::Replay, Selector::Header, None);
            account.record_plan(plan_of(&object).unwrap(), &self.ledger.contents);
            account.was_cancelled = true;
            let mut run = Run::of(self.world, &object).await;
            let process = Some((run.start(), run));
            self.verify_end(OpenReplay {
                name: object.name_any(),
                review: Review::Immediate,
                account,
                process,
            })
            .await;
        }
    }
}
