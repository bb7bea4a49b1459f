//! A schema as the registry stores it.

use std::collections::BTreeMap;

use redrive_dead_letter::message::body::schema::SchemaHash;
use sha2::{Digest, Sha256};

#[derive(Debug)]
pub(super) struct SchemaSource {
    /// `AVRO`, `PROTOBUF` or `JSON`.
    pub(super) schema_type: String,
    pub(super) text: String,
    /// The schemas that it refers to, directly or not, by the name of the type or the file.
    pub(super) references: BTreeMap<String, String>,
}

impl SchemaSource {
    fn parts(&self) -> impl Iterator<Item = &String> {
        let references = self.references.iter().flat_map(|(name, text)| [name, text]);
        [&self.schema_type, &self.text].into_iter().chain(references)
    }

    pub(super) fn bytes(&self) -> usize {
        self.parts().map(String::len).sum()
    }

    pub(super) fn hash(&self) -> SchemaHash {
        let mut digest = Sha256::new();
        for part in self.parts() {
            digest.update(part.len().to_be_bytes());
            digest.update(part);
        }
        digest.finalize().into()
    }
}
