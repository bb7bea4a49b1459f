# shellcheck shell=bash
# A venv with the clients that the tests use.

# The AMQP 1.0 client is compiled here; without the headers of OpenSSL it would
# come out without TLS.
python_packages() {
    local include missing=()
    include=$(python3 -c 'import sysconfig; print(sysconfig.get_paths()["include"])')
    python3 -c 'import ensurepip' 2>/dev/null || missing+=(venv=python3-venv)
    [ -e "$include/Python.h" ] || missing+=(headers=python3-dev)
    [ -e /usr/include/openssl/ssl.h ] || missing+=(headers=libssl-dev)
    machine_packages gcc=gcc pkg-config=pkg-config "${missing[@]}"
}

cmd_python() {
    local venv
    command -v python3 >/dev/null || die "python3 is missing"
    if [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null; then
        python_packages
    fi
    venv=$("$HACK/lib/venv" clients <"$HACK/python/requirements.txt")
    echo "$venv/bin/python"
}
