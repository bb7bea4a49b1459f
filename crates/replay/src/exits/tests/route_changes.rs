//! Routes change before the plan and during the run. Each property is checked for every combination of changes.

use redrive_dead_letter::message::Outgoing;
use redrive_topology::effective::PolicyIndex;
use redrive_topology::model::{ApplyTo, Destination, Policy};
use redrive_topology::ownership::marker;
use redrive_topology::routes::dropping::DroppingRoutes;
use redrive_topology::routes::self_binding;
use redrive_topology::spec::Identity;
use rstest::rstest;
use serde_json::{Value, json};

use super::{Replay, outgoing, to_args};
use crate::exits::planned::PlannedRoutes;
use crate::exits::{OutgoingMessages, TargetExits, list_exits};
use crate::plan::exit_findings::exit_findings;
use crate::settings::ReplayTarget;

const REPLAY_EXCHANGE: &str = "work.return.replay";

/// The state of the dead-letter route of `work`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum FailureSetup {
    ByArgument,
    ByPolicy,
    /// The policy is deleted, or the queue is recreated without its argument.
    Removed,
    Hidden,
    Redirected,
    DlqUnbound,
    ExchangeDeleted,
}

impl FailureSetup {
    const ALL: &[Self] = &[
        Self::ByArgument,
        Self::ByPolicy,
        Self::Removed,
        Self::Hidden,
        Self::Redirected,
        Self::DlqUnbound,
        Self::ExchangeDeleted,
    ];

    fn is_missing(self) -> bool {
        matches!(self, Self::Removed | Self::Hidden)
    }

    fn leads_nowhere(self) -> bool {
        matches!(self, Self::DlqUnbound | Self::ExchangeDeleted)
    }

    fn reaches_dlq(self) -> bool {
        matches!(self, Self::ByArgument | Self::ByPolicy)
    }
}

fn policy(name: &str, apply_to: ApplyTo, priority: i64, definition: Value) -> Policy {
    Policy {
        name: name.to_owned(),
        pattern: "^work".to_owned(),
        apply_to,
        priority,
        definition: to_args(&definition),
    }
}

fn targets() -> [ReplayTarget; 3] {
    [
        ReplayTarget::Queue("work".to_owned()),
        ReplayTarget::Exchange { name: REPLAY_EXCHANGE.to_owned(), routing_key: "key".to_owned() },
        ReplayTarget::Origin { exchanges: vec![REPLAY_EXCHANGE.to_owned()] },
    ]
}

/// `bound` are the queues behind the exchange to which the run publishes.
fn build(target: &ReplayTarget, setup: FailureSetup, bound: &[&str], is_managed: bool) -> Replay {
    let arguments =
        if setup == FailureSetup::ByArgument { json!({"x-dead-letter-exchange": "dlx"}) } else { json!({}) };
    let to_dlq: &[_] = if setup == FailureSetup::DlqUnbound { &[] } else { &[("", "dead")] };
    let mut replay = Replay::to(arguments)
        .queue("other", json!({"x-dead-letter-exchange": "dlx"}))
        .exchange("rest", "fanout", json!({}), &[("", "other")])
        .exchange(
            REPLAY_EXCHANGE,
            "fanout",
            json!({}),
            &Vec::from_iter(bound.iter().map(|queue| ("", *queue))),
        );
    if setup != FailureSetup::ExchangeDeleted {
        replay = replay.exchange("dlx", "fanout", json!({}), to_dlq);
    }
    let route = policy("route", ApplyTo::Queues, 0, json!({"dead-letter-exchange": "dlx"}));
    let higher = |definition| policy("higher", ApplyTo::Queues, 1, definition);
    replay.observed.policies = match setup {
        FailureSetup::ByArgument | FailureSetup::Removed => Vec::new(),
        FailureSetup::Hidden => vec![route, higher(json!({"queue-version": 2}))],
        FailureSetup::Redirected => vec![route, higher(json!({"dead-letter-exchange": "rest"}))],
        _ => vec![route],
    };
    let exchange = Destination::Exchange(REPLAY_EXCHANGE.to_owned());
    replay.observed.add_bindings(is_managed.then(|| marker(&Identity::default(), exchange)));
    replay.query.target = target.clone();
    replay.messages = OutgoingMessages::default();
    replay.messages.add(&Outgoing { exchange: REPLAY_EXCHANGE.to_owned(), ..outgoing("key", 1) });
    replay
}

fn exits_of(replay: &Replay) -> TargetExits {
    list_exits(&replay.vhost(), &replay.query, &replay.messages)
}

/// `None` if the plan is refused.
fn plan(replay: &Replay) -> Option<PlannedRoutes> {
    let exits = exits_of(replay);
    let findings = exit_findings(&exits, &exits.to_permit());
    let is_origin = matches!(replay.query.target, ReplayTarget::Origin { .. });
    let targets = if is_origin { Vec::new() } else { vec!["work".to_owned()] };
    exits.dropping().is_none().then(|| PlannedRoutes::new(targets, &exits.exits, &findings))
}

#[rstest]
fn replay_is_held_exactly_while_failures_are_known_to_be_lost_or_diverted(
    #[values(false, true)] is_managed: bool,
    #[values("work", "other")] died_in: &str,
) {
    for target in targets() {
        for &first in FailureSetup::ALL {
            let mut replay = build(&target, first, &["work"], is_managed);
            replay.messages.add_dead_lettering_queues(vec![died_in.to_owned()]);
            let planned = plan(&replay);
            let is_lost = first.leads_nowhere() || first.is_missing() && (is_managed || died_in == "work");
            assert_eq!(planned.is_none(), is_lost, "{target:?}, {first:?}");

            for &later in FailureSetup::ALL.iter().filter(|_| planned.is_some()) {
                let mut run = build(&target, later, &["work"], is_managed);
                run.query.planned.clone_from(&planned);
                let is_lost = later.leads_nowhere() || later.is_missing() && !first.is_missing();
                let is_diverted = later == FailureSetup::Redirected && first.reaches_dlq();
                let is_held = exits_of(&run).dropping().is_some();
                assert_eq!(is_held, is_lost || is_diverted, "{target:?}, {first:?}, {later:?}");
            }
        }
    }
}

#[rstest]
fn run_is_held_exactly_while_messages_would_reach_a_queue_outside_the_plan(
    #[values(false, true)] has_alternate: bool,
    #[values(false, true)] may_bind: bool,
) {
    for target in targets() {
        for bound in [vec!["work"], vec![], vec!["work", "other"], vec!["other"]] {
            let mut run = build(&target, FailureSetup::ByPolicy, &bound, false);
            run.query.planned = plan(&build(&target, FailureSetup::ByPolicy, &["work"], false));
            let alternate = policy("alternate", ApplyTo::Exchanges, 0, json!({"alternate-exchange": "rest"}));
            run.observed.policies.extend(has_alternate.then_some(alternate));

            let diverting = exits_of(&run).diverting_exchange;
            assert_eq!(diverting.is_some(), has_alternate && matches!(target, ReplayTarget::Queue(_)));
            let binding = diverting.filter(|_| may_bind).map(|exchange| self_binding(&exchange));
            let takes_alternate = has_alternate && bound.is_empty() && binding.is_none();
            run.observed.add_bindings(binding);

            // A replay to the origin is meant for every queue that is bound there.
            let reaches_other = bound.contains(&"other") && !matches!(target, ReplayTarget::Origin { .. });
            assert_eq!(
                exits_of(&run).dropping().is_some(),
                takes_alternate || reaches_other,
                "{target:?}, {bound:?}"
            );
        }
    }
}

#[rstest]
fn status_warns_of_each_loss_that_the_declarations_show(#[values(false, true)] is_managed: bool) {
    for &setup in FailureSetup::ALL {
        let observed = build(&ReplayTarget::Discard, setup, &["work"], is_managed).observed;
        let cause = DroppingRoutes::new(&observed, &PolicyIndex::of(&observed)).find_cause("work");
        let is_lost =
            setup.leads_nowhere() || setup == FailureSetup::Hidden || setup.is_missing() && is_managed;
        assert_eq!(cause.is_some(), is_lost, "{setup:?}");
    }
}
