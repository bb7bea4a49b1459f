//! Limits the bytes that a pipeline's object names take in its status.
//!
//! The status lists the pipeline's objects by their full names, so that users can search for them. With the longest
//! messages it must stay below 64 KiB. The limit applies to names, the only part whose length a user controls.

use super::pipeline::Pipeline;
use super::problem::Problem;
use super::spec::{BindingSpec, Mode};

/// The most bytes that names may take in a status, including the JSON around them.
const MAX_BYTES: usize = 50_300;

/// JSON overhead of a name in the inventory: quotes and a comma.
const LISTED: usize = 3;

/// JSON overhead of a name in the list of queues: its role and its message count.
const COUNTED: usize = 60;

/// JSON overhead of a name in the client contract: type and arguments.
const PROMISED: usize = 240;

/// JSON overhead of a binding in the inventory, if no other binding has the same exchange.
const BOUND: usize = 72;

/// The longest generation suffix that the budget allows for.
const GENERATION: usize = ".g99".len();

/// The bytes that one part of the spec takes in the status.
struct SizeShare {
    field: &'static str,
    what: String,
    bytes: usize,
}

/// Rejects a spec whose status would be too long, and names its largest part.
pub(crate) fn check(pipeline: &Pipeline, problems: &mut Vec<Problem>) {
    let shares =
        [queue(pipeline), retry(pipeline), dead_letter(pipeline), quarantine(pipeline), bindings(pipeline)];
    let total: usize = shares.iter().map(|share| share.bytes).sum();
    if total <= MAX_BYTES {
        return;
    }
    if let Some(SizeShare { field, what, bytes }) = shares.into_iter().max_by_key(|share| share.bytes) {
        let message = format!(
            "all names of this pipeline take {total} bytes in its status, and at most {MAX_BYTES} are allowed; {bytes} of them are for {what}: shorten those, or list fewer"
        );
        problems.push(Problem { field: field.to_owned(), message });
    }
}

/// The work queue, its dead-letter routing and its return exchanges, whose names all begin with the queue's name.
fn queue(pipeline: &Pipeline) -> SizeShare {
    let names = pipeline.names();
    let source = &pipeline.spec.source;
    let mut bytes = queue_bytes(&source.queue) + promised(&source.queue) + in_json(&pipeline.dlq);
    bytes += names.replays().map_or(0, |name| listed(&name));
    bytes += source.exchange.as_ref().map_or(0, |exchange| listed(&exchange.name));
    if pipeline.has_routing() {
        let chain = [names.rest(), names.dead(), names.ladder(), names.guard(), names.first()];
        let slots = [names.head(), names.alternate(), names.fallback()];
        bytes += chain.iter().chain(&slots).map(|name| listed(name)).sum::<usize>();
        bytes += pipeline.tiers.iter().map(|tier| listed(&names.returns(tier.number))).sum::<usize>();
    }
    SizeShare { field: "source.queue.name", what: "the work queue and its exchanges".to_owned(), bytes }
}

fn retry(pipeline: &Pipeline) -> SizeShare {
    let application = pipeline.spec.mode == Mode::Application;
    let mut bytes = 0;
    let mut count = 0;
    for tier in &pipeline.tiers {
        for name in tier.shards.iter().map(|shard| tier.queue(1, shard)) {
            count += 1;
            bytes += queue_bytes(&name);
            if application {
                // The queue is never renamed, and the client contract names its target.
                bytes += promised(&name) + in_json(&pipeline.spec.source.queue);
                bytes -= listed(&name) / 2;
            }
        }
        if tier.shards.len() > 1 && !application {
            bytes += listed(&tier.spreader(1));
        }
    }
    SizeShare { field: "retry.naming.template", what: format!("{count} retry queues"), bytes }
}

fn dead_letter(pipeline: &Pipeline) -> SizeShare {
    let parking_lot = pipeline.spec.dead_letter.parking_lot.then(|| pipeline.names().parking_lot());
    let bytes = queue_bytes(&pipeline.dlq)
        + promised(&pipeline.dlq)
        + parking_lot.map_or(0, |name| queue_bytes(&name));
    SizeShare { field: "deadLetter.name", what: "the dead-letter queue".to_owned(), bytes }
}

fn quarantine(pipeline: &Pipeline) -> SizeShare {
    let names = pipeline.names();
    let categories: Vec<&str> = pipeline.quarantine_categories().collect();
    let of_one =
        |category: &&str| queue_bytes(&names.quarantine(category)) + listed(&names.category(category));
    let bytes = categories.iter().map(of_one).sum();
    SizeShare {
        field: "deadLetter.quarantine",
        what: format!("{} quarantine queues", categories.len()),
        bytes,
    }
}

fn bindings(pipeline: &Pipeline) -> SizeShare {
    let bindings = &pipeline.spec.source.bindings;
    let arguments = |one: &BindingSpec| match one.arguments.is_empty() {
        true => 0,
        false => serde_json::json!({"arguments": one.arguments}).to_string().len(),
    };
    let of_one = bindings
        .iter()
        .map(|one| in_json(&one.exchange) + in_json(&one.routing_key) + arguments(one) + BOUND);
    SizeShare { field: "source.bindings", what: format!("{} bindings", bindings.len()), bytes: of_one.sum() }
}

/// The bytes of a name in the inventory. It counts twice: after an edit, the old object is kept until it is drained.
fn listed(name: &str) -> usize {
    2 * (in_json(name) + LISTED) + GENERATION
}

/// The bytes of a queue in the inventory and in the list of queues.
fn queue_bytes(name: &str) -> usize {
    listed(name) + in_json(name) + GENERATION + COUNTED
}

/// The bytes of a queue in the client contract.
fn promised(name: &str) -> usize {
    in_json(name) + PROMISED
}

/// The bytes of a name after JSON escaping. Valid names contain no control characters.
fn in_json(name: &str) -> usize {
    name.len() + name.bytes().filter(|byte| matches!(byte, b'"' | b'\\')).count()
}
