# shellcheck shell=bash
# RabbitMQ brokers: 4.0 and 4.3 each in a Debian system of the suite that has it. For others see versions.sh.
#
# The system is installed once into the cache and then only read. What a broker
# writes lies in the state directory and appears in the system as
# /var/lib/rabbitmq. The trio (trio.sh) runs further nodes in the same way.

readonly BROKER_PLUGINS="rabbitmq_management, rabbitmq_prometheus, rabbitmq_event_exchange, rabbitmq_shovel, rabbitmq_shovel_management, rabbitmq_random_exchange"

# Erlang's schedulers spin before they sleep. On a busy machine rabbitmqctl then takes a minute to start.
readonly NO_BUSY_WAIT="+sbwt none +sbwtdcpu none +sbwtdio none"

# Suites that have the version, the best one first. Testing moves on to the next
# version some day; unstable does so earlier.
broker_suites() {
    case $1 in
        40) echo "trixie" ;;
        43) echo "forky sid" ;;
        *) die "there is no broker $1, only: $BROKER_VERSIONS $CONDA_VERSIONS" ;;
    esac
}

broker_check_version() {
    is_conda_version "$1" || broker_suites "$1" >/dev/null
}

# Each change of how the system is made makes a new one.
broker_system_key() {
    {
        broker_suites "$1"
        cat "$HACK/lib/build-broker-system"
    } | sha256sum | cut -c 1-12
}

broker_system() {
    echo "$CACHE/broker-$1-$(broker_system_key "$1")"
}

broker_cache() {
    if is_conda_version "$1"; then
        with_cache_lock "rabbitmq-$(conda_release "$1")" conda_cache_fill "$1"
    elif [ ! -d "$(broker_system "$1")" ]; then
        with_cache_lock "broker-$1" broker_cache_fill "$1"
    fi
}

broker_cache_fill() {
    local version=$1 system suite
    system=$(broker_system "$version")
    [ ! -d "$system" ] || return 0
    machine_packages_brokers
    # Leftovers of an interrupted attempt. Its mounts ended with its processes.
    rm -rf --one-file-system "$CACHE/broker-$version.part"
    for suite in $(broker_suites "$version"); do
        if (long_step "installing RabbitMQ ${version:0:1}.${version:1} from $suite" "$LOGS/broker-$version-system.log" \
            "$HACK/lib/build-broker-system" "$suite" "$CACHE/broker-$version.part" "$(machine_mirror)"); then
            mv "$CACHE/broker-$version.part" "$system"
            return 0
        fi
        rm -rf --one-file-system "$CACHE/broker-$version.part"
    done
    die "RabbitMQ $version could not be installed"
}

# The nodes. A node is called by its version (such as 43), upgraded, or trio1 to trio3.

rabbit_daemon() {
    case $1 in
        trio*) echo "$1" ;;
        *) echo "broker-$1" ;;
    esac
}

# The version that a node runs.
rabbit_version() {
    case $1 in
        trio*) cat "$STATE/trio.version" ;;
        upgraded) cat "$STATE/upgraded.version" ;;
        *) echo "$1" ;;
    esac
}

# What belongs to one version of this name: the cookie and the nodes' data.
rabbit_home() {
    case $1 in
        trio*) echo "$STATE/brokers/$(rabbit_version "$1")" ;;
        *) echo "$STATE/brokers/$1" ;;
    esac
}

# The name is unique on the machine, although each name has an epmd of its own.
rabbit_erlang_name() {
    case $1 in
        trio*) echo "$1-$NAME@localhost" ;;
        *) echo "rabbit$1-$NAME@localhost" ;;
    esac
}

# rabbit_command NODE COMMAND... prints, for mapfile, the words of a command that
# becomes COMMAND in the node's system and environment. By exec all the way, so
# that the pid that we start is the one of the Erlang machine itself.
rabbit_command() {
    local node=$1 home=/var/lib/rabbitmq programs=/usr/lib/rabbitmq/bin dir version schedulers=2
    shift
    # Three nodes share the machine.
    [[ $node != trio* ]] || schedulers=1
    version=$(rabbit_version "$node")
    if is_conda_version "$version"; then
        home=$(rabbit_home "$node")
        programs=$(conda_prefix "$version")/lib/rabbitmq/sbin:$(conda_prefix "$version")/bin
        programs+=:$(conda_prefix "$version")/lib/erlang/bin
    else
        printf '%s\n' unshare --mount "$HACK/lib/in-chroot" "$(broker_system "$version")" "$(rabbit_home "$node")" \
            rabbitmq:rabbitmq
    fi
    dir=$home/$node
    printf '%s\n' env -i --chdir="$home" \
        PATH="$programs:/usr/sbin:/usr/bin:/sbin:/bin" \
        LANG=C.UTF-8 \
        HOME="$home" \
        RABBITMQ_NODENAME="$(rabbit_erlang_name "$node")" \
        RABBITMQ_CONFIG_FILE="$dir/rabbitmq.conf" \
        RABBITMQ_ENABLED_PLUGINS_FILE="$dir/enabled_plugins" \
        RABBITMQ_MNESIA_BASE="$dir/data" \
        RABBITMQ_LOG_BASE="$dir/log" \
        RABBITMQ_PID_FILE="$dir/pid" \
        RABBITMQ_DIST_PORT="$(broker_port "$node" dist)" \
        ERL_EPMD_PORT="$(rabbit_epmd_port "$node")" \
        ERL_EPMD_ADDRESS=127.0.0.1 \
        RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS="+S $schedulers:$schedulers $NO_BUSY_WAIT -kernel inet_dist_use_interface {127,0,0,1}" \
        RABBITMQ_CTL_ERL_ARGS="+S 1:1 $NO_BUSY_WAIT" \
        RUNNING_UNDER_SYSTEMD=true \
        "$@"
}

# All nodes of a trio meet at the epmd of the first one.
rabbit_epmd_port() {
    case $1 in
        trio*) broker_port trio1 epmd ;;
        *) broker_port "$1" epmd ;;
    esac
}

rabbit_epmd() {
    case $1 in
        trio*) echo epmd-trio ;;
        *) echo "epmd-$1" ;;
    esac
}

# The numeric user and group that own a broker's files.
rabbit_owner() {
    local system
    if is_conda_version "$(rabbit_version "$1")"; then
        echo "$(id -u):$(id -g)"
        return
    fi
    system=$(broker_system "$(rabbit_version "$1")")
    awk -F: '$1 == "rabbitmq" { print $3 ":" $4 }' "$system/etc/passwd"
}

rabbit_configure() {
    local node=$1 home dir
    home=$(rabbit_home "$node")
    dir=$home/$node
    mkdir -p "$dir/data" "$dir/log"
    if [ ! -s "$home/.erlang.cookie" ]; then
        head -c 15 /dev/urandom | od -An -tx1 | tr -d ' \n' >"$home/.erlang.cookie"
        chmod 400 "$home/.erlang.cookie"
    fi
    echo "[$BROKER_PLUGINS]." >"$dir/enabled_plugins"
    cat >"$dir/rabbitmq.conf" <<CONF
listeners.tcp.local = 127.0.0.1:$(broker_port "$node" amqp)
management.tcp.ip = 127.0.0.1
management.tcp.port = $(broker_port "$node" http)
prometheus.tcp.ip = 127.0.0.1
prometheus.tcp.port = $(broker_port "$node" metrics)

default_user = $BROKER_USER
default_pass = $BROKER_PASSWORD
default_user_tags.administrator = true

# Brokers of several names share the machine with the tests.
vm_memory_high_watermark.absolute = 2GB
disk_free_limit.absolute = 50MB

log.file = false
log.console = true
# At the level info, 4.3 logs every request to the management API.
log.console.level = warning
CONF
    if [[ $node = trio* ]]; then
        trio_cluster_configuration >>"$dir/rabbitmq.conf"
    fi
    chown "$(rabbit_owner "$node")" "$home" "$home/.erlang.cookie"
    # Recursive, because a rebuilt system may have another user id than the one that wrote the data.
    chown -R "$(rabbit_owner "$node")" "$dir"
}

# Erlang would start an epmd by itself, but one that nobody stops.
rabbit_start_epmd() {
    local node=$1 epmd command
    epmd=$(rabbit_epmd "$node")
    daemon_runs "$epmd" && return 0
    mapfile -t command < <(rabbit_command "$node" epmd)
    daemon_start "$epmd" "${command[@]}"
    daemon_ready "$epmd" 10 port_open 127.0.0.1 "$(rabbit_epmd_port "$node")"
}

port_open() {
    (exec 3<>"/dev/tcp/$1/$2") 2>/dev/null
}

rabbit_launch() {
    local node=$1 command
    mapfile -t command < <(rabbit_command "$node" rabbitmq-server)
    daemon_start "$(rabbit_daemon "$node")" "${command[@]}"
}

rabbit_http_uri() {
    echo "http://$BROKER_USER:$BROKER_PASSWORD@127.0.0.1:$(broker_port "$1" http)"
}

rabbit_amqp_uri() {
    echo "amqp://$BROKER_USER:$BROKER_PASSWORD@127.0.0.1:$(broker_port "$1" amqp)"
}

# Ready: the management API answers its user, and AMQP connections are taken.
rabbit_is_ready() {
    curl -fsS -m 5 -o /dev/null "$(rabbit_http_uri "$1")/api/whoami" 2>/dev/null &&
        port_open 127.0.0.1 "$(broker_port "$1" amqp)"
}

rabbit_start() {
    local node=$1
    if ! daemon_runs "$(rabbit_daemon "$node")"; then
        rabbit_configure "$node"
        rabbit_start_epmd "$node"
        rabbit_launch "$node"
    fi
    daemon_ready "$(rabbit_daemon "$node")" 120 rabbit_is_ready "$node"
    # Few tests share the brokers of the other versions.
    is_on_demand "$(rabbit_version "$node")" || rabbit_guard "$node"
}

rabbit_guard() {
    rabbit_guard_dead_lettering "$1"
    rabbit_guard_events "$1"
}

# A queue that is deleted while its dead-letter worker starts can end the workers of the whole node, for good
# (docs/operate/broker-settings.md, known bugs). So that one test doesn't stop the others, the node repairs this
# as the runbook says.
rabbit_guard_dead_lettering() {
    rabbit_eval "$1" '
        whereis(dead_lettering_guard) =/= undefined orelse register(dead_lettering_guard, spawn(fun Guard() ->
            monitor(process, rabbit_fifo_dlx_sup),
            receive {_, _, process, _, _} -> ok end,
            timer:sleep(100),
            case catch supervisor:restart_child(rabbit_sup, rabbit_fifo_dlx_sup) of
                {ok, _} ->
                    logger:warning("all dead-letter workers have ended; starting them again"),
                    [catch ra:cast_aux_command(amqqueue:get_pid(Q), {dlx, setup})
                        || Q <- rabbit_amqqueue:list_by_type(rabbit_quorum_queue)];
                _ -> ok % RabbitMQ stops, or has started them
            end,
            Guard()
        end)).' >/dev/null
}

# Without a permanent binding, two tests that bind to the exchange of events at the same moment end all events
# (docs/operate/broker-settings.md, known bugs).
rabbit_guard_events() {
    rabbit_eval "$1" '
        Name = fun(Exchange) -> rabbit_misc:r(<<"/">>, exchange, Exchange) end,
        Binding = {binding, Name(<<"amq.rabbitmq.event">>), <<"none">>, Name(<<"amq.fanout">>), []},
        ok = rabbit_binding:add(Binding, <<"redrive-dev">>).' >/dev/null
}

rabbit_ctl() {
    local node=$1 command
    shift
    mapfile -t command < <(rabbit_command "$node" rabbitmqctl)
    "${command[@]}" "$@"
}

# rabbit_eval NODE ERLANG, as `rabbitmqctl eval`, which takes a second of CPU time to start.
rabbit_eval() {
    local command answer try
    mapfile -t command < <(rabbit_command "$1" erl_call -r -sname "$(rabbit_erlang_name "$1")" -e)
    for try in 1 2 3 4 5; do
        if answer=$("${command[@]}" <<<"$2" 2>&1) || [[ $answer != *"failed to connect"* ]]; then
            break
        fi
        # A busy node may refuse the connection; nothing has been evaluated then.
        sleep "$try"
    done
    if [[ $answer != '{ok, '*'}' ]]; then
        echo "$answer" >&2
        return 1
    fi
    answer=${answer#'{ok, '}
    printf '%s\n' "${answer%\}}"
}

broker_up() {
    local version=$1
    broker_cache "$version"
    step "RabbitMQ $(broker_series "$version") is ready at 127.0.0.1:$(broker_port "$version" amqp)" rabbit_start "$version"
}

uri_without_password() {
    sed -E 's#//[^@/]*@#//#' <<<"${!1}"
}

broker_down() {
    daemon_stop "broker-$1" 30
    daemon_stop "epmd-$1"
}

cmd_broker() {
    [ $# -ge 2 ] || die "usage: hack/dev broker start|stop|kill|reset|ctl VERSION [ARGS...]"
    local action=$1 version=$2
    shift 2
    broker_check_version "$version"
    ! external_broker "$version" || die "broker $version is not ours: REDRIVE_BROKER_${version}_URI is set"
    [ -n "$SLOT" ] || die "'$NAME' was never started: hack/dev up"
    if is_balanced "$version"; then
        case $action in
            ctl) in_companion balanced_ctl "$@" ;;
            reset) in_companion balanced_reset ;;
            *) die "tests share the three nodes, so only ctl and reset are allowed: hack/dev trio has nodes to kill" ;;
        esac
        return
    fi
    case $action in
        start)
            lock_name
            broker_up "$version"
            ;;
        stop)
            lock_name
            step "broker $version stopped" daemon_stop "broker-$version" 30
            ;;
        kill)
            lock_name
            step "broker $version killed" daemon_kill "broker-$version" || die "broker $version does not run"
            ;;
        reset)
            broker_cache "$version"
            for action in stop_app reset start_app; do
                rabbit_ctl "$version" "$action"
            done
            ;;
        ctl)
            # Another checkout may have started it from another system.
            broker_cache "$version"
            if [ $# -eq 2 ] && [ "$1" = eval ] && ! is_on_demand "$version"; then
                rabbit_eval "$version" "$2"
            else
                rabbit_ctl "$version" "$@"
            fi
            ;;
        *) die "usage: hack/dev broker start|stop|kill|reset|ctl VERSION [ARGS...]" ;;
    esac
}
