//! Why `redrive replay` starts no replay.

use redrive_dead_letter::broker_rules::TargetNameError;
use redrive_dead_letter::message::broker::BrokerKind;
use redrive_resources::ReplayOperation;

use crate::actions::input_file::InputFileError;
use crate::cli::flags::queue_access::ExplainedScanError;
use crate::cli::render::escape::lines;

/// Why the flags describe no valid replay.
#[derive(Debug, thiserror::Error)]
pub(in crate::cli) enum ReplayFlagError {
    #[error(
        "redrive {0} has a fixed source or target: leave out the flags that choose one, or use redrive replay"
    )]
    FixedTarget(&'static str),
    #[error(
        "an undo from an archive takes only selectors, --justification, --accept-loss, --dry-run and --yes: leave out the other flags"
    )]
    UndoFromArchive,
    #[error(
        "--justification: give the reason for the replay in 5 characters or more, such as a ticket or the \
         deployed fix"
    )]
    ShortJustification,
    #[error("--from: a replay reads from dead-letter, quarantine:CATEGORY, parking-lot or queue:NAME")]
    InvalidSource,
    #[error(
        "--to: a replay moves to work-queue, origin, quarantine:CATEGORY, parking-lot, queue:NAME, exchange:NAME \
         or discard"
    )]
    InvalidTarget,
    #[error("--to: {0}")]
    TargetName(#[source] TargetNameError),
    #[error("--to: a pipeline has its own account and region: write queue:NAME or function:NAME")]
    AddressWithPipeline,
    #[error("--to: {0} has no functions, URLs or ARNs: write queue:NAME")]
    ResourceWithoutSupport(&'static str),
    #[error(
        "--to: on {0}, a message can move only to the consumer in which it has failed: leave out --to, or write --to discard"
    )]
    TargetNotConsumer(&'static str),
    #[error("--to-key needs --to exchange:NAME")]
    KeyWithoutExchange,
    #[error("--adaptive needs a target with consumers: leave it out to set aside or discard")]
    AdaptiveWithoutConsumers,
    #[error("--patch-file: the input {0}")]
    PatchFile(#[source] InputFileError),
    /// The escaped problems of the edit.
    #[error("{0}")]
    InvalidEdit(String),
    #[error("--to: {0}")]
    UneditableTarget(&'static str),
    #[error(
        "--search selects messages for one new replay: name a pipeline, without --all, --selector and --follow"
    )]
    SearchWithoutPipeline,
    #[error("--follow changes no replay: leave out the flags that describe a new one")]
    FollowWithSettings,
    #[error("--all-namespaces and --namespace are mutually exclusive: keep one")]
    NamespaceWithAllNamespaces,
    #[error("--queue is missing: `redrive status --broker URI` lists the dead-letter queues")]
    MissingQueue,
    #[error("--to: without a pipeline, write work-queue, origin, queue:NAME or discard")]
    TargetNeedsPipeline,
    #[error("{0} cannot be used with --queue on this broker: it needs a pipeline")]
    FlagNeedsPipeline(&'static str),
    #[error("--discard-retries needs --to discard")]
    RetriesWithoutDiscard,
    #[error(
        "--to discard reaches no consumer: leave out --without-consumers, --wait-for-returns and the other flags \
         that --help-all lists under Replay guard"
    )]
    GuardWithDiscard,
}

/// Why a valid replay has not started.
#[derive(Debug, thiserror::Error)]
pub(in crate::cli) enum ReplayStartError {
    #[error("{}", lines(&.0.to_string()))]
    Scan(#[source] ExplainedScanError),
    #[error("interrupted before the start")]
    Interrupted,
    #[error("not confirmed; {}", super::text::nothing_done(*.0, .1.capabilities().words))]
    NotConfirmed(ReplayOperation, BrokerKind),
}
