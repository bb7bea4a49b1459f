# shellcheck shell=bash
# Apache Kafka from Maven Central. Each node is broker and controller, and has listeners for plaintext, SASL over TLS,
# mutual TLS and SASL without TLS. Anonymous clients and BROKER_USER may do everything; other users need ACLs.
#
# The node `kafka` keeps its data. `kafka-other` (an older version) and the trio lose theirs when they stop.

readonly KAFKA_NEWEST=4.4
readonly KAFKA_TRIO="kafka-trio1 kafka-trio2 kafka-trio3"

kafka_release() { # kafka_release SERIES
    case $1 in
        3.6) echo 3.6.2 ;;
        3.9) echo 3.9.1 ;;
        4.4) echo 4.4.0 ;;
        *) die "Kafka's version is 3.6, 3.9 or 4.4, not '$1'" ;;
    esac
}

kafka_jars() { # kafka_jars SERIES
    local release
    release=$(kafka_release "$1") || return 1
    "$HACK/lib/jars" "kafka-$release" "org.apache.kafka:kafka_2.13:$release" org.slf4j:slf4j-simple:1.7.36
}

kafka_address() { # kafka_address NODE [LISTENER]
    local host=127.0.0.1
    [ "$1" != kafka-hosted ] || host=$KAFKA_HOSTED_HOST
    echo "$host:$(kafka_port "$1" "${2:-plaintext}")"
}

kafka_pki() {
    echo "$STATE/kafka-pki"
}

# The files have the names and formats of Strimzi's Secrets.
kafka_certificates() {
    local PKI_DIRECTORY java
    PKI_DIRECTORY=$(kafka_pki)
    [ ! -e "$PKI_DIRECTORY/ca.p12" ] || return 0
    java=$("$HACK/tools" java)
    pki_authority
    (
        cd "$PKI_DIRECTORY" || exit
        rm -f broker.crt user.crt ca.p12.new
        openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out broker.key
        openssl genpkey -algorithm RSA -out user.key 2>/dev/null
        pki_certificate broker /CN=kafka serverAuth IP:127.0.0.1,DNS:localhost
        pki_certificate user "/CN=$BROKER_USER" clientAuth
        cat broker.key broker.crt >broker.pem
        openssl pkcs12 -export -in user.crt -inkey user.key -out user.p12 -passout "pass:$BROKER_PASSWORD"
        "${java%/*}/keytool" -importcert -noprompt -alias ca -file ca.crt -storetype PKCS12 -keystore ca.p12.new \
            -storepass "$BROKER_PASSWORD" 2>/dev/null
        mv ca.p12.new ca.p12
    )
}

kafka_security_configuration() {
    local listener modules=org.apache.kafka.common.security
    cat <<PROPERTIES
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS;User:$BROKER_USER;User:CN=$BROKER_USER
ssl.keystore.type=PEM
ssl.keystore.location=$(kafka_pki)/broker.pem
ssl.truststore.type=PEM
ssl.truststore.location=$(kafka_pki)/ca.crt
listener.name.ssl.ssl.client.auth=required
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER
PROPERTIES
    for listener in listener.name.sasl_ssl listener.name.sasl_plaintext; do
        cat <<PROPERTIES
$listener.plain.sasl.jaas.config=$modules.plain.PlainLoginModule required user_$BROKER_USER="$BROKER_PASSWORD";
$listener.scram-sha-256.sasl.jaas.config=$modules.scram.ScramLoginModule required;
$listener.scram-sha-512.sasl.jaas.config=$modules.scram.ScramLoginModule required;
$listener.oauthbearer.sasl.jaas.config=$modules.oauthbearer.OAuthBearerLoginModule required \\
    unsecuredLoginStringClaim_sub="$BROKER_USER";
PROPERTIES
    done
}

# Beside the listeners, only what a small cluster needs, and what saves time or memory, differs from the defaults.
kafka_configuration() { # kafka_configuration NODE MEMBER...
    local node=$1 member number=0 voters="" listeners
    shift
    for member in "$@"; do
        number=$((number + 1))
        voters+=,$number@$(kafka_address "$member" controller)
        [ "$member" != "$node" ] || echo "node.id=$number"
    done
    listeners=PLAINTEXT://$(kafka_address "$node"),SASL_SSL://$(kafka_address "$node" sasl-tls)
    listeners+=,SSL://$(kafka_address "$node" mutual-tls),SASL_PLAINTEXT://$(kafka_address "$node" sasl-plaintext)
    cat <<PROPERTIES
process.roles=broker,controller
controller.quorum.voters=${voters#,}
controller.listener.names=CONTROLLER
listeners=$listeners,CONTROLLER://$(kafka_address "$node" controller)
advertised.listeners=$listeners
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT
log.dirs=$STATE/$node/data
default.replication.factor=$#
min.insync.replicas=$(($# / 2 + 1))
offsets.topic.replication.factor=$#
offsets.topic.num.partitions=1
transaction.state.log.replication.factor=$#
transaction.state.log.num.partitions=1
transaction.state.log.min.isr=1
share.coordinator.state.topic.replication.factor=$#
share.coordinator.state.topic.min.isr=1
group.initial.rebalance.delay.ms=0
log.cleaner.dedupe.buffer.size=8388608
PROPERTIES
    kafka_security_configuration
}

# kafka_launch NODE SERIES MEMBER...
kafka_launch() {
    local node=$1 series=$2 home=$STATE/$1 java jars
    ! daemon_runs "$node" || return 0
    java=$("$HACK/tools" java)
    jars=$(kafka_jars "$series")
    with_state_lock kafka-pki kafka_certificates
    # Without the optimising compiler, a JVM starts with half the CPU time. Benchmarks set REDRIVE_DEV_JIT_LEVEL=4.
    local run=("$java" -Xms256m -Xmx1g -XX:+UseSerialGC "-XX:TieredStopAtLevel=${REDRIVE_DEV_JIT_LEVEL:-1}"
        -Dorg.slf4j.simpleLogger.defaultLogLevel=warn -Dorg.slf4j.simpleLogger.log.kafka.server.KafkaRaftServer=info)
    mkdir -p "$home"
    kafka_configuration "$node" "${@:3}" >"$home/server.properties"
    if [ "$node" = kafka-hosted ]; then
        kafka_hosted_configure "$home/server.properties"
        run+=(-cp "$(kafka_hosted_classpath)" "-Diam.host=$KAFKA_HOSTED_HOST" "-Diam.user=$BROKER_USER")
    else
        run+=(-cp "$jars/*")
    fi
    if [ ! -e "$home/series" ]; then
        rm -rf "$home/data"
        "${run[@]}" kafka.tools.StorageTool format --config "$home/server.properties" \
            --cluster-id "$(printf %s "$STATE/$3" | sha256sum | cut -c 1-21)A" \
            --add-scram "SCRAM-SHA-256=[name=$BROKER_USER,password=$BROKER_PASSWORD]" \
            --add-scram "SCRAM-SHA-512=[name=$BROKER_USER,password=$BROKER_PASSWORD]" >"$LOGS/$node.log" 2>&1 ||
            die "the storage of $node can't be formatted; the log is $LOGS/$node.log"
        echo "$series" >"$home/series"
    fi
    # kafka_is_ready must not find the line of an earlier start.
    [ ! -e "$LOGS/$node.log" ] || mv "$LOGS/$node.log" "$LOGS/$node.previous.log"
    daemon_start "$node" "${run[@]}" kafka.Kafka "$home/server.properties"
}

kafka_is_ready() { # kafka_is_ready NODE
    grep -q 'Kafka Server started' "$LOGS/$1.log"
}

# kafka_cluster_up SERIES NODE...: starts the nodes that don't run.
kafka_cluster_up() {
    local series=$1 node
    shift
    for node in "$@"; do
        kafka_launch "$node" "$series" "$@"
    done
    for node in "$@"; do
        daemon_ready "$node" 300 kafka_is_ready "$node"
    done
}

kafka_remove() { # kafka_remove NODE...
    local node
    for node in "$@"; do
        ! daemon_runs "$node" || daemon_kill "$node"
        rm -rf --one-file-system "${STATE:?}/$node"
    done
}

kafka_up() {
    step "Kafka $KAFKA_NEWEST is ready" kafka_cluster_up "$KAFKA_NEWEST" kafka
}

kafka_down() {
    # shellcheck disable=SC2086
    kafka_remove kafka-other $KAFKA_TRIO
    kafka_hosted_down
    daemon_stop schema-registry
    daemon_stop kafka
}

kafka_other_up() { # kafka_other_up SERIES
    kafka_release "$1" >/dev/null
    grep -qsxF "$1" "$STATE/kafka-other/series" || kafka_remove kafka-other
    step "Kafka $1 is ready" kafka_cluster_up "$1" kafka-other
    kafka_address kafka-other
}

kafka_trio_up() {
    local node
    # shellcheck disable=SC2086
    step "three nodes of Kafka are ready" kafka_cluster_up "$KAFKA_NEWEST" $KAFKA_TRIO
    for node in $KAFKA_TRIO; do
        kafka_address "$node"
    done | paste -s -d ,
}

schema_registry_up() {
    local java jar url=http://127.0.0.1:$SCHEMA_REGISTRY_PORT/apis/ccompat/v6
    if ! daemon_runs schema-registry; then
        java=$("$HACK/tools" java)
        jar=$("$HACK/tools" apicurio)
        daemon_start schema-registry "$java" -Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 \
            -Dquarkus.http.host=127.0.0.1 "-Dquarkus.http.port=$SCHEMA_REGISTRY_PORT" -jar "$jar"
    fi
    daemon_ready schema-registry 300 curl -fsS -m 30 "$url/subjects"
    echo "$url"
}

kafka_status() {
    local node
    for node in kafka kafka-other kafka-hosted $KAFKA_TRIO; do
        if [ -e "$STATE/$node/series" ]; then
            status_line "$node" "$(<"$STATE/$node/series")" "$(kafka_address "$node")" "$node" kafka_is_ready "$node"
        fi
    done
    if daemon_runs schema-registry; then
        status_line schema-registry "" "127.0.0.1:$SCHEMA_REGISTRY_PORT" schema-registry \
            port_open 127.0.0.1 "$SCHEMA_REGISTRY_PORT"
    fi
}

kafka_python() {
    local venv
    venv=$("$HACK/lib/venv" kafka <"$HACK/python/kafka-requirements.txt")
    echo "$venv/bin/python"
}

cmd_kafka() {
    [ "${2:-}" != up ] || settings_claim_slot
    # shellcheck disable=SC2086
    case $* in
        python) kafka_python ;;
        "other up "*) with_state_lock kafka-other kafka_other_up "$3" ;;
        "other down") kafka_remove kafka-other ;;
        "other kill") daemon_kill kafka-other || die "the node does not run" ;;
        "other data") echo "$STATE/kafka-other/data" ;;
        "trio up") with_state_lock kafka-trio kafka_trio_up ;;
        "trio down") kafka_remove $KAFKA_TRIO ;;
        "trio kill "[123]) daemon_kill "kafka-trio$3" || die "node $3 does not run" ;;
        "hosted install") kafka_hosted_classpath >/dev/null ;;
        "hosted up") with_state_lock kafka-hosted kafka_hosted_up ;;
        "hosted down") kafka_hosted_down ;;
        "hosted refusals") cat "$LOGS/kafka-proxy.log" ;;
        "hosted quota"*) kafka_hosted_quota "${@:3}" ;;
        "registry up") with_state_lock schema-registry schema_registry_up ;;
        "registry down") daemon_stop schema-registry ;;
        *) die "usage: hack/dev kafka python | other up VERSION|down|kill|data | trio up|down|kill N | hosted install|up|down|quota|refusals | registry up|down" ;;
    esac
}
