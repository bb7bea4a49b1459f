# shellcheck shell=bash
# The commands that are about all parts at once.

cmd_up() {
    local what start parts=() part ours=()
    for what in "${@:-all}"; do
        case $what in
            control-plane) parts+=(control_plane) ;;
            kube) parts+=(kubernetes) ;;
            node)
                ! is_rootless || external_kube || die "a node needs root on Debian; hack/dev up starts all other parts"
                parts+=(node)
                ;;
            broker-43 | broker-40) parts+=("${what/-/_}") ;;
            brokers) parts+=(broker_43 broker_40) ;;
            three-nodes) parts+=(three_nodes) ;;
            kafka | sqs | nats) parts+=("$what") ;;
            all)
                if is_rootless; then parts+=(kubernetes); else parts+=(node); fi
                parts+=(broker_43 broker_40)
                ;;
            *) die "usage: hack/dev up [control-plane|kube|node] [broker-43|broker-40|brokers] [three-nodes] [kafka] [sqs] [nats], or hack/dev up all" ;;
        esac
    done
    start=$(now_ms)
    for part in "${parts[@]}"; do
        if part_is_external "$part"; then
            say "$(part_says "$part")"
            part_needs "$part"
        else
            ! is_balanced "${part#broker_}" || part=three_nodes
            [[ " ${ours[*]} " = *" $part "* ]] || ours+=("$part")
        fi
    done
    if [ ${#ours[@]} -eq 0 ]; then
        say "nothing is left to start"
        return 0
    fi
    [[ ${ours[*]} =~ ^(kafka|sqs|nats|\ )+$ ]] || machine_require
    [[ ! ${ours[*]} =~ kafka|sqs ]] || "$HACK/check-machine" java
    lock_name
    settings_claim_slot
    mkdir -p "$LOGS" "$STATE/run" "$CACHE"
    # Packages first: apt-get cannot run twice at the same time.
    machine_packages curl=curl jq=jq ip=iproute2
    up_together "${ours[@]}"
    say "'$NAME' is up ($(since "$start")); for the tests: eval \"\$($HACK/dev env)\""
}

# What tests need beside a part that is not ours.
part_needs() {
    case $1 in
        broker_* | control_plane) ;;
        *)
            mkdir -p "$CACHE"
            definitions_cache
            ;;
    esac
}

# What the environment names instead of a part of ours.
part_says() {
    case $1 in
        broker_*) echo "broker ${1#broker_}: using $(uri_without_password "REDRIVE_BROKER_${1#broker_}_URI")" ;;
        *) echo "Kubernetes: using $REDRIVE_KUBECONFIG" ;;
    esac
}

# Each of these is a pipeline that runs beside the others, as they share nothing.
up_control_plane() { kube_up; }
up_kubernetes() {
    kube_up
    definitions_cache
}
up_node() {
    up_kubernetes
    node_up
}
up_broker_43() { broker_up 43; }
up_broker_40() { broker_up 40; }
up_three_nodes() { in_companion balanced_start; }
up_kafka() { kafka_up; }
up_sqs() { sqs_up; }
up_nats() { nats_up; }

up_together() {
    local pipeline pids=() pid failed=0
    packages_together "$@"
    # Process groups of their own, to end them with all that they have started
    # (but not the daemons, which are in sessions of their own).
    set -m
    for pipeline in "$@"; do
        (
            SAY_PREFIX="[${pipeline/_/ }] "
            "up_$pipeline"
        ) &
        pids+=("$!")
    done
    set +m
    # shellcheck disable=SC2064
    trap "kill -TERM -- ${pids[*]/#/-} 2>/dev/null || true; say interrupted; exit 130" INT TERM
    for pid in "${pids[@]}"; do
        wait "$pid" || failed=1
    done
    trap - INT TERM
    [ "$failed" = 0 ] || die "not everything is up; run it again to go on from here"
}

packages_together() {
    local pipeline
    for pipeline in "$@"; do
        case $pipeline in
            control_plane | kubernetes | node) machine_packages_kube ;;&
            node) machine_packages_node ;;
            broker_* | three_nodes) machine_packages_brokers ;;
            kafka) machine_packages openssl=openssl javac=default-jdk-headless mvn=maven ;;
            sqs) machine_packages python3=python3 javac=default-jdk-headless mvn=maven ;;
        esac
    done
}

cmd_down() {
    lock_name
    if [ -z "$SLOT" ]; then
        say "'$NAME' was never started"
        return 0
    fi
    local start version pids=()
    start=$(now_ms)
    # What hack/demo may have left running would be out of reach after a `clean`.
    daemon_stop demo-operator
    daemon_stop demo-kafka-console
    daemon_stop demo-kafka-application
    (
        step "node stopped" node_down
        step "Kubernetes stopped" kube_down
    ) &
    pids+=("$!")
    for version in $BROKER_VERSIONS $(conda_started); do
        step "broker $version stopped" broker_down "$version" &
        pids+=("$!")
    done
    upgraded_down &
    pids+=("$!")
    kafka_down &
    pids+=("$!")
    sqs_down &
    pids+=("$!")
    daemon_stop nats &
    pids+=("$!")
    trio_down &
    pids+=("$!")
    in_companion balanced_stop &
    pids+=("$!")
    local pid failed=0
    for pid in "${pids[@]}"; do
        wait "$pid" || failed=1
    done
    unmount_below "$STATE"
    [ "$failed" = 0 ] || die "not everything has stopped: hack/dev status"
    say "'$NAME' is down ($(since "$start"))"
}

# Our own mounts end with their namespaces. This is for what somebody mounted
# by hand, before anything is removed.
unmount_below() {
    local mount
    while read -r mount; do
        say "unmounting $mount"
        umount "$mount" || umount --lazy "$mount"
    done < <(awk -v below="$1/" 'index($5, below) == 1 { print $5 }' /proc/self/mountinfo | sort -r)
}

cmd_clean() {
    cmd_down
    # Never through a mount that is still there.
    rm -rf --one-file-system "$STATE"
    in_companion balanced_remove
    say "state of '$NAME' removed; the cache stays in $CACHE"
}

# status_line PART VERSION ADDRESS DAEMON CHECK...
status_line() {
    local part=$1 version=$2 address=$3 daemon=$4 pid=- state=stopped
    shift 4
    if pid=$(daemon_pid "$daemon"); then
        state=running
        "$@" >/dev/null 2>&1 || state="not ready"
    else
        pid=-
    fi
    [ "$state" = running ] || STATUS_ALL_RUN=0
    printf '%-24s %-10s %-8s %-22s %-8s %s\n' "$part" "$state" "$version" "$address" "$pid" "$LOGS/$daemon.log"
}

status_external() {
    printf '%-24s %-10s %-8s %s\n' "$1" external - "$2"
}

cmd_status() {
    local version node
    STATUS_ALL_RUN=1
    if [ -z "$SLOT" ] && ! all_is_external node broker_43 broker_40; then
        say "'$NAME' was never started: hack/dev up"
        exit 1
    fi
    printf '%-24s %-10s %-8s %-22s %-8s %s\n' PART STATE VERSION ADDRESS PID LOG
    if external_kube; then
        status_external kubernetes "$REDRIVE_KUBECONFIG"
    else
        status_line etcd "" "127.0.0.1:$ETCD_PORT" etcd port_open 127.0.0.1 "$ETCD_PORT"
        status_line kube-apiserver "$(kube_version)" "$API_ADDRESS:$API_PORT" kube-apiserver kube_is_ready
        status_line kube-controller-manager "$(kube_version)" "127.0.0.1:$CONTROLLERS_PORT" kube-controller-manager \
            port_open 127.0.0.1 "$CONTROLLERS_PORT"
        status_line kube-scheduler "$(kube_version)" "127.0.0.1:$SCHEDULER_PORT" kube-scheduler \
            port_open 127.0.0.1 "$SCHEDULER_PORT"
    fi
    if ! external_kube && ! is_rootless; then
        status_line containerd "" - containerd test -S "$(containerd_socket)"
        status_line kubelet "$(kube_version)" "$NODE_NAME:$KUBELET_PORT" kubelet node_is_ready
    fi
    for version in $BROKER_VERSIONS $(conda_started); do
        if external_broker "$version"; then
            status_external "broker $version" "$(uri_without_password "REDRIVE_BROKER_${version}_URI")"
        else
            status_line "broker $version" "$(broker_series "$version")" "127.0.0.1:$(broker_port "$version" amqp)" \
                "broker-$version" rabbit_is_ready "$version"
        fi
    done
    if [ -n "$SLOT" ] && version=$(trio_version); then
        for node in $TRIO; do
            status_line "$node" "$(broker_series "$version")" "127.0.0.1:$(broker_port "$node" amqp)" \
                "$node" rabbit_is_ready "$node"
        done
    fi
    if balanced_runs; then
        in_companion balanced_status || STATUS_ALL_RUN=0
    fi
    kafka_status
    sqs_status
    nats_status
    [ "$STATUS_ALL_RUN" = 1 ]
}

# Exports what runs; tests find out by a missing variable what does not.
cmd_env() {
    local version ours=() any=0 paths=""
    export_line REDRIVE_DEV "$HACK/dev"
    export_line REDRIVE_DEV_NAME "$NAME"
    export_line REDRIVE_DEV_STATE "$STATE_ROOT"
    export_line REDRIVE_DEV_CACHE "$CACHE"
    if external_kube; then
        export_line KUBECONFIG "$REDRIVE_KUBECONFIG"
        export_line REDRIVE_TEST_KUBECONFIG "$REDRIVE_KUBECONFIG"
        any=1
    elif [ -n "$SLOT" ] && daemon_runs kube-apiserver; then
        export_line KUBECONFIG "$KUBECONFIG_ADMIN"
        export_line REDRIVE_TEST_KUBECONFIG "$KUBECONFIG_ADMIN"
        export_line REDRIVE_AUDIT_LOG "$LOGS/audit.log"
        any=1
    fi
    for version in $BROKER_VERSIONS $CONDA_VERSIONS; do
        if external_broker "$version"; then
            env_external_broker "$version"
            any=1
        elif is_balanced "$version"; then
            balanced_runs || die "REDRIVE_DEV_NODES=3, but the three nodes don't run: hack/dev up three-nodes"
            in_companion env_broker "$version"
            ours+=("$(in_companion rabbit_http_uri "$version")")
            any=1
        elif [ -n "$SLOT" ] && daemon_runs "broker-$version"; then
            env_broker "$version"
            ours+=("$(rabbit_http_uri "$version")")
            any=1
        fi
    done
    if daemon_runs kafka; then
        export_line REDRIVE_KAFKA "$(kafka_address kafka)"
        export_line REDRIVE_KAFKA_PKI "$(kafka_pki)"
        any=1
    fi
    if daemon_runs sqs-proxy; then
        sqs_env
        any=1
    fi
    if daemon_runs nats; then
        export_line REDRIVE_NATS "nats://$NATS_HOST:$NATS_PORT"
        any=1
    fi
    export_line REDRIVE_DEV_OURS "${ours[*]:-}"
    if [ -n "$SLOT" ] && trio_version >/dev/null; then
        env_trio REDRIVE_TRIO
    fi
    if balanced_runs; then
        in_companion env_trio REDRIVE_BALANCED
        any=1
    fi
    if [ -d "$(definitions)" ]; then
        export_line REDRIVE_DEFINITIONS "$(definitions)"
    fi
    if [ -x "$(kube_bin)/kubectl" ]; then
        paths=$(kube_bin)
        echo "case :\$PATH: in *:$paths:*) ;; *) export PATH=$paths:\$PATH ;; esac"
    fi
    if [ "$any" = 0 ]; then
        say "nothing of '$NAME' runs: hack/dev up"
        return 1
    fi
}

export_line() {
    printf 'export %s=%q\n' "$1" "$2"
}

env_broker() {
    export_line "REDRIVE_BROKER_$1_URI" "$(rabbit_http_uri "$1")"
    export_line "REDRIVE_BROKER_$1_AMQP_URI" "$(rabbit_amqp_uri "$1")"
}

env_external_broker() {
    local http=REDRIVE_BROKER_$1_URI amqp=REDRIVE_BROKER_$1_AMQP_URI
    export_line "$http" "${!http}"
    export_line "$amqp" "${!amqp}"
}

env_trio() { # env_trio PREFIX
    local node http=() amqp=()
    for node in $TRIO; do
        http+=("$(rabbit_http_uri "$node")")
        amqp+=("$(rabbit_amqp_uri "$node")")
    done
    local IFS=,
    export_line "$1_URIS" "${http[*]}"
    export_line "$1_AMQP_URIS" "${amqp[*]}"
}

cmd_logs() {
    local part=${1:-} log
    if is_balanced "${part#broker-}"; then
        in_companion balanced_logs
        return
    fi
    if [ -z "$part" ] || [ ! -e "$LOGS/$part.log" ]; then
        say "logs of '$NAME':"
        for log in "$LOGS"/*.log; do
            [ ! -e "$log" ] || basename "$log" .log >&2
        done
        [ -z "$part" ] || exit 1
        return 0
    fi
    # Follow only for a human.
    if [ -t 1 ]; then
        exec tail -n 100 -F "$LOGS/$part.log"
    fi
    exec cat "$LOGS/$part.log"
}
