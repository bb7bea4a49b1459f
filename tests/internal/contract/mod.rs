//! The contract of `brokers::interface`, on the in-memory broker, RabbitMQ, Kafka, SQS and NATS.
//!
//! A new broker implements `BrokerFixture`, and gets a module in [`contract!`].

mod content;
#[cfg(feature = "service-tests")]
mod leases;
#[cfg(feature = "service-tests")]
mod logs;
mod moves;
mod progress;
mod reads;
mod records;
mod results;
#[cfg(feature = "service-tests")]
mod streams;

macro_rules! on_queues {
    ($($module:ident::$test:ident,)*) => {
        mod in_memory {
            use crate::internal_tests::harness::MemoryFixture;

            $(
                #[tokio::test(start_paused = true)]
                async fn $test() {
                    Box::pin(super::$module::$test(&MemoryFixture::new())).await;
                }
            )*
        }

        #[cfg(feature = "service-tests")]
        mod on_broker {
            use crate::internal_tests::harness::RabbitMqFixture;
            use crate::internal_tests::rabbitmq::support::Version;

            $(
                #[rstest::rstest]
                #[case::on_4_3(Version::V43)]
                #[case::on_4_0(Version::V40)]
                #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
                async fn $test(#[case] version: Version) {
                    let test = async |fixture: &RabbitMqFixture| Box::pin(super::$module::$test(fixture)).await;
                    RabbitMqFixture::run(version, test).await;
                }
            )*
        }
    };
}

macro_rules! on_logs {
    ($($module:ident::$test:ident,)*) => {
        #[cfg(feature = "service-tests")]
        mod on_kafka {
            use crate::internal_tests::harness::KafkaFixture;

            $(
                #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
                async fn $test() {
                    Box::pin(super::$module::$test(&KafkaFixture::new().await)).await;
                }
            )*
        }
    };
}

macro_rules! on_leases {
    ($($module:ident::$test:ident,)*) => {
        #[cfg(feature = "service-tests")]
        mod on_sqs {
            use crate::internal_tests::harness::SqsFixture;

            $(
                #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
                async fn $test() {
                    let fixture = SqsFixture::new().await;
                    Box::pin(super::$module::$test(&fixture)).await;
                    assert!(!fixture.sqs.occurred_faults().await.is_empty(), "the test has met no fault");
                }
            )*
        }
    };
}

macro_rules! on_streams {
    ($($module:ident::$test:ident,)*) => {
        #[cfg(feature = "service-tests")]
        mod on_nats {
            use crate::internal_tests::harness::NatsFixture;

            $(
                #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
                async fn $test() {
                    Box::pin(super::$module::$test(&NatsFixture::new().await)).await;
                }
            )*
        }
    };
}

macro_rules! contract {
    (
        all { $($all:tt)* }
        queues { $($queues:tt)* }
        logs { $($logs:tt)* }
        leases { $($leases:tt)* }
        streams { $($streams:tt)* }
    ) => {
        on_queues! { $($all)* $($queues)* }
        on_logs! { $($all)* $($logs)* }
        on_leases! { $($all)* $($leases)* }
        on_streams! { $($all)* $($streams)* }
    };
}

contract! {
    all {
        reads::scan_changes_nothing_even_if_it_is_dropped,
        reads::missing_permission_is_named_and_never_gives_an_empty_result,
        reads::discovery_finds_the_dlq_and_its_work_queue,
        moves::only_planned_messages_move_and_only_once,
        moves::replay_that_ends_at_its_limit_keeps_the_order_of_the_rest,
        moves::interleaved_selection_of_many_windows_moves_once_and_keeps_the_order_of_the_rest,
        moves::kill_at_each_step_loses_nothing_and_duplicates_at_most_a_window,
        moves::two_replays_at_once_move_no_message_twice,
        content::replay_that_selects_by_decoded_bodies_publishes_the_original_bytes,
        progress::finished_messages_never_exceed_the_record_of_a_slow_busy_consumer,
        results::consumer_that_fails_everything_stops_the_replay,
        results::every_count_equals_the_ledger_of_the_test,
    }
    // A log has no held messages, locks for readers, length limits or typed headers.
    queues {
        reads::scan_is_partial_while_another_reader_holds_a_message,
        reads::lock_of_a_writer_keeps_readers_out_until_it_is_released,
        moves::target_with_a_length_limit_loses_nothing,
        content::replay_keeps_body_key_and_typed_headers,
        content::restored_export_keeps_body_and_typed_headers,
        results::counters_include_rejected_deliveries_and_counts_include_held_messages,
    }
    logs {
        logs::replay_keeps_keys_nulls_and_repeated_headers,
        logs::restored_export_keeps_keys_nulls_and_repeated_headers,
        logs::record_with_a_named_offset_is_the_only_one_read_and_its_return_is_counted,
        logs::read_ends_when_it_has_found_its_plan,
        logs::counters_follow_the_commits_of_the_consumer_group,
        records::work_topic_keeps_finished_records_at_their_offsets,
    }
    // SQS has no locks, length limits or counters of deliveries.
    leases {
        reads::scan_is_partial_while_another_reader_holds_a_message,
        leases::replay_keeps_body_group_trace_and_typed_attributes,
        leases::restored_export_keeps_body_group_trace_and_typed_attributes,
        leases::counts_include_held_messages_and_need_no_read,
        leases::replay_that_meets_every_fault_moves_each_message_once,
    }
    // A reader of a stream holds no messages and needs no lock. Headers are strings.
    streams {
        streams::replay_keeps_body_subject_and_repeated_headers,
        streams::restored_export_keeps_body_subject_and_repeated_headers,
        streams::counts_include_held_messages_and_uncollected_failures,
    }
}
