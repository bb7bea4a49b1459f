# shellcheck shell=bash
# Where services and tools come from. Root on Debian installs Debian's packages. Every other user and system is in
# rootless mode: it takes them from conda-forge, and has no node.

# Ubuntu has /etc/debian_version too, but its mirrors lack Debian's suites. Tests replace the file.
ROOTLESS=1
if [ "$(id -u)" = 0 ] && grep -qsxE 'ID="?debian"?' "${REDRIVE_TEST_OS_RELEASE:-/etc/os-release}"; then
    ROOTLESS=0
fi

is_rootless() {
    [ "$ROOTLESS" = 1 ]
}

machine_require() {
    "$HACK/check-machine" cluster
}

# The shell hooks of these clients define a function and a variable, and may leave the binary off the PATH.
conda_client() {
    local client
    for client in micromamba "${MAMBA_EXE:-mamba}" "${CONDA_EXE:-conda}"; do
        ! type -P "$client" || return 0
    done
    return 1
}

conda_is_usable() {
    [ "$(uname -m)" = x86_64 ] && conda_client >/dev/null
}

# conda_create PREFIX PACKAGE...: one installation at a time, because they share the client's package cache.
conda_create() {
    local client
    client=$(conda_client) || die "install micromamba, mamba or conda, to get ${*:2} from conda-forge"
    flock "${1%/*}/.conda.lock" "$client" create --yes --prefix "$1" --channel conda-forge --override-channels "${@:2}"
}

machine_chromium() {
    local name
    for name in chromium chromium-browser google-chrome; do
        # Ubuntu's chromium-browser may be only a script that asks to install a snap.
        if "$name" --version >/dev/null 2>&1; then
            type -P "$name"
            return 0
        fi
    done
    return 1
}

machine_has_python_headers() {
    [ -e "$(python3 -c 'import sysconfig; print(sysconfig.get_paths()["include"])')/Python.h" ]
}

# machine_packages COMMAND=PACKAGE... installs the packages whose command is
# not there (what is no command is never there, so callers look before). Some
# commands live in sbin, which is not on every PATH.
machine_packages() {
    local pair packages=()
    ! is_rootless || return 0
    PATH=$PATH:/usr/sbin:/sbin
    for pair in "$@"; do
        command -v "${pair%%=*}" >/dev/null || packages+=("${pair#*=}")
    done
    [ ${#packages[@]} -gt 0 ] || return 0
    long_step "installing ${packages[*]}" "$LOGS/packages.log" machine_install "${packages[@]}"
}

machine_install() {
    export DEBIAN_FRONTEND=noninteractive
    # In case an earlier run was interrupted in the middle.
    dpkg --configure -a
    # The first attempt fails where the package lists are missing or old.
    apt-get install -y --no-install-recommends "$@" ||
        { apt-get update && apt-get install -y --no-install-recommends "$@"; }
}

machine_packages_kube() {
    machine_packages openssl=openssl curl=curl
}

machine_packages_node() {
    machine_packages containerd=containerd runc=runc umoci=umoci jq=jq
}

machine_packages_brokers() {
    machine_packages mmdebstrap=mmdebstrap curl=curl
}

machine_has_go() {
    if ! command -v go >/dev/null && [ -x /usr/local/go/bin/go ]; then
        PATH=$PATH:/usr/local/go/bin
    fi
    command -v go >/dev/null
}

machine_require_go() {
    machine_has_go || die "Go is missing: install Go 1.21 or newer, which downloads the version that the cluster needs"
}

# The mirror this machine installs its own packages from.
machine_mirror() {
    local codename mirror
    # shellcheck source=/dev/null
    codename=$(. /etc/os-release && echo "${VERSION_CODENAME:-}")
    # shellcheck disable=SC2016
    mirror=$(apt-get indextargets --format '$(REPO_URI) $(RELEASE) $(COMPONENT)' 'Created-By: Packages' |
        awk -v codename="$codename" '$3 == "main" && ($2 == codename || codename == "") { print $1; exit }')
    [ -n "$mirror" ] || die "the apt sources of this machine name no mirror for $codename main"
    echo "$mirror"
}
