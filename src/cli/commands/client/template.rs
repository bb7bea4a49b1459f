//! Fills in the template of a client framework for one pipeline.
//!
//! A line that starts with a tag is printed only if the tag applies: `[Managed]`, `[Shared]` and `[External]` for
//! that ownership, `[declare]` if the application may declare the work queue, and `[exchange]` if the pipeline has
//! an exchange. `[cause]` applies if the consumer reports the cause of a failure, and `[plain]` if it only rejects.
//! `[sample]` applies if it also sends each error to the queue of recent errors. That needs a channel of its own, whose
//! failure must not affect the message.
//!
//! An application with an External DLQ keeps its declarations, `[settings]` and retries, and publishes copies directly
//! to the DLQ. It gets only the lines after `[reporting]`, and `[direct]` lines in place of `[routed]` lines.
//!
//! Empty lines separate the parts that belong in different places of an application. The parts that only `[cause]`
//! has come last, so that each other part has the same number in both outputs.

use std::fmt::Write as _;

use redrive_resources::{Ownership, RetryPipelineSpec};
use redrive_topology::model::PRIORITIES;
use redrive_topology::names::recent_errors_queue;
use redrive_topology::pipeline::PipelineNames;
use serde_json::Value;

const QUEUE_TYPE: &str = "x-queue-type";

/// What the printed code does with a message that failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ClientCode {
    /// Publishes a copy with the cause, and rejects the message unless the copy has reached the DLQ.
    ReportCause,
    Reject,
}

/// How a template writes names and queue arguments.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TemplateSyntax {
    /// Strings and maps as in JSON: Python, JavaScript, Go and plain text.
    Json,
    /// Keyword arguments of a queue specification, whose class gives the type.
    Amqp10Python,
    Java,
    Php,
    Quarkus,
    Ruby,
    Rust,
    SpringCloudStream,
    Symfony,
}

impl TemplateSyntax {
    /// Escapes a name for double quotes, or for a value in a `.properties` file.
    fn escape(self, name: &str) -> String {
        // Valid names contain no control characters.
        let quoted = name.replace('\\', r"\\").replace('"', r#"\""#);
        match self {
            Self::Json | Self::Amqp10Python | Self::Java | Self::Rust => quoted,
            Self::Php => quoted.replace('$', r"\$"),
            Self::Ruby => quoted.replace('#', r"\#"),
            Self::Symfony => quoted.replace('%', "%%"),
            Self::Quarkus => escape_property(&name.replace('$', r"\$")),
            Self::SpringCloudStream => escape_property(&name.replace("${", r"\${")),
        }
    }

    /// The syntax of the source code in a template that also has settings.
    fn to_source_code(self) -> Self {
        match self {
            Self::Quarkus | Self::SpringCloudStream => Self::Java,
            Self::Symfony => Self::Php,
            other => other,
        }
    }

    fn format_arguments(self, arguments: &[(&str, Value)]) -> String {
        let separator = match self {
            Self::Amqp10Python => "",
            Self::Quarkus | Self::Rust | Self::SpringCloudStream => "\n",
            Self::Json | Self::Java | Self::Php | Self::Ruby | Self::Symfony => ", ",
        };
        let formatted = arguments.iter().map(|(key, value)| self.format_argument(key, value));
        formatted.collect::<Vec<_>>().join(separator)
    }

    /// Values are strings or integers, and never user text.
    fn format_argument(self, key: &str, value: &Value) -> String {
        const BINDING: &str = "spring.cloud.stream.rabbit.bindings.handle-in-0.consumer";
        let option = key.trim_start_matches("x-");
        let unquoted = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        match self {
            Self::Json | Self::Symfony => format!("\"{key}\": {value}"),
            Self::Php | Self::Ruby => format!("\"{key}\" => {value}"),
            Self::Java => format!("\"{key}\", {value}"),
            Self::Rust => {
                let variant = if value.is_string() { "LongString" } else { "LongInt" };
                let value = if value.is_string() { format!("{value}.into()") } else { unquoted };
                format!("arguments.insert(\"{key}\".into(), lapin::types::AMQPValue::{variant}({value}));")
            }
            Self::Amqp10Python if key == QUEUE_TYPE => String::new(),
            Self::Amqp10Python => format!(", {}={value}", option.replace('-', "_")),
            Self::Quarkus => format!("mp.messaging.incoming.requests.queue.{key}={unquoted}"),
            Self::SpringCloudStream if key == QUEUE_TYPE => {
                format!("{BINDING}.quorum.enabled={}", value == "quorum")
            }
            Self::SpringCloudStream => format!("{BINDING}.{option}={unquoted}"),
        }
    }
}

/// Escapes all non-ASCII characters, because Spring reads `.properties` files as ISO 8859-1.
fn escape_property(value: &str) -> String {
    let mut escaped = String::new();
    for unit in value.replace('\\', r"\\").encode_utf16() {
        match u8::try_from(unit) {
            Ok(byte) if byte.is_ascii() => escaped.push(byte.into()),
            _ => _ = write!(escaped, "\\u{unit:04x}"),
        }
    }
    escaped
}

/// The arguments with which an application declares the work queue. A policy sets everything else.
fn queue_arguments(spec: &RetryPipelineSpec) -> Vec<(&'static str, Value)> {
    let queue = &spec.source.queue;
    let priorities = queue.max_priority.map(|highest| (PRIORITIES, highest.into()));
    [(QUEUE_TYPE, queue.queue_type().as_str().into())].into_iter().chain(priorities).collect()
}

pub(super) fn render_template(
    template: &str,
    syntax: TemplateSyntax,
    spec: &RetryPipelineSpec,
    handling: ClientCode,
) -> String {
    let source = &spec.source;
    let queue_type = source.queue.queue_type();
    let exchange = source.exchange.as_ref();
    let is_direct = spec.has_external_dlq();
    let failure_exchange =
        if is_direct { String::new() } else { PipelineNames::new(&source.queue.name, "").failed() };
    let placeholders = [
        ("{queue}", syntax.escape(&source.queue.name)),
        ("{queue in code}", syntax.to_source_code().escape(&source.queue.name)),
        ("{failure exchange}", syntax.to_source_code().escape(&failure_exchange)),
        ("{errors exchange}", syntax.to_source_code().escape(&recent_errors_queue(&source.queue.name))),
        ("{dlq}", syntax.escape(&spec.dead_letter_name())),
        ("{dlq in code}", syntax.to_source_code().escape(&spec.dead_letter_name())),
        ("{arguments}", syntax.format_arguments(&queue_arguments(spec))),
        ("{type}", queue_type.as_str().to_owned()),
        ("{Type}", format!("{queue_type:?}")),
        ("{TYPE}", queue_type.as_str().to_uppercase()),
        ("{exchange}", exchange.map(|exchange| syntax.escape(&exchange.name)).unwrap_or_default()),
        ("{exchange type}", exchange.map_or("", |exchange| exchange.type_.as_str()).to_owned()),
    ];
    let applies = |tag: &str| match tag {
        "direct" => is_direct,
        "routed" => !is_direct && handling == ClientCode::ReportCause,
        "sample" => spec.recent_errors && handling == ClientCode::ReportCause,
        "settings" => !is_direct,
        "declare" => !is_direct && source.ownership() != Ownership::Managed,
        "exchange" => exchange.is_some(),
        "cause" => handling == ClientCode::ReportCause,
        "plain" => handling == ClientCode::Reject,
        ownership => ownership == format!("{:?}", source.ownership()),
    };
    let mut code = String::new();
    let mut is_printed = !is_direct;
    for line in template.lines() {
        is_printed |= line == "[reporting]";
        if !is_printed && !line.starts_with("[direct]") {
            continue;
        }
        let line = match line.strip_prefix('[').and_then(|tagged| tagged.split_once(']')) {
            Some((tag, rest)) if applies(tag) => rest.strip_prefix(' ').unwrap_or(rest),
            Some(_) => continue,
            None => line,
        };
        // One pass, because a name may contain a placeholder.
        for piece in line.split_inclusive('}') {
            let filled =
                placeholders.iter().find_map(|(name, value)| Some((piece.strip_suffix(name)?, value)));
            code.extend(filled.map_or([piece, ""], |(before, value)| [before, value.as_str()]));
        }
        code.push('\n');
    }
    code
}

#[cfg(test)]
mod tests {
    use rstest::rstest;
    use serde_json::json;

    use super::*;

    fn render(template: &str, syntax: TemplateSyntax, handling: ClientCode) -> String {
        let source = json!({"queue": {"name": r#""\$a#{b}${c}%é{dlq}"#}});
        let spec = serde_json::from_value(json!({"broker": {"secretRef": {"name": "s"}}, "source": source}));
        render_template(template, syntax, &spec.unwrap(), handling)
    }

    #[rstest]
    #[case(TemplateSyntax::Json, r#"\"\\$a#{b}${c}%é{dlq}"#)]
    #[case(TemplateSyntax::Php, r#"\"\\\$a#{b}\${c}%é{dlq}"#)]
    #[case(TemplateSyntax::Ruby, r#"\"\\$a\#{b}${c}%é{dlq}"#)]
    #[case(TemplateSyntax::Symfony, r#"\"\\$a#{b}${c}%%é{dlq}"#)]
    #[case(TemplateSyntax::Quarkus, r#""\\\\$a#{b}\\${c}%\u00e9{dlq}"#)]
    #[case(TemplateSyntax::SpringCloudStream, r#""\\$a#{b}\\${c}%\u00e9{dlq}"#)]
    fn queue_name_is_escaped_for_each_syntax(#[case] syntax: TemplateSyntax, #[case] expected: &str) {
        assert_eq!(render("{queue}", syntax, ClientCode::Reject), format!("{expected}\n"));
    }

    #[rstest]
    #[case(TemplateSyntax::Ruby, r#"\"\\$a\#{b}${c}%é{dlq}"#)]
    #[case(TemplateSyntax::Symfony, r#"\"\\\$a#{b}\${c}%é{dlq}"#)]
    #[case(TemplateSyntax::Quarkus, r#"\"\\$a#{b}${c}%é{dlq}"#)]
    #[case(TemplateSyntax::SpringCloudStream, r#"\"\\$a#{b}${c}%é{dlq}"#)]
    fn a_name_in_source_code_is_not_escaped_as_a_setting(
        #[case] syntax: TemplateSyntax,
        #[case] expected: &str,
    ) {
        let code = render("{queue in code} {failure exchange}", syntax, ClientCode::ReportCause);
        assert_eq!(code, format!("{expected} {expected}.dlx.failed\n"));
    }

    #[rstest]
    #[case(ClientCode::ReportCause, "a\n\nc\n")]
    #[case(ClientCode::Reject, "a\nb\n")]
    fn tags_select_the_handling_of_failures(#[case] handling: ClientCode, #[case] expected: &str) {
        assert_eq!(render("a\n[plain] b\n[cause]\n[cause] c", TemplateSyntax::Json, handling), expected);
    }

    #[rstest]
    #[case(TemplateSyntax::Json, r#""x-queue-type": "classic", "x-max-priority": 5"#)]
    #[case(TemplateSyntax::Ruby, r#""x-queue-type" => "classic", "x-max-priority" => 5"#)]
    #[case(TemplateSyntax::Java, r#""x-queue-type", "classic", "x-max-priority", 5"#)]
    #[case(TemplateSyntax::Amqp10Python, ", max_priority=5")]
    #[case(TemplateSyntax::Rust, "AMQPValue::LongInt(5));")]
    #[case(TemplateSyntax::Quarkus, "=classic\nmp.messaging.incoming.requests.queue.x-max-priority=5")]
    #[case(TemplateSyntax::SpringCloudStream, ".consumer.max-priority=5")]
    fn numeric_queue_argument_is_not_quoted(#[case] syntax: TemplateSyntax, #[case] end: &str) {
        let formatted =
            syntax.format_arguments(&[(QUEUE_TYPE, json!("classic")), ("x-max-priority", json!(5))]);
        assert!(formatted.ends_with(end), "{formatted}");
    }
}
