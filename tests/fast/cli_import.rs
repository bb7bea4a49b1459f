//! The files that `redrive import -f` refuses.

use rstest::rstest;

use crate::cli::redrive_with;

const TWO_VHOSTS: &str = r#"{"queues": [{"name": "q", "vhost": "a"}, {"name": "q", "vhost": "b"}]}"#;

#[rstest]
#[case::several_vhosts(TWO_VHOSTS, &[], 1, r#"set --vhost to one of "a", "b""#)]
#[case::other_vhost(TWO_VHOSTS, &["--vhost", "c"], 1, r#"no queues in the vhost "c""#)]
#[case::unnamed_vhost(r#"{"queues": [{"name": "q"}]}"#, &[], 1, "add --vhost")]
#[case::manifest(r#"{"kind": "RetryPipeline"}"#, &[], 1, "is not a definitions export")]
#[case::internal_exchanges(
    include_str!("../released/f263f3a/rabbitmq-43/definitions.json"), &["--queue", "external.queue"], 2,
    "the file lacks its internal exchanges"
)]
fn unusable_file_gives_a_reason_and_no_manifest(
    #[case] file: &str,
    #[case] flags: &[&str],
    #[case] code: i32,
    #[case] reason: &str,
) {
    let arguments = [&["import", "-f", "-", "-n", "shop"], flags].concat();
    let ended = redrive_with(&arguments, file.as_bytes(), &[]);
    assert!(
        ended.code == code && ended.out.is_empty() && ended.err.contains(reason),
        "{}{}",
        ended.out,
        ended.err
    );
}
