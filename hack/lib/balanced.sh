# shellcheck shell=bash
# Broker 43 as users run it: three nodes behind a round-robin balancer. With REDRIVE_DEV_NODES=3 it takes the place of
# the single node, which can run beside it.
#
# The nodes are the trio of a companion cluster, so `hack/dev trio` never reaches them. The balancer is nginx, because
# conda-forge lacks HAProxy. It listens on the ports of that cluster's broker 43.

is_balanced() { # is_balanced VERSION
    [ "$1" = 43 ] && [ "$NODES" = 3 ]
}

# Runs a command in the companion cluster. No other name has an underscore.
in_companion() (
    settings_use "${NAME}_balanced"
    "$@"
)

balanced_runs() {
    in_companion daemon_runs balancer
}

balancer_servers() { # balancer_servers amqp|http NODE...
    local what=$1 node
    shift
    for node in "$@"; do
        printf 'server 127.0.0.1:%s max_fails=0; ' "$(broker_port "$node" "$what")"
    done
}

# Each AMQP connection and each HTTP request goes to the next node. The exception is the declaration of a queue: its
# node becomes the leader, and is chosen by the queue's name.
# shellcheck disable=SC2086
balancer_configuration() { # balancer_configuration NGINX_PREFIX
    cat <<CONF
load_module $1/lib/nginx/modules/ngx_stream_module.so;
daemon off;
master_process off;
# The default group does not exist on Debian.
user $(id -un) $(id -gn);
pid nginx.pid;
events { worker_connections 4096; }

stream {
    upstream all { $(balancer_servers amqp $TRIO)}
    server {
        listen 127.0.0.1:$(broker_port 43 amqp);
        proxy_pass all;
        proxy_timeout 1d;
    }
}

http {
    access_log off;
    client_max_body_size 0;
    $(printf '%s_temp_path temporary; ' client_body proxy fastcgi scgi uwsgi)

    upstream all { $(balancer_servers http $TRIO)}
    upstream work { $(balancer_servers http trio1)}
    upstream retry { $(balancer_servers http trio2)}
    upstream dead { $(balancer_servers http trio3)}
    map "\$request_method \$request_uri" \$nodes {
        "~^PUT /api/queues/[^/]+/.*(dlq|dead)" dead;
        "~^PUT /api/queues/[^/]+/.*retry" retry;
        "~^PUT /api/queues/" work;
        default all;
    }
    server {
        listen 127.0.0.1:$(broker_port 43 http);
        location / {
            proxy_pass http://\$nodes;
            proxy_next_upstream off;
            proxy_buffering off;
            proxy_read_timeout 1h;
        }
    }
}
CONF
}

balancer_start() {
    local prefix directory=$STATE/balancer
    if ! daemon_runs balancer; then
        prefix=$("$HACK/tools" nginx)
        prefix=${prefix%/bin/nginx}
        mkdir -p "$directory"
        balancer_configuration "$prefix" >"$directory/nginx.conf"
        # The one in bin is a script that would choose the directory itself.
        daemon_start balancer "$prefix/sbin/nginx" -p "$directory" -c nginx.conf -e stderr
    fi
    daemon_ready balancer 30 rabbit_is_ready 43
}

balanced_start() {
    local node
    settings_claim_slot
    trio_up 43
    for node in $TRIO; do
        rabbit_guard "$node"
    done
    step "their balancer is ready at 127.0.0.1:$(broker_port 43 amqp)" balancer_start
}

# The nodes lose their data.
balanced_stop() {
    daemon_stop balancer
    trio_down
}

balanced_reset() {
    balanced_stop
    balanced_start
}

balanced_remove() {
    rm -rf --one-file-system "$STATE"
}

balanced_status() {
    local node
    for node in $TRIO; do
        status_line "balanced node ${node#trio}" "$(broker_series 43)" "127.0.0.1:$(broker_port "$node" amqp)" \
            "$node" rabbit_is_ready "$node"
    done
    status_line balancer "" "127.0.0.1:$(broker_port 43 amqp)" balancer rabbit_is_ready 43
    [ "$STATUS_ALL_RUN" = 1 ]
}

balanced_logs() {
    cat "$LOGS"/trio?.log
}

# Erlang is evaluated on each node, and equal results are printed once. Other commands go to the first node.
balanced_ctl() {
    local node
    daemon_runs balancer || die "the three nodes don't run: hack/dev up three-nodes"
    if [ $# -eq 2 ] && [ "$1" = eval ]; then
        for node in $TRIO; do
            rabbit_eval "$node" "$2"
        done | uniq
    else
        rabbit_ctl trio1 "$@"
    fi
}
