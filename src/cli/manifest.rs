//! Reads and validates the RetryPipeline manifests in files. Each problem has its file, document, line and field.

pub(super) mod input_files;
mod metadata;
pub(super) mod rules;
pub(super) mod schema;
mod typos;
pub(super) mod yaml;

use std::collections::HashMap;
use std::fmt;

use redrive_brokers::interface::Capabilities;
use redrive_resources::annotations::ALLOW_RECREATE;
use redrive_resources::{BreakerMode, GROUP, RetryPipelineSpec, VERSION};
use redrive_topology::names;
use redrive_topology::observed::Observed;
use redrive_topology::spec::Identity;
use redrive_topology::validate::{self, Pipeline};
use serde::Serialize;
use serde_json::{Map, Value};

use self::input_files::InputFiles;
use self::yaml::{Lines, Segment, YamlDocument};
use super::cluster::DefaultNamespace;

/// A problem that prevents planning a pipeline.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct ManifestProblem {
    /// The file, or `-` for standard input. Absent if the problem is not in a file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) file: Option<String>,
    /// The document's number in the file, starting at 1.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) document: Option<usize>,
    /// The line in the file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) line: Option<usize>,
    /// The field's path.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) field: Option<String>,
    /// What is wrong, and what to write instead.
    pub(super) message: String,
}

impl ManifestProblem {
    pub(super) fn of_no_file(message: String) -> Self {
        Self { file: None, document: None, line: None, field: None, message }
    }
}

impl fmt::Display for ManifestProblem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(file) = &self.file else { return f.write_str(&self.message) };
        f.write_str(file)?;
        if let Some(document) = self.document {
            write!(f, ", document {document}")?;
        }
        if let Some(line) = self.line {
            write!(f, ", line {line}")?;
        }
        if let Some(field) = &self.field {
            write!(f, ": {field}")?;
        }
        write!(f, ": {}", self.message)
    }
}

/// A document of a kind that is not planned.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Skipped {
    pub(super) file: String,
    /// The document's number in the file, starting at 1.
    pub(super) document: usize,
    pub(super) kind: String,
    /// Its name, if it has one.
    pub(super) name: String,
}

/// A RetryPipeline that can be planned.
#[derive(Debug)]
pub(super) struct Manifest {
    pub(super) file: String,
    /// The document's number in the file, starting at 1.
    pub(super) document: usize,
    /// Its namespace, or that of the kubeconfig's context.
    pub(super) namespace: String,
    pub(super) name: String,
    /// Its UID, if the file was exported from a cluster.
    pub(super) uid: Option<String>,
    /// The value of the `ALLOW_RECREATE` annotation: the pending change list that the manifest allows.
    pub(super) consent: Option<String>,
    pub(super) spec: RetryPipelineSpec,
}

impl Manifest {
    /// A problem of the whole document.
    pub(super) fn problem(&self, message: String) -> ManifestProblem {
        problem(&self.file, Some(self.document), None, message)
    }

    /// The refusal of a command or flag that needs RabbitMQ, if the pipeline is on another broker.
    pub(super) fn refuse_without_topology(&self, feature: &str) -> Option<ManifestProblem> {
        let words = (!self.spec.broker.has_topology()).then_some(self.spec.broker.capabilities().words)?;
        Some(self.problem(format!(
            "{feature} does not apply to the pipeline {:?}, which is on {}: leave it out. `redrive diff -f FILE` prints what it needs",
            self.name, words.product
        )))
    }

    pub(super) fn has_collector(&self) -> bool {
        self.spec.broker.capabilities().has_collector
    }

    /// The refusal of a pipeline that is not on the product of `--broker`.
    pub(super) fn refuse_other_product(&self, given: Capabilities) -> Option<ManifestProblem> {
        let own = self.spec.broker.capabilities();
        (own != given).then(|| {
            self.problem(format!(
                "the pipeline {:?} is on {}, and --broker names {}: leave it out, or name its broker",
                self.name, own.words.product, given.words.product
            ))
        })
    }

    /// Validates the spec and returns the pipeline with this identity.
    pub(super) fn pipeline(&self, identity: Identity) -> Result<Pipeline, Vec<validate::Problem>> {
        self.pipeline_in(&Observed::default(), identity)
    }

    /// As [`Self::pipeline`], with the type of the existing work queue if the spec allows it.
    pub(super) fn pipeline_in(
        &self,
        vhost: &Observed,
        identity: Identity,
    ) -> Result<Pipeline, Vec<validate::Problem>> {
        let resolved = self.spec.with_source_type(self.spec.existing_source_type(vhost).unwrap_or_default());
        let pipeline = validate::validate(identity.clone(), resolved.to_topology())
            .or_else(|_| validate::validate(identity, self.spec.to_topology()))?;
        self.spec.recovery_settings(&pipeline)?;
        Ok(Pipeline { pauses_retries: self.spec.breaker_mode() == Some(BreakerMode::ForceOpen), ..pipeline })
    }
}

/// The content of all files.
#[derive(Debug, Default)]
pub(super) struct Manifests {
    pub(super) pipelines: Vec<Manifest>,
    pub(super) skipped: Vec<Skipped>,
    pub(super) problems: Vec<ManifestProblem>,
}

impl Manifests {
    /// Reads files and directories; `-` is standard input.
    pub(super) fn read(files: &InputFiles, namespace: &DefaultNamespace) -> Self {
        let mut manifests = Self::default();
        for (file, text) in files.read() {
            match text {
                Ok(text) => manifests.file(&file, &text, namespace),
                Err(error) => manifests.problems.push(problem(&file, None, None, error.to_string())),
            }
        }
        manifests.find_doubles();
        if manifests.pipelines.is_empty() && manifests.problems.is_empty() {
            manifests
                .problems
                .push(ManifestProblem::of_no_file("no file contains a RetryPipeline".to_owned()));
        }
        manifests
    }

    /// Parses a string. `shown` is the file name that problems report.
    pub(super) fn of_text(shown: &str, text: &str) -> Self {
        let mut manifests = Self::default();
        manifests.file(shown, text, &DefaultNamespace::default());
        manifests
    }

    fn file(&mut self, file: &str, text: &str, namespace: &DefaultNamespace) {
        let known = self.problems.len();
        for YamlDocument { number, content } in yaml::documents(text) {
            match content {
                Ok((value, lines)) => {
                    self.resource(&DocumentPlace { file, number, lines: &lines, namespace }, value)
                }
                Err(error) => self.problems.push(problem(file, Some(number), error.line, error.message)),
            }
        }
        if self.problems.len() > known
            && let Some((line, message)) = typos::find_unusual_space(text)
        {
            self.problems.insert(known, problem(file, None, Some(line), message));
        }
    }

    /// Reads a resource, or the items of a List as `kubectl get` prints it.
    fn resource(&mut self, place: &DocumentPlace<'_>, resource: Value) {
        let Value::Object(mut document) = resource else {
            return self
                .problems
                .push(place.problem(&[], "is not a resource: a resource is a map".to_owned()));
        };
        let is_list = document.get("kind").and_then(Value::as_str).is_some_and(|kind| kind.ends_with("List"));
        let Some(Value::Array(items)) = document.get_mut("items").filter(|_| is_list).map(Value::take) else {
            return self.document(place, document);
        };
        let lines = place.lines.part(&Segment::Key("items".to_owned()));
        for (index, item) in items.into_iter().enumerate() {
            let lines = lines.and_then(|lines| lines.part(&Segment::Index(index))).unwrap_or(place.lines);
            self.resource(&DocumentPlace { lines, ..*place }, item);
        }
    }

    fn document(&mut self, place: &DocumentPlace<'_>, document: Map<String, Value>) {
        let text = |key: &str| document.get(key).and_then(Value::as_str);
        let Some(kind) = text("kind") else {
            return self.problems.push(place.at("kind", "is missing"));
        };
        let group =
            text("apiVersion").and_then(|version| version.split_once('/')).map_or("", |(group, _)| group);
        let ours = group == GROUP || text("apiVersion").is_none();
        if kind != "RetryPipeline" || !ours {
            if let Some((field, message)) = typos::find_misspelt_type(kind, group, &document) {
                return self.problems.push(place.at(field, &message));
            }
            let name =
                document.get("metadata").and_then(|metadata| metadata["name"].as_str()).unwrap_or_default();
            self.skipped.push(Skipped {
                file: place.file.to_owned(),
                document: place.number,
                kind: kind.to_owned(),
                name: name.to_owned(),
            });
            return;
        }
        match pipeline(place, document) {
            Ok(manifest) => self.pipelines.push(manifest),
            Err(problems) => self.problems.extend(problems),
        }
    }

    /// Reports pipelines with the same namespace and name.
    fn find_doubles(&mut self) {
        let mut by_name = HashMap::new();
        for manifest in &self.pipelines {
            let first = *by_name.entry((&manifest.namespace, &manifest.name)).or_insert(manifest);
            if !std::ptr::eq(first, manifest) {
                let message = format!(
                    "{}/{} is already defined in {}, document {}: keep one",
                    first.namespace, first.name, first.file, first.document
                );
                self.problems.push(problem(&manifest.file, Some(manifest.document), None, message));
            }
        }
    }
}

/// The location of a document, for problem reports.
struct DocumentPlace<'a> {
    file: &'a str,
    number: usize,
    lines: &'a Lines,
    namespace: &'a DefaultNamespace,
}

impl DocumentPlace<'_> {
    fn problem(&self, path: &[Segment], message: String) -> ManifestProblem {
        let field = Some(yaml::show(path)).filter(|field| !field.is_empty());
        ManifestProblem { field, ..problem(self.file, Some(self.number), self.lines.of(path), message) }
    }

    fn at(&self, field: &str, message: &str) -> ManifestProblem {
        self.problem(&yaml::path(field), message.to_owned())
    }
}

fn problem(file: &str, document: Option<usize>, line: Option<usize>, message: String) -> ManifestProblem {
    ManifestProblem { file: Some(file.to_owned()), document, line, ..ManifestProblem::of_no_file(message) }
}

/// Runs all checks of a RetryPipeline that need no broker.
fn pipeline(
    place: &DocumentPlace<'_>,
    mut document: Map<String, Value>,
) -> Result<Manifest, Vec<ManifestProblem>> {
    let mut problems = Vec::new();
    match document.get("apiVersion").and_then(Value::as_str) {
        None => problems.push(place.at("apiVersion", &format!("is missing: write {GROUP}/{VERSION}"))),
        Some(version) if version != format!("{GROUP}/{VERSION}") => {
            problems
                .push(place.at("apiVersion", &format!("{version} is not known: write {GROUP}/{VERSION}")));
        }
        Some(_) => {}
    }
    for key in document.keys() {
        if !["apiVersion", "kind", "metadata", "spec", "status"].contains(&key.as_str()) {
            problems.push(
                place.problem(&[Segment::Key(key.clone())], "is not a field of a RetryPipeline".to_owned()),
            );
        }
    }
    let (namespace, name, uid) = metadata::read(place, &document, &mut problems);
    let annotations = document.get("metadata").and_then(|metadata| metadata.get("annotations"));
    let consent = annotations.and_then(|all| all.get(ALLOW_RECREATE)).and_then(Value::as_str);
    let consent = consent.map(str::to_owned);
    let Some(mut spec) = document.remove("spec") else {
        problems.push(place.at("spec", "is missing"));
        return Err(problems);
    };
    let mismatches = schema::check_spec(&mut spec);
    let fits = mismatches.is_empty();
    problems.extend(mismatches.into_iter().map(|mismatch| place.problem(&mismatch.path, mismatch.message)));
    let written = spec.clone();
    match serde_json::from_value::<RetryPipelineSpec>(spec) {
        Ok(spec) => {
            for violation in spec.broker_violations(&written) {
                problems.push(place.at(&format!("spec.{}", violation.field), &violation.message));
            }
            let manifest = Manifest {
                file: place.file.to_owned(),
                document: place.number,
                namespace,
                name,
                uid,
                consent,
                spec,
            };
            // Invalid names of a stream or consumer would be reported again, as fields that the file does not have.
            if problems.is_empty() || written["source"]["queue"].is_object() {
                problems.extend(beyond_the_schema(place, &manifest, &problems));
            }
            if problems.is_empty() { Ok(manifest) } else { Err(problems) }
        }
        Err(error) => {
            if fits {
                problems.push(place.at("spec", &error.to_string()));
            }
            Err(problems)
        }
    }
}

/// Checks combinations of fields and the values that they expand to. Skips fields that the
/// schema has already refused.
fn beyond_the_schema(
    place: &DocumentPlace<'_>,
    manifest: &Manifest,
    known: &[ManifestProblem],
) -> Vec<ManifestProblem> {
    let unchecked = Identity {
        cluster: String::new(),
        namespace: manifest.namespace.clone(),
        name: manifest.name.clone(),
        uid: String::new(),
        previous_owners: Vec::new(),
    };
    let mut found: Vec<ManifestProblem> = rules::check(&manifest.spec)
        .into_iter()
        .map(|(field, message)| place.at(&format!("spec.{field}"), message))
        .collect();
    for (field, message) in manifest.spec.framework_headers.iter().flat_map(|headers| headers.violations()) {
        found.push(place.at(&format!("spec.{field}"), message));
    }
    if let Some(key) = &manifest.spec.message_key
        && let Err(error) = key.to_location().validate()
    {
        found.push(place.at(key.field(), &error.to_string()));
    }
    if let Some(message) = manifest.spec.vhost.as_ref().and_then(|vhost| names::problem("the vhost", vhost)) {
        found.push(place.at("spec.vhost", &message));
    }
    let expanded = manifest.pipeline(unchecked).err().unwrap_or_default();
    for problem in expanded {
        let field = format!("spec.{}", problem.field);
        // Skips a problem that is already reported for the same field or for one of its parents.
        let covers = |other: &str| {
            field.strip_prefix(other).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
        };
        if !found.iter().filter_map(|other| other.field.as_deref()).any(covers) {
            found.push(place.at(&field, &problem.message));
        }
    }
    found.retain(|problem| !known.iter().any(|other| other.field == problem.field));
    found
}

#[cfg(test)]
#[path = "../../tests/support/manifests.rs"]
mod table;

#[cfg(test)]
mod tests {
    use super::*;

    /// The case that the API server accepts and the operator refuses: only the operator checks derived names.
    const TOO_LONG_WITH_ITS_ENDING: &str = "a name of exactly 255 bytes";

    /// JSON without the characters that YAML reads as line breaks.
    fn escaped(object: &Value) -> String {
        let text = object.to_string();
        let escaped = text.encode_utf16().map(|unit| match u8::try_from(unit) {
            Ok(byte) if byte.is_ascii() => char::from(byte).to_string(),
            _ => format!("\\u{unit:04x}"),
        });
        escaped.collect()
    }

    #[test]
    fn a_manifest_is_accepted_if_the_api_server_accepts_it() {
        let cases = table::cases().into_iter().filter(|case| case.updates.is_empty());
        let mut wrong = Vec::new();
        for case in cases.filter(|case| case.object()["kind"] == "RetryPipeline") {
            let found = Manifests::of_text("a manifest", &escaped(&case.object())).problems;
            if found.is_empty() != case.refused.is_empty() && case.case != TOO_LONG_WITH_ITS_ENDING {
                let found: Vec<&str> = found.iter().map(|problem| problem.message.as_str()).collect();
                wrong.push(format!("{}: {:?}, and here {found:?}", case.case, case.refused));
            }
        }
        assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    }
}
