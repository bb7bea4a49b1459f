# shellcheck shell=bash
# Names, directories, addresses and ports.
#
# Every name owns a slot, a number that its ports and its loopback address are
# computed from. The slot is chosen once, at the first `up`, and written down in
# the state directory; it stays until `clean`.

readonly KUBE_RELEASED=1.34.3
readonly KUBE_OLDEST=1.33.4
readonly KUBE_RELEASED_ETCD=3.4.16
readonly KUBE_BUILT=1.36.1
readonly BROKER_VERSIONS="43 40"
readonly CONDA_VERSIONS="38 39 310 312 313 41 42"
readonly BROKER_USER=redrive
readonly BROKER_PASSWORD=redrive

readonly FIRST_PORT=17000
readonly PORTS_PER_SLOT=100
readonly LAST_SLOT=99

settings_load() {
    local name=${REDRIVE_DEV_NAME:-default}
    [[ $name =~ ^[a-z0-9]([a-z0-9-]{0,18}[a-z0-9])?$ ]] ||
        die "REDRIVE_DEV_NAME=$name: use up to 20 lowercase letters, digits and dashes"
    NODES=${REDRIVE_DEV_NODES:-1}
    [[ $NODES = [13] ]] || die "REDRIVE_DEV_NODES=$NODES: write 1 or 3"
    STATE_ROOT=${REDRIVE_DEV_STATE:-${XDG_STATE_HOME:-$HOME/.local/state}/redrive-dev}
    CACHE=${REDRIVE_DEV_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/redrive-dev}
    settings_use "$name"
}

settings_use() { # settings_use NAME
    NAME=$1
    STATE=$STATE_ROOT/$NAME
    LOGS=$STATE/logs
    SLOT=
    if [ -s "$STATE/slot" ]; then
        SLOT=$(<"$STATE/slot")
        settings_addresses
    fi
}

# port OFFSET and the names below are the only places that know the layout.
port() {
    echo $((FIRST_PORT + SLOT * PORTS_PER_SLOT + $1))
}

settings_addresses() {
    ETCD_PORT=$(port 0)
    ETCD_PEER_PORT=$(port 1)
    CONTROLLERS_PORT=$(port 2)
    SCHEDULER_PORT=$(port 3)
    KUBELET_PORT=$(port 4)
    KUBELET_HEALTH_PORT=$(port 5)
    # The first address of the service range is the one that pods find the API
    # server at. The API server listens there itself, so pods on the host
    # network reach it by loopback and no kube-proxy is needed.
    SERVICE_RANGE=127.96.$SLOT.0/24
    API_ADDRESS=127.96.$SLOT.1
    API_PORT=443
    ! is_rootless || API_PORT=$(port 6)
    SCHEMA_REGISTRY_PORT=$(port 7)
    SQS_PORT=$(port 8)
    ELASTICMQ_PORT=$(port 9)
    # Every port of the slot is taken on 127.0.0.1.
    NATS_HOST=127.0.0.2
    NATS_PORT=$(port 8)
    KAFKA_HOSTED_HOST=127.0.0.3
    NODE_NAME=redrive-$NAME
    KUBECONFIG_ADMIN=$STATE/kube/admin.kubeconfig
}

# Offsets of a broker node: AMQP, management, Prometheus, distribution, epmd.
broker_port() {
    local node=$1 what=$2 base
    case $node in
        43) base=10 ;;
        40) base=20 ;;
        trio1) base=30 ;;
        trio2) base=40 ;;
        trio3) base=50 ;;
        38) base=60 ;;
        39) base=65 ;;
        310) base=70 ;;
        312) base=75 ;;
        313) base=80 ;;
        41) base=85 ;;
        42) base=90 ;;
        upgraded) base=95 ;;
        *) die "no broker node is called $node" ;;
    esac
    case $what in
        amqp) port $base ;;
        http) port $((base + 1)) ;;
        metrics) port $((base + 2)) ;;
        dist) port $((base + 3)) ;;
        epmd) port $((base + 4)) ;;
        *) die "a broker has no $what port" ;;
    esac
}

# crates/testkit/src/kafka.rs relies on the order of the listeners.
kafka_port() {
    local node=$1 listener=$2 base
    case $node in
        kafka | kafka-hosted) base=15 ;;
        kafka-other) base=25 ;;
        kafka-trio1) base=35 ;;
        kafka-trio2) base=45 ;;
        kafka-trio3) base=55 ;;
        *) die "no Kafka node is called $node" ;;
    esac
    case $listener in
        plaintext) port $base ;;
        sasl-tls) port $((base + 1)) ;;
        mutual-tls) port $((base + 2)) ;;
        sasl-plaintext) port $((base + 3)) ;;
        controller) port $((base + 4)) ;;
        # Only kafka-hosted, which has its own address.
        proxy) port $((base + 5)) ;;
        proxied) port $((base + 6)) ;;
        *) die "Kafka has no listener $listener" ;;
    esac
}

# settings_claim_slot makes sure that this name has a slot. The default name
# gets slot 0 where it is free, so that its ports are the same on every machine.
settings_claim_slot() {
    [ -z "$SLOT" ] || return 0
    mkdir -p "$STATE" "$LOGS"
    exec {slot_lock}>"$STATE_ROOT/.slots.lock"
    flock "$slot_lock"
    local first=0 try
    if [ "$NAME" != default ]; then
        first=$((1 + $(printf %s "$NAME" | cksum | cut -d ' ' -f 1) % LAST_SLOT))
    fi
    for try in $(seq 0 "$LAST_SLOT"); do
        SLOT=$(((first + try) % (LAST_SLOT + 1)))
        if slot_is_free; then
            echo "$SLOT" >"$STATE/slot.new"
            mv "$STATE/slot.new" "$STATE/slot"
            break
        fi
        SLOT=
    done
    exec {slot_lock}>&-
    [ -n "$SLOT" ] || die "no free range of ports; run 'hack/dev clean' for names that are no longer needed"
    settings_addresses
}

# Free: no other name of this state directory has it, and nobody (perhaps a
# cluster with another state directory) listens on its ports.
slot_is_free() {
    local file
    for file in "$STATE_ROOT"/*/slot; do
        if [ -e "$file" ] && [ "$(<"$file")" = "$SLOT" ]; then
            return 1
        fi
    done
    local low=$((FIRST_PORT + SLOT * PORTS_PER_SLOT))
    listening_addresses | awk -v low="$low" -v high=$((low + PORTS_PER_SLOT)) -v api="127.96.$SLOT.1:443" '
        { port = $1; sub(/.*:/, "", port) }
        $1 == api || (port >= low && port < high) { taken = 1 }
        END { exit taken }'
}

# Listening TCP sockets as ADDRESS:PORT, from the kernel's own tables: ss and
# netstat are not everywhere.
listening_addresses() {
    local hex_address hex_port address state
    {
        cat /proc/net/tcp
        cat /proc/net/tcp6 2>/dev/null || true
    } | while read -r _ address _ state _; do
        [ "$state" = 0A ] || continue
        hex_address=${address%:*}
        hex_address=${hex_address: -8} # the IPv4 part of a mapped address
        hex_port=${address##*:}
        printf '%d.%d.%d.%d:%d\n' "0x${hex_address:6:2}" "0x${hex_address:4:2}" \
            "0x${hex_address:2:2}" "0x${hex_address:0:2}" "0x$hex_port"
    done
}

# What the caller brought along. `hack/dev env` exports the addresses of our own
# brokers under the same variables and lists them in REDRIVE_DEV_OURS, so that
# they are not mistaken for the caller's in a shell that has evaluated it.
external_kube() {
    [ -n "${REDRIVE_KUBECONFIG:-}" ]
}

external_broker() {
    local uri=REDRIVE_BROKER_$1_URI
    [ -n "${!uri:-}" ] && [[ " ${REDRIVE_DEV_OURS:-} " != *" ${!uri} "* ]]
}

# part_is_external control_plane|kubernetes|node|broker_VERSION|three_nodes|kafka|sqs|nats
part_is_external() {
    case $1 in
        broker_*) external_broker "${1#broker_}" ;;
        three_nodes | kafka | sqs | nats) return 1 ;;
        *) external_kube ;;
    esac
}

all_is_external() {
    local part
    for part in "$@"; do
        part_is_external "$part" || return 1
    done
}

# Half a name would fail much later, and say less.
external_require() {
    local version uri amqp
    for version in $BROKER_VERSIONS $CONDA_VERSIONS; do
        uri=REDRIVE_BROKER_${version}_URI
        amqp=REDRIVE_BROKER_${version}_AMQP_URI
        if external_broker "$version" && [ -z "${!amqp:-}" ]; then
            die "$uri names a broker, but $amqp is missing: amqp://USER:PASS@HOST:PORT"
        fi
    done
    if external_kube && [ ! -r "$REDRIVE_KUBECONFIG" ]; then
        die "REDRIVE_KUBECONFIG=$REDRIVE_KUBECONFIG can't be read"
    fi
}

# lock_name serialises everything that starts or stops parts of one name. The
# lock lies beside the state, as `clean` removes the state.
lock_name() {
    mkdir -p "$STATE_ROOT"
    exec {name_lock}>"$STATE_ROOT/.$NAME.lock"
    if ! flock -n "$name_lock"; then
        say "waiting for another hack/dev that works on '$NAME'"
        flock "$name_lock"
    fi
}

# with_state_lock KEY COMMAND...: one process at a time changes this part of the state. Tests call
# hack/dev side by side.
with_state_lock() {
    local key=$1 lock
    shift
    exec {lock}>"$STATE/.$key.lock"
    flock "$lock"
    "$@"
    exec {lock}>&-
}

# with_cache_lock KEY COMMAND...: one process at a time fills a cache entry. The
# children inherit the lock, so even when this script is killed the next one
# waits until a leftover installation has ended.
with_cache_lock() {
    local key=$1 lock
    shift
    mkdir -p "$CACHE"
    exec {lock}>"$CACHE/.$key.lock"
    if ! flock -n "$lock"; then
        say "waiting for another hack/dev that fills the cache ($key)"
        flock "$lock"
    fi
    "$@"
    exec {lock}>&-
}
