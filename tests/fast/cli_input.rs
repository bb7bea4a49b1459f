//! The input that `redrive diff -f` accepts, and the errors that it reports.

#[cfg(feature = "service-tests")]
mod summary;

use std::fs;
use std::path::Path;

use rstest::rstest;

use crate::cli::{plan, redrive, redrive_with};

/// A manifest with this spec.
fn manifest(spec: &str) -> String {
    format!("apiVersion: redrive.dev/v1alpha1\nkind: RetryPipeline\nmetadata: {{name: a}}\nspec:\n{spec}")
}

const BASE: &str = "  broker: {secretRef: {name: s}}\n  source: {queue: {name: q}}\n";

pub(crate) fn with(more: &str) -> String {
    manifest(&format!("{BASE}{more}"))
}

fn errors_of(input: impl AsRef<[u8]>) -> String {
    let ended = plan(input);
    assert_eq!((ended.code, ended.out.as_str()), (1, ""));
    ended.err.replace("error: standard input", "")
}

#[test]
fn a_manifest_without_a_namespace_takes_that_of_the_context_or_of_the_flag() {
    let kubeconfig =
        Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("kubeconfig-{}", std::process::id()));
    let contexts = "contexts: [{name: dev, context: {cluster: dev, user: me, namespace: shop}}]";
    fs::write(&kubeconfig, format!("apiVersion: v1\nkind: Config\ncurrent-context: dev\n{contexts}\n"))
        .unwrap();
    let variables = [("KUBECONFIG", kubeconfig.to_str().unwrap())];
    let plan = |arguments: &[&str], input: &str| {
        redrive_with(&[&["diff", "-f", "-"], arguments].concat(), input.as_bytes(), &variables)
    };
    let manifest = with("");
    assert!(plan(&[], &manifest).out.contains("shop/a"));
    assert!(plan(&["-n", "team"], &manifest).out.contains("team/a"));
    let elsewhere = manifest.replace("metadata: {", "metadata: {namespace: other, ");
    assert!(plan(&[], &elsewhere).out.contains("other/a"));
    let refused = plan(&["-n", "team"], &elsewhere);
    assert!(refused.err.contains("is other, but --namespace is team"), "{}", refused.err);
    fs::remove_file(kubeconfig).unwrap();
}

#[test]
fn binary_input_is_refused() {
    for bytes in [&b"\xff\xfe\x00"[..], b"a: \xc3\x28", b"\xfe\xff\xd8\x00", b"a: \0"] {
        assert_eq!(
            errors_of(bytes),
            ": is not UTF-8 text: save it as UTF-8, or as UTF-16 with a byte order mark\n"
        );
    }
}

#[test]
fn merge_keys_byte_order_marks_and_lists_are_read_as_by_kubectl() {
    let planned = |input: &[u8]| {
        let ended = plan(input);
        assert_eq!((ended.code, ended.err.as_str()), (0, ""));
        ended.out
    };
    let manifest = with("  <<: {vhost: /x}\n  adopt: yes\n");
    let expected = planned(manifest.as_bytes());
    assert!(expected.starts_with("default/a (standard input, document 1)"), "{expected}");
    let little_endian: Vec<u8> =
        format!("\u{feff}{manifest}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert_eq!(planned(&little_endian), expected);
    assert_eq!(planned(format!("\u{feff}{manifest}").as_bytes()), expected);
    let item = manifest.replace('\n', "\n    ");
    let list = format!("apiVersion: v1\nkind: List\nitems:\n  - {}\n", item.trim_end());
    assert_eq!(planned(list.as_bytes()), expected);
    let wrong = list.replace("adopt: yes", "adapt: yes");
    assert_eq!(
        errors_of(wrong),
        ", document 1, line 11: spec.adapt: is not a known field: did you mean adopt?\n"
    );
}

#[test]
fn empty_file_is_reported_as_containing_no_pipeline() {
    for input in ["", "\n", "---\n---\n", "# a comment\n"] {
        assert_eq!(errors_of(input), "error: no file contains a RetryPipeline\n", "{input:?}");
    }
}

#[test]
fn directory_argument_reads_only_its_own_manifest_files() {
    let folder = std::env::temp_dir().join(format!("redrive-plan-{}", std::process::id()));
    fs::create_dir_all(folder.join("below")).unwrap();
    let pipeline = |name: &str| with("").replace("{name: a}", &format!("{{name: {name}}}"));
    for (file, name) in [("a.yaml", "a"), ("b.YML", "b"), ("notes.txt", "c"), ("below/d.yaml", "d")] {
        fs::write(folder.join(file), pipeline(name)).unwrap();
    }
    let ended = redrive(&["diff", "-o", "json", "-f", folder.to_str().unwrap()]);
    fs::remove_dir_all(&folder).unwrap();
    let report: serde_json::Value = serde_json::from_str(&ended.out).unwrap();
    let names = report["pipelines"].as_array().unwrap().iter().map(|one| one["name"].as_str().unwrap());
    assert_eq!(names.collect::<Vec<_>>(), ["a", "b"], "{report}");
}

#[test]
fn missing_file_and_directory_without_manifests_are_reported() {
    let ended = redrive(&["diff", "-f", "nowhere.yaml", "-f", "src"]);
    let errors = "error: nowhere.yaml: does not exist\nerror: src: contains no file that ends with .yaml, .yml or .json\n";
    assert_eq!(ended.err, errors);
}

#[rstest]
#[case::duplicate_key(&with("  vhost: /a\n  vhost: /b\n"), ", document 1, line 8: duplicate mapping key `vhost` is not allowed here\n")]
#[case::nested_duplicate(&manifest("  broker: {secretRef: {name: s}}\n  source:\n    queue:\n      name: q\n      name: r\n"), ", document 1, line 9: duplicate mapping key `name` is not allowed here\n")]
#[case::tab(
    "kind: RetryPipeline\n\tmetadata: {}\n",
    ", document 1, line 1: while scanning a plain scalar, found a tab\n"
)]
#[case::unclosed("kind: RetryPipeline\nmetadata: {name: a\n", ", document 1, line 2: unclosed bracket '{'\n")]
#[case::list("- a\n- b\n", ", document 1, line 1: is not a resource: a resource is a map\n")]
#[case::plain_text("hello\n", ", document 1, line 1: is not a resource: a resource is a map\n")]
#[case::no_kind("apiVersion: redrive.dev/v1alpha1\n", ", document 1: kind: is missing\n")]
#[case::number_key(&with("  1: 2\n"), ", document 1, line 7: spec.1: is not a known field: the fields are adopt, broker, consumerSelector, deadLetter, deleteAdopted, deletionPolicy, driftPolicy, frameworkHeaders, mergePolicy, messageKey, owner, recentErrors, recovery, replayPolicy, retry, settings, source, suspend, vhost\n")]
fn unparsable_input_is_reported_with_its_location(#[case] input: &str, #[case] wanted: &str) {
    assert_eq!(errors_of(input), wanted);
}

#[rstest]
#[case::no_version(
    "kind: RetryPipeline\nmetadata: {name: a}\nspec: {}\n",
    ", document 1: apiVersion: is missing: write redrive.dev/v1alpha1\n, document 1, line 3: spec.broker: is missing\n, document 1, line 3: spec.source: is missing\n"
)]
#[case::other_version(&with("").replace("v1alpha1", "v1"), ", document 1, line 1: apiVersion: redrive.dev/v1 is not known: write redrive.dev/v1alpha1\n")]
#[case::no_spec(
    "apiVersion: redrive.dev/v1alpha1\nkind: RetryPipeline\nmetadata: {name: a}\n",
    ", document 1: spec: is missing\n"
)]
#[case::no_name(&with("").replace("name: a}", "namespace: b}"), ", document 1, line 3: metadata.name: is missing\n")]
#[case::bad_name(&with("").replace("name: a}", "name: A_b}"), ", document 1, line 3: metadata.name: is not a valid resource name: use a-z, 0-9, '-' and '.', with a letter or digit at both ends\n")]
#[case::number_name(&with("").replace("name: a}", "name: 7}"), ", document 1, line 3: metadata.name: is not a string: put it in quotes\n")]
#[case::unknown_at_the_top(&format!("{}extra: 1\n", with("")), ", document 1, line 7: extra: is not a field of a RetryPipeline\n")]
#[case::unknown_field(&with("  retry:\n    mode: Broker\n    delay: [5s]\n"), ", document 1, line 9: spec.retry.delay: is not a known field: did you mean delays?\n")]
#[case::wrong_type(&with("  adopt: maybe\n"), ", document 1, line 7: spec.adopt: is the text \"maybe\" instead of true or false\n")]
#[case::wrong_choice(&with("  retry: {mode: broker}\n"), ", document 1, line 7: spec.retry.mode: \"broker\" is none of Broker, Application, Native, None\n")]
#[case::bad_duration(&with("  retry:\n    delays:\n      - 5s\n      - 2 weeks\n"), ", document 1, line 10: spec.retry.delays[1]: \"2 weeks\" is not a duration: write whole numbers with d, h, m, s or ms, such as 5s, 1h30m or 14d\n")]
#[case::number_for_duration(&with("  retry: {delays: [5]}\n"), ", document 1, line 7: spec.retry.delays[0]: is the number 5 instead of text\n")]
#[case::huge_delay(&with("  retry: {delays: [5s, 3651d]}\n"), ", document 1, line 7: spec.retry.delays[1]: expands to 315446400000 ms: the broker takes at most 315360000000 ms, so write at most 3650d, jitter included\n")]
#[case::many_delays(&with(&format!("  retry: {{delays: [{}]}}\n", ["1s"; 33].join(", "))), ", document 1, line 7: spec.retry.delays: has 33 entries: at most 32 are allowed\n")]
#[case::both_delays(&with("  retry: {delays: [5s], backoff: {initial: 1s, factor: 2, steps: 2}}\n"), ", document 1, line 7: spec.retry: delays and backoff are mutually exclusive: keep one\n")]
#[case::two_brokers(&manifest("  broker: {secretRef: {name: s}, clusterRef: {name: c}}\n  source: {queue: {name: q}}\n"), ", document 1, line 5: spec.broker: set exactly one of clusterRef, kafka, nats, secretRef, sqs\n")]
#[case::no_queue(&manifest("  broker: {secretRef: {name: s}}\n  source: {}\n"), ", document 1, line 6: spec.source.queue: is missing\n")]
#[case::reserved_name(&manifest("  broker: {secretRef: {name: s}}\n  source: {queue: {name: amq.q}}\n"), ", document 1, line 6: spec.source.queue.name: the queue name \"amq.q\" begins with \"amq.\", which is reserved: use another name\n, document 1, line 4: spec.deadLetter.name: the queue name \"amq.q.dlq\" begins with \"amq.\", which is reserved: use another name\n, document 1, line 4: spec.replayPolicy.keepOriginals: the queue name \"amq.q.redrive.originals\" begins with \"amq.\", which is reserved: use another name\n, document 1, line 4: spec.retry.naming.template: the queue name \"amq.q.retry.0\" begins with \"amq.\", which is reserved: use another name\n")]
#[case::native_without_numbers(
    &with("  retry: {mode: Native}\n"),
    ", document 1, line 7: spec.retry.native: mode Native needs native with min, max and attempts, and no other mode takes it\n"
)]
#[case::template(&with("  retry: {naming: {template: \"{queue}.{tier}\"}}\n"), ", document 1, line 7: spec.retry.naming.template: only {queue}, {attempt} and {delay} may appear in braces here\n")]
#[case::everything_at_once(
    &manifest("  broker: {secretRef: {name: s}}\n  source:\n    queue: {name: q, type: classic, groupSize: 3}\n    deliveryLimit: 0\n  retry: {delays: []}\n  colour: red\n"),
    concat!(
        ", document 1, line 10: spec.colour: is not a known field: the fields are adopt, broker, consumerSelector, deadLetter, deleteAdopted, deletionPolicy, driftPolicy, frameworkHeaders, mergePolicy, messageKey, owner, recentErrors, recovery, replayPolicy, retry, settings, source, suspend, vhost\n",
        ", document 1, line 8: spec.source.deliveryLimit: 0 is too small: write 1 or more\n",
        ", document 1, line 7: spec.source.queue.groupSize: classic queues have no replicas: leave it out, or make the queue quorum\n",
        ", document 1, line 9: spec.retry.delays: has no step: give at least one delay, or use mode None\n",
    )
)]
fn invalid_manifest_is_reported_with_line_and_field(#[case] input: &str, #[case] wanted: &str) {
    assert_eq!(errors_of(input), wanted);
}

#[test]
fn a_name_that_grows_too_long_is_refused() {
    let queue = "q".repeat(250);
    let errors = errors_of(manifest(&format!(
        "  broker: {{secretRef: {{name: s}}}}\n  source: {{queue: {{name: {queue}}}}}\n"
    )));
    assert!(errors.contains(".retry.0\" has 258 bytes: at most 255 are allowed"), "{errors}");
}

#[test]
fn error_in_the_second_document_names_the_document_and_file_line() {
    let good = with("");
    let ended = plan(format!("{good}---\n{}", with("  colour: red\n").replace("name: a}", "name: b}")));
    assert_eq!(ended.code, 1);
    assert!(
        ended
            .err
            .starts_with("error: standard input, document 2, line 14: spec.colour: is not a known field"),
        "{}",
        ended.err
    );
    assert!(
        ended.out.starts_with("default/a (standard input, document 1)"),
        "the good one is planned all the same"
    );
}

#[test]
fn duplicate_pipeline_name_is_an_error() {
    let ended = plan(format!("{}---\n{}", with(""), with("")));
    assert_eq!(ended.code, 1);
    assert_eq!(
        ended.err,
        "error: standard input, document 2: default/a is already defined in standard input, document 1: keep one\n"
    );
}

#[test]
fn subdirectories_are_read_on_request() {
    let folder = format!("{}/recursive-{}", env!("CARGO_TARGET_TMPDIR"), std::process::id());
    fs::create_dir_all(format!("{folder}/shop")).unwrap();
    fs::write(format!("{folder}/shop/a.yaml"), with("")).unwrap();
    assert!(redrive_with(&["diff", "-f", &folder], b"", &[]).err.contains("contains no file"));
    assert!(redrive_with(&["diff", "-R", "--filename", &folder], b"", &[]).out.contains("default/a"));
    fs::remove_dir_all(folder).unwrap();
}

#[test]
fn each_of_two_thousand_errors_has_its_line() {
    let ticks = || procfs::process::Process::myself().unwrap().stat().unwrap().cutime;
    let start = ticks();
    errors_of(with("  retri: {}\n---\n").repeat(200));
    let after_a_tenth = ticks();
    let errors = errors_of(with("  retri: {}\n---\n").repeat(2_000));
    // Compares CPU time. A search from the start of the file for each error would take a hundred times as long.
    assert!(ticks() - after_a_tenth < 40 * (after_a_tenth - start).max(1));
    let last = errors.lines().rfind(|line| line.contains("retri")).unwrap();
    assert!(last.contains("15999"), "{last}");
}

#[rstest]
#[case("singleActiveConsumer: true", "Later messages overtake")]
#[case("messageTTL: 1h", "newer ones expire only after these are consumed")]
fn plan_warns_about_the_limitations_of_queue_settings(#[case] setting: &str, #[case] note: &str) {
    let ended =
        plan(with("  retry: {delays: [5s]}\n").replace("{name: q}", &format!("{{name: q, {setting}}}")));
    assert!(
        ended.out.split_whitespace().collect::<Vec<_>>().join(" ").contains(note),
        "{}{}",
        ended.out,
        ended.err
    );
}

#[rstest]
#[case("redrive.dev", "redrive.io", "apiVersion: \"redrive.io/v1alpha1\" is not known: write redrive.dev/")]
#[case("redrive.dev", "rabbitmq.com", "write redrive.dev/v1alpha1")]
#[case("redrive.dev/", "", "write redrive.dev/v1alpha1")]
#[case(
    "RetryPipeline",
    "Retrypipeline",
    "line 9: kind: \"Retrypipeline\" is not known: write RetryPipeline\n"
)]
#[case("RetryPipeline", "Pipeline", "write RetryPipeline or DlqReplay")]
#[case("  source", "\u{a0} source", "line 13: column 1 has a non-breaking")]
#[case("kind: ", "kind:\u{a0}", "line 9: column 6 has a non-breaking")]
fn typo_in_the_second_document_fails_the_plan(#[case] right: &str, #[case] typo: &str, #[case] error: &str) {
    let ended = plan(format!("{}---\n{}", with(""), with("").replace(right, typo)));
    assert!(ended.code == 1 && ended.err.contains(error), "{}", ended.err);
}

#[test]
fn kind_of_another_project_with_a_non_breaking_space_is_skipped() {
    let ended = plan(with("---\napiVersion: example.com/v1\nkind: RetryPipeline\ntext: \u{a0}a\n"));
    assert_eq!((ended.code, ended.err.as_str()), (0, ""));
}

#[rstest]
#[case("-f examples/orders.yaml", 0, "orders.queue.dlx.failed")]
#[case("-f -", 1, "several pipelines: name one of a, b")]
#[case("--work-queue emails --dlq emails.dead", 0, r#"basic_publish("", "emails.dead""#)]
#[case("--work-queue a --dlq a", 1, "--dlq is the work queue")]
#[case("--work-queue a\nb --dlq c", 1, "--work-queue")]
#[case("-o text", 1, "name a pipeline, or")]
#[case("--dlq a", 1, "--work-queue")]
#[case("orders --work-queue a", 1, "cannot be used with")]
fn client_needs_no_pipeline_name(#[case] flags: &str, #[case] code: i32, #[case] expected: &str) {
    let arguments = Vec::from_iter(["client", "--for", "pika"].into_iter().chain(flags.split(' ')));
    let input = with("---\n") + &with("").replace("name: a", "name: b");
    let ended = redrive_with(&arguments, input.as_bytes(), &[]);
    let text = ended.out + &ended.err;
    assert!(ended.code == code && text.contains(expected), "{text}");
}
