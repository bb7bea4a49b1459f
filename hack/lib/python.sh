# shellcheck shell=bash
# A venv with the clients that the tests use.

# The AMQP 1.0 client is compiled here; without the headers of OpenSSL it would
# come out without TLS.
python_packages() {
    local missing=()
    python3 -c 'import ensurepip' 2>/dev/null || missing+=(venv=python3-venv)
    machine_has_python_headers || missing+=(headers=python3-dev)
    [ -e /usr/include/openssl/ssl.h ] || missing+=(headers=libssl-dev)
    machine_packages gcc=gcc pkg-config=pkg-config "${missing[@]}"
}

cmd_python() {
    local venv
    command -v python3 >/dev/null || die "python3 is missing"
    is_rootless || python_packages
    venv=$("$HACK/lib/venv" clients <"$HACK/python/requirements.txt")
    echo "$venv/bin/python"
}
