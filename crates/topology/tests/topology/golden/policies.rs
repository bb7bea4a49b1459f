//! Foreign policies that are unsafe, override Redrive's policy or must be merged.

use std::fmt::Write as _;

use redrive_testkit::lab::{Lab, checked, orders};
use redrive_testkit::world::Write;
use redrive_topology::model::{ApplyTo, Arg, Policy, QueueType};
use redrive_topology::spec::{Mode, PipelineSpec, SourceOwnership};

use crate::golden::{NEW, external, golden, lab_with, policy, queue};

#[test]
fn dangerous_policies_are_refused() {
    let keys: [(&str, Arg); 11] = [
        ("expires", 60_000.into()),
        ("message-ttl", 1_000.into()),
        ("max-length", 10.into()),
        ("max-length-bytes", 10.into()),
        ("dead-letter-exchange", "elsewhere".into()),
        ("dead-letter-routing-key", "elsewhere".into()),
        ("dead-letter-strategy", "at-most-once".into()),
        ("overflow", "drop-head".into()),
        ("delivery-limit", 3.into()),
        ("consumer-timeout", 60_000.into()),
        ("alternate-exchange", "elsewhere".into()),
    ];
    for (key, value) in keys {
        let mut lab = Lab::new(NEW);
        let mut foreign = policy("theirs", 5, &[(key, value)]);
        foreign.apply_to = if key == "alternate-exchange" { ApplyTo::Exchanges } else { ApplyTo::Queues };
        lab.world.observed.policies.push(foreign.clone());
        let mut text = format!("# as a user policy\n{}", lab.change_list(&checked(&orders())));
        lab.world.observed.policies.clear();
        lab.world.observed.operator_policies = Some(vec![foreign]);
        write!(text, "# as an operator policy\n{}", lab.change_list(&checked(&orders()))).expect("text");
        let refused = text.lines().filter(|line| line.starts_with('!') || line.starts_with('#'));
        let refused: Vec<&str> = refused.collect();
        golden(&format!("danger-{key}"), &format!("{}\n", refused.join("\n")));
    }
}

#[test]
fn overriding_policy_blocks_a_new_pipeline_and_is_reported_for_an_existing_one() {
    let mut lab = Lab::new(NEW);
    let theirs =
        Policy { pattern: "^orders$".into(), ..policy("theirs", 10, &[("consumer-timeout", 60_000.into())]) };
    lab.world.observed.policies.push(theirs.clone());
    let mut text = format!("# at first\n{}", lab.change_list(&checked(&orders())));
    let mut lab = Lab::with(NEW, &checked(&orders()));
    lab.world.observed.policies.push(theirs);
    write!(text, "# later\n{}", lab.change_list(&checked(&orders()))).expect("text");
    golden("policy-hidden", &text);
}

#[test]
fn policy_of_a_shared_work_queue_has_the_highest_priority() {
    let mut spec = orders();
    spec.source.ownership = SourceOwnership::Shared;
    let theirs = |priority: i64| {
        let keys = [("max-length", 10.into()), ("queue-leader-locator", "balanced".into())];
        Policy { priority, ..policy("theirs", 0, &keys) }
    };
    let mut lab = Lab::with(NEW, &checked(&spec));
    let mut text = format!("# alone\n{}", lab.change_list(&checked(&spec)));
    for priority in [1, 5_000_000] {
        lab.world.observed.policies.retain(|policy| policy.name != "theirs");
        lab.world.observed.policies.push(theirs(priority));
        write!(text, "# beside one of priority {priority}\n{}", lab.change_list(&checked(&spec)))
            .expect("text");
    }
    golden("policy-shared", &text);
}

#[test]
fn work_queue_declared_by_its_application_is_used_or_reported_with_a_remedy() {
    let mut text = String::new();
    let bare = queue("orders", QueueType::Quorum, &[]);
    let elsewhere = queue("orders", QueueType::Quorum, &[("x-dead-letter-exchange", "elsewhere".into())]);
    let impatient = queue("orders", QueueType::Quorum, &[("x-delivery-limit", 3.into())]);
    let classic = queue("orders", QueueType::Classic, &[]);
    for (what, queue) in
        [("bare", bare), ("with its own way", elsewhere), ("impatient", impatient), ("classic", classic)]
    {
        for ownership in [SourceOwnership::Managed, SourceOwnership::Shared] {
            let mut spec = orders();
            spec.source.ownership = ownership;
            let lab = lab_with(std::slice::from_ref(&queue));
            let change_list = lab.change_list(&checked(&spec)).to_string();
            let said = change_list.lines().find(|line| line.starts_with('!')).unwrap_or("it is used");
            writeln!(text, "{what}, {ownership:?}\n  {said}").expect("text");
        }
    }
    golden("declared-by-application", &text);
}

#[test]
fn policy_of_an_external_work_queue_is_merged_only_on_request_and_if_safe() {
    let own = Policy { pattern: "^orders$".into(), ..policy("theirs", 1, &[("max-length", 1_000.into())]) };
    let mut lab = lab_with(&[queue("orders", QueueType::Quorum, &[]), Write::PutPolicy(own)]);
    let mut text = format!("# refused\n{}", lab.change_list(&checked(&external())));
    let merging = PipelineSpec { merge_policy: true, ..external() };
    write!(text, "# merged\n{}", lab.change_list(&checked(&merging))).expect("text");
    for (key, value) in [("overflow", Arg::from("drop-head")), ("expires", 1_000.into())] {
        lab.world.observed.policies[0].definition = [(key.to_owned(), value)].into();
        write!(text, "# with {key}\n{}", lab.change_list(&checked(&merging))).expect("text");
    }
    golden("merge-policy", &text);
}

#[test]
fn all_conflicting_policy_keys_are_reported_together() {
    let keys = [
        ("delivery-limit", 5.into()),
        ("delayed-retry-type", "failed".into()),
        ("delayed-retry-min", 5_000.into()),
        ("delayed-retry-max", 300_000.into()),
    ];
    let own = Policy { pattern: "^orders$".into(), ..policy("theirs", 0, &keys) };
    let lab = lab_with(&[queue("orders", QueueType::Quorum, &[]), Write::PutPolicy(own)]);
    let mode = Mode::Native { min: 1_000, max: 10_000, attempts: 2 };
    let change_list = lab.change_list(&checked(&PipelineSpec { merge_policy: true, mode, ..external() }));
    let all = "delayed-retry-max to 300000, delayed-retry-min to 5000, delivery-limit to 5";
    assert!(change_list.contains(all), "{change_list}");
}
