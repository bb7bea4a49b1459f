//! The errors of the API server as sentences. The client library prints its whole response.

use kube::core::Status;

pub(crate) fn describe(error: &kube::Error) -> String {
    match error {
        kube::Error::Api(status) => refusal(status),
        other => other.to_string(),
    }
}

/// The part of an error that was written for users, without the API server's technical prefix.
pub(crate) fn refusal(status: &Status) -> String {
    // An admission policy's format: `… is forbidden: ValidatingAdmissionPolicy '…' with binding '…' denied request: …`
    if let Some((_, sentence)) = status.message.split_once(" denied request: ") {
        return sentence.to_owned();
    }
    let mut causes: Vec<String> = status
        .details
        .iter()
        .flat_map(|details| &details.causes)
        // The API server adds this cause when the others kept it from checking further rules.
        .filter(|cause| !cause.message.contains("some validation rules were not checked"))
        .map(|cause| match without_value(&cause.message) {
            sentence if cause.field.is_empty() || cause.field == "spec" => sentence.to_owned(),
            sentence => format!("{}: {sentence}", cause.field),
        })
        .collect();
    causes.sort();
    causes.dedup();
    if !causes.is_empty() {
        return causes.join("; ");
    }
    if status.code == 404 && status.message.contains("page not found") {
        return "the cluster has no CRD for this kind: install the CRDs with `redrive crds | kubectl apply -f -`"
            .to_owned();
    }
    // A permission is missing: `dlqreplays.redrive.dev "…" is forbidden: User "…" cannot …`
    match status.message.split_once(" is forbidden: ") {
        Some((_, sentence)) => sentence.to_owned(),
        None => status.message.clone(),
    }
}

/// `Invalid value: "…": names that …` without the value, which the user knows.
fn without_value(message: &str) -> &str {
    let Some(rest) = message.strip_prefix("Invalid value: ") else { return message };
    if rest.starts_with('"') {
        return rest.split_once("\": ").map_or(rest, |(_, sentence)| sentence);
    }
    match rest.split_once(": ") {
        Some((number, sentence)) if number.parse::<f64>().is_ok() => sentence,
        _ => rest,
    }
}
