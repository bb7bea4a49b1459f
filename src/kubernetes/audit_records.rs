//! Writes the audit records of one worker to `AuditRecordSet`s. No other worker writes to these sets.

use kube::api::{Patch, PatchParams, PostParams};
use kube::{Api, Client, ResourceExt};
use redrive_resources::DlqReplay;
use redrive_resources::annotations::{RECORDS_BYTES, RECORDS_OF_PIPELINE, RECORDS_OF_REPLAY};
use redrive_resources::audit_record_set::{AuditRecordSet, AuditRecordSetSpec};
use redrive_worker::audit::{AuditRecord, to_set_lines};
use redrive_worker::store::StoreError;
use serde_json::json;

use super::refusal::describe;

/// Each write sends the whole set, so a set takes no further batch beyond this size.
const MAX_SET_BYTES: usize = 128 << 10;
/// The size of all sets of an operator. A single worker writes at most half of it.
pub(crate) const MAX_TOTAL_BYTES: usize = 64 << 20;

const TOO_MANY: &str = "the replay has more records than the API server should store: set up an audit stream";

pub(crate) struct RecordSetWriter {
    api: Api<AuditRecordSet>,
    /// The set that takes the next batch. Its name is only the start of each set's name.
    template: AuditRecordSet,
    number: u32,
    /// What the set with that number has. Empty if it does not exist.
    records: String,
    total_bytes: usize,
}

impl RecordSetWriter {
    pub(crate) fn new(client: Client, replay: &DlqReplay, worker: &str) -> Self {
        let name = replay.name_any();
        let mut template = AuditRecordSet::new(&format!("{name}-{worker}"), AuditRecordSetSpec::default());
        let labels =
            [(RECORDS_OF_REPLAY, name), (RECORDS_OF_PIPELINE, replay.spec.pipeline_ref.name.clone())];
        template.labels_mut().extend(labels.map(|(key, value)| (key.to_owned(), value)));
        let api = Api::namespaced(client, &replay.namespace().unwrap_or_default());
        Self { api, template, number: 0, records: String::new(), total_bytes: 0 }
    }

    /// Returns the reason if the records will never be taken.
    pub(crate) async fn append(&mut self, records: &[AuditRecord]) -> Result<Option<String>, StoreError> {
        if self.total_bytes > MAX_TOTAL_BYTES / 2 {
            return Ok(Some(TOO_MANY.to_owned()));
        }
        let mut lines =
            to_set_lines(records).map_err(|error| StoreError(error.into()))?.into_iter().peekable();
        while let Some(first) = lines.next() {
            if !self.records.is_empty() && self.records.len() + first.len() > MAX_SET_BYTES {
                self.begin_next_set();
            }
            let mut text = self.records.clone() + &first;
            while let Some(line) = lines.next_if(|line| text.len() + line.len() <= MAX_SET_BYTES) {
                text += &line;
            }
            if let Err(error) = self.write(text).await {
                // The API server may have stored the write, and would then refuse any other continuation.
                let is_new = self.records.is_empty();
                self.begin_next_set();
                let why = format!("the AuditRecordSet can't be written: {}", describe(&error));
                return match &error {
                    kube::Error::Api(status) if is_new && matches!(status.code, 403 | 404 | 422) => {
                        Ok(Some(format!("{why}; apply the CRDs and roles of this version")))
                    }
                    _ => Err(StoreError(why.into())),
                };
            }
        }
        Ok(None)
    }

    fn begin_next_set(&mut self) {
        self.number += 1;
        self.records.clear();
    }

    async fn write(&mut self, records: String) -> Result<(), kube::Error> {
        let mut set = self.template.clone();
        let name = format!("{}-{:04}", set.name_any(), self.number);
        set.metadata.name = Some(name.clone());
        set.annotations_mut().insert(RECORDS_BYTES.to_owned(), records.len().to_string());
        set.spec.records = records;
        if self.records.is_empty() {
            self.api.create(&PostParams::default(), &set).await?;
        } else {
            let patch = json!({"metadata": {"annotations": set.annotations()}, "spec": set.spec});
            self.api.patch_metadata(&name, &PatchParams::default(), &Patch::Merge(patch)).await?;
        }
        self.total_bytes += set.spec.records.len() - self.records.len();
        self.records = set.spec.records;
        Ok(())
    }
}
