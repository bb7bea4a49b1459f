//! How well causes and variants match the labels of `tests/causes/chains`.

use std::collections::{BTreeMap, BTreeSet};

use flate2::read::GzDecoder;
use redrive_dead_letter::cause::{Cause, CauseVariant};
use redrive_dead_letter::failure::FailureContext;
use redrive_dead_letter::framework::FrameworkTable;
use redrive_dead_letter::message::{Message, Properties};
use redrive_dead_letter::pipeline_queues::PipelineQueues;
use serde_json::{Deserializer, Value};

/// `tests/causes/README.md` has these figures.
#[test]
fn variants_match_most_faults_of_five_runtimes() {
    let corpus = GzDecoder::new(&include_bytes!("../../../../tests/causes/chains/errors.jsonl.gz")[..]);
    let corpus = std::io::read_to_string(corpus).unwrap();
    let [mut faults, mut causes, mut variants]: [BTreeMap<String, BTreeSet<usize>>; 3] = Default::default();
    for (index, sample) in Deserializer::from_str(&corpus).into_iter::<Value>().enumerate() {
        let sample = sample.unwrap();
        let headers = sample["headers"].as_object().unwrap().iter();
        let headers = headers.map(|(name, text)| (name.clone(), text.as_str().unwrap().into())).collect();
        let properties = Properties { headers: Some(headers), ..Properties::default() };
        let message = Message { properties, ..Message::default() };
        let cause = Cause::read(&message, FailureContext::built_in(&PipelineQueues::default()));
        faults.entry(sample["cause"].to_string()).or_default().insert(index);
        causes.entry(cause.id()).or_default().insert(index);
        variants
            .entry(CauseVariant::read(&message, &cause, FrameworkTable::BUILT_IN).id)
            .or_default()
            .insert(index);
    }
    let [missed_by_causes, missed_by_variants] = [causes, variants].map(|groups| {
        let missed = faults.iter().filter(|(_, samples)| groups.values().all(|group| group != *samples));
        missed.map(|(label, _)| label).collect::<Vec<_>>()
    });
    assert_eq!((faults.len(), missed_by_causes.len()), (82, 43), "{missed_by_causes:#?}");
    assert!(missed_by_variants.len() <= 15, "{missed_by_variants:#?}");
}
