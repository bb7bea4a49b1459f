//! Plans as text, one file per scenario in `tests/golden`.
//!
//! `UPDATE_EXPECT=1 cargo test -p redrive-topology golden::` writes them again; read the
//! difference before you commit it.

mod create;
mod drift;
mod edits;
use expect_test::expect_file;
use redrive_testkit::lab;
mod others;
mod policies;

use std::fmt::Write as _;
use std::path::PathBuf;

use redrive_testkit::lab::{Lab, checked, orders};
use redrive_testkit::world::Write;
use redrive_topology::model::{ApplyTo, Arg, Args, Policy, Queue, QueueType};
use redrive_topology::spec::{PipelineSpec, QuarantineSpec, SourceOwnership};

const NEW: (u32, u32, u32) = (4, 3, 6);
const OLD: (u32, u32, u32) = (4, 0, 5);

#[track_caller]
fn golden(name: &str, text: &str) {
    let path = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/golden").join(format!("{name}.txt"));
    expect_file![path].assert_eq(text);
}

fn created(version: (u32, u32, u32), spec: &PipelineSpec) -> String {
    Lab::new(version).change_list(&checked(spec))
}

/// The change lists of all rounds of an edit.
fn rounds(lab: &mut Lab, spec: &PipelineSpec) -> String {
    let pipeline = checked(spec);
    let mut text = String::new();
    for round in 1..=lab::MAX_ROUNDS {
        let diff = lab.round(&pipeline, |_, _| {});
        writeln!(text, "# round {round}\n{}", diff.change_list).expect("text");
        if diff.change_list.steps.is_empty() && diff.change_list.draining.is_empty() {
            break;
        }
    }
    text
}

fn edit(before: &PipelineSpec, after: &PipelineSpec) -> String {
    rounds(&mut Lab::with(NEW, &checked(before)), after)
}

fn with(change: impl FnOnce(&mut PipelineSpec)) -> PipelineSpec {
    let mut spec = orders();
    change(&mut spec);
    spec
}

fn categories() -> Vec<QuarantineSpec> {
    let category = |name: &str, reasons: &[&str], headers: Args| QuarantineSpec {
        name: name.into(),
        reasons: reasons.iter().map(|reason| (*reason).to_owned()).collect(),
        headers,
    };
    let schema = Args::from([("x-opt-category".to_owned(), Arg::from("schema"))]);
    vec![category("poison", &["delivery_limit"], Args::new()), category("schema", &[], schema)]
}

fn external() -> PipelineSpec {
    with(|spec| {
        spec.source.ownership = SourceOwnership::External;
        spec.source.exchange = None;
        spec.source.bindings.clear();
    })
}

fn queue(name: &str, kind: QueueType, arguments: &[(&str, Arg)]) -> Write {
    let arguments = arguments.iter().map(|(key, value)| ((*key).to_owned(), value.clone()));
    let kind_argument = ("x-queue-type".to_owned(), Arg::from(kind.as_str()));
    Write::PutQueue(Queue { name: name.into(), kind, arguments: arguments.chain([kind_argument]).collect() })
}

fn policy(name: &str, priority: i64, definition: &[(&str, Arg)]) -> Policy {
    Policy {
        name: name.into(),
        pattern: ".*".into(),
        apply_to: ApplyTo::Queues,
        priority,
        definition: definition.iter().map(|(key, value)| ((*key).to_owned(), value.clone())).collect(),
    }
}

fn lab_with(writes: &[Write]) -> Lab {
    let mut lab = Lab::new(NEW);
    for write in writes {
        lab.world.write(write).expect("the write is taken");
    }
    lab
}
