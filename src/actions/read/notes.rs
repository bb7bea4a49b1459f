//! Reads and changes the notes on a pipeline's causes.

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use kube::api::PostParams;
use kube::{Resource, ResourceExt};
use redrive_resources::RetryPipeline;
use redrive_resources::cause_notes::{
    CauseNote, CauseNoteSet, CauseNoteSetSpec, MAX_NOTE_OWNER, MAX_NOTE_TEXT, MAX_NOTES,
};
use sha2::{Digest, Sha256};

use crate::actions::access::cluster::Connected;
use crate::actions::error::ActionError;
use crate::actions::patch_parameters;

/// An attempt fails only if another user's write has succeeded.
const MAX_ATTEMPTS: usize = 20;

/// The notes, most recently saved first. `NotFound` means that the cluster lacks the CRD.
pub(crate) async fn list(cluster: &Connected, pipeline: &str) -> Result<Vec<CauseNote>, ActionError> {
    Ok(read_set(cluster, pipeline).await?.map(|set| set.spec.notes).unwrap_or_default())
}

async fn read_set(cluster: &Connected, pipeline: &str) -> Result<Option<CauseNoteSet>, ActionError> {
    match cluster.api().get(pipeline).await {
        Ok(set) => Ok(Some(set)),
        // Without the CRD, the response names no object.
        Err(kube::Error::Api(status))
            if status.code == 404
                && status.details.as_ref().is_some_and(|object| object.name == pipeline) =>
        {
            Ok(None)
        }
        Err(error) => Err(error.into()),
    }
}

/// A digest of the owner and the text. It is empty if both are, which is the same as no note.
pub(crate) fn revision(note: &CauseNote) -> String {
    if note.owner.is_empty() && note.text.is_empty() {
        return String::new();
    }
    BASE64_URL_SAFE_NO_PAD.encode(Sha256::digest(format!("{} {}{}", note.owner.len(), note.owner, note.text)))
}

/// Replaces the note that has the [`revision`] `seen`. A note without owner and text is removed.
pub(crate) async fn save(
    cluster: &Connected,
    pipeline: &str,
    note: &CauseNote,
    seen: &str,
) -> Result<(), ActionError> {
    let api = cluster.api::<CauseNoteSet>();
    let parameters = PostParams { field_manager: patch_parameters().field_manager, ..PostParams::default() };
    for _ in 0..MAX_ATTEMPTS {
        let stored = read_set(cluster, pipeline).await?;
        let mut set = stored.unwrap_or_else(|| CauseNoteSet::new(pipeline, CauseNoteSetSpec::default()));
        replace_note(&mut set.spec.notes, note, seen)?;
        let written = if set.metadata.resource_version.is_some() {
            api.replace(pipeline, &parameters, &set).await
        } else {
            let owner = cluster.api::<RetryPipeline>().get(pipeline).await?.owner_ref(&());
            set.owner_references_mut().extend(owner);
            api.create(&parameters, &set).await
        };
        match written.map_err(ActionError::from) {
            Err(ActionError::Conflict(_)) => {}
            result => return result.map(drop),
        }
    }
    Err(ActionError::Conflict("other users keep changing the notes of this pipeline: try again".to_owned()))
}

fn replace_note(notes: &mut Vec<CauseNote>, note: &CauseNote, seen: &str) -> Result<(), ActionError> {
    for (field, value, limit) in [("owner", &note.owner, MAX_NOTE_OWNER), ("note", &note.text, MAX_NOTE_TEXT)]
    {
        let length = value.chars().count();
        if length > limit {
            return Err(ActionError::Invalid(format!(
                "the {field} has {length} characters: shorten it to {limit}"
            )));
        }
    }
    let stored = notes.iter().find(|stored| stored.cause == note.cause);
    let current = stored.map(revision).unwrap_or_default();
    let wanted = revision(note);
    // The second request of a double click finds its own change.
    if current != seen && current != wanted {
        let change = if stored.is_some() { "changed" } else { "removed" };
        return Err(ActionError::Conflict(format!(
            "the note was {change} after you opened the form: review your version, and submit it again"
        )));
    }
    if stored.is_none() && !wanted.is_empty() && notes.len() >= MAX_NOTES {
        return Err(ActionError::Conflict(format!(
            "the pipeline has {MAX_NOTES} notes, which is the limit: remove a note, and save again"
        )));
    }
    notes.retain(|stored| stored.cause != note.cause);
    if !wanted.is_empty() {
        notes.insert(0, note.clone());
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn note(cause: &str, text: &str) -> CauseNote {
        CauseNote { cause: cause.to_owned(), text: text.to_owned(), ..CauseNote::default() }
    }

    #[test]
    fn outdated_form_neither_overwrites_nor_removes_a_note() {
        let seen = note("a", "first");
        let changed = CauseNote { owner: "ann".to_owned(), ..note("a", "first") };
        let mut notes = vec![changed.clone()];
        for (text, seen) in [("second", revision(&seen)), ("", revision(&seen)), ("new", String::new())] {
            assert!(matches!(
                replace_note(&mut notes, &note("a", text), &seen),
                Err(ActionError::Conflict(_))
            ));
        }
        assert_eq!(replace_note(&mut notes, &changed, &revision(&seen)), Ok(()), "a double click");
        assert_eq!(notes, [changed]);
    }

    #[test]
    fn released_notes_deserialize_without_loss() {
        let stored: serde_json::Value =
            serde_yaml::from_str(include_str!("../../../tests/released/8379fc7/cause-notes.yaml")).unwrap();
        let set: CauseNoteSet = serde_json::from_value(stored.clone()).unwrap();
        assert_eq!(serde_json::json!(set.spec), stored["spec"]);
    }

    #[test]
    fn full_set_refuses_only_a_new_note() {
        let mut notes: Vec<_> = (0..MAX_NOTES).map(|cause| note(&cause.to_string(), "old")).collect();
        let new = note("new", "text");
        let seen = revision(&notes[0]);
        assert!(replace_note(&mut notes, &new, "").unwrap_err().to_string().contains("50 notes"));
        assert_eq!(replace_note(&mut notes, &note("1", "edited"), &seen), Ok(()));
        assert_eq!(replace_note(&mut notes, &note("2", ""), &seen), Ok(()));
        assert_eq!(replace_note(&mut notes, &new, ""), Ok(()));
        assert_eq!(notes[..4], [new, note("1", "edited"), note("0", "old"), note("3", "old")]);
    }

    #[tokio::test]
    async fn missing_crd_is_not_an_empty_list() {
        let client = kube::Client::new(axum::Router::<()>::new(), "shop");
        let listed = list(&Connected { client, namespace: "shop".to_owned() }, "orders").await;
        assert!(matches!(listed, Err(ActionError::NotFound(_))));
    }

    #[test]
    fn note_length_limit_counts_characters() {
        let is_accepted = |length| replace_note(&mut Vec::new(), &note("a", &"é".repeat(length)), "").is_ok();
        assert_eq!([MAX_NOTE_TEXT, MAX_NOTE_TEXT + 1].map(is_accepted), [true, false]);
    }
}
