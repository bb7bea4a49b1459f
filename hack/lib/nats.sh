# shellcheck shell=bash
# A nats-server with JetStream and without a login, for benchmarks and manual use. Each test starts its own server.

nats_start() {
    local server
    server=$("$HACK/tools" nats-server)
    daemon_runs nats ||
        daemon_start nats "$server" --addr "$NATS_HOST" --port "$NATS_PORT" --jetstream --store_dir "$STATE/nats"
    daemon_ready nats 60 port_open "$NATS_HOST" "$NATS_PORT"
}

nats_up() {
    step "NATS is ready" nats_start
}

nats_status() {
    daemon_runs nats || return 0
    status_line nats "" "$NATS_HOST:$NATS_PORT" nats port_open "$NATS_HOST" "$NATS_PORT"
}
