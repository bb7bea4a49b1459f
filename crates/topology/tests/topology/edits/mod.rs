//! Edits that are applied, and edits that are refused as a whole with a message for each field.

mod bench;
mod carried_out;
mod damage;
mod recreations;
mod refused;
mod series;

use redrive_testkit::lab::{Lab, checked};
use redrive_testkit::world::Write;
use redrive_topology::model::{Arg, Args, Queue};
use redrive_topology::spec::{Mode, PipelineSpec, QuarantineSpec, SettingsSpec, SourceOwnership};

const NEW: (u32, u32, u32) = (4, 3, 6);

type Change = fn(&mut PipelineSpec);

fn with(base: &PipelineSpec, change: Change) -> PipelineSpec {
    let mut spec = base.clone();
    change(&mut spec);
    spec
}

fn poison() -> Vec<QuarantineSpec> {
    vec![QuarantineSpec {
        name: "poison".into(),
        reasons: vec!["delivery_limit".into()],
        headers: Args::new(),
    }]
}

fn application(spec: &mut PipelineSpec) {
    spec.mode = Mode::Application;
}

fn native(spec: &mut PipelineSpec) {
    spec.mode = Mode::Native { min: 1_000, max: 60_000, attempts: 8 };
}

/// Sets numeric settings of all kinds, as queue arguments.
fn arguments(spec: &mut PipelineSpec) {
    spec.settings = SettingsSpec::Arguments;
    spec.dead_letter.retention = Some(1_209_600_000);
    spec.dead_letter.max_length = Some(1_000);
    spec.source.max_length = Some(500);
    spec.source.message_ttl = Some(60_000);
    spec.source.consumer_timeout = Some(120_000);
    spec.source.delivery_limit = Some(5);
}

/// Moves the numeric settings into policies.
fn policies(spec: &mut PipelineSpec) {
    spec.settings = SettingsSpec::Policy { priority: 10 };
}

/// A vhost with the pipeline fully applied. An External work queue is declared first.
fn lab_with(spec: &PipelineSpec) -> Lab {
    let mut lab = Lab::new(NEW);
    if spec.source.ownership == SourceOwnership::External {
        let kind = ("x-queue-type".to_owned(), Arg::from(spec.source.kind.as_str()));
        let queue = Queue { name: "orders".into(), kind: spec.source.kind, arguments: [kind].into() };
        lab.world.write(&Write::PutQueue(queue)).expect("the source");
    }
    lab.settle(&checked(spec));
    lab
}
