# shellcheck shell=bash
# An imitation of Amazon SQS: ElasticMQ from Maven Central, behind hack/sqs_proxy. Both lose their data when they stop.

readonly ELASTICMQ_VERSION=1.7.1

sqs_url() {
    echo "http://127.0.0.1:$SQS_PORT"
}

elasticmq_launch() {
    local java jars
    java=$("$HACK/tools" java)
    jars=$("$HACK/lib/jars" "elasticmq-$ELASTICMQ_VERSION" "org.elasticmq:elasticmq-server_2.13:$ELASTICMQ_VERSION")
    # By default it binds all addresses, opens a second port, and closes the proxy's idle connections.
    daemon_start elasticmq "$java" -Xmx1g -XX:+UseSerialGC "-XX:TieredStopAtLevel=${REDRIVE_DEV_JIT_LEVEL:-1}" \
        -Drest-sqs.bind-hostname=127.0.0.1 "-Drest-sqs.bind-port=$ELASTICMQ_PORT" -Drest-stats.enabled=false \
        -Dnode-address.host=127.0.0.1 "-Dnode-address.port=$ELASTICMQ_PORT" -Daws.region=eu-west-1 \
        -Dpekko.http.server.idle-timeout=infinite -cp "$jars/*" org.elasticmq.server.Main
}

elasticmq_is_ready() {
    curl -fsS -m 30 --noproxy '*' "http://127.0.0.1:$ELASTICMQ_PORT/?Action=ListQueues"
}

sqs_start() {
    if ! daemon_runs elasticmq; then
        # It would remember queues that are gone.
        daemon_stop sqs-proxy
        elasticmq_launch
    fi
    daemon_runs sqs-proxy ||
        daemon_start sqs-proxy env "PYTHONPATH=$HACK" python3 -B -m sqs_proxy "$SQS_PORT" "$ELASTICMQ_PORT"
    daemon_ready elasticmq 300 elasticmq_is_ready
    daemon_ready sqs-proxy 60 port_open 127.0.0.1 "$SQS_PORT"
}

sqs_up() {
    step "ElasticMQ $ELASTICMQ_VERSION and its proxy are ready" sqs_start
}

sqs_down() {
    daemon_stop sqs-proxy
    daemon_stop elasticmq
}

sqs_status() {
    daemon_runs elasticmq || daemon_runs sqs-proxy || return 0
    status_line elasticmq "$ELASTICMQ_VERSION" "127.0.0.1:$ELASTICMQ_PORT" elasticmq elasticmq_is_ready
    status_line sqs-proxy "" "127.0.0.1:$SQS_PORT" sqs-proxy port_open 127.0.0.1 "$SQS_PORT"
}

sqs_env() {
    export_line REDRIVE_SQS "$(sqs_url)"
    export_line REDRIVE_ELASTICMQ "http://127.0.0.1:$ELASTICMQ_PORT"
    "$HACK/lib/aws-env" "$(sqs_url)"
}
