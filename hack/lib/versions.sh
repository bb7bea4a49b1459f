# shellcheck shell=bash
# Brokers of the versions that Debian lacks, from conda-forge, which has no 3.11. They start on demand.
#
# conda-forge has neither 4.3 nor 4.0. In rootless mode, the brokers called 43 and 40 run the nearest versions.
#
# One more node, `upgraded`, changes its version and keeps its data.

conda_release() {
    case $1 in
        38) echo 3.8.19 ;;
        39) echo 3.9.9 ;;
        310) echo 3.10.8 ;;
        312) echo 3.12.13 ;;
        313) echo 3.13.7 ;;
        41) echo 4.1.3 ;;
        42) echo 4.2.5 ;;
        40) ! is_rootless || conda_release 41 ;;
        43) ! is_rootless || conda_release 42 ;;
    esac
}

# The series that a broker really runs, such as 4.2.
broker_series() {
    local release
    release=$(conda_release "$1")
    if [ -n "$release" ] && ! external_broker "$1"; then
        echo "${release%.*}"
    else
        echo "${1:0:1}.${1:1}"
    fi
}

is_on_demand() {
    [[ " $CONDA_VERSIONS " == *" $1 "* ]]
}

is_conda_version() {
    [ -n "$(conda_release "$1")" ]
}

conda_prefix() {
    echo "$CACHE/rabbitmq-$(conda_release "$1")"
}

# Erlang's scripts contain the prefix, so it can't be renamed when it is complete.
conda_cache_fill() {
    local prefix release
    prefix=$(conda_prefix "$1")
    release=$(conda_release "$1")
    [ ! -e "$prefix/complete" ] || return 0
    conda_is_usable || die "RabbitMQ $release needs micromamba, mamba or conda on amd64"
    rm -rf "$prefix"
    long_step "installing RabbitMQ $release" "$LOGS/broker-$1-system.log" \
        conda_create "$prefix" "rabbitmq-server=$release"
    touch "$prefix/complete"
}

# The versions that were started since the last `down`.
conda_started() {
    local version
    for version in $CONDA_VERSIONS; do
        ! daemon_runs "epmd-$version" || echo "$version"
    done
}

upgraded_up() {
    is_on_demand "$1" || die "the upgraded broker can't run $1, only: $CONDA_VERSIONS"
    broker_cache "$1"
    broker_down upgraded
    echo "$1" >"$STATE/upgraded.version"
    step "RabbitMQ $(conda_release "$1") is ready" rabbit_start upgraded
    echo "$(rabbit_http_uri upgraded) $(rabbit_amqp_uri upgraded)"
}

upgraded_down() {
    broker_down upgraded
    rm -rf --one-file-system "$(rabbit_home upgraded)" "$STATE/upgraded.version"
}

cmd_upgraded() {
    [ -n "$SLOT" ] || die "'$NAME' was never started: hack/dev up"
    case ${1:-}:$# in
        up:2) upgraded_up "$2" ;;
        down:1) upgraded_down ;;
        *) die "usage: hack/dev upgraded up VERSION|down" ;;
    esac
}
