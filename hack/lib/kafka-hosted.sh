# shellcheck shell=bash
# The node `kafka-hosted`: Kafka with the restrictions of hosted services, from hack/kafka_hosted. It loses its data
# when it stops.

readonly MSK_IAM_VERSION=2.4.0

kafka_hosted_classpath() {
    local kafka aws
    kafka=$(kafka_jars "$KAFKA_NEWEST") || return 1
    aws=$("$HACK/lib/jars" "msk-iam-$MSK_IAM_VERSION" "software.amazon.msk:aws-msk-iam-auth:$MSK_IAM_VERSION") || return 1
    echo "$kafka/*:$aws/*:$STATE/kafka-hosted/classes"
}

kafka_hosted_certificate() {
    local PKI_DIRECTORY
    PKI_DIRECTORY=$(kafka_pki)
    kafka_certificates
    cp "$PKI_DIRECTORY"/{broker,hosted}.key
    rm -f "$PKI_DIRECTORY/hosted.crt"
    pki_certificate hosted /CN=kafka-hosted serverAuth "IP:$KAFKA_HOSTED_HOST"
    cat "$PKI_DIRECTORY"/hosted.{key,crt} >"$PKI_DIRECTORY/hosted.pem"
}

kafka_hosted_configure() { # kafka_hosted_configure FILE: changes the configuration of an ordinary node
    sed -i -e "/^listeners=/s|\$|,PROXIED://$(kafka_address kafka-hosted proxied)|" \
        -e "/^advertised.listeners=/s|\$|,PROXIED://$(kafka_address kafka-hosted proxy)|" \
        -e '/^listener.security.protocol.map=/s/$/,PROXIED:PLAINTEXT/' \
        -e 's/broker.pem$/hosted.pem/' "$1"
    cat >>"$1" <<PROPERTIES
create.topic.policy.class.name=LedgerPolicy
listener.name.sasl_plaintext.connections.max.reauth.ms=3000
listener.name.sasl_ssl.sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER,AWS_MSK_IAM
listener.name.sasl_ssl.aws_msk_iam.sasl.jaas.config=IamServerModule required;
PROPERTIES
}

kafka_hosted_start() {
    local java classpath port
    if ! daemon_runs kafka-hosted; then
        java=$("$HACK/tools" java)
        classpath=$(kafka_hosted_classpath)
        "${java}c" -proc:none -cp "$classpath" -d "$STATE/kafka-hosted/classes" "$HACK"/kafka_hosted/*.java
        with_state_lock kafka-pki kafka_hosted_certificate
    fi
    kafka_cluster_up "$KAFKA_NEWEST" kafka-hosted
    port=$(kafka_port kafka-hosted proxy)
    daemon_runs kafka-proxy || daemon_start kafka-proxy python3 "$HACK/kafka_hosted/proxy.py" \
        "$KAFKA_HOSTED_HOST" "$port" "$(kafka_port kafka-hosted proxied)"
    daemon_ready kafka-proxy 60 port_open "$KAFKA_HOSTED_HOST" "$port"
}

kafka_hosted_up() {
    step "Kafka with the restrictions of hosted services is ready" kafka_hosted_start
    kafka_address kafka-hosted
}

kafka_hosted_down() {
    daemon_stop kafka-proxy
    kafka_remove kafka-hosted
}

kafka_hosted_quota() {
    local java classpath
    [ $# -eq 3 ] || die "usage: hack/dev kafka hosted quota CLIENT_ID PRODUCE FETCH, in bytes per second"
    daemon_runs kafka-hosted || die "the node does not run"
    java=$("$HACK/tools" java)
    classpath=$(kafka_hosted_classpath)
    "$java" -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Dorg.slf4j.simpleLogger.defaultLogLevel=warn -cp "$classpath" \
        SetQuota "$(kafka_address kafka-hosted)" "$@"
}
