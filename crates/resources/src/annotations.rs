//! Annotations and finalizers of Redrive. `docs/reference/annotations-and-headers.md` is generated from these comments.

/// On a RetryPipeline: the hash of the pending change list that may recreate the work queue or the dead-letter queue.
pub const ALLOW_RECREATE: &str = "redrive.dev/allow-recreate";
/// On a RetryPipeline under deletion: `"true"` removes the finalizer even if the broker can't be cleaned up
/// or queues still contain messages. The queues stay on the broker.
pub const RELEASE: &str = "redrive.dev/release";
/// On a RetryPipeline: the `internal_cluster_id`, Kafka's cluster id or AWS's `ACCOUNT/REGION` of the broker that
/// replaces the former one.
pub const ACCEPT_BROKER: &str = "redrive.dev/accept-broker";
/// On a RetryPipeline: the JSON Pointer of the event in a wrapper whose error `frameworkHeaders` names.
pub const PAYLOAD: &str = "redrive.dev/payload";
/// On a RetryPipeline: `CLUSTER/NAMESPACE/NAME` of the pipeline whose objects it takes over, once.
pub const TAKE_OVER: &str = "redrive.dev/take-over";
/// On a RetryPipeline: a new value makes the operator compare it with its broker immediately.
pub const REQUESTED_AT: &str = "redrive.dev/requested-at";
/// On a RabbitmqCluster: which namespaces may use which vhosts and name prefixes. On a connection Secret for
/// Kafka, SQS or NATS: which namespaces may use which topics, queues or consumers.
pub const GRANTS: &str = "redrive.dev/grants";
/// On a RabbitmqCluster: the topology operator's list of namespaces that may refer to it.
pub const TOPOLOGY_ALLOWED_NAMESPACES: &str = "rabbitmq.com/topology-allowed-namespaces";
/// On a RabbitmqCluster: the address of its management API, if it is not that of its Service. The topology
/// operator uses it too.
pub const OPERATOR_CONNECTION_URI: &str = "rabbitmq.com/operator-connection-uri";
/// On a RabbitmqCluster: its AMQP address, if it is not that of its Service.
pub const AMQP_URI: &str = "redrive.dev/amqp-uri";
/// On a Secret: `"true"` lets the connection Secrets of its namespace name it in their key `credentialsSecret`.
pub const BROKER_CREDENTIALS: &str = "redrive.dev/broker-credentials";
/// On a namespace: the weakest `replayPolicy` that its pipelines may have.
pub const REPLAY_FLOOR: &str = "redrive.dev/replay-floor";
/// On a DlqReplay that may have moved messages: its UID, and a hash of its name and spec. It is kept by
/// backups, so that a restored copy doesn't run again.
pub const HAS_RUN: &str = "redrive.dev/has-run";
/// On a DlqReplay: its UID and the generation of its spec that a user has made, and that user: `UID/3 alice`.
pub const CHANGED_BY: &str = "redrive.dev/changed-by";
/// On a DlqReplay that its replay guard has paused: a new value sends the test messages immediately.
pub const TEST_NOW: &str = "redrive.dev/test-now";
/// A label of an automatic DlqReplay: the name of its pipeline.
pub const RECOVERY_OF: &str = "redrive.dev/recovery-of";
/// A label of the DlqReplays that one `redrive replay --selector` or `--all` has created.
pub const BATCH: &str = "redrive.dev/batch";
/// A label of an AuditRecordSet: the name of its pipeline.
pub const RECORDS_OF_PIPELINE: &str = "redrive.dev/pipeline";
/// A label of an AuditRecordSet: the name of its replay.
pub const RECORDS_OF_REPLAY: &str = "redrive.dev/replay-name";
/// On an AuditRecordSet: the size of its records, by which the operator limits their total.
pub const RECORDS_BYTES: &str = "redrive.dev/bytes";
/// A finalizer of a RetryPipeline: the operator first applies the deletion policy on the broker.
pub const CLEANUP_FINALIZER: &str = "redrive.dev/cleanup";
/// A finalizer of a DlqReplay: the operator first stops its worker.
pub const REPLAY_FINALIZER: &str = "redrive.dev/replay";
