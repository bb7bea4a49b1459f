# shellcheck shell=bash
# Source it in the top directory.

owns_broker() { # owns_broker VERSION
    local uri=REDRIVE_BROKER_$1_URI
    [[ -z ${!uri:-} || " ${REDRIVE_DEV_OURS:-} " == *" ${!uri} "* ]]
}

# Needs lib/machine.sh. The balancer comes from conda-forge.
can_start_three_nodes() {
    owns_broker 43 && conda_is_usable
}

# Exports the variables of `hack/dev env`, and fails if they name no Kubernetes. kubectl would then use the cluster of
# the caller's KUBECONFIG or ~/.kube/config.
use_test_cluster() {
    local exports
    unset REDRIVE_TEST_KUBECONFIG
    exports=$(hack/dev env) || return
    eval "$exports"
    if [[ -z ${REDRIVE_TEST_KUBECONFIG:-} ]]; then
        echo "error: there is no Kubernetes: hack/dev status shows what runs" >&2
        return 1
    fi
}
