//! The order of the commands in the help, with the examples and the everyday flags of each.

/// The commands for one task.
pub(super) struct CommandGroup {
    pub(super) heading: &'static str,
    pub(super) commands: &'static [CommandHelp],
}

pub(super) struct CommandHelp {
    pub(super) name: &'static str,
    pub(super) examples: [&'static str; 3],
    /// The flags that `--help` lists, separated by spaces.
    pub(super) flags: &'static str,
}

pub(super) const FIRST_EXAMPLES: [&str; 3] = [
    "redrive status --broker http://USER@localhost:15672",
    "redrive inspect --broker http://USER@localhost:15672 --queue orders.dead",
    "redrive replay --broker http://USER@localhost:15672 --queue orders.dead",
];

pub(super) const GROUPS: [CommandGroup; 4] = [
    CommandGroup { heading: "Handle dead letters", commands: DEAD_LETTERS },
    CommandGroup { heading: "Control replays in a cluster", commands: REPLAYS },
    CommandGroup { heading: "Set up pipelines", commands: PIPELINES },
    CommandGroup { heading: "Install", commands: INSTALLATION },
];

const DEAD_LETTERS: &[CommandHelp] = &[
    CommandHelp {
        name: "status",
        examples: [
            "redrive status --broker http://USER@localhost:15672",
            "redrive status --broker sqs://eu-west-1",
            "redrive status -n shop --watch",
        ],
        flags: "watch vhost all output broker namespace context",
    },
    CommandHelp {
        name: "inspect",
        examples: [
            "redrive inspect --broker http://USER@localhost:15672 --queue orders.dead",
            "redrive inspect --broker kafka://localhost:9092 --queue orders-dlt",
            "redrive inspect orders --search 4711",
        ],
        flags: "cause search details show-bodies from output queue vhost broker namespace",
    },
    CommandHelp {
        name: "replay",
        examples: [
            "redrive replay --broker http://USER@localhost:15672 --queue orders.dead",
            "redrive replay orders --dry-run",
            "redrive replay orders --cause kcrcrnbcxg -j \"fixed in 2.4.1\"",
        ],
        flags: "justification dry-run watch yes cause search limit to rate queue vhost broker namespace",
    },
    CommandHelp {
        name: "discard",
        examples: [
            "redrive discard --broker http://USER@localhost:15672 --queue orders.dead",
            "redrive discard orders --search 4711 --dry-run",
            "redrive discard orders --cause kcrcrnbcxg -j \"orders of a load test\"",
        ],
        flags: "justification dry-run watch yes cause search limit queue vhost broker namespace",
    },
    CommandHelp {
        name: "undo",
        examples: [
            "redrive undo currency-fix",
            "redrive undo currency-fix --search 4711 -j \"a real order\"",
            "redrive undo currency-fix --broker http://USER@localhost:15672",
        ],
        flags: "justification dry-run watch yes cause search limit broker namespace",
    },
    CommandHelp {
        name: "console",
        examples: [
            "redrive console",
            "redrive console --broker http://USER@localhost:15672 --allow-writes",
            "redrive console --broker nats://localhost:4222",
        ],
        flags: "port allow-writes broker namespace context",
    },
    CommandHelp {
        name: "export",
        examples: [
            "redrive export orders > orders.jsonl",
            "redrive export orders --older-than 6d > old.jsonl",
            "redrive export --broker sqs://eu-west-1 --queue orders-dlq > orders.jsonl",
        ],
        flags: "cause search header older-than limit from queue vhost broker namespace",
    },
    CommandHelp {
        name: "restore",
        examples: [
            "redrive restore orders.jsonl orders",
            "redrive restore orders.jsonl orders --to parking-lot",
            "redrive restore orders.jsonl --broker sqs://eu-west-1 --queue orders-dlq",
        ],
        flags: "to fingerprint queue vhost broker namespace",
    },
];

const REPLAYS: &[CommandHelp] = &[
    CommandHelp {
        name: "approve",
        examples: [
            "redrive approve currency-fix",
            "redrive approve currency-fix -n shop --watch",
            "redrive approve currency-fix --limit 10 --comment \"a small batch first\"",
        ],
        flags: "limit comment yes watch namespace context",
    },
    CommandHelp {
        name: "reject",
        examples: [
            "redrive reject load-test --reason \"these are real orders\"",
            "redrive reject orders -n shop --reason \"wait for release 4.2\"",
            "redrive reject load-test --context production --reason \"wrong cluster\"",
        ],
        flags: "reason namespace context",
    },
    CommandHelp {
        name: "suspend",
        examples: [
            "redrive suspend currency-fix",
            "redrive suspend orders -n shop",
            "redrive suspend currency-fix --context production",
        ],
        flags: "namespace context",
    },
    CommandHelp {
        name: "resume",
        examples: [
            "redrive resume currency-fix",
            "redrive resume orders -n shop",
            "redrive resume currency-fix --context production",
        ],
        flags: "namespace context",
    },
    CommandHelp {
        name: "cancel",
        examples: [
            "redrive cancel currency-fix",
            "redrive cancel orders -n shop",
            "redrive cancel currency-fix --context production",
        ],
        flags: "namespace context",
    },
    CommandHelp {
        name: "audit",
        examples: [
            "redrive audit -n shop",
            "redrive audit currency-fix -n shop",
            "redrive audit currency-fix --broker http://USER@HOST:15672 --audit-vhost audit",
        ],
        flags: "audit-vhost output broker namespace context",
    },
];

const PIPELINES: &[CommandHelp] = &[
    CommandHelp {
        name: "import",
        examples: [
            "redrive import --broker http://USER@HOST:15672 --vhost shop > pipelines.yaml",
            "redrive import --broker http://USER@HOST:15672 --vhost / --queue 'orders.*'",
            "redrive import -f definitions.json --vhost shop --dir pipelines/",
        ],
        flags: "vhost file queue dlq external secret dir broker namespace",
    },
    CommandHelp {
        name: "diff",
        examples: [
            "redrive diff -f orders.yaml",
            "redrive diff -f orders.yaml --broker http://USER@HOST:15672",
            "redrive diff -f orders.yaml --capacity --rate 50/s --message-size 4KiB",
        ],
        flags: "file recursive rabbitmq capacity details output broker namespace",
    },
    CommandHelp {
        name: "client",
        examples: [
            "redrive client orders --for celery",
            "redrive client -f orders.yaml --for spring-boot",
            "redrive client --work-queue emails --dlq emails.dead --for pika",
        ],
        flags: "for without-cause file dlq work-queue namespace",
    },
    CommandHelp {
        name: "check",
        examples: [
            "redrive check",
            "redrive check orders -n shop",
            "redrive check --broker nats://localhost:4222 --queue ORDERS/billing",
        ],
        flags: "queue output broker namespace context",
    },
    CommandHelp {
        name: "reconcile",
        examples: [
            "redrive reconcile orders",
            "redrive reconcile orders -n shop",
            "redrive reconcile orders --context production",
        ],
        flags: "namespace context",
    },
    CommandHelp {
        name: "apply",
        examples: [
            "redrive apply -f orders.yaml --broker http://USER@localhost:15672",
            "redrive apply -f pipelines/ -R --broker http://USER@localhost:15672",
            "redrive apply -f billing.yaml --broker nats://localhost:4222",
        ],
        flags: "file recursive broker namespace",
    },
    CommandHelp {
        name: "delete",
        examples: [
            "redrive delete -f orders.yaml --broker http://USER@localhost:15672",
            "redrive delete -f orders.yaml --broker http://USER@HOST:15672 --with-messages",
            "redrive delete -f billing.yaml --broker nats://localhost:4222",
        ],
        flags: "file recursive with-messages broker namespace",
    },
];

const INSTALLATION: &[CommandHelp] = &[
    CommandHelp {
        name: "crds",
        examples: [
            "redrive crds",
            "redrive crds | kubectl apply --server-side -f -",
            "redrive crds --dir crds/",
        ],
        flags: "dir",
    },
    CommandHelp {
        name: "controller",
        examples: [
            "redrive controller",
            "redrive controller -n shop --log redrive=debug",
            "redrive controller --context development --allow-local-brokers",
        ],
        flags: "watch-namespace allow-local-brokers poll-interval replay-runner log context",
    },
    CommandHelp {
        name: "completion",
        examples: [
            "source <(redrive completion bash)",
            "source <(redrive completion zsh)",
            "redrive completion fish | source",
        ],
        flags: "",
    },
    CommandHelp {
        name: "version",
        examples: ["redrive version", "redrive version --context production", "redrive version -o json"],
        flags: "output context",
    },
];
