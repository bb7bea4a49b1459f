//! The pages of `docs/reference` that are generated: from the CRDs, the help texts, and the comments of constants.

mod findings;
mod frameworks;

use std::fmt::Write as _;
use std::path::Path;

use expect_test::expect_file;
use redrive_resources::crds;
use serde_json::Value;

use crate::cli_help::{commands, complete_help};

const HEADERS: &str = include_str!("references/annotations-and-headers.md");

/// With `UPDATE_EXPECT=1` the page is written instead of compared.
fn check_fresh(page: &str, wanted: &str) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/reference").join(page);
    expect_file![path].assert_eq(wanted);
}

/// The groups of flags that many commands share, by their heading in the help texts.
const SHARED_FLAGS: [&str; 4] = ["Broker", "Cluster", "Kafka", "NATS"];

#[test]
fn cli_reference_matches_the_help_texts() {
    let mut index =
        "# Command line\n\nWhat `--help-all` prints for each command. As a plugin of kubectl, `redrive` is \
                     `kubectl redrive`. [How to install it](../install/install.md#the-cli).\n\n\
                     | command | purpose |\n|---|---|\n"
            .to_owned();
    let mut sections = String::new();
    let export = complete_help("export");
    let shared = SHARED_FLAGS.map(|heading| (heading, flag_group(&export, heading).unwrap()));
    for (heading, flags) in shared {
        let _ = write!(sections, "\n## {heading} flags\n\n```text\n{}\n```\n", flags.trim());
    }
    for name in commands() {
        let text = complete_help(&name);
        let purpose = text.split("\n\n").next().unwrap().replace('\n', " ");
        let _ = writeln!(index, "| [{name}](#{name}) | {purpose} |");
        let _ = write!(sections, "\n## {name}\n\n{}", command_section(text, &shared));
    }
    check_fresh("cli.md", &(index + &sections));
}

/// The flags below a heading of a help text, including the heading.
fn flag_group<'a>(text: &'a str, heading: &str) -> Option<&'a str> {
    let rest = &text[text.find(&format!("\n{heading}:\n"))? + 1..];
    let lines = rest.split_inclusive('\n').enumerate();
    let group = lines.take_while(|(number, line)| *number == 0 || line.starts_with([' ', '\n']));
    Some(&rest[..group.map(|(_, line)| line.len()).sum::<usize>()])
}

/// A help text, with links instead of the shared flags. A group that differs in more than its layout is kept.
fn command_section(mut text: String, shared: &[(&str, &str)]) -> String {
    let mut links = Vec::new();
    for (heading, flags) in shared {
        let group = flag_group(&text, heading);
        if let Some(group) = group.filter(|group| group.split_whitespace().eq(flags.split_whitespace())) {
            text = text.replace(group, "");
            links.push(format!("[{heading} flags](#{}-flags)", heading.to_lowercase()));
        }
    }
    let block = format!("```text\n{}\n```\n", text.trim_end());
    if links.is_empty() {
        block
    } else {
        format!("This command also takes: {}.\n\n{block}", links.join(", "))
    }
}

#[test]
fn every_field_of_the_resources_is_documented() {
    for crd in crds::all() {
        let crd = serde_json::to_value(crd).unwrap();
        let kind = crd["spec"]["names"]["kind"].as_str().unwrap();
        let schema = &crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"];
        let status = schema.get("status").map(|status| format!("\n## status\n\n{}", status_table(status)));
        let page = format!(
            "# {kind}\n\nAll fields. `kubectl explain {}` prints the same.\n\n{}## spec\n\n{}{}",
            crd["spec"]["names"]["singular"].as_str().unwrap(),
            everyday_section(kind, &schema["spec"]),
            spec_table(&schema["spec"], fields(&schema["spec"])),
            status.unwrap_or_default(),
        );
        check_fresh(&format!("{}.md", kind.to_lowercase()), &page);
    }
}

/// The fields with which a page opens, separated by spaces.
const EVERYDAY_FIELDS: [(&str, &str); 2] = [
    (
        "RetryPipeline",
        "broker.secretRef source.queue.name source.ownership source.bindings retry.delays deadLetter.retention \
         messageKey recentErrors consumerSelector replayPolicy.preset",
    ),
    (
        "DlqReplay",
        "pipelineRef.name justification requestedBy select.causes select.limit to dryRun pace.messagesPerSecond \
         afterRelease.image deadline",
    ),
];

fn everyday_section(kind: &str, spec: &Value) -> String {
    let Some((_, paths)) = EVERYDAY_FIELDS.iter().find(|(name, _)| *name == kind) else {
        return String::new();
    };
    let find = |path| fields(spec).into_iter().find(|field| field.path == path).expect(path);
    format!("## Everyday fields\n\n{}\n", spec_table(spec, paths.split(' ').map(find).collect()))
}

fn spec_table(spec: &Value, listed: Vec<Field<'_>>) -> String {
    let rules = spec["x-kubernetes-validations"].as_array().map_or(&[][..], Vec::as_slice);
    let fixed: Vec<&str> =
        rules.iter().filter(|rule| fixes(rule)).filter_map(|rule| rule["rule"].as_str()).collect();
    let mut table = "| field | type | default | can change | meaning |\n|---|---|---|---|---|\n".to_owned();
    for field in listed {
        let default = if field.is_required { "required".to_owned() } else { field.default() };
        let can_change = match field.path.as_str() {
            // The API server accepts other edits of these two fields, but the operator refuses them.
            "source.exchange.type" => "only with the name",
            "source.ownership" => "only to `Shared`",
            "broker.kafka" | "broker.nats" | "broker.sqs" => "can't be added or removed",
            _ if field.is_fixed(&fixed) => "no",
            _ => "yes",
        };
        let _ = writeln!(
            table,
            "| `{}` | {} | {default} | {can_change} | {} |",
            field.path,
            field.kind(),
            field.meaning()
        );
    }
    table
}

fn status_table(status: &Value) -> String {
    let mut table = "| field | type | meaning |\n|---|---|---|\n".to_owned();
    for field in fields(status) {
        let _ = writeln!(table, "| `{}` | {} | {} |", field.path, field.kind(), field.meaning());
    }
    table
}

/// Whether a validation rule makes fields immutable.
fn fixes(rule: &Value) -> bool {
    let message = rule["message"].as_str().unwrap_or_default();
    [" immutable", "is fixed once declared", " may change: ", "never changes once set"]
        .iter()
        .any(|words| message.contains(words))
}

struct Field<'a> {
    path: String,
    schema: &'a Value,
    is_required: bool,
}

/// All fields below a schema, each parent before its children.
fn fields(schema: &Value) -> Vec<Field<'_>> {
    let mut found = Vec::new();
    add_fields(schema, "", &mut found);
    found
}

fn add_fields<'a>(schema: &'a Value, parent: &str, found: &mut Vec<Field<'a>>) {
    for (name, schema_of_it) in schema["properties"].as_object().into_iter().flatten() {
        let path = format!("{parent}{name}");
        let is_required =
            schema["required"].as_array().is_some_and(|names| names.iter().any(|one| one == name));
        found.push(Field { path: path.clone(), schema: schema_of_it, is_required });
        add_fields(schema_of_it, &format!("{path}."), found);
        add_fields(&schema_of_it["items"], &format!("{path}[]."), found);
    }
}

impl Field<'_> {
    fn kind(&self) -> String {
        let name = |schema: &Value| match (schema["format"].as_str(), schema["type"].as_str()) {
            (Some(format @ ("duration" | "date-time")), _) => format.to_owned(),
            (_, kind) => kind.unwrap_or("any").to_owned(),
        };
        if let Some(values) = self.schema["enum"].as_array() {
            let values: Vec<String> =
                values.iter().filter_map(Value::as_str).map(|value| format!("`{value}`")).collect();
            return values.join(", ");
        }
        match name(self.schema).as_str() {
            "array" => format!("list of {}", name(&self.schema["items"])),
            "object" if self.schema["additionalProperties"].is_object() => "map".to_owned(),
            other => other.to_owned(),
        }
    }

    /// The field's description, escaped for a table cell.
    fn meaning(&self) -> String {
        let text =
            self.schema["description"].as_str().unwrap_or_else(|| panic!("{} has no description", self.path));
        text.split_whitespace().collect::<Vec<_>>().join(" ").replace('|', "\\|").replace('<', "&lt;")
    }

    /// The default that the description states: `Default 5s.`, `Default: none.` or `quorum (default)`.
    fn default(&self) -> String {
        let text = self.meaning();
        let stated = text.split_once("Default: ").or_else(|| text.split_once("Default "));
        if let Some((_, default)) = stated {
            let end = default.find(". ").unwrap_or(default.len());
            return default[..end].trim_end_matches('.').to_owned();
        }
        let marked = text.split_once(" (default)").and_then(|(before, _)| before.rsplit([' ', '(']).next());
        marked.unwrap_or_default().to_owned()
    }

    fn is_fixed(&self, rules: &[&str]) -> bool {
        let parts: Vec<&str> = self.path.split('.').map(|part| part.trim_end_matches("[]")).collect();
        let ancestors = (1..=parts.len()).map(|length| format!("oldSelf.{}", parts[..length].join(".")));
        let names = |rule: &str, path: &str| {
            rule.match_indices(path).any(|(at, _)| {
                let is_prefix =
                    rule[at + path.len()..].starts_with(|next: char| next.is_alphanumeric() || next == '.');
                // A test for presence fixes no value.
                !is_prefix && !rule[..at].ends_with("has(")
            })
        };
        ancestors.into_iter().any(|path| rules.iter().any(|rule| names(rule, &path)))
    }
}

#[test]
fn every_annotation_and_header_is_documented() {
    let sources = [
        ("ANNOTATIONS", include_str!("../../crates/resources/src/annotations.rs")),
        ("LABELS", include_str!("../../src/kubernetes/replay/job/manifest.rs")),
        ("HEADERS", include_str!("../../crates/dead-letter/src/message/replay_header.rs")),
        ("ORIGINS", include_str!("../../crates/dead-letter/src/origin.rs")),
    ];
    let mut page = HEADERS.to_owned();
    for (place, source) in sources {
        let rows = named_constants(source);
        assert!(rows.len() > 2, "{place}: {rows:?}");
        let rows: String = rows.iter().map(|(name, meaning)| format!("| `{name}` | {meaning} |\n")).collect();
        page = page.replace(&format!("{place}\n"), &rows);
    }
    check_fresh("annotations-and-headers.md", &page);
}

/// Constants whose value is an annotation, a label or a header, each with its comment.
fn named_constants(source: &str) -> Vec<(&str, String)> {
    let mut comment = Vec::new();
    let mut found = Vec::new();
    for line in source.lines().map(str::trim) {
        let value = line.split_once(": &str = \"").and_then(|(_, value)| value.strip_suffix("\";"));
        match (line.strip_prefix("/// "), value) {
            (Some(text), _) => comment.push(text),
            (None, Some(name))
                if name.contains(".dev/") || name.contains(".com/") || name.starts_with("x-redrive-") =>
            {
                found.push((name, std::mem::take(&mut comment).join(" ").replace('|', "\\|")));
            }
            _ => comment.clear(),
        }
    }
    found
}
